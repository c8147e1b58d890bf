use std::time::Duration;

use throng_runtime::{Address, CallError, Exit, Name, Node, Pid, Via, abcast, multi_call, multi_call_within};

use crate::gen_server::actor::{Actor, ActorScript, Emit, next_event, start, sync, wait_for};

const HELD: Name<Actor> = Name::new("held");
const FREE: Name<Actor> = Name::new("free");

#[tokio::test(start_paused = true)]
async fn g12_a_multi_call_says_who_answered_and_who_did_not() {
    let node = Node::new("test");
    let (script, _h) = ActorScript::new();
    node.start(script.child().name(HELD)).await.unwrap();
    let vias: [Via<Actor>; 2] = [node.via(HELD), node.via(FREE)];
    let all = multi_call(&vias, Emit("hello")).await;
    assert_eq!(all.replies.iter().map(|(target, ())| target.to_string()).collect::<Vec<_>>(), ["held"]);
    assert!(matches!(&all.failed[..], [CallError::NoProcess { target }] if target.to_string() == "free"));

    let (prompt, mut events) = start(&node).await;
    let (late, mut late_events) = start(&node).await;
    let (dead, _d) = start(&node).await;
    dead.exit(Exit::Kill);
    node.wait(dead).await;
    late.cast(wait_for(tokio::time::sleep(Duration::from_secs(1)))).unwrap();
    let some = multi_call_within(&[late, prompt, dead], Emit("hello"), Duration::from_millis(100)).await;
    assert_eq!(some.replies, [(prompt.target(), ())]);
    assert!(matches!(&some.failed[..], [CallError::Timeout { .. }, CallError::NoProcess { .. }]), "{some:?}");
    assert_eq!(next_event(&mut events).await, "hello");
    // The late one handles it all the same, and its reply is discarded.
    assert_eq!(next_event(&mut late_events).await, "awaited");
    assert_eq!(next_event(&mut late_events).await, "hello");
}

#[tokio::test(start_paused = true)]
async fn g12_a_multi_call_takes_no_longer_than_the_slowest() {
    let node = Node::new("test");
    let mut actors = Vec::new();
    for _ in 0..20 {
        let (actor, _events) = start(&node).await;
        actor.cast(wait_for(tokio::time::sleep(Duration::from_secs(1)))).unwrap();
        actors.push(actor);
    }
    let begun = tokio::time::Instant::now();
    assert_eq!(multi_call(&actors, Emit("hello")).await.replies.len(), 20);
    assert!(begun.elapsed() < Duration::from_secs(2), "one after the other: {:?}", begun.elapsed());
}

#[tokio::test]
async fn g12_abcast_ignores_unreachable_servers() {
    let node = Node::new("test");
    let (script, mut events) = ActorScript::new();
    let actor = node.start(script.child().name(HELD)).await.unwrap();
    abcast(&[node.via(FREE), node.via(HELD)], Emit("hello"));
    sync(actor).await;
    assert_eq!(next_event(&mut events).await, "init");
    assert_eq!(next_event(&mut events).await, "hello");
    let none: [Pid<Actor>; 0] = [];
    abcast(&none, Emit("hello"));
}
