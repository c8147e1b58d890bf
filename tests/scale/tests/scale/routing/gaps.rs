//! With routing, a lost broadcast is a gap, and one that no subscriber wanted is none.

use std::time::Duration;

use throng_cluster::ClusterOptions;
use throng_pubsub::Payload;
use tokio::time::{Instant, sleep};

use super::nodes::{DELIVERED, HISTORY_AGE, ROOM, SETTLED, three_nodes};

#[tokio::test(start_paused = true)]
async fn k35_skipped_broadcasts_are_no_gap_also_over_a_new_link() {
    let (cluster, [a, b, _c]) = three_nodes().await;
    let reader = a.join(ROOM).await;
    for number in 0..2_000 {
        // Some of these share the room's lane.
        b.say(&format!("other:{number}"), 0);
        b.say(ROOM, number);
    }
    // Shortly before the nodes dial again, so that neither suspects the other.
    sleep(SETTLED + Duration::from_millis(900)).await;
    cluster.reset("a", "b");
    sleep(SETTLED).await;
    b.say("other", 0);
    b.say(ROOM, 2_000);
    sleep(SETTLED).await;
    assert_eq!(reader.numbers(), Vec::from_iter(0..=2_000));
    assert_eq!(a.take_arrived(), 2_001);
    assert!(!reader.has_gap());
}

#[tokio::test(start_paused = true)]
async fn k35_a_full_send_queue_is_a_gap_and_delays_no_confirmation() {
    let (_cluster, [a, b, _c]) = three_nodes().await;
    let reader = a.join(ROOM).await;
    a.pubsub.confirm_subscriptions("filler").await.unwrap();
    let mut bytes = 1 << 20;
    let mut count = ClusterOptions::default().queue_bytes_max / bytes;
    while bytes > 0 {
        let filler = Payload::bytes(vec![0; bytes]);
        for _ in 0..count {
            b.pubsub.broadcast("filler", "filler", filler.clone()).unwrap();
        }
        bytes /= 2;
        count = 3;
    }
    b.say(ROOM, 1);
    b.pubsub.confirm_subscriptions("news").await.unwrap();
    sleep(SETTLED).await;
    assert!(reader.numbers().is_empty());
    assert!(reader.has_gap());
}

#[tokio::test(start_paused = true)]
async fn k35_a_node_that_cannot_confirm_is_named_and_awaited_once_and_its_broadcasts_are_a_gap() {
    let (cluster, [a, b, c]) = three_nodes().await;
    cluster.cut("a", "b");
    assert_eq!(a.pubsub.confirm_subscriptions("news").await.unwrap_err().nodes, ["b"]);
    let began = Instant::now();
    assert_eq!(a.pubsub.confirm_subscriptions(ROOM).await.unwrap_err().nodes, ["b"]);
    assert!(began.elapsed() < Duration::from_millis(50));
    let reader = a.subscribe(ROOM);
    b.say(ROOM, 1);
    c.say(ROOM, 2);
    cluster.repair().await;
    sleep(SETTLED).await;
    b.say(ROOM, 3);
    sleep(DELIVERED).await;
    assert_eq!(reader.numbers(), [2, 3]);
    assert!(reader.has_gap());
}

#[tokio::test(start_paused = true)]
async fn k34_a_history_is_sent_its_topic_until_it_has_been_unused_for_its_age() {
    let (_cluster, [a, b, _c]) = three_nodes().await;
    drop(a.join(ROOM).await);
    let since = a.position();
    sleep(HISTORY_AGE - 2 * DELIVERED).await;
    b.say(ROOM, 1);
    sleep(DELIVERED).await;
    assert_eq!(a.recovered(since).await, Some(1));

    sleep(HISTORY_AGE / 2).await;
    b.say(ROOM, 2);
    sleep(DELIVERED).await;
    // This is no use of the topic. The last message keeps the log alive.
    let since = throng_pubsub::Since::Position(a.history.position(ROOM).unwrap());
    sleep(HISTORY_AGE / 2 + SETTLED).await;
    b.say(ROOM, 3);
    sleep(DELIVERED).await;
    assert_eq!(a.take_arrived(), 2);
    assert_eq!(a.recovered(since).await, None);
}

#[tokio::test(start_paused = true)]
async fn k35_a_position_from_before_the_confirmation_has_a_gap() {
    let (_cluster, [a, b, _c]) = three_nodes().await;
    let since = a.position();
    b.say(ROOM, 1);
    sleep(DELIVERED).await;
    assert_eq!(a.recovered(since).await, None);
}

#[tokio::test(start_paused = true)]
async fn k35_a_subscriber_of_a_history_that_did_not_confirm_is_told_of_a_gap() {
    let (_cluster, [a, b, _c]) = three_nodes().await;
    let early = a.subscribe(ROOM);
    b.say(ROOM, 1);
    let confirmed = a.join(ROOM).await;
    sleep(SETTLED).await;
    assert!(early.has_gap());
    assert!(!confirmed.has_gap());
}
