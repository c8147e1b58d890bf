//! Backups between all back ends (U8).

use std::collections::BTreeMap;

use throng::durable::{Change, SharedTable, Space, Store};
use throng_test_support::HANG;

use crate::{
    processes::{DurableCartClient, open_shop},
    site::{Kind, Site},
};

async fn contents(store: &Store) -> BTreeMap<(Space, Vec<u8>), Change> {
    let (mut snapshot, mut contents) = (store.export().await.unwrap(), BTreeMap::new());
    while let Some(page) = snapshot.next_page().await.unwrap() {
        contents.extend(
            page.changes.into_iter().map(|change| ((page.space.clone(), change.key.clone()), change)),
        );
    }
    contents
}

/// Stores processes, replies to idempotency keys, permanent keys, and tables with removals and several pages.
async fn fill(site: &Site) {
    let (carts, shop) = open_shop(&site.nodes[0], &site.stores[0], "carts").await;
    shop.stock.put("tea".into(), 10).await.unwrap();
    carts.via(1).add(3).idempotency_key("first").timeout(HANG).await.unwrap();
    carts.via(1).check_out("x".repeat(700_000)).timeout(HANG).await.unwrap();
    carts.via(2).add(4).timeout(HANG).await.unwrap();
    carts.start_permanent(&2).await.unwrap();
    let many =
        SharedTable::<u32, String>::builder("many").removals_kept(5).open(&site.stores[0]).await.unwrap();
    futures_util::future::try_join_all((0..2_500).map(|key| many.put(key, "y".repeat(500)))).await.unwrap();
    for key in 0..10 {
        many.remove(&key).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn u8_a_backup_of_each_back_end_is_restored_into_each_other_and_is_equal() {
    let kinds = [Kind::Memory, Kind::Folder, Kind::Voters, Kind::Postgres];
    for from in kinds {
        let origin = Site::new(from).await;
        fill(&origin).await;
        let (file, expected) = (origin.folder.join("backup"), contents(&origin.stores[0]).await);
        assert_eq!(origin.stores[1].backup(&file).await.unwrap().entries, expected.len() as u64);
        for into in kinds {
            let copy = Site::new(into).await;
            copy.stores[0].restore(&file).await.unwrap();
            assert!(contents(&copy.stores[1]).await == expected, "from {from:?} into {into:?}");

            let (carts, shop) = open_shop(&copy.nodes[2], &copy.stores[2], "carts").await;
            assert_eq!(carts.via(1).add(3).idempotency_key("first").timeout(HANG).await.unwrap(), 3);
            assert_eq!(carts.via(2).check_out(String::new()).timeout(HANG).await.unwrap(), 0);
            assert_eq!(shop.stock.get("tea"), Some(3));
            println!("from {from:?} into {into:?}: {} entries are equal", expected.len());
        }
    }
}
