//! Orderly stops that overlap with other operations.

use std::time::Duration;

use futures_util::future::join_all;
use throng::{Exit, ProcessId};
use throng_test_support::Log;
use tokio::time::{Instant, sleep};

use super::{NotebookCluster, Notebooks, eventually, notebook::RemoteNotebookClient};

const NODES: [&str; 3] = ["a", "b", "c"];
const INIT_TIME: Duration = Duration::from_millis(200);
const LOSS: &str = "their state is lost";

/// Writes to a new key every 2 ms. Returns the keys whose writes were acknowledged.
async fn write_new_keys(notebooks: Notebooks, keys: u32) -> Vec<u32> {
    let write = async |key: u32| {
        sleep(Duration::from_millis(2) * key).await;
        notebooks.via(key).write(key.into()).await.ok().map(|_| key)
    };
    join_all((0..keys).map(write)).await.into_iter().flatten().collect()
}

#[tokio::test(start_paused = true)]
async fn k22_two_of_three_nodes_stop_while_new_keys_start_slowly_and_no_write_fails_or_is_lost() {
    for gap in [0, 3, 100, 205, 300] {
        let mut fixture = NotebookCluster::of(&NODES, Notebooks::merging).await;
        fixture.journal.lock().init_time = INIT_TIME;
        let writer = tokio::spawn(write_new_keys(fixture.on("c").clone(), 400));
        sleep(Duration::from_millis(350)).await;
        let first = fixture.begin_shutdown("a");
        sleep(Duration::from_millis(gap)).await;
        fixture.shut_down("b").await;
        first.await.unwrap();
        let acknowledged = writer.await.unwrap();
        assert_eq!(acknowledged.len(), 400, "{gap} ms apart");
        assert_eq!(fixture.lost_keys("c", acknowledged).await, [0; 0], "{gap} ms apart");
    }
}

#[tokio::test(start_paused = true)]
async fn k22_states_that_exceed_the_queue_together_wait_for_room() {
    let (log, _guard) = Log::capture();
    let mut fixture = NotebookCluster::of(&["a"], Notebooks::merging).await;
    fixture.write_keys("a", 0..80).await;
    fixture.journal.lock().padding = 1_000_000;
    fixture.start("b").await;
    fixture.shut_down("a").await;
    assert_eq!(fixture.lost_keys("b", 0..80).await, [0; 0]);
    assert_eq!(log.lines_with("were dropped"), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn k22_a_drain_outlasts_a_pause_of_its_only_target_or_of_its_own_node() {
    for (paused, seconds) in [("b", 0.3), ("b", 2.0), ("b", 10.0), ("a", 2.0), ("a", 10.0)] {
        for head_start in [0, 100, 4_000] {
            let mut fixture = NotebookCluster::of(&["a", "b"], Notebooks::merging).await;
            fixture.write_keys("b", 0..20).await;
            fixture.journal.lock().init_time = INIT_TIME;
            let (pause, head_start) = (Duration::from_secs_f64(seconds), Duration::from_millis(head_start));
            fixture.cluster.pause(paused);
            sleep(head_start.min(pause)).await;
            let stopped = fixture.begin_shutdown("a");
            sleep(pause.saturating_sub(head_start)).await;
            fixture.cluster.resume(paused);
            stopped.await.unwrap();
            sleep(Duration::from_secs(5)).await;
            assert_eq!(fixture.lost_keys("b", 0..20).await, [0; 0], "{paused}, {pause:?}, {head_start:?}");
        }
    }
}

/// For a round trip the target is up again, and its weight is not known yet.
#[tokio::test(start_paused = true)]
async fn k22_a_drain_waits_for_the_entries_of_a_target_that_returns_over_a_slow_link() {
    let mut fixture = NotebookCluster::of(&["a"], Notebooks::merging).await;
    fixture.write_keys("a", 0..5).await;
    fixture.start("b").await;
    fixture.crash("b").await;
    let stopped = fixture.begin_shutdown("a");
    sleep(Duration::from_secs(8)).await;
    fixture.cluster.delay("a", "b", Duration::from_millis(100));
    fixture.start("b").await;
    stopped.await.unwrap();
    assert_eq!(fixture.lost_keys("b", 0..5).await, [0; 0]);
}

#[tokio::test(start_paused = true)]
async fn k19_duplicates_on_nodes_that_stop_before_they_have_merged_lose_nothing() {
    for delay in [0, 2, 5, 100, 400] {
        let mut fixture = NotebookCluster::of(&NODES, Notebooks::merging).await;
        fixture.write_keys("b", 0..12).await;
        fixture.cluster.partition(&["a"]);
        eventually(|| fixture.on("a").loads().len() == 1).await.unwrap();
        for key in 0..12 {
            fixture.on("a").via(key).write(99).await.unwrap();
        }
        fixture.journal.lock().merge_time = Duration::from_millis(300);
        fixture.cluster.repair().await;
        sleep(Duration::from_millis(delay)).await;
        join_all(["a", "b"].map(|node| fixture.begin_shutdown(node))).await;
        fixture.settled(12).await;
        for key in 0..12 {
            let mut notes = fixture.on("c").via(key).read().await.unwrap();
            notes.sort_unstable();
            assert_eq!(notes, [key.into(), 99], "after {delay} ms");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn k22_a_node_that_stops_before_its_seed_has_answered_waits_for_it() {
    let mut fixture = NotebookCluster::of(&["b"], Notebooks::merging).await;
    fixture.cluster.cut("a", "b");
    fixture.start("a").await;
    fixture.write_keys("a", 0..5).await;
    let stopped = fixture.begin_shutdown("a");
    sleep(Duration::from_secs(3)).await;
    fixture.cluster.repair().await;
    stopped.await.unwrap();
    assert_eq!(fixture.lost_keys("b", 0..5).await, [0; 0]);
}

#[tokio::test(start_paused = true)]
async fn k22_a_move_is_repeated_until_the_init_of_its_new_process_succeeds() {
    let mut fixture = NotebookCluster::of(&["a", "b"], Notebooks::merging).await;
    fixture.write_keys("a", 0..10).await;
    fixture.journal.lock().failing_nodes = vec!["b"];
    let stopped = fixture.begin_shutdown("a");
    sleep(Duration::from_secs(5)).await;
    fixture.journal.lock().failing_nodes.clear();
    stopped.await.unwrap();
    assert_eq!(fixture.lost_keys("b", 0..10).await, [0; 0]);
}

/// With 256 moves at a time, these took four seconds, and 30,000 more than the default `drain_timeout`.
#[tokio::test(start_paused = true)]
async fn k22_five_thousand_processes_with_a_slow_init_move_in_a_sixth_of_the_default_timeout() {
    let mut fixture = NotebookCluster::of(&["a"], |notebooks| notebooks.merging().max_moves(0)).await;
    fixture.write_keys("a", 0..5_000).await;
    fixture.start("b").await;
    fixture.journal.lock().init_time = INIT_TIME;
    let began = Instant::now();
    fixture.shut_down("a").await;
    assert!(began.elapsed() < Duration::from_secs(20) / 6, "{:?} of virtual time", began.elapsed());
    assert_eq!(fixture.lost_keys("b", 0..5_000).await, [0; 0]);
}

#[tokio::test(start_paused = true)]
async fn the_last_node_stops_at_once_and_logs_how_many_states_are_lost() {
    let (log, _guard) = Log::capture();
    let mut fixture = NotebookCluster::of(&["a"], Notebooks::merging).await;
    fixture.write_keys("a", 0..7).await;
    let began = Instant::now();
    fixture.shut_down("a").await;
    assert!(began.elapsed() < Duration::from_secs(1));
    let [line] = &log.lines_with(LOSS)[..] else { panic!("{}", log.text()) };
    assert!(line.contains("processes=7") && line.contains("no other node accepts processes"), "{line}");
}

/// The drain waited for 20 s, and so kept the supervisor from restarting the cluster.
#[tokio::test(start_paused = true)]
async fn a_drain_without_a_cluster_ends_at_once_and_logs_its_loss() {
    let (log, _guard) = Log::capture();
    let mut fixture = NotebookCluster::of(&["a", "b"], Notebooks::merging).await;
    fixture.write_keys("a", 0..10).await;
    let (node, processes) = (fixture.node("a"), format!("processes={}", fixture.journal.loads()[0]));
    let is_cluster = |process: &ProcessId| {
        node.process_info(*process).is_some_and(|info| info.label.as_deref() == Some("cluster"))
    };
    let cluster = node.processes().find(is_cluster).unwrap();
    node.exit(cluster, Exit::Kill);
    node.wait(cluster).await;
    let began = Instant::now();
    fixture.shut_down("a").await;
    assert!(began.elapsed() < Duration::from_secs(1));
    let [line] = &log.lines_with(LOSS)[..] else { panic!("{}", log.text()) };
    assert!(line.contains(&processes) && line.contains("the cluster or the registry"), "{line}");
}

#[tokio::test(start_paused = true)]
async fn nodes_that_all_stop_at_once_log_their_lost_states() {
    let (log, _guard) = Log::capture();
    let mut fixture = NotebookCluster::of(&NODES, Notebooks::merging).await;
    for key in 0..9 {
        fixture.write_keys("a", key..key + 1).await;
    }
    join_all(NODES.map(|node| fixture.begin_shutdown(node))).await;
    let lines = log.lines_with(LOSS);
    let is_true =
        |line: &String| line.contains("processes=3") && line.contains("no other node accepts processes");
    assert!(lines.len() == 3 && lines.iter().all(is_true), "{lines:?}");
}

#[tokio::test(start_paused = true)]
async fn the_log_tells_states_that_are_too_large_from_processes_that_are_not_movable() {
    let (log, _guard) = Log::capture();
    let mut fixture = NotebookCluster::of(&["a"], Notebooks::merging).await;
    fixture.write_keys("a", 0..3).await;
    fixture.on("a").via(0).pin().await.unwrap();
    fixture.journal.lock().padding = 33 << 20;
    fixture.start("b").await;
    fixture.shut_down("a").await;
    let [pinned, large] = &log.lines_with(LOSS)[..] else { panic!("{}", log.text()) };
    assert!(large.contains("processes=2") && large.contains("exceed `queue_bytes_max`"), "{large}");
    assert!(pinned.contains("processes=1") && pinned.contains("not movable"), "{pinned}");
}
