//! What a write to a shared table stores, and how copies and feeds follow the changes (U24, U25).

use std::time::Duration;

use serde::{Deserialize, Serialize};
use throng::{
    Exit, Node, Supervisor,
    durable::{SharedTable, SharedTableError},
    sql::Database,
};
use throng_test_support::{HANG, Postgres, backend::Link, eventually, until};
use tokio::time::{sleep, timeout};

use crate::{
    site::{Kind, Site, open_database, table},
    tables::entries,
};

on_each_back_end!(
    u24_a_put_of_the_loaded_value_stores_it_in_the_current_form,
    u24_the_removal_of_a_key_of_another_type_repairs_the_table,
    u25_only_the_last_write_of_each_key_counts_in_a_transaction,
    u24_a_table_takes_writes_as_soon_as_its_tree_has_started_again,
);

/// A `put` was skipped if its value equalled the decoded one, so a migration that rewrote all entries stored
/// nothing.
async fn u24_a_put_of_the_loaded_value_stores_it_in_the_current_form(kind: Kind) {
    #[derive(Clone, Serialize, Deserialize)]
    struct Before {
        price: u32,
    }
    #[derive(Clone, Serialize, Deserialize)]
    struct During {
        #[serde(alias = "price")]
        cents: u32,
    }
    #[derive(Clone, Serialize, Deserialize)]
    struct After {
        cents: u32,
    }

    let site = Site::new(kind).await;
    let before = table(&site.stores[0], "products").await;
    for key in [1_u8, 2] {
        before.put(key, Before { price: 350 }).await.unwrap();
    }
    drop(before);
    let during = table::<u8, During>(&site.stores[1], "products").await;
    during.update(1, |_| ()).await.unwrap();
    assert_eq!(during.position(), 2, "an update without a change keeps the stored fields");

    for _ in 0..2 {
        during.put(1, during.get(&1).unwrap()).await.unwrap();
        let rewrite = site.stores[1].transaction(&during, |products| {
            products.get(&2).map(|product| products.put(2, product)).ok_or(())
        });
        assert_eq!((rewrite.await, during.position()), (Ok(Ok(())), 4));
    }
    assert_eq!(table::<u8, After>(&site.stores[2], "products").await.len(), 2);
}

/// Khepri #405: a committed removal fails each replay. Here it kept the earlier release from opening the
/// table.
async fn u24_the_removal_of_a_key_of_another_type_repairs_the_table(kind: Kind) {
    #[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
    enum Flag {
        Search,
    }
    #[derive(Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
    enum LaterFlag {
        Search,
        Chat,
    }

    let site = Site::new(kind).await;
    let earlier = table::<Flag, bool>(&site.stores[0], "flags").await;
    let later = table::<LaterFlag, bool>(&site.stores[1], "flags").await;
    later.put(LaterFlag::Chat, true).await.unwrap();
    let count = site.stores[0].transaction(&earlier, |flags| Ok::<_, ()>(flags.len())).await;
    assert!(matches!(count, Err(SharedTableError::Incompatible { .. })));
    later.remove(&LaterFlag::Chat).await.unwrap();
    later.put(LaterFlag::Search, true).await.unwrap();

    assert_eq!(table::<Flag, bool>(&site.stores[2], "flags").await.len(), 1);
    assert_eq!(earlier.changes(0).next().await.map(|change| change.key), Ok(Flag::Search));
    eventually("the copy follows again", || earlier.get(&Flag::Search) == Some(true)).await;
}

/// Each write counted towards the 4 MiB of a transaction, although only the last of each key is committed.
/// erlang/otp #8333: subscribers get the writes of a transaction in another order.
async fn u25_only_the_last_write_of_each_key_counts_in_a_transaction(kind: Kind) {
    let site = Site::new(kind).await;
    let [logs, other, _] = site.tables::<u8, String>("logs").await;
    let append = site.stores[0].transaction(&logs, |logs| {
        for key in (0..100).map(|_| 5).chain([9, 1, 7, 9, 3]) {
            logs.update(key, |log| log.get_or_insert_default().push_str(&"x".repeat(1_000)));
        }
        Ok::<_, ()>(())
    });
    assert_eq!(append.await, Ok(Ok(())));
    let mut feed = other.changes(0);
    for expected in [(1, 5, 100_000), (2, 1, 1_000), (3, 7, 1_000), (4, 9, 2_000), (5, 3, 1_000)] {
        let change = feed.next().await.unwrap();
        assert_eq!((change.position, change.key, change.value.unwrap().len()), expected);
    }
}

/// Oban #1499: parts stay broken after a restart of the part that they depend on. Here the children after a
/// table started while it still refused writes with the error of the closed store.
async fn u24_a_table_takes_writes_as_soon_as_its_tree_has_started_again(kind: Kind) {
    let site = Site::new(kind).await;
    let (node, store) = (&site.nodes[0], &site.stores[0]);
    let stock = SharedTable::<u8, u8>::builder("stock").build(store).unwrap();
    let tree = || Supervisor::rest_for_one("shop").child(store).child(&stock);
    let first = node.start(tree()).await.unwrap();
    node.stop(first.id(), Exit::Shutdown, None).await.unwrap();
    // Only a store with files is closed. The table notices that in this read.
    let _ = stock.get_latest(&1).await;
    node.start(tree()).await.unwrap();
    assert_eq!(stock.put(1, 1).await, Ok(()));
}

/// erlang/otp #4575: a busy table is slow to load. Here the read never ended, and the writes to all tables
/// waited for it.
#[tokio::test(start_paused = true)]
async fn u24_a_table_that_changes_faster_than_a_node_reads_fails_alone() {
    let site = Site::new(Kind::Memory).await;
    let near = table::<u32, String>(&site.stores[0], "busy").await;
    let (link, store) = Link::to(&site.stores[1], &site.nodes[1]);
    let (far, quiet) = (table::<u32, String>(&store, "busy").await, table(&store, "quiet").await);
    link.set(|faults| faults.delay = Duration::from_millis(500));
    let write = async {
        for round in 0_u32.. {
            near.put(round % 4, format!("{round}{}", "x".repeat(600_000))).await.unwrap();
            sleep(Duration::from_millis(200)).await;
        }
    };
    let put = async {
        sleep(Duration::from_secs(3)).await;
        timeout(Duration::from_secs(20), quiet.put(1_u8, 1_u8)).await
    };
    tokio::select! {
        () = write => unreachable!(),
        result = put => assert_eq!(result, Ok(Ok(()))),
    }
    assert!(far.failure().unwrap().to_string().contains("faster than this node can read"));
    eventually("the copy follows again", || far.failure().is_none()).await;
    assert_eq!(far.position(), near.position());
}

#[tokio::test(start_paused = true)]
async fn u24_a_long_load_of_a_busy_table_ends_if_it_gains_on_the_writes() {
    let site = Site::new(Kind::Memory).await;
    let near = table::<u32, String>(&site.stores[0], "large").await;
    let put = async |key: u32, round: u32| near.put(key, format!("{round}{}", "x".repeat(600_000))).await;
    for key in 0..30 {
        put(key, 0).await.unwrap();
    }
    let (link, store) = Link::to(&site.stores[1], &site.nodes[1]);
    link.set(|faults| faults.delay = Duration::from_secs(1));
    let write = async {
        for round in 1.. {
            put(round % 30, round).await.unwrap();
            sleep(Duration::from_millis(1_500)).await;
        }
    };
    tokio::select! {
        () = write => unreachable!(),
        far = table::<u32, String>(&store, "large") => assert_eq!(far.len(), 30),
    }
}

/// A feed took its first read for the server of its position, so it skipped the changes that used lost
/// positions again.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn u34_a_feed_from_the_position_of_a_copy_reports_a_failover_before_its_first_read() {
    let (mut primary, node) = (Postgres::start().await, Node::new("a"));
    table(&open_database(&node, primary.url()).await, "stock").await.put(1_u8, 1_u8).await.unwrap();
    let mut standby = primary.standby().await;
    let database = Database::builder(primary.url()).replica(standby.url());
    let database = database.connect_timeout(HANG).open(&node).await.unwrap();
    let store = throng::sql::open_store(&node, &database).await.unwrap();
    let stock: SharedTable<u8, u8> = table(&store, "stock").await;
    standby.kill();
    stock.put(2, 2).await.unwrap();
    primary.kill();

    let mut feed = stock.changes(stock.position());
    standby.restart().await;
    standby.execute("SELECT pg_promote()").await;
    for key in [3, 4] {
        until("the table takes writes", async || stock.put(key, key).await.is_ok()).await;
    }
    assert_eq!(entries(&stock), [(1, 1), (3, 3), (4, 4)].into());
    assert_eq!(feed.next().await, Err(SharedTableError::ServerChanged(2)));
    let mut feed = stock.changes(stock.position());
    stock.put(5, 5).await.unwrap();
    assert_eq!(feed.next().await.map(|change| change.key), Ok(5));
}
