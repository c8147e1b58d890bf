//! A restore into another folder than the one that a program opens (U8).
//!
//! The guide said `--folder data` where the voters used `data/NODE`. All nodes then created an empty store,
//! and were ready.

use std::fs;

use throng_durable::{Space, Store};
use throng_runtime::Node;

use crate::store_command::{
    backups::good_backup,
    nodes::{Nodes, warns},
    support::Place,
};

async fn has_seat(store: &Store) -> bool {
    store.get(&Space::new("seats"), b"14c").await.unwrap().is_some()
}

/// The backup is in another place, because the folder of a restore has to be empty.
async fn restore(place: &Place, folder: &str) -> String {
    let origin = Place::new(&format!("origin-{}", place.0.file_name().unwrap().display()));
    good_backup(&origin).await;
    place.answer(&format!("restore {} --folder {folder}", origin.0.join("good").display())).await
}

#[tokio::test(flavor = "multi_thread")]
async fn u8_voters_create_no_store_below_or_beside_a_restored_one_and_name_the_way_out() {
    for (test, folder) in [("above", "."), ("beside", "data")] {
        let mut nodes = Nodes::new(test);
        let told = restore(&nodes.place, folder).await;
        let restored = nodes.place.0.join(folder).canonicalize().unwrap();
        assert!(told.contains(&format!("has to open exactly the folder {restored:?}")), "{told}");

        nodes.start("abc", "abc").await;
        for name in ["a", "b", "c"] {
            let status = nodes.wait_for_status(name, |status| warns(status, "a backup was restored")).await;
            assert!(status["id"].is_null() && warns(&status, "move the file store.redb"), "{status}");
            assert_eq!(throng::readiness::failing(&nodes.get(name).node), ["store"]);
        }

        nodes.stop("a").await;
        fs::rename(restored.join("store.redb"), nodes.place.0.join("a/store.redb")).unwrap();
        nodes.start("a", "abc").await;
        nodes.wait_for_votes("b", "abc").await;
        assert!(has_seat(&nodes.get("b").store).await);
    }
}

#[tokio::test]
async fn u8_a_program_creates_no_store_near_a_restored_one_until_the_operator_has_chosen() {
    let node = Node::new("shop");
    for (restored, opened) in [("data", "data/shop"), ("data/shop", "data"), ("data/shop", "data/other")] {
        for keeps_backup in [true, false] {
            let place = Place::new("near");
            restore(&place, restored).await;
            let (from, to) = (place.0.join(restored), place.0.join(opened));
            let error = throng_store::open(&node, &to).await.unwrap_err().to_string();
            assert!(error.contains(&format!("a backup was restored into {from:?}")), "{error}");

            if keeps_backup {
                fs::create_dir_all(&to).unwrap();
                fs::rename(from.join("store.redb"), to.join("store.redb")).unwrap();
            } else {
                fs::remove_file(from.join("restored")).unwrap();
            }
            let store = place.open(&node, opened).await;
            assert_eq!(has_seat(&store).await, keeps_backup);
            store.close().await.unwrap();
        }
    }
}
