//! What an application's tests do with a store on a paused clock.

use std::time::Duration;

use throng::{durable::Store, tables::SharedTable};
use throng_test::TestNode;
use throng_test_support::backend::Link;

use crate::site::{Kind, Site};

#[tokio::test(start_paused = true)]
async fn a_test_supervises_a_table() {
    let node = TestNode::new();
    let store = Store::in_memory(&node);
    let table = SharedTable::<u8, u8>::builder("prices").build(&store).unwrap();
    node.supervise(&table).await;
    table.put(1, 2).await.unwrap();
    assert_eq!(table.get(&1), Some(2));
}

/// The backup waits for the shards, which poll.
#[tokio::test(start_paused = true)]
async fn a_sharded_store_is_backed_up_and_restored() {
    let site = Site::new(Kind::MemoryShards).await;
    let file = site.folder.join("backup");
    let written = site.stores[0].backup(&file).await.unwrap();
    assert_eq!(Store::in_memory(&site.nodes[0]).restore(&file).await.unwrap(), written);
}

/// A paused clock stands still while a blocking thread waits for the store.
#[tokio::test(start_paused = true)]
async fn a_slow_store_is_backed_up() {
    let site = Site::new(Kind::Memory).await;
    let (link, store) = Link::to(&site.stores[0], &site.nodes[0]);
    link.set(|faults| faults.delay = Duration::from_millis(10));
    let file = site.folder.join("backup");
    let written = store.backup(&file).await.unwrap();
    assert_eq!(Store::in_memory(&site.nodes[0]).restore(&file).await.unwrap(), written);
}
