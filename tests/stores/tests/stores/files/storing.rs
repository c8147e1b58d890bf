//! What is stored, and how storing fails.

use std::{
    fs, io,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::SeqCst},
    },
    time::Duration,
};

use futures_util::{StreamExt, stream};
use throng::{
    durable::{Backend, MemoryBackend, Store, StoreError},
    files::{FileError, FileOptions, Files},
    prelude::*,
};
use throng_test_support::{
    backend::{Hooks, TestBackend},
    until,
};
use tokio::time::timeout;

use super::album::*;
use crate::site::{Kind, Site};

#[derive(Clone, Debug, Default)]
struct Disk {
    backend: MemoryBackend,
    is_full: Arc<AtomicBool>,
}

impl Hooks for Disk {
    fn inner(&self) -> &dyn Backend {
        &self.backend
    }

    fn shortage(&self) -> Option<StoreError> {
        self.is_full.load(SeqCst).then(|| StoreError::unavailable("the disk is nearly full"))
    }
}

#[tokio::test(start_paused = true)]
async fn u93_a_file_has_a_name_a_type_a_size_and_a_checksum() {
    let files = Gallery::in_memory().await.files;
    let file = files.put("12/2026 Zoë\r\n.PNG", "abc").await.unwrap();
    assert_eq!((file.name(), file.media_type(), file.size()), ("12-2026 Zoë.PNG", "image/png", 3));
    assert_eq!(file.sha256(), "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
    for size in [0, 1, (255 << 10) - 1, 255 << 10, (255 << 10) + 1] {
        let parts = Vec::from_iter(content(size).chunks(70_000).map(|part| io::Result::Ok(part.to_vec())));
        let file = files.put_stream("..", stream::iter(parts)).await.unwrap();
        assert!(files.read(&file).await.unwrap() == content(size), "{size}");
    }
}

#[tokio::test(start_paused = true)]
async fn u93_a_failed_or_cancelled_upload_names_its_cause_and_leaves_nothing() {
    let disk = Disk::default();
    let store = Store::new(&Node::new("gallery"), TestBackend::new(disk.clone()));
    let files = Gallery::start(&store, FileOptions::default().with(|options| options.bytes_max = 1_000_000))
        .await
        .files;
    let part = || io::Result::Ok(content(300_000));
    let stalling = || stream::iter([part()]).chain(stream::pending());
    assert!(timeout(Duration::from_secs(1), files.put_stream("a", stalling())).await.is_err());
    let filling = stream::repeat_with(|| {
        disk.is_full.store(true, SeqCst);
        part()
    });
    for (input, cause) in [
        (stream::repeat_with(part).boxed(), "`files.bytes_max`, 1000000 bytes"),
        (stream::iter([part(), Err(io::Error::other("reset"))]).boxed(), "cannot receive the file: reset"),
        (stalling().boxed(), "without a byte"),
        (stream::iter([part()]).chain(filling).boxed(), "nearly full"),
    ] {
        let error = files.put_stream("a", input).await.unwrap_err();
        assert!(error.to_string().contains(cause), "{error}");
        until("nothing remains", async || stored_ids(&store).await.is_empty()).await;
    }
}

#[tokio::test]
async fn u93_a_bucket_gets_only_new_files_and_cannot_change_them() {
    let site = Site::new(Kind::Memory).await;
    let before = Gallery::start(&site.stores[0], FileOptions::default()).await;
    let [old] = before.put_all(["old"]).await;
    let options =
        FileOptions::default().with(|options| options.url = Some(site.folder.display().to_string()));
    let files = Files::new(&site.stores[1], options).unwrap();
    assert!(files.put("new", "new").await.unwrap_err().to_string().contains("supervision tree"));
    site.nodes[1].start(&files).await.unwrap();
    let new = files.put("new", "new").await.unwrap();
    assert_eq!(files.read(&old).await.unwrap(), b"old");
    assert!(before.files.read(&new).await.unwrap_err().to_string().contains("set `files.url`"));
    for object in fs::read_dir(site.folder.join("files")).unwrap() {
        fs::write(object.unwrap().path(), "now").unwrap();
    }
    assert!(matches!(files.read(&new).await, Err(FileError::Damaged(_))));
    fs::remove_dir_all(site.folder.join("files")).unwrap();
    assert!(files.read(&new).await.unwrap_err().to_string().contains("mount its disk"));
}
