//! A presence with many topics.

use std::{hint::black_box, time::Duration};

use rustix::time::{ClockId, clock_gettime};
use serde_json::json;
use throng_pubsub::{Presence, PresenceOptions, PubSub};
use throng_runtime::{Exit, Node, Pid};

use crate::presence::member::{Member, within};

/// A presence without a tracker, and a process that is present on `topics` topics.
async fn present_on(node: &Node, topics: usize) -> (Presence, Pid<Member>) {
    let options = PresenceOptions::default().with(|options| options.presences_per_process_max = topics);
    let (presence, member) =
        (Presence::with_options("lobby", &PubSub::new(), options), Member::start(node).await);
    let tracking = presence.clone();
    within(member, move |ctx| {
        for topic in 0..topics {
            tracking.track(ctx, format!("room:{topic}"), "ann", json!({})).unwrap();
        }
    })
    .await;
    (presence, member)
}

/// The processor time of listing a hundred topics. They are always as many, so that the processor's caches do
/// not count.
fn cost_of_lists(presence: &Presence, topics: usize) -> Duration {
    let processor_time = || Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap();
    let listed: Vec<_> = (0..100).map(|index| format!("room:{}", index * topics / 100)).collect();
    let began = processor_time();
    for topic in listed.iter().cycle().take(50_000) {
        assert_eq!(black_box(presence.list(topic)).len(), 1);
    }
    processor_time() - began
}

#[tokio::test]
async fn a_list_costs_the_same_with_a_hundred_times_the_topics() {
    let node = Node::new("test");
    let few = cost_of_lists(&present_on(&node, 100).await.0, 100);
    let many = cost_of_lists(&present_on(&node, 10_000).await.0, 10_000);
    assert!(many < 4 * few, "{few:?} with few topics, {many:?} with many");
}

/// Without a tracker, each diff broadcast the next one by recursion, until the stack overflowed.
#[tokio::test]
async fn the_diffs_of_many_topics_are_broadcast_without_a_tracker() {
    let node = Node::new("test");
    let (presence, member) = present_on(&node, 20_000).await;
    node.exit(member, Exit::Kill);
    node.wait(member).await;
    assert!(presence.largest_topics(1).is_empty());
}
