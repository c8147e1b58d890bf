//! Many concurrent calls, and calls that wait until a process is registered.

use std::time::Duration;

use throng_runtime::{Address, CallError, Exit, Name, Node, Requests, Supervisor};
use tokio::time::Instant;

use crate::gen_server::actor::{Actor, ActorScript, Emit, EventLog, act, next_event, start, stop, wait_for};

const NAME: Name<Actor> = Name::new("retried");
const SECOND: Duration = Duration::from_secs(1);

#[tokio::test]
async fn g10_requests_come_back_in_the_order_of_their_answers_with_their_labels() {
    let node = Node::new("test");
    let mut requests = Requests::new();
    let mut gates = Vec::new();
    for label in ["a", "b", "c"] {
        let (actor, _events) = start(&node).await;
        let (open, gate) = tokio::sync::oneshot::channel::<()>();
        actor.cast(wait_for(async { drop(gate.await) })).unwrap();
        requests.add(label, actor.call(act(move |_, _| Ok(label.len()))).send());
        gates.push((label, open));
    }
    for wanted in ["b", "c", "a"] {
        let at = gates.iter().position(|(label, _)| *label == wanted).unwrap();
        gates.swap_remove(at).1.send(()).unwrap();
        let (label, answer) = requests.next().await.unwrap();
        assert_eq!((label, answer.unwrap()), (wanted, 1));
    }
    assert!(requests.is_empty() && requests.next().await.is_none());
}

#[tokio::test(start_paused = true)]
async fn g10_requests_can_time_out_find_no_process_or_see_its_end() {
    let node = Node::new("test");
    let (busy, _b) = start(&node).await;
    busy.cast(wait_for(std::future::pending())).unwrap();
    let (ends, _e) = start(&node).await;
    let (gone, _g) = start(&node).await;
    gone.exit(Exit::Kill);
    node.wait(gone).await;
    let outcomes = node.task(async move {
        let mut requests = Requests::new();
        requests.add("late", busy.call(Emit("x")).timeout(SECOND).send());
        requests.add("gone", gone.call(Emit("x")).send());
        ends.cast(stop(Exit::Shutdown)).unwrap();
        requests.add("ends", ends.call(Emit("x")).send());
        let mut outcomes = Vec::new();
        while let Some((label, outcome)) = requests.next().await {
            outcomes.push((label, outcome.unwrap_err()));
        }
        outcomes
    });
    let mut outcomes = outcomes.await.unwrap();
    let (label, last) = outcomes.pop().unwrap();
    assert!(label == "late" && matches!(last, CallError::Timeout { .. }), "{label}: {last}");
    outcomes.sort_by_key(|(label, _)| *label);
    let [("ends", ends), ("gone", gone)] = &outcomes[..] else { panic!("{outcomes:?}") };
    assert!(matches!(ends, CallError::Exited { .. }), "{ends}");
    assert!(matches!(gone, CallError::NoProcess { .. }), "{gone}");
}

async fn named(node: &Node) -> EventLog {
    let (script, events) = ActorScript::new();
    node.start(script.child().name(NAME)).await.unwrap();
    events
}

#[tokio::test(start_paused = true)]
async fn g22_a_retry_waits_until_the_name_is_registered() {
    let node = Node::new("test");
    let via = node.via(NAME);
    let waits = node.task(async move { via.call_retry(Emit("hello"), SECOND * 60).await });
    tokio::time::sleep(SECOND).await;
    let mut events = named(&node).await;
    waits.await.unwrap().unwrap();
    assert_eq!(
        (next_event(&mut events).await, next_event(&mut events).await),
        ("init".into(), "hello".into())
    );
}

#[tokio::test(start_paused = true)]
async fn g22_a_retry_gives_up_in_time() {
    let node = Node::new("test");
    let began = Instant::now();
    let error = node.via(NAME).call_retry(Emit("hello"), SECOND).await.unwrap_err();
    assert!(matches!(error, CallError::NoProcess { .. }), "{error}");
    assert!(began.elapsed() >= SECOND && began.elapsed() < SECOND * 2, "{:?}", began.elapsed());
}

#[tokio::test]
async fn g22_a_retry_does_not_give_a_message_to_a_server_twice() {
    let node = Node::new("test");
    let (script, mut events) = ActorScript::new();
    node.start(Supervisor::one_for_one("tree").child(script.child().name(NAME))).await.unwrap();
    let via = node.via(NAME);
    // The first message keeps it at work; the second waits in its mailbox when it crashes.
    via.cast(wait_for(std::future::pending())).unwrap();
    let call = tokio::spawn(async move { via.call_retry(Emit("queued"), SECOND * 60).await });
    let server = node.whereis(NAME).unwrap();
    tokio::task::yield_now().await;
    server.exit(Exit::other("crash"));
    let error = call.await.unwrap().unwrap_err();
    assert!(matches!(error, CallError::Exited { .. }), "{error}");
    for words in ["init", "dropped", "init"] {
        assert_eq!(next_event(&mut events).await, words);
    }
}

#[tokio::test]
async fn a_call_after_a_kill_finds_no_process_and_one_before_it_sees_the_end() {
    let node = Node::new("test");
    for busy in [false, true] {
        let (server, _events) = start(&node).await;
        if busy {
            server.cast(wait_for(std::future::pending())).unwrap();
            server.call(Emit("waits")).timeout(Duration::ZERO).await.unwrap_err();
        }
        let before = server.call(Emit("before")).send();
        server.exit(Exit::Kill);
        let after = [server.call(Emit("after")).send(), server.call(Emit("after")).no_timeout().send()];
        let synced = server.sync();
        assert!(matches!(before.await, Err(CallError::Exited { reason: Exit::Killed, .. })));
        for answer in after {
            let error = answer.await.unwrap_err();
            assert!(matches!(error, CallError::NoProcess { .. }), "{error}");
        }
        assert!(matches!(synced.await, Err(CallError::NoProcess { .. })));
    }
}

#[tokio::test]
async fn a_retry_after_a_kill_is_answered_by_the_next_server() {
    let node = Node::new("test");
    let (script, mut events) = ActorScript::new();
    node.start(Supervisor::one_for_one("tree").child(script.child().name(NAME))).await.unwrap();
    let via = node.via(NAME);
    via.exit(Exit::Kill);
    via.call_retry(Emit("again"), SECOND * 60).await.unwrap();
    for words in ["init", "dropped", "init", "again"] {
        assert_eq!(next_event(&mut events).await, words);
    }
}
