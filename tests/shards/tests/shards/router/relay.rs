//! The order of relayed writes.

use std::{sync::atomic::Ordering::Relaxed, time::Duration};

use throng::store::{backend::*, limits::PAGE_BYTES, shards::RebalanceOptions};
use tokio::time::sleep;

use super::{
    contents::{KEYS, Model, key, processes},
    site::Site,
};

#[tokio::test(start_paused = true)]
async fn z5_a_backlog_of_writes_for_the_home_keeps_its_order_across_nodes_with_different_clocks() {
    let site = Site::new(&["two"]);
    let [ahead, behind] = [site.program(1).await, site.program(2).await];
    ahead.store.node().clock().set_skew(5_000_000);
    Model::fill(&ahead.store, 1).await;
    ahead.sharding.rebalance(&RebalanceOptions::default()).await.unwrap();
    let key =
        key((0..KEYS).find(|key| *ahead.sharding.shard_of("carts", &key.to_string()) == *"two").unwrap());
    let mut revision = behind.store.get(&processes(), &key).await.unwrap().unwrap().revision;

    site.0["home"].is_down.store(true, Relaxed);
    let audit = Space::new("audit");
    for (program, number) in [(&ahead, 1), (&ahead, 2), (&behind, 3)] {
        let record =
            Transaction::new().require(&processes(), &*key, Some(revision)).put(&processes(), &*key, [1]);
        revision =
            program.store.commit(record.put(&audit, "last", vec![number; PAGE_BYTES])).await.unwrap()[0];
    }
    site.0["home"].is_down.store(false, Relaxed);
    while ahead.sharding.status().await.unwrap()[1].outbox > 0 {
        sleep(Duration::from_millis(100)).await;
    }
    assert_eq!(ahead.store.get(&audit, b"last").await.unwrap().unwrap().value[0], 3);
}
