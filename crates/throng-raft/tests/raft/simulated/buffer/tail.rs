//! The tail of a voter's log (U123).

use std::path::Path;

use throng_durable::{Store, Transaction};
use throng_raft::RaftOptions;
use throng_runtime::Node;
use throng_test::SimulatedDisk;
use tokio::time::sleep;

use super::{
    refusals::files_of,
    subject::{Kind, Subject},
};
use crate::simulated::{
    assert_names, count, fill, get,
    nodes::{Nodes, VOTERS},
    put, seconds, space,
};

const TAIL: &str = "/data/log.tail";

fn has_tail(disk: &SimulatedDisk) -> bool {
    disk.files().contains_key(Path::new(TAIL))
}

/// Replaces or removes the tail of a stopped voter.
fn replace_tail(disk: &SimulatedDisk, bytes: Option<&[u8]>) {
    disk.attach(&Node::new("operator"));
    disk.remove(Path::new(TAIL)).unwrap();
    let Some(bytes) = bytes else { return };
    disk.create(Path::new(TAIL)).unwrap();
    let file = disk.open(Path::new(TAIL)).unwrap();
    file.resize(bytes.len() as u64).and_then(|()| file.write(0, bytes)).and_then(|()| file.sync()).unwrap();
}

async fn put_each(store: &Store, keys: impl Iterator<Item = usize>, value_bytes: usize) -> usize {
    let mut acknowledged = 0;
    for key in keys {
        if put(store, &format!("key{key}"), vec![b'x'; value_bytes]).await.is_err() {
            break;
        }
        acknowledged += 1;
    }
    acknowledged
}

#[tokio::test(start_paused = true)]
async fn u123_a_small_commit_has_one_sync_and_writes_little() {
    let mut nodes = Nodes::only_voter(0, RaftOptions::default());
    nodes.start_all(["a"]).await;
    let (store, disk) = (nodes.store("a"), nodes.cluster.disk("a"));
    put(&store, "first", "").await.unwrap();
    let (syncs, bytes) = (disk.syncs(), disk.bytes_written());
    assert_eq!(put_each(&store, 0..50, 100).await, 50);
    assert!((50..55).contains(&(disk.syncs() - syncs)), "{} syncs", disk.syncs() - syncs);
    assert!(disk.bytes_written() - bytes < 50 * 1_000, "{} bytes", disk.bytes_written() - bytes);
}

/// The commits fill the tail, so the power also fails while the log's file takes them over.
#[tokio::test(start_paused = true)]
async fn u123_no_acknowledged_commit_is_lost_when_the_power_fails_around_the_end_of_a_round() {
    const VALUE_BYTES: usize = 20_000;
    let mut nodes = Nodes::only_voter(0, RaftOptions::default());
    nodes.start_all(["a"]).await;
    nodes.stop("a").await;
    let disk = nodes.cluster.disk("a");
    let empty = disk.snapshot();
    for change in (1..).step_by(3) {
        disk.restore(&empty);
        nodes.start_all(["a"]).await;
        let store = nodes.store("a");
        assert_eq!(put_each(&store, 0..11, VALUE_BYTES).await, 11);
        disk.lose_power_at(change);
        let acknowledged = 11 + put_each(&store, 11..17, VALUE_BYTES).await;
        let has_finished = disk.has_power();
        disk.lose_power_at(u64::MAX);
        nodes.crash_all().await;
        nodes.start_all(["a"]).await;
        let found = count(&nodes.store("a")).await;
        assert!(
            [acknowledged, acknowledged + 1].contains(&found),
            "change {change}: {found} of {acknowledged}"
        );
        nodes.crash("a").await;
        if has_finished {
            return assert!(change > 30, "the round has not ended");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn u123_u99_a_tail_that_is_missing_cut_damaged_or_old_is_refused_and_no_file_changes() {
    let mut subject = Subject::new(Kind::Voter(None), 0);
    let store = subject.create().await;
    put_each(&store, 0..2, 10).await;
    let old = subject.disk.read(TAIL).unwrap();
    put_each(&store, 2..42, 20_000).await;
    put(&store, "last", "the last value").await.unwrap();
    put(&store, "last", "it seals the one before").await.unwrap();
    subject.crash().await;
    let crashed = subject.disk.snapshot();

    let whole = subject.disk.read(TAIL).unwrap();
    let mut damaged = whole.clone();
    let value = damaged.windows(14).position(|bytes| bytes == b"the last value").unwrap();
    damaged[value] ^= 1;
    let zeros = vec![0; whole.len()];
    for tail in [None, Some(&whole[..8_192]), Some(&damaged), Some(&zeros), Some(&old)] {
        subject.disk.restore(&crashed);
        replace_tail(&subject.disk, tail);
        let before = files_of(&subject.disk);
        let refusal = match subject.start().await {
            Ok(store) => put(&store, "key", "").await.unwrap_err().to_string(),
            Err(refusal) => refusal.to_string(),
        };
        assert_names(&refusal, "log.tail");
        subject.crash().await;
        assert!(files_of(&subject.disk) == before, "a file has changed: {refusal}");
    }
    subject.disk.restore(&crashed);
    assert_eq!(count(&subject.start().await.unwrap()).await, 43);
}

#[tokio::test(start_paused = true)]
async fn u123_a_tail_that_is_deleted_while_its_voter_runs_loses_nothing() {
    let mut nodes = Nodes::only_voter(0, RaftOptions::default());
    nodes.start_all(["a"]).await;
    let disk = nodes.cluster.disk("a");
    assert_eq!(put_each(&nodes.store("a"), 0..5, 10).await, 5);
    disk.remove(Path::new(TAIL)).unwrap();
    assert_eq!(put_each(&nodes.store("a"), 5..10, 10).await, 5);
    nodes.crash_all().await;
    nodes.start_all(["a"]).await;
    assert_eq!(count(&nodes.store("a")).await, 10);
}

#[tokio::test(start_paused = true)]
async fn u123_each_voter_of_a_new_store_has_a_tail_until_it_stops() {
    let mut nodes = Nodes::three().await;
    sleep(seconds(2)).await;
    fill(&nodes.store("a"), "key", 3, 10).await;
    sleep(seconds(1)).await;
    assert_eq!(VOTERS.map(|name| has_tail(&nodes.cluster.disk(name))), [true; 3]);
    nodes.stop("b").await;
    assert!(!has_tail(&nodes.cluster.disk("b")));
}

#[tokio::test(start_paused = true)]
async fn u123_a_store_from_a_folder_gets_tails_only_by_an_upgrade_also_on_later_voters() {
    let mut folder = Subject::new(Kind::Folder, 0);
    put(&folder.create().await, "alice", "of the folder").await.unwrap();
    let mut nodes = Nodes::only_voter(0, RaftOptions::default());
    nodes.cluster.disk("a").restore(&folder.disk.snapshot());
    nodes.start_all(["a"]).await;
    nodes.start_all(["b", "c"]).await;
    let store = nodes.store("c");
    store.set_voters(VOTERS).await.unwrap();
    let mut tails_after_commits = async || {
        sleep(seconds(3)).await;
        put_each(&store, 0..3, 10).await;
        sleep(seconds(1)).await;
        VOTERS.map(|name| has_tail(&nodes.cluster.disk(name)))
    };
    assert_eq!(tails_after_commits().await, [false; 3]);
    store.upgrade().await.unwrap();
    assert_eq!(tails_after_commits().await, [true; 3]);
    assert_eq!(get(&store, "alice").await.unwrap().as_deref(), Some("of the folder"));
}

#[tokio::test(start_paused = true)]
async fn u123_u58_a_compaction_leaves_no_deleted_value_in_the_tail() {
    let mut subject = Subject::new(Kind::Voter(None), 0);
    let store = subject.create().await;
    put_each(&store, 0..20, 100).await;
    put(&store, "secret", "a deleted value").await.unwrap();
    store.commit(Transaction::new().remove(&space(), "secret")).await.unwrap();
    let files_with_value = || {
        let has_value = |bytes: &Vec<u8>| bytes.windows(15).any(|bytes| bytes == b"a deleted value");
        Vec::from_iter(
            files_of(&subject.disk).into_iter().filter(|(_, bytes)| has_value(bytes)).map(|file| file.0),
        )
    };
    assert!(files_with_value().contains(&TAIL.into()));
    store.compact().await.unwrap();
    assert!(files_with_value().is_empty(), "{:?}", files_with_value());
}
