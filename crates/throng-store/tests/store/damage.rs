//! Bits that flip in the file of a store, and a restored store in the wrong folder (U8, U59).

use std::{
    fs,
    io::{Seek, SeekFrom, Write},
    time::Duration,
};

use throng_durable::{Store, StoreError};
use throng_runtime::Node;
use throng_store::{__private::RESTORED_MARKER, OpenStoreError, StoreOptions, open, open_with};

use crate::{
    Folder,
    files::{filled_files, is_refused},
    put, space,
};

/// Fills a store, and changes each of its values in the file.
async fn damaged_store(folder: &Folder, options: StoreOptions) -> Store {
    let store = open_with(&Node::new("test"), &folder.0, options).await.unwrap();
    for number in 0..20 {
        put(&store, &number.to_string(), format!(";{}", "x".repeat(500))).await.unwrap();
    }
    let bytes = fs::read(folder.file()).unwrap();
    let mut file = fs::File::options().write(true).open(folder.file()).unwrap();
    for place in (0..bytes.len()).filter(|at| bytes[*at..].starts_with(b";xxxx")) {
        file.seek(SeekFrom::Start(place as u64 + 1)).unwrap();
        file.write_all(b"y").unwrap();
    }
    store
}

#[tokio::test]
async fn u59_a_value_that_changes_while_the_store_runs_is_not_served() {
    let folder = Folder::new();
    let store =
        damaged_store(&folder, StoreOptions::default().with(|options| options.cache_bytes_max = 0)).await;
    assert!(matches!(store.get(&space(), b"7").await, Err(StoreError::Damaged(_))));
    store.backup(folder.0.join("backup")).await.unwrap_err();
}

#[tokio::test(start_paused = true)]
async fn u59_damage_that_nobody_reads_is_found_in_the_background() {
    let folder = Folder::new();
    let store = damaged_store(&folder, StoreOptions::default()).await;
    tokio::time::sleep(Duration::from_secs(121)).await;
    assert!(matches!(store.outage(), Some(StoreError::Damaged(_))));
    assert!(matches!(put(&store, "later", "").await, Err(StoreError::Damaged(_))));
}

#[tokio::test]
async fn u59_a_file_with_a_flipped_bit_in_its_header_is_whole_or_refused() {
    let folder = Folder::new();
    // The flags, and the lowest bytes of the numbers of both commits.
    let flips = (0..32).chain([168, 169, 296, 297]).flat_map(|byte| (0..8).map(move |bit| (byte, bit)));
    let flips = Vec::from_iter(flips.chain((32..320).step_by(4).map(|byte| (byte, 0))));
    for file in filled_files(&folder).await {
        for (byte, bit) in flips.iter().copied() {
            let mut flipped = file.clone();
            flipped[byte] ^= 1 << bit;
            is_refused(&folder, &flipped).await;
        }
    }
}

#[tokio::test]
async fn u8_no_empty_store_is_created_near_a_restored_store_that_no_program_has_used() {
    let (root, node) = (Folder::new(), Node::new("test"));
    let restored = root.0.join("data/shop");
    open(&node, &restored).await.unwrap().close().await.unwrap();
    fs::write(restored.join(RESTORED_MARKER), "").unwrap();
    let near = ["data", "data/shop-1", "data/shop/shop-1"].map(|path| root.0.join(path));
    for folder in &near {
        let error = open(&node, folder).await.unwrap_err();
        assert!(
            matches!(&error, OpenStoreError::RestoredElsewhere { restored: found, .. } if *found == restored),
            "{error}"
        );
    }
    open(&node, &restored).await.unwrap();
    open(&node, &near[1]).await.unwrap();
}
