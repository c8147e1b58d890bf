//! Stored files in backups, trial copies, exports and an S3 server.

use std::{fs, path::Path};

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use throng::{
    durable::Store,
    files::{FileError, FileOptions, Files, StoredFile},
    prelude::*,
};
use throng_test_support::{HANG, S3Server, proxy::Proxy};

use super::support::*;
use crate::store_command::support::Place;

#[derive(Default, Serialize, Deserialize)]
struct Profile {
    files: Vec<StoredFile>,
    edits: u64,
}

#[durable("profiles")]
impl Profile {
    #[call]
    fn attach(&mut self, files: Vec<StoredFile>) {
        self.files = files;
        self.edits += 1;
    }

    #[call]
    fn attached(&self) -> Vec<StoredFile> {
        self.files.clone()
    }
}

struct People {
    store: Store,
    files: Files,
    profiles: Durable<Profile>,
}

impl People {
    async fn start(store: Store, url: Option<String>) -> People {
        let [(_, id), (_, secret)] = S3Server::KEYS;
        let options = FileOptions::default().with(|options| {
            options.url = url;
            options.access_key_id = Some(id.to_owned());
            options.secret_access_key = Some(throng::config::Secret::new(secret));
        });
        let files = Files::new(&store, options).unwrap();
        let profiles = Durable::new("profiles", &store);
        store
            .node()
            .start(Supervisor::rest_for_one("people").child(&store).child(&files).child(&profiles))
            .await
            .unwrap();
        People { store, files, profiles }
    }

    async fn in_folder(folder: &Path, url: Option<String>) -> People {
        People::start(throng::store::open(&Node::new("copy"), folder).await.unwrap(), url).await
    }

    async fn attach(&self, files: &[StoredFile]) {
        self.profiles.via("ann".into()).attach(files.to_vec()).timeout(HANG).await.unwrap();
    }

    async fn read_all(&self) -> Vec<Vec<u8>> {
        let files = self.profiles.via("ann".into()).attached().timeout(HANG).await.unwrap();
        join_all(files.iter().map(async |file| self.files.read(file).await.unwrap())).await
    }
}

#[tokio::test]
async fn u98_backups_copies_and_exports_have_the_files_of_the_store() {
    check_backups(&Place::new("files"), None).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs SeaweedFS"]
async fn u98_backups_copies_and_exports_have_the_files_of_a_bucket() {
    let place = Place::new("file-bucket");
    let server = S3Server::start(&place.0.join("s3"));
    let mut proxy = Proxy::start(server.port);
    let people =
        check_backups(&place, Some(format!("s3://test/people?endpoint=http://{}", proxy.address()))).await;
    assert!(!server.names().iter().any(|name| name.contains("-0000")), "{:?}", server.names());

    let file = people.files.put("a", "a").await.unwrap();
    proxy.close().await;
    let (put, read) = tokio::join!(people.files.put("b", "b"), people.files.read(&file));
    for error in [put.unwrap_err(), read.unwrap_err()] {
        assert!(error.to_string().starts_with("cannot use the files at s3://test/people"), "{error}");
    }
}

async fn check_backups(place: &Place, url: Option<String>) -> People {
    let people = People::start(place.open(&place.node().await, "data").await, url.clone()).await;
    start(&people.store, &options(place).await).await;
    let bytes = b"a scan ".repeat(200_000);
    let files = [people.files.put("scan.pdf", bytes.clone()).await.unwrap()];
    people.attach(&files).await;
    let since = mark(&people.store).await;
    people.attach(&[]).await;
    place
        .answer(&format!(
            "undo profiles ann --key key --since {since} --until {} --yes",
            mark(&people.store).await
        ))
        .await;

    place.answer(&format!("restore backups --key key --at {since} --trial --folder trial")).await;
    let trial = People::in_folder(&place.0.join("trial"), url.clone()).await;
    assert!(trial.read_all().await == [&*bytes]);
    trial.profiles.erase(&"ann".into()).await.unwrap();
    assert!(matches!(trial.files.read(&files[0]).await, Err(FileError::Gone(_))));
    assert!(people.read_all().await == [&*bytes]);

    place.answer("export rows").await;
    let row = &rows(place, "rows/files")[0];
    assert_eq!(row["key"], rows(place, "rows/states/profiles")[0]["state"]["files"][0]["key"]);
    assert!(fs::read(place.0.join("rows").join(row["path"].as_str().unwrap())).unwrap() == bytes);

    place.answer("erase profiles ann").await;
    assert!(matches!(people.files.read(&files[0]).await, Err(FileError::Gone(_))));
    let restored = place.output(&format!("restore backups --key key --at {since} --folder copy")).await;
    assert!(restored.status.success(), "{restored:?}");
    assert_eq!(
        String::from_utf8_lossy(&restored.stderr).contains("is missing: scan.pdf"),
        url.is_some(),
        "{restored:?}"
    );
    people
}

/// The fixture has a file in the store and one in a bucket, with their links.
#[tokio::test]
async fn u93_files_of_version_1_are_read_and_erased() {
    let fixture = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cli/backup_command/version-1");
    let place = Place::new("file-format");
    fs::copy(fixture.join("files.backup"), place.0.join("files.backup")).unwrap();
    place.answer(&format!("restore files.backup --trial --folder copy --files {}", fixture.display())).await;
    let people = People::in_folder(&place.0.join("copy"), Some(fixture.display().to_string())).await;
    assert_eq!(people.read_all().await, ["in the store", "in a bucket"].map(str::as_bytes));
    people.profiles.erase(&"ann".into()).await.unwrap();
    assert!(stored(&people.store).await.keys().all(|(space, _)| space.name() != "throng.files"));
}
