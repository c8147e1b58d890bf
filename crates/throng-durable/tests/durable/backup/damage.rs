//! A file that is not a whole backup is an error, and the store stays empty.

use std::fs;

use throng_durable::{BackupError, Store};
use throng_runtime::Node;

use crate::backup::support::{Folder, contents, empty, large, small};

/// The bytes of the header, which ends with a checksum.
const HEADER_BYTES: usize = 26;

async fn backup_of(store: Store, folder: &Folder) -> Vec<u8> {
    store.backup(folder.file()).await.unwrap();
    fs::read(folder.file()).unwrap()
}

async fn refusal(store: &Store, folder: &Folder, bytes: &[u8]) -> BackupError {
    fs::write(folder.file(), bytes).unwrap();
    let error = store.restore(folder.file()).await.unwrap_err();
    assert!(error.to_string().contains("shop.backup"), "{error}");
    assert!(contents(store).await.is_empty(), "{error}");
    error
}

#[tokio::test]
async fn u8_a_file_of_any_other_length_is_damaged() {
    let (folder, store) = (Folder::new("length"), empty());
    let whole = backup_of(small().await, &folder).await;
    let truncated = (0..whole.len())
        .map(|length| (whole[..length].to_vec(), if length == 0 { "empty" } else { "truncated" }));
    let extended = [&[0][..], &whole].map(|rest| ([&whole, rest].concat(), "after the end"));
    for (bytes, cause) in truncated.chain(extended) {
        let error = refusal(&store, &folder, &bytes).await;
        assert!(matches!(&error, BackupError::Damaged { detail, .. } if detail.contains(cause)), "{error}");
    }
}

#[tokio::test]
async fn u8_every_flipped_bit_is_noticed() {
    let (folder, store) = (Folder::new("bits"), empty());
    let whole = backup_of(small().await, &folder).await;
    for bit in 0..8 * whole.len() {
        let mut bytes = whole.clone();
        bytes[bit / 8] ^= 1 << (bit % 8);
        let error = refusal(&store, &folder, &bytes).await;
        assert!(
            matches!(error, BackupError::Damaged { .. } | BackupError::NotABackup { .. }),
            "bit {bit}: {error}"
        );
    }
}

#[tokio::test]
async fn u8_a_missing_or_repeated_page_is_noticed() {
    let folder = Folder::new("pages");
    let whole = backup_of(small().await, &folder).await;
    let (header, rest) = whole.split_at(HEADER_BYTES);
    let (page, rest) = rest.split_at(4 + usize::from(rest[3]) + 8);
    for bytes in [[header, rest].concat(), [header, page, page, rest].concat()] {
        let error = refusal(&empty(), &folder, &bytes).await;
        assert!(error.to_string().contains("checksum"), "{error}");
    }
}

#[tokio::test]
async fn u8_a_foreign_or_missing_file_is_named() {
    let folder = Folder::new("foreign");
    let error = empty().restore(folder.file()).await.unwrap_err();
    assert!(matches!(&error, BackupError::Read { path, .. } if *path == folder.file()), "{error}");
    assert!(matches!(empty().restore(&folder.0).await, Err(BackupError::Read { .. })));
    assert!(matches!(refusal(&empty(), &folder, b"{}").await, BackupError::NotABackup { .. }));
}

#[tokio::test]
async fn u8_damage_at_the_end_leaves_redb_empty_and_ready_for_another_copy() {
    let folder = Folder::new("late");
    let whole = backup_of(large(64).await, &folder).await;
    let store = throng::store::open(&Node::new("disk"), folder.0.join("data")).await.unwrap();
    assert!(matches!(refusal(&store, &folder, &whole[..whole.len() - 1]).await, BackupError::Damaged { .. }));
    fs::write(folder.file(), whole).unwrap();
    assert_eq!(store.restore(folder.file()).await.unwrap().entries, 64);
    store.close().await.unwrap();
}
