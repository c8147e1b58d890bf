//! The clock of a node.

use std::{
    thread,
    time::{Duration, SystemTime},
};

use throng_runtime::Node;
use tokio::time::{self, sleep};

const DAY: Duration = Duration::from_secs(86_400);

#[tokio::test(start_paused = true)]
async fn a_paused_clock_is_the_same_for_all_nodes_and_threads() {
    let clock = Node::new("early").clock();
    let (began, instant) = (clock.system_time(), clock.instant());
    assert!((0..1_000).all(|_| clock.system_time() == began));
    sleep(DAY).await;
    assert_eq!(Node::new("late").clock().system_time(), began + DAY);
    let elsewhere = thread::scope(|scope| scope.spawn(|| (clock.system_time(), clock.instant())).join());
    assert_eq!(elsewhere.unwrap(), (began + DAY, instant + DAY));

    time::resume();
    assert!(clock.is_virtual() && clock.system_time() >= began + DAY);
}

#[tokio::test]
async fn a_clock_that_was_never_paused_is_that_of_the_system() {
    let clock = Node::new("test").clock();
    for _ in 0..1_000 {
        assert!(!clock.is_virtual());
        assert!([SystemTime::now(), clock.system_time(), SystemTime::now()].is_sorted());
    }
}
