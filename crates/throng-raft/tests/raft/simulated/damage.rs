//! Disks that flip bits, and folders that go back to an earlier moment (U59, U60).

use std::path::Path;

use throng_durable::Store;
use throng_raft::RaftOptions;
use throng_test::SimulatedDisk;
use throng_test_support::Log;
use tokio::time::sleep;

use crate::simulated::{assert_names, count, fill, get, nodes::Nodes, put, seconds};

const STATES: usize = 200;
const REPLICA: &str = "/data/replica.redb";

fn state(number: usize) -> String {
    format!("state {number:03};{}", "x".repeat(500))
}

/// No page is cached, and the scrubber is too slow to matter.
fn uncached() -> RaftOptions {
    RaftOptions::default().with(|options| {
        options.cache_bytes_max = 0;
        options.scrub_interval = seconds(86_400);
    })
}

async fn fill_states(store: &Store) {
    for number in 0..STATES {
        put(store, &format!("key{number}"), state(number)).await.unwrap();
    }
    sleep(seconds(3)).await;
}

/// Flips a bit in each copy of each state.
fn damage_states(disk: &SimulatedDisk, file: &str) {
    let bytes = disk.read(file).unwrap();
    let places = Vec::from_iter(
        (0..bytes.len()).filter(|at| bytes[*at] == b';' && bytes[*at..].starts_with(b";xxxx")),
    );
    assert!(places.len() >= STATES);
    for place in places {
        disk.flip_bit(file, place as u64 + 3, 0);
    }
}

fn has_set_files_aside(disk: &SimulatedDisk) -> bool {
    disk.files().contains_key(Path::new("/data/set-aside/replica.redb"))
}

async fn assert_states(store: &Store) {
    for number in 0..STATES {
        assert_eq!(get(store, &format!("key{number}")).await.unwrap(), Some(state(number)));
    }
}

async fn assert_repaired(nodes: &mut Nodes, name: &str) {
    let disk = nodes.cluster.disk(name);
    nodes.until("the files are set aside", |_| has_set_files_aside(&disk)).await;
    nodes.make_leader(name).await;
}

#[tokio::test(start_paused = true)]
async fn u59_damaged_states_of_the_leader_are_not_served_and_it_copies_the_data_again() {
    let mut nodes = Nodes::three_with(0, uncached()).await;
    let [leader, follower, _] = nodes.ranks().await;
    fill_states(&nodes.store(leader)).await;
    damage_states(&nodes.cluster.disk(leader), REPLICA);
    assert_states(&nodes.store(follower)).await;
    assert_repaired(&mut nodes, leader).await;
    assert_states(&nodes.store(leader)).await;
}

#[tokio::test(start_paused = true)]
async fn u59_damaged_states_of_the_leader_are_not_exported() {
    let mut nodes = Nodes::three_with(0, uncached()).await;
    let [leader, follower, _] = nodes.ranks().await;
    fill_states(&nodes.store(leader)).await;
    let mut export = nodes.store(follower).export().await.unwrap();
    damage_states(&nodes.cluster.disk(leader), REPLICA);
    assert_names(export.next_page().await.unwrap_err(), "checksum mismatch");
}

#[tokio::test(start_paused = true)]
async fn u59_a_new_voter_copies_no_damaged_state() {
    let mut nodes = Nodes::new(0, uncached().with(|options| options.log_bytes_max = 0));
    nodes.voters = vec!["a", "b", "c", "d", "e"];
    nodes.start_all(nodes.voters.clone()).await;
    fill_states(&nodes.store("a")).await;
    let leader = nodes.store("a").replication().unwrap().leader.unwrap();
    let new = if leader == "a" { "b" } else { "a" };
    nodes.lose(new).await;
    damage_states(&nodes.cluster.disk(&leader), REPLICA);
    nodes.start(new).await;
    let disk = nodes.cluster.disk(&leader);
    nodes.until("the leader has set its files aside", |_| has_set_files_aside(&disk)).await;
    nodes.until_ready().await;
    let copy = nodes.cluster.disk(new).read(REPLICA).unwrap();
    assert!(
        copy.windows(5).any(|bytes| bytes == b";xxxx") && !copy.windows(5).any(|bytes| bytes == b";xxyx")
    );
}

#[tokio::test(start_paused = true)]
async fn u59_damage_that_nobody_reads_is_found_in_the_background() {
    for file in [REPLICA, "/data/log.redb"] {
        let options = RaftOptions::default().with(|options| options.scrub_interval = seconds(5));
        let mut nodes = Nodes::three_with(0, options).await;
        let [leader, follower, _] = nodes.ranks().await;
        fill_states(&nodes.store(leader)).await;
        // An idle voter moves the entries of its log's tail into the log's file.
        sleep(seconds(5)).await;
        damage_states(&nodes.cluster.disk(follower), file);
        assert_repaired(&mut nodes, follower).await;
        assert_states(&nodes.store(follower)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn u59_a_voter_that_starts_with_damaged_files_keeps_them_until_the_others_have_a_leader() {
    let mut nodes = Nodes::three().await;
    fill_states(&nodes.store("a")).await;
    nodes.crash_all().await;
    damage_states(&nodes.cluster.disk("a"), REPLICA);
    nodes.start("a").await;
    nodes.start("b").await;
    sleep(seconds(10)).await;
    assert!(!has_set_files_aside(&nodes.cluster.disk("a")));
    assert_names(nodes.store("b").replication().unwrap().warning.unwrap(), "is corrupt");
    nodes.start("c").await;
    assert_repaired(&mut nodes, "a").await;
    assert_states(&nodes.store("a")).await;
}

#[tokio::test(start_paused = true)]
async fn u60_a_commit_that_an_old_folder_has_lost_is_reported_and_the_voters_do_not_differ() {
    let (log, _guard) = Log::capture();
    let mut nodes = Nodes::three().await;
    let [leader, reverted, absent] = nodes.ranks().await;
    put(&nodes.store(leader), "first", "1").await.unwrap();
    sleep(seconds(2)).await;
    let earlier = nodes.cluster.disk(reverted).snapshot();
    nodes.crash(absent).await;
    put(&nodes.store(leader), "second", "2").await.unwrap();
    sleep(seconds(2)).await;
    nodes.crash_all().await;
    nodes.cluster.disk(reverted).restore(&earlier);
    nodes.start_all([reverted, absent]).await;
    put(&nodes.store(absent), "third", "3").await.unwrap();

    nodes.start(leader).await;
    assert_repaired(&mut nodes, leader).await;
    assert!(log.text().contains("acknowledged commits are lost"), "{}", log.text());
    assert_eq!(get(&nodes.store(leader), "second").await.unwrap(), None);
    assert_eq!(get(&nodes.store(leader), "third").await.unwrap().as_deref(), Some("3"));

    // The files with the lost commit have a note, and outlast the next repair.
    let disk = nodes.cluster.disk(leader);
    let note = String::from_utf8(disk.read("/data/set-aside/README.txt").unwrap()).unwrap();
    assert_names(note, "throng store recover");
    let kept = disk.read("/data/set-aside/log.redb").unwrap();
    nodes.crash(leader).await;
    disk.flip_bit(REPLICA, 0, 0);
    nodes.start_all([leader]).await;
    nodes.until("it is repaired again", |_| disk.read("/data/set-aside/2/log.redb").is_some()).await;
    assert!(disk.read("/data/set-aside/log.redb").unwrap() == kept);
}

/// The follower without the last commit could win with the vote of the old folder.
#[tokio::test(start_paused = true)]
async fn u60_a_leader_that_returns_with_an_old_folder_helps_no_voter_with_a_shorter_log() {
    for seed in 0..6 {
        let mut nodes = Nodes::three_with(seed, RaftOptions::default()).await;
        let [leader, current, behind] = nodes.ranks().await;
        fill(&nodes.store(leader), "before", 2, 10).await;
        sleep(seconds(1)).await;
        let earlier = nodes.cluster.disk(leader).snapshot();
        nodes.cluster.cut_one_way(leader, behind);
        fill(&nodes.store(leader), "after", 2, 10).await;
        nodes.crash(leader).await;
        nodes.cluster.repair().await;
        nodes.cluster.disk(leader).restore(&earlier);
        nodes.start_all([leader]).await;
        assert_eq!(count(&nodes.store(current)).await, 4, "seed {seed}");
    }
}

#[tokio::test(start_paused = true)]
async fn u60_a_voter_whose_data_differs_from_the_majority_copies_it_again() {
    let mut nodes = Nodes::three_with(0, uncached().with(|options| options.verify_at_start = false)).await;
    let [leader, follower, _] = nodes.ranks().await;
    fill_states(&nodes.store(leader)).await;
    nodes.stop(follower).await;
    // No verification notices this damage, so the next write of the key subtracts another checksum.
    damage_states(&nodes.cluster.disk(follower), REPLICA);
    nodes.start_all([follower]).await;
    put(&nodes.store(leader), "key7", state(7)).await.unwrap();
    assert_repaired(&mut nodes, follower).await;
    assert_states(&nodes.store(follower)).await;
}

/// Both voters of the majority once set their files aside, and the store stayed down.
#[tokio::test(start_paused = true)]
async fn u60_a_returning_voter_that_wins_an_election_is_repaired_instead_of_the_majority() {
    let mut nodes = Nodes::three().await;
    put(&nodes.store("a"), "first", "1").await.unwrap();
    sleep(seconds(2)).await;
    let earlier = ["a", "b"].map(|name| (name, nodes.cluster.disk(name).snapshot()));
    for name in ["a", "b", "c", "a", "c"] {
        nodes.make_leader(name).await;
    }
    nodes.crash_all().await;
    for (name, snapshot) in earlier {
        nodes.cluster.disk(name).restore(&snapshot);
    }
    nodes.start_all(["a", "b"]).await;
    put(&nodes.store("a"), "third", "3").await.unwrap();
    sleep(seconds(2)).await;
    nodes.crash("a").await;
    nodes.start("c").await;
    nodes.start("a").await;

    let warning = |nodes: &Nodes| nodes.store("b").replication().unwrap().warning.unwrap_or_default();
    nodes
        .until("the status names the files", |nodes| warning(nodes).starts_with("c has set files aside"))
        .await;
    assert_eq!(get(&nodes.store("c"), "third").await.unwrap().as_deref(), Some("3"));
    assert!(["a", "b"].iter().all(|name| !has_set_files_aside(&nodes.cluster.disk(name))));
    for file in ["log.redb", "replica.redb"] {
        nodes.cluster.disk("c").remove(&Path::new("/data/set-aside").join(file)).unwrap();
    }
    nodes.until("the warning ends", |nodes| warning(nodes).is_empty()).await;
}
