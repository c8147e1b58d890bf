//! Power losses and full disks on a store with one voter, which no other voter can repair.
//!
//! [`buffer`](super::buffer) has the power losses in its checkpoints.

use throng::prelude::*;
use throng_durable::{Store, Transaction};
use throng_raft::RaftOptions;
use throng_test_support::Rng;
use tokio::time::sleep;

use crate::simulated::{
    assert_names, count, fill, fill_the_disk_and_free_it, get, nodes::Nodes, put, seconds, space,
};

#[derive(Default, serde::Serialize, serde::Deserialize)]
struct Ledger(Vec<u32>);

#[durable("ledgers", key = u32)]
impl Ledger {
    #[call]
    fn append(&mut self, number: u32) {
        self.0.push(number);
    }

    #[call]
    fn numbers(&self) -> Vec<u32> {
        self.0.clone()
    }
}

async fn start(nodes: &mut Nodes) -> Store {
    nodes.start_all(["a"]).await;
    nodes.store("a")
}

async fn start_ledgers(nodes: &mut Nodes) -> Durable<Ledger, u32> {
    let ledgers = Durable::new("ledgers", &start(nodes).await);
    nodes.node("a").start(&ledgers).await.unwrap();
    ledgers
}

#[tokio::test(start_paused = true)]
async fn u29_a_power_loss_at_any_step_of_the_creation_leaves_a_store_that_serves() {
    for step in 1.. {
        let mut nodes = Nodes::only_voter(step, RaftOptions::default());
        // Otherwise each creation first waits for the silent seeds, which takes most of the test's time.
        nodes.seeds.clear();
        let disk = nodes.cluster.disk("a");
        disk.lose_power_at(step);
        if nodes.try_start("a").await.is_ok() {
            nodes.until("the power is lost or not", |nodes| !disk.has_power() || nodes.is_ready("a")).await;
            if disk.has_power() {
                assert!(step > 20, "the creation has only {step} steps");
                return;
            }
            nodes.crash("a").await;
        }
        put(&start(&mut nodes).await, "alice", "tea").await.unwrap();
    }
}

/// The caller repeats the call that each power loss has interrupted.
#[tokio::test(start_paused = true)]
async fn u2_u14_each_call_takes_effect_once_through_power_losses() {
    const KEYS: u32 = 3;
    let mut rng = Rng::new("only_voter::u2");
    // With small buffers, the power losses also meet checkpoints and purges of the log.
    let options =
        RaftOptions::default().with(|options| (options.cache_bytes_max, options.log_bytes_max) = (0, 0));
    let mut nodes = Nodes::only_voter(rng.below(u64::MAX), options);
    let disk = nodes.cluster.disk("a");
    let mut acknowledged = 0;
    for _ in 0..20 {
        let ledgers = start_ledgers(&mut nodes).await;
        disk.lose_power_at(rng.between(1, 200));
        loop {
            let call = ledgers.via(acknowledged % KEYS).append(acknowledged);
            if let Err(error) = call.idempotency_key(acknowledged.to_string()).await {
                assert!(!disk.has_power(), "{error}");
                break;
            }
            acknowledged += 1;
            sleep(seconds(1) / 4).await;
        }
        nodes.crash("a").await;
    }
    assert!(acknowledged > 20, "only {acknowledged} calls were acknowledged");

    let ledgers = start_ledgers(&mut nodes).await;
    let last = ledgers.via(acknowledged % KEYS).append(acknowledged);
    last.idempotency_key(acknowledged.to_string()).await.unwrap();
    for key in 0..KEYS {
        let expected = Vec::from_iter((key..=acknowledged).step_by(KEYS as usize));
        assert_eq!(ledgers.via(key).numbers().await.unwrap(), expected);
    }
}

/// Another program has filled the disk, so the store gets no warning first.
#[tokio::test(start_paused = true)]
async fn u5_the_store_serves_again_after_its_disk_was_full() {
    for crashes in [false, true] {
        let mut nodes = Nodes::only_voter(0, RaftOptions::default());
        let mut store = start(&mut nodes).await;
        fill(&store, "key", 10, 10).await;
        nodes.cluster.disk("a").set_full(true);
        assert_names(put(&store, "key0", "more").await.unwrap_err(), "no space left");
        if crashes {
            nodes.crash("a").await;
        }
        nodes.cluster.disk("a").set_full(false);
        if crashes {
            store = start(&mut nodes).await;
        }
        nodes.until_ready().await;
        put(&store, "key1", "later").await.unwrap();
        assert_eq!(count(&store).await, 10);
        assert_eq!(get(&store, "key1").await.unwrap().as_deref(), Some("later"));
    }
}

#[tokio::test(start_paused = true)]
async fn u58_a_disk_that_fills_up_still_reads_exports_and_deletes_and_compaction_frees_it() {
    let mut nodes = Nodes::only_voter(0, RaftOptions::default());
    let disk = nodes.cluster.disk("a");
    disk.set_capacity(12 << 20);
    let store = start(&mut nodes).await;
    fill_the_disk_and_free_it(&store).await;
    let bytes: u64 = disk.files().values().sum();
    assert!(bytes < 2 << 20, "the voter keeps {bytes} bytes");
    nodes.until("it has room", |nodes| nodes.store("a").shortage().is_none()).await;
    put(&store, "more", vec![1; 60_000]).await.unwrap();
    assert_eq!(count(&store).await, 2);
}

/// The restart loses the write buffer, so the replica lacks the commit until it has applied the log.
#[tokio::test(start_paused = true)]
async fn u3_the_first_read_after_a_crash_has_each_acknowledged_commit() {
    let mut nodes = Nodes::only_voter(0, RaftOptions::default());
    let mut store = start(&mut nodes).await;
    for round in 0..5 {
        put(&store, "alice", round.to_string()).await.unwrap();
        nodes.crash_all().await;
        store = nodes.start("a").await;
        let read = loop {
            if let Ok(read) = get(&store, "alice").await {
                break read;
            }
        };
        assert_eq!(read, Some(round.to_string()));
    }
}

#[tokio::test(start_paused = true)]
async fn u3_a_voter_that_was_alone_reads_nothing_without_its_new_majority() {
    let mut nodes = Nodes::only_voter(0, RaftOptions::default());
    nodes.start_all(["a", "b", "c"]).await;
    let store = nodes.store("a");
    put(&store, "alice", "tea").await.unwrap();
    let is_absent = || store.commit(Transaction::new().require(&space(), "bob", None));
    is_absent().await.unwrap();
    store.set_voters(["a", "b", "c"]).await.unwrap();

    nodes.cluster.partition(&["a"]);
    let (read, check) = tokio::join!(get(&store, "alice"), is_absent());
    assert!(read.is_err() && check.is_err(), "{read:?}, {check:?}");
}
