//! A backup's file is complete and private, or it does not exist.

use std::{env, fs, sync::mpsc};

use throng_durable::BackupError;
use throng_runtime::Node;
use throng_test_support::eventually;
use tokio::sync::oneshot;

use crate::backup::support::{Folder, large, small};

#[tokio::test]
async fn u8_a_file_gets_its_name_when_it_is_complete_and_only_its_owner_reads_it() {
    let folder = Folder::new("name");
    let (path, file) = (folder.0.clone(), folder.file());
    let look = move |_| {
        assert!(!file.exists() && is_private(&fs::read_dir(&path).unwrap().next().unwrap().unwrap().path()))
    };
    small().await.backup_with_progress(folder.file(), look).await.unwrap();
    assert!(folder.names() == ["shop.backup"] && is_private(&folder.file()));
}

#[cfg(unix)]
fn is_private(file: &std::path::Path) -> bool {
    std::os::unix::fs::MetadataExt::mode(&fs::metadata(file).unwrap()) & 0o077 == 0
}

#[cfg(not(unix))]
fn is_private(_: &std::path::Path) -> bool {
    true
}

#[tokio::test]
async fn u8_no_file_is_overwritten_even_if_it_appears_meanwhile() {
    let (folder, store) = (Folder::new("exists"), small().await);
    let file = folder.file();
    let meanwhile =
        store.backup_with_progress(folder.file(), move |_| fs::write(&file, "mine").unwrap()).await;
    for result in [meanwhile, store.backup(folder.file()).await] {
        assert!(matches!(result, Err(BackupError::Exists { .. })), "{result:?}");
        assert!(folder.names() == ["shop.backup"] && fs::read(folder.file()).unwrap() == b"mine");
    }
    let error = store.backup(folder.0.join("missing/shop.backup")).await.unwrap_err();
    assert!(matches!(error, BackupError::Write { .. }) && error.to_string().contains("missing"), "{error}");
}

/// The runtime has one thread, so this also shows that the file is written on another.
#[tokio::test]
async fn u8_a_cancelled_backup_leaves_nothing() {
    let (folder, store) = (Folder::new("cancel"), large(96).await);
    let ((began, has_begun), (resume, resumed)) = (oneshot::channel(), mpsc::channel::<()>());
    let mut began = Some(began);
    let pause = move |_| {
        began.take().map(|began| began.send(()));
        let _ = resumed.recv();
    };
    tokio::select! {
        result = store.backup_with_progress(folder.file(), pause) => panic!("{result:?}"),
        _ = has_begun => assert_eq!(folder.names().len(), 1),
    }
    drop(resume);
    eventually("the partial file is removed", || folder.names().is_empty()).await;
}

#[tokio::test]
async fn u8_a_store_that_fails_leaves_nothing() {
    let (folder, data) = (Folder::new("closed"), Folder::new("closed-data"));
    let store = throng::store::open(&Node::new("disk"), &data.0).await.unwrap();
    store.close().await.unwrap();
    assert!(matches!(store.backup(folder.file()).await, Err(BackupError::Store { .. })));
    assert!(folder.names().is_empty());
}

/// A limit on the size of files stands in for the full disk.
#[cfg(unix)]
#[tokio::test]
async fn u8_a_full_disk_leaves_nothing() {
    if env::var_os("HAS_FULL_DISK").is_some() {
        let folder = Folder::new("full");
        let error = large(64).await.backup(folder.file()).await.unwrap_err();
        assert!(matches!(&error, BackupError::Write { path, .. } if *path == folder.file()), "{error}");
        return println!("{} files remain", folder.names().len());
    }
    let test = throng_test_support::rerun("backup::files::u8_a_full_disk_leaves_nothing");
    let mut shell = std::process::Command::new("sh");
    shell.args(["-c", r#"trap '' XFSZ; ulimit -f 2500; exec "$@""#, "sh"]).env("HAS_FULL_DISK", "1");
    let output = shell.arg(test.get_program()).args(test.get_args()).output().unwrap();
    assert!(
        output.status.success() && String::from_utf8_lossy(&output.stdout).contains("0 files remain"),
        "{output:?}"
    );
}
