//! Version 1 of the objects, of the uploader's record and of exports. `version-1/key` protects nothing else.

use std::{fs, path::Path};

use throng_durable::{__private::BACKUPS, Transaction};

use super::support::*;
use crate::store_command::support::Place;

const FIXTURE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/cli/backup_command/version-1");

/// The lines of all exported files, each after the name of its file.
async fn exported(place: &Place) -> String {
    let manifest = place
        .json("export rows --from fixture/backups --key fixture/key --at 6b8b7af9525af60b")
        .await["exported"]
        .take();
    let files = manifest["rows"].as_object().unwrap().keys();
    files
        .map(|file| format!("{file}\n{}", fs::read_to_string(place.0.join("rows").join(file)).unwrap()))
        .collect()
}

#[tokio::test]
async fn u80_objects_of_version_1_give_the_export_of_version_1() {
    let place = Place::new("formats");
    std::os::unix::fs::symlink(FIXTURE, place.0.join("fixture")).unwrap();
    assert_eq!(exported(&place).await, fs::read_to_string(Path::new(FIXTURE).join("export.txt")).unwrap());

    // An uploader that cannot read the record would wait for ever.
    let store = place.open(&place.node().await, "data").await;
    let record = fs::read(Path::new(FIXTURE).join("record")).unwrap();
    store.commit(Transaction::new().put(&BACKUPS, "progress", record)).await.unwrap();
    start(&store, &options(&place).await).await;
    mark(&store).await;
}
