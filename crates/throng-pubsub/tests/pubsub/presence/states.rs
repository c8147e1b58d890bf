//! Tests of the state that a new client receives.

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use serde_json::{Value, json};
use throng_pubsub::{Payload, Presence, PresenceOptions, PubSub, Subscription};
use throng_runtime::{Address, Exit, Node, Pid};
use tokio::sync::mpsc;

use crate::presence::{
    client::listed,
    member::{Member, within},
};

#[derive(Debug, PartialEq)]
enum Received {
    State(Value),
    Diff(Value),
}

impl Received {
    fn keys(&self) -> Vec<&str> {
        let (Received::State(side) | Received::Diff(side)) = self;
        let side = if matches!(self, Received::Diff(_)) { &side["joins"] } else { side };
        side.as_object().unwrap().keys().map(String::as_str).collect()
    }
}

/// A member that subscribes, is tracked and requests the state, with the payloads it receives.
async fn joins(
    node: &Node,
    pubsub: &PubSub,
    presence: &Presence,
    key: &'static str,
) -> (Pid<Member>, mpsc::UnboundedReceiver<Received>) {
    let (member, told, subscription) = subscribes(node, pubsub, presence, key).await;
    // Lives as long as the member.
    std::mem::forget(subscription);
    (member, told)
}

async fn subscribes(
    node: &Node,
    pubsub: &PubSub,
    presence: &Presence,
    key: &'static str,
) -> (Pid<Member>, mpsc::UnboundedReceiver<Received>, Subscription) {
    let member = Member::start(node).await;
    let (tell, told) = mpsc::unbounded_channel();
    let (pubsub, presence) = (pubsub.clone(), presence.clone());
    let subscription = within(member, move |ctx| {
        let diffs = tell.clone();
        let deliver =
            move |diff: &throng_pubsub::Broadcast| drop(diffs.send(Received::Diff(diff.parse().unwrap())));
        let subscription = pubsub.subscribe_with(ctx, "t", deliver);
        presence.track(ctx, "t", key, json!({})).unwrap();
        presence.send_state_to(&subscription, move |state: &Payload| {
            let _ = tell.send(Received::State(state.parse().unwrap()));
        });
        subscription
    })
    .await;
    (member, told, subscription)
}

#[tokio::test]
async fn c12_3_on_a_quiet_topic_the_state_is_sent_at_once() {
    let (node, pubsub) = (Node::new("test"), PubSub::new());
    let presence = Presence::new("lobby", &pubsub);
    node.start(&presence).await.unwrap();
    let (_, mut told) = joins(&node, &pubsub, &presence, "ann").await;
    let first = told.try_recv().unwrap();
    assert!(matches!(first, Received::State(_)) && first.keys() == ["ann"], "it shows oneself: {first:?}");
    let own = told.recv().await.unwrap();
    assert!(
        matches!(own, Received::Diff(_)) && own.keys() == ["ann"],
        "one's own coming is announced: {own:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn c12_3_on_a_busy_topic_the_state_is_sent_instead_of_the_next_diff() {
    let (node, pubsub) = (Node::new("test"), PubSub::new());
    let presence = Presence::new("lobby", &pubsub);
    node.start(&presence).await.unwrap();
    let (_, mut ann) = joins(&node, &pubsub, &presence, "ann").await;
    assert!(matches!(ann.recv().await.unwrap(), Received::State(_)));
    assert!(matches!(ann.recv().await.unwrap(), Received::Diff(_)));
    let (_, mut bob) = joins(&node, &pubsub, &presence, "bob").await;
    let (cid_member, mut cid) = joins(&node, &pubsub, &presence, "cid").await;
    assert!(bob.try_recv().is_err() && cid.try_recv().is_err(), "the topic rests");
    assert_eq!(ann.recv().await.unwrap().keys(), ["bob", "cid"], "one diff");
    for newcomer in [&mut bob, &mut cid] {
        let state = newcomer.recv().await.unwrap();
        assert!(matches!(state, Received::State(_)) && state.keys() == ["ann", "bob", "cid"], "{state:?}");
    }
    within(cid_member, move |ctx| drop(presence.update(ctx, "t", "cid", json!({ "n": 1 })).unwrap())).await;
    for there in [&mut ann, &mut bob, &mut cid] {
        let diff = there.recv().await.unwrap();
        assert!(
            matches!(diff, Received::Diff(_)) && diff.keys() == ["cid"],
            "what follows is a diff: {diff:?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_client_that_received_an_earlier_diff_receives_the_next_one_besides_the_state() {
    // phoenix.js applies earlier diffs after the state. Without the diff in which a presence left, an earlier
    // one in which it joined would restore it.
    let (node, pubsub) = (Node::new("test"), PubSub::new());
    let presence = Presence::new("lobby", &pubsub);
    node.start(&presence).await.unwrap();
    let (tell, mut told) = mpsc::unbounded_channel();
    let (member, goes) = (Member::start(&node).await, Member::start(&node).await);
    let topics = pubsub.clone();
    let diffs = tell.clone();
    let subscription = within(member, move |ctx| {
        topics.subscribe_with(ctx, "t", move |diff| drop(diffs.send(Received::Diff(diff.parse().unwrap()))))
    })
    .await;
    let handle = presence.clone();
    within(goes, move |ctx| drop(handle.track(ctx, "t", "goes", json!({})).unwrap())).await;
    assert_eq!(told.recv().await.unwrap().keys(), ["goes"]);
    goes.exit(Exit::Kill);
    node.wait(goes).await;
    presence
        .send_state_to(&subscription, move |state| drop(tell.send(Received::State(state.parse().unwrap()))));
    let Received::Diff(diff) = told.recv().await.unwrap() else { panic!("the state came first") };
    assert!(diff["leaves"]["goes"].is_object());
    assert_eq!(told.recv().await.unwrap(), Received::State(json!({})));
}

#[tokio::test(start_paused = true)]
async fn an_ended_subscription_does_not_receive_the_state() {
    let (node, pubsub) = (Node::new("test"), PubSub::new());
    let presence = Presence::new("lobby", &pubsub);
    node.start(&presence).await.unwrap();
    let (_, mut ann) = joins(&node, &pubsub, &presence, "ann").await;
    ann.recv().await.unwrap();
    ann.recv().await.unwrap();
    let (bob, mut told, subscription) = subscribes(&node, &pubsub, &presence, "bob").await;
    bob.exit(Exit::Kill);
    node.wait(bob).await;
    let Received::Diff(diff) = ann.recv().await.unwrap() else { panic!() };
    assert!(diff["joins"]["bob"].is_object() && diff["leaves"]["bob"].is_object());
    drop(subscription);
    assert!(told.recv().await.is_none());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 3)]
async fn c12_3_every_new_client_receives_the_state_once_although_trackers_crash() {
    const MEMBERS: usize = 8;
    const ROUNDS: usize = 200;
    let (node, pubsub) = (Node::new("test"), PubSub::new());
    let options = PresenceOptions::default().with(|options| options.diff_period = Duration::from_millis(1));
    let presence = Presence::with_options("lobby", &pubsub, options);
    let members = (0..MEMBERS).map(|_| {
        let (node, pubsub, presence) = (node.clone(), pubsub.clone(), presence.clone());
        tokio::spawn(async move {
            for round in 0..ROUNDS {
                let (member, mut told, subscription) = subscribes(&node, &pubsub, &presence, "ann").await;
                let states = async { while !matches!(told.recv().await.unwrap(), Received::State(_)) {} };
                // Only prevents an endless wait; far longer than any message takes.
                tokio::time::timeout(Duration::from_secs(60), states).await.expect("no state came");
                member.exit(Exit::Kill);
                node.wait(member).await;
                drop(subscription);
                while let Some(told) = told.recv().await {
                    assert!(matches!(told, Received::Diff(_)), "a second state in round {round}");
                }
            }
        })
    });
    let members: Vec<_> = members.collect();
    while !members.iter().all(|member| member.is_finished()) {
        let tracker = node.start(&presence).await.unwrap();
        tokio::time::sleep(Duration::from_micros(300)).await;
        tracker.exit(Exit::Kill);
        node.wait(tracker).await;
    }
    for member in members {
        member.await.unwrap();
    }
    assert!(listed(&presence, "t").is_empty());
}

#[tokio::test]
async fn clients_that_receive_the_same_state_share_its_encoding() {
    let (node, pubsub) = (Node::new("test"), PubSub::new());
    let presence = Presence::new("lobby", &pubsub);
    let member = Member::start(&node).await;
    let handle = presence.clone();
    within(member, move |ctx| drop(handle.track(ctx, "t", "ann", json!({})).unwrap())).await;
    let place = || {
        let found = Arc::new(AtomicUsize::new(0));
        let find = found.clone();
        presence
            .send_state("t", move |state| find.store(state.as_json().as_ptr() as usize, Ordering::SeqCst));
        found.load(Ordering::SeqCst)
    };
    let first = place();
    assert!(first != 0 && first == place());
}

#[tokio::test]
async fn an_empty_topic_has_an_empty_state() {
    let presence = Presence::new("lobby", &PubSub::new());
    let (tell, mut told) = mpsc::unbounded_channel();
    presence.send_state("t", move |state| drop(tell.send(state.as_json().to_owned())));
    assert_eq!(told.try_recv().unwrap(), "{}");
}
