//! Which nodes are sent a broadcast, and what subscriptions cost.

use std::{convert::identity, time::Duration};

use throng_pubsub::{Payload, PubSub};
use tokio::time::{Instant, sleep};

use super::nodes::{Chat, DELIVERED, ROOM, SETTLED, three_nodes};

#[tokio::test(start_paused = true)]
async fn k34_a_broadcast_goes_only_to_nodes_with_a_subscriber() {
    let (_cluster, [a, b, c]) = three_nodes().await;
    let first = a.join("news").await;
    let second = a.join("news").await;
    drop(first);
    sleep(SETTLED).await;
    b.say("news", 1);
    b.say("other", 2);
    sleep(DELIVERED).await;
    assert_eq!(second.numbers(), [1]);
    assert_eq!([a.take_arrived(), c.take_arrived()], [1, 0]);

    drop(second);
    sleep(SETTLED).await;
    b.say("news", 3);
    sleep(DELIVERED).await;
    assert_eq!(a.take_arrived(), 0);
}

#[tokio::test(start_paused = true)]
async fn k34_bytes_are_routed_and_a_direct_broadcast_is_not() {
    let (_cluster, [a, b, c]) = three_nodes().await;
    a.pubsub.confirm_subscriptions("news").await.unwrap();
    b.pubsub.broadcast("news", "picture", Payload::bytes(vec![1])).unwrap();
    b.pubsub.direct_broadcast("a", "other", "said", Payload::empty()).unwrap();
    sleep(DELIVERED).await;
    assert_eq!([a.take_arrived(), c.take_arrived()], [2, 0]);
}

#[tokio::test(start_paused = true)]
async fn k34_only_the_first_confirmation_of_a_topic_waits() {
    let (cluster, [a, _b, _c]) = three_nodes().await;
    let delay = Duration::from_millis(50);
    cluster.delay("a", "c", delay);
    let began = Instant::now();
    a.join(ROOM).await;
    let first = began.elapsed();
    assert!((2 * delay..3 * delay).contains(&first), "{first:?}");
    a.join(ROOM).await;
    assert_eq!(began.elapsed(), first);
}

#[tokio::test(start_paused = true)]
async fn k35_a_node_that_restarts_without_routing_is_sent_everything() {
    let (mut cluster, [a, b, _c]) = three_nodes().await;
    cluster.crash("a").await;
    drop(a);
    let a = Chat::on(cluster.start("a").await, identity).await;
    b.say(ROOM, 1);
    let reader = a.subscribe(ROOM);
    sleep(DELIVERED).await;
    assert_eq!(reader.numbers(), [1]);
}

#[tokio::test(start_paused = true)]
async fn k39_a_node_that_never_answers_delays_no_confirmation() {
    let (mut cluster, [a, _b, _c]) = three_nodes().await;
    // Without a `PubSub`, it skips the frames of routing as earlier releases do.
    cluster.start("d").await;
    let began = Instant::now();
    a.join(ROOM).await;
    assert!(began.elapsed() < Duration::from_millis(50));
}

#[tokio::test(start_paused = true)]
async fn k36_a_new_node_is_told_many_topics_in_parts_and_misses_none_meanwhile() {
    let (mut cluster, [a, _b, _c]) = three_nodes().await;
    let owner = a.owner();
    let topics = Vec::from_iter((0..10_000).map(|number| format!("user:{number}")));
    let _subscriptions =
        Vec::from_iter(topics.iter().map(|topic| a.pubsub.subscribe_with(&owner, &**topic, |_| ())));
    let d = Chat::start(&mut cluster, "d").await;
    for chunk in topics.rchunks(200) {
        for topic in chunk {
            d.say(topic, 0);
        }
        sleep(Duration::from_millis(1)).await;
    }
    sleep(DELIVERED).await;
    assert_eq!(a.take_arrived(), topics.len());

    for number in 0..2_000 {
        d.say(&format!("other:{number}"), 0);
    }
    sleep(DELIVERED).await;
    let needless = a.take_arrived();
    assert!(needless < 40, "{needless} of 2,000");
}

#[tokio::test(start_paused = true)]
async fn k36_subscribing_and_leaving_costs_traffic_in_proportion() {
    let few = bytes_for_subscriptions(1_000, |number| number).await;
    let many = bytes_for_subscriptions(10_000, |number| number).await;
    let repeated = bytes_for_subscriptions(10_000, |_| 0).await;
    println!("bytes on a link: {few} for 1,000 topics, {many} for 10,000, {repeated} for one topic");
    assert!(many <= 10 * few && many < 25 * 10_000);
    assert!(repeated < 500);
}

/// The bytes on one link for subscriptions that begin and end within a second.
async fn bytes_for_subscriptions(count: usize, topic_of: fn(usize) -> usize) -> usize {
    const ROUTING: u8 = 19;
    let (cluster, [a, _b, _c]) = three_nodes().await;
    let owner = a.owner();
    let earlier = cluster.frames().len();
    for number in 0..count {
        drop(a.pubsub.subscribe_with(&owner, format!("user:{}", topic_of(number)), |_| ()));
        if number.is_multiple_of(count / 1_000) {
            sleep(Duration::from_millis(1)).await;
        }
    }
    sleep(SETTLED).await;
    let frames = cluster.frames().into_iter().skip(earlier).filter(|frame| frame.kind == ROUTING);
    frames.filter(|frame| frame.from == "b" || frame.to == "b").map(|frame| frame.bytes).sum()
}

#[tokio::test(start_paused = true)]
async fn k35_a_replaced_pubsub_still_broadcasts_and_a_dropped_one_is_not_awaited() {
    let (_cluster, [a, b, _c]) = three_nodes().await;
    let second = PubSub::over(b.node.cluster().clone());
    sleep(DELIVERED).await;
    let reader = a.join("news").await;
    b.say("news", 1);
    drop(second);
    sleep(DELIVERED).await;
    assert_eq!(reader.numbers(), [1]);
    assert_eq!(a.pubsub.confirm_subscriptions("other").await, Ok(()));
}
