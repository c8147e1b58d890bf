//! Callers that end, call each other, or call across a restart.

use std::{future::pending, time::Duration};

use throng_runtime::{Address, CallError, Exit, Name, Node, ReplyTo, Supervisor};
use tokio::{sync::mpsc, time::Instant};

use crate::gen_server::actor::{Actor, ActorScript, Emit, act, start, sync, wait_for, with};

#[tokio::test]
async fn g8_a_reply_handle_closes_when_its_caller_exits() {
    let node = Node::new("test");
    let (actor, _events) = start(&node).await;
    let (keep, mut kept) = mpsc::unbounded_channel::<ReplyTo<u8>>();
    let caller = node.spawn(async move |_| {
        let call = actor.call(act(move |_, ctx| ctx.reply_later(|to| keep.send(to).unwrap())));
        drop(call.no_timeout().await);
    });
    let to = kept.recv().await.unwrap();
    assert!(to.is_open());
    node.exit(caller, Exit::Kill);
    node.wait(caller).await;
    assert!(!to.is_open());
    assert_eq!(to.send(1), Err(1));
    sync(actor).await;
}

#[tokio::test]
async fn x4_a_reply_handle_closes_when_its_call_is_dropped() {
    let node = Node::new("test");
    let (actor, _events) = start(&node).await;
    let (keep, mut kept) = mpsc::unbounded_channel::<ReplyTo<u8>>();
    let call = actor.call(act(move |_, ctx| ctx.reply_later(|to| keep.send(to).unwrap())));
    let answer = call.no_timeout().send();
    let to = kept.recv().await.unwrap();
    drop(answer);
    assert!(!to.is_open());
    assert_eq!(to.send(1), Err(1));
}

#[tokio::test]
async fn g10_replies_can_be_awaited_in_any_order() {
    let node = Node::new("test");
    let (actor, _events) = start(&node).await;
    let mut answers: Vec<_> = (0..100).map(|n| actor.call(act(move |_, _| Ok(n))).send()).collect();
    // What is dropped takes nothing from the others.
    drop(answers.drain(..50));
    for n in (50..100).rev() {
        assert_eq!(answers.pop().unwrap().await.unwrap(), n);
    }
}

#[tokio::test(start_paused = true)]
async fn g10_the_timeout_starts_when_the_call_is_sent() {
    let node = Node::new("test");
    let (actor, _events) = start(&node).await;
    actor.cast(wait_for(pending())).unwrap();
    let outside = actor.call(Emit("late")).send();
    let inside = node.task(async move {
        let answer = actor.call(Emit("late")).send();
        tokio::time::sleep(Duration::from_secs(60)).await;
        let looked = Instant::now();
        (answer.await, looked.elapsed())
    });
    let (answer, waited) = inside.await.unwrap();
    assert!(matches!(answer, Err(CallError::Timeout { .. })), "{answer:?}");
    assert!(waited < Duration::from_secs(1), "it waited {waited:?} more");
    let looked = Instant::now();
    let answer = outside.await;
    assert!(matches!(answer, Err(CallError::Timeout { .. })), "{answer:?}");
    assert!(looked.elapsed() < Duration::from_secs(1), "it waited {:?} more", looked.elapsed());
}

#[tokio::test(start_paused = true)]
async fn g21_mutual_calls_time_out_instead_of_deadlocking() {
    let node = Node::new("test");
    let (a, _a) = start(&node).await;
    let (b, _b) = start(&node).await;
    let begun = Instant::now();
    let inner = with(a, move |_| {
        Box::pin(async move {
            // A waits for B, which waits for A.
            with(b, move |_| Box::pin(a.call(Emit("a circle")).into_future())).await
        })
    })
    .await;
    assert!(matches!(inner, Err(CallError::Timeout { .. })), "{inner:?}");
    assert!(begun.elapsed() >= Duration::from_secs(5));
    sync(a).await;
    sync(b).await;
}

#[tokio::test]
async fn g22_a_restart_between_calls_by_name_is_transparent() {
    const NAME: Name<Actor> = Name::new("restarted");
    let node = Node::new("test");
    let (script, _events) = ActorScript::new();
    let tree = node.start(Supervisor::one_for_one("top").child(script.child().name(NAME))).await.unwrap();
    let via = node.via(NAME);
    let first = via.call(act(|_, ctx| Ok(ctx.me()))).await.unwrap();
    first.exit(Exit::Kill);
    node.wait(first).await;
    Supervisor::count_children(&tree).await.unwrap();
    let second = via.call(act(|_, ctx| Ok(ctx.me()))).await.unwrap();
    assert_ne!(first, second);
    // Who holds the pid of the first is told so.
    assert!(matches!(first.call(Emit("old")).await, Err(CallError::NoProcess { .. })));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn g1_start_monitor_reports_the_reason_of_an_immediate_exit() {
    let node = Node::new("test");
    for round in 0..2_000 {
        let (script, _events) = ActorScript::new();
        let brief = script.init(|ctx| {
            ctx.stop(Exit::other("at once"));
            async { Ok(()) }
        });
        let (_, ended) = node.start_monitor(brief.child()).await.unwrap();
        assert_eq!(ended.await.to_string(), "at once", "round {round}");
    }
}
