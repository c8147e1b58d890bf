//! The file of an open table is deleted or replaced. Awaited writes returned `Ok`, and were lost.
#![cfg(unix)]

use std::{fs, path::Path};

use throng_runtime::Node;
use throng_store::{Table, WriteError};

use crate::table::Folder;

async fn open(path: &Path) -> Table<u8, u8> {
    Table::builder("carts").disk(path).open(&Node::new("test")).await.unwrap()
}

#[tokio::test]
async fn q11_writes_fail_when_the_file_is_deleted_or_replaced() {
    type Change = fn(file: &Path, backup: &Path) -> std::io::Result<()>;
    let changes: [(&str, Change); 6] = [
        ("deleted or moved", |file, _| fs::remove_file(file)),
        ("deleted or moved", |file, backup| fs::rename(file, backup)),
        ("deleted or moved", |file, _| fs::remove_dir_all(file.parent().unwrap())),
        ("replaced", |file, backup| fs::rename(backup, file)),
        ("overwritten", |file, backup| fs::copy(backup, file).map(drop)),
        ("overwritten", |file, _| fs::write(file, "")),
    ];
    for (number, (cause, change)) in changes.into_iter().enumerate() {
        let folder = Folder::new(&format!("replaced-{number}"));
        let (file, backup) = (folder.0.join("data/table.redb"), folder.0.join("backup"));
        fs::create_dir(folder.0.join("data")).unwrap();
        let table = open(&file).await;
        table.put(1, 1).await.unwrap();
        fs::copy(&file, &backup).unwrap();
        table.put(2, 2).await.unwrap();

        change(&file, &backup).unwrap();
        let results = [table.put(3, 3).await, table.close().await];
        for result in results {
            let Err(WriteError::NotSynced(text)) = result else { panic!("change {number}: {result:?}") };
            assert!(text.contains(&format!("{file:?} was {cause}")), "change {number}: {text}");
        }
    }
}

#[tokio::test]
async fn q11_writes_continue_when_the_file_is_moved_back() {
    let folder = Folder::new("moved-back");
    let (table, elsewhere) = (open(&folder.file()).await, folder.0.join("elsewhere"));
    fs::rename(folder.file(), &elsewhere).unwrap();
    assert!(table.sync().await.is_err());
    fs::rename(&elsewhere, folder.file()).unwrap();
    throng_test_support::eventually("it takes writes", || table.put(1, 1).in_memory().is_ok()).await;
    table.close().await.unwrap();
    assert_eq!(open(&folder.file()).await.get(&1), Some(1));
}
