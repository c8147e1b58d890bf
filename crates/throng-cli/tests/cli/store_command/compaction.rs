//! `compact` (U58).

use std::fs;

use throng_durable::{Space, Store, Transaction};

use crate::store_command::{
    nodes::Nodes,
    support::{Place, reserve_seat},
};

const PHOTOS: usize = 120;
const PHOTO_BYTES: usize = 100_000;
/// Each tenth photo stays, so the end of a file is in use.
const KEPT_STEP: usize = 10;

async fn store_and_remove_photos(store: &Store) {
    let photos = Space::new("photos");
    for number in 1..=PHOTOS {
        let put = Transaction::new().put(&photos, number.to_string(), vec![number as u8; PHOTO_BYTES]);
        store.commit(put).await.unwrap();
    }
    // Photos that are removed while they are only in the write buffer would never enlarge the store's file.
    store.compact().await.unwrap();
    let removed = (1..=PHOTOS).filter(|number| !number.is_multiple_of(KEPT_STEP));
    let removal = removed.fold(Transaction::new(), |all, number| all.remove(&photos, number.to_string()));
    store.commit(removal).await.unwrap();
}

async fn assert_keeps_photos_and_commits(store: &Store) {
    for number in (KEPT_STEP..=PHOTOS).step_by(KEPT_STEP) {
        let photo = store.get(&Space::new("photos"), number.to_string().as_bytes()).await.unwrap().unwrap();
        assert!(photo.value == vec![number as u8; PHOTO_BYTES], "photo {number}");
    }
    reserve_seat(store).await;
}

fn bytes(place: &Place, folder: &str) -> u64 {
    fs::read_dir(place.0.join(folder)).unwrap().map(|file| file.unwrap().metadata().unwrap().len()).sum()
}

#[track_caller]
fn assert_shrunk(before: u64, after: u64) {
    println!("{before} bytes have become {after}");
    assert!(before > (PHOTOS * PHOTO_BYTES) as u64 && after < before / 3, "{before} to {after} bytes");
}

#[tokio::test]
async fn u58_a_store_in_a_folder_gives_the_space_of_removed_data_back() {
    let place = Place::new("compact");
    let store = place.open(&place.node().await, "data").await;
    store_and_remove_photos(&store).await;
    let before = bytes(&place, "data");
    assert_eq!(place.answer("compact").await, "the store's files are compacted\n");
    assert_shrunk(before, bytes(&place, "data"));
    assert_keeps_photos_and_commits(&store).await;

    store_and_remove_photos(&store).await;
    store.close().await.unwrap();
    let before = bytes(&place, "data");
    place.answer("compact --folder data").await;
    assert_shrunk(before, bytes(&place, "data"));
}

#[tokio::test]
async fn u72_an_upgrade_begins_the_log_while_the_store_serves_and_a_command_merges_it_after_a_crash() {
    let place = Place::new("upgrade");
    let store = place.open(&place.node().await, "data").await;
    place.expect_refusal("upgrade --folder data", "locked").await;
    assert_eq!(place.answer("upgrade").await, "the store has the current format\n");
    fs::create_dir(place.0.join("crashed")).unwrap();
    for name in ["store.redb", "store-log.redb"] {
        fs::copy(place.0.join("data").join(name), place.0.join("crashed").join(name)).unwrap();
    }
    place.answer("status --folder crashed").await;
    assert_eq!(place.names("crashed"), ["store.redb"]);
    store.close().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn u58_each_voter_gives_the_space_of_removed_data_back() {
    let mut nodes = Nodes::new("compact-voters");
    nodes.start("abc", "abc").await;
    nodes.wait_for_votes("a", "abc").await;
    store_and_remove_photos(&nodes.get("a").store).await;
    let has_caught_up = |voter: &serde_json::Value| voter["lag"] == 0;
    nodes
        .wait_for_status("b", |status| {
            status["replication"]["voters"].as_array().unwrap().iter().all(has_caught_up)
        })
        .await;
    let before = ["a", "b", "c"].map(|name| (name, bytes(&nodes.place, name)));
    nodes.place.answer("compact --socket b.sock").await;
    for (name, before) in before {
        assert_shrunk(before, bytes(&nodes.place, name));
    }
    assert_keeps_photos_and_commits(&nodes.get("a").store).await;
}
