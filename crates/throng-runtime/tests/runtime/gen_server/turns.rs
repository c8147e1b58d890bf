//! Order of a server's work: continues before messages, idle timeouts, yielding.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use throng_runtime::{Address, Ctx, Exit, Handled, Handler, Message, Node};
use tokio::sync::Semaphore;

use crate::gen_server::actor::{Actor, ActorScript, Emit, act, next_event, start, sync, wait_for};

const SECOND: Duration = Duration::from_secs(1);

#[tokio::test]
async fn g5_a_continue_comes_before_any_message() {
    let node = Node::new("test");
    let (script, mut events) = ActorScript::new();
    let gate = Arc::new(Semaphore::new(0));
    let held = gate.clone();
    let eager = script.init(move |ctx| {
        ctx.me().cast(Emit("a message to itself")).unwrap();
        let held = held.clone();
        ctx.continue_with(wait_for(async move { drop(held.acquire().await.unwrap()) }));
        async { Ok(()) }
    });
    // The slow part of init does not hold up the start.
    let actor = node.start(eager.child()).await.unwrap();
    gate.add_permits(1);
    for words in ["init", "awaited", "a message to itself"] {
        assert_eq!(next_event(&mut events).await, words);
    }

    actor
        .cast(act(|actor, ctx| {
            ctx.me().cast(Emit("queued"))?;
            ctx.continue_with(Emit("first"));
            ctx.continue_with(act(|actor, ctx| {
                actor.emit("second");
                ctx.continue_with(Emit("third"));
                Ok(())
            }));
            actor.emit("begun");
            Ok(())
        }))
        .unwrap();
    for words in ["begun", "first", "second", "third", "queued"] {
        assert_eq!(next_event(&mut events).await, words);
    }
}

/// Continues with itself forever, without an await point.
struct ContinueForever(Arc<AtomicU64>);

impl Message for ContinueForever {
    type Reply = ();
}

impl Handler<ContinueForever> for Actor {
    async fn handle(
        &mut self,
        ContinueForever(turns): ContinueForever,
        ctx: &mut Ctx<Self>,
    ) -> Handled<ContinueForever> {
        turns.fetch_add(1, Ordering::Relaxed);
        ctx.continue_with(ContinueForever(turns));
        Ok(())
    }
}

#[tokio::test]
async fn p38_a_server_that_continues_for_ever_lets_others_run_and_can_be_killed() {
    let node = Node::new("test");
    let (actor, _events) = start(&node).await;
    let turns = Arc::new(AtomicU64::new(0));
    actor.cast(ContinueForever(turns.clone())).unwrap();
    let (other, _o) = start(&node).await;
    while turns.load(Ordering::Relaxed) < 1_000 {
        sync(other).await;
    }
    actor.exit(Exit::Kill);
    assert!(matches!(node.wait(actor).await, Exit::Killed));
}

#[tokio::test]
async fn p38_a_kill_takes_effect_at_the_next_await_point() {
    let node = Node::new("test");
    let (actor, mut events) = start(&node).await;
    actor
        .cast(act(|actor, ctx| {
            ctx.exit(ctx.id(), Exit::Kill);
            // No await point since: it is still running.
            actor.emit("still here");
            ctx.continue_with(Emit("not any more"));
            Ok(())
        }))
        .unwrap();
    assert_eq!(next_event(&mut events).await, "still here");
    assert_eq!(next_event(&mut events).await, "dropped");
    assert!(matches!(node.wait(actor).await, Exit::Killed | Exit::NoProcess));
}

#[tokio::test(start_paused = true)]
async fn g13_an_idle_timeout_fires_once_without_messages() {
    let node = Node::new("test");
    let (actor, mut events) = start(&node).await;
    let asked = tokio::time::Instant::now();
    actor.cast(IdleAfter(SECOND)).unwrap();
    assert_eq!(next_event(&mut events).await, "idle");
    assert!(asked.elapsed() >= SECOND);
    // It is no tick.
    tokio::time::sleep(10 * SECOND).await;
    sync(actor).await;
    assert!(events.try_recv().is_err());
}

#[tokio::test(start_paused = true)]
async fn g13_any_message_cancels_the_idle_timeout() {
    let node = Node::new("test");
    let (actor, mut events) = start(&node).await;
    actor.cast(IdleAfter(SECOND)).unwrap();
    tokio::time::sleep(SECOND / 2).await;
    actor.cast(Emit("a message")).unwrap();
    assert_eq!(next_event(&mut events).await, "a message");
    tokio::time::sleep(10 * SECOND).await;
    sync(actor).await;
    assert!(events.try_recv().is_err(), "it came back");
}

#[tokio::test(start_paused = true)]
async fn g13_a_queued_message_cancels_a_zero_idle_timeout() {
    let node = Node::new("test");
    let (actor, mut events) = start(&node).await;
    actor.cast(IdleAfter(Duration::ZERO)).unwrap();
    actor.cast(Emit("it waited")).unwrap();
    assert_eq!(next_event(&mut events).await, "it waited");
    sync(actor).await;
    assert!(events.try_recv().is_err());
    actor.cast(IdleAfter(Duration::ZERO)).unwrap();
    assert_eq!(next_event(&mut events).await, "idle");
}

#[tokio::test(start_paused = true)]
async fn g13_an_idle_timeout_set_in_init_survives_an_ignored_signal() {
    let node = Node::new("test");
    let (script, mut events) = ActorScript::new();
    let idle = script.init(|ctx| {
        ctx.idle_timeout(SECOND);
        async { Ok(()) }
    });
    let actor = node.start(idle.child()).await.unwrap();
    assert_eq!(next_event(&mut events).await, "init");
    tokio::time::sleep(SECOND / 2).await;
    node.exit(actor, Exit::Normal);
    assert_eq!(next_event(&mut events).await, "idle");
}

/// Asks for an idle timeout.
struct IdleAfter(Duration);

impl Message for IdleAfter {
    type Reply = ();
}

impl Handler<IdleAfter> for Actor {
    async fn handle(&mut self, IdleAfter(time): IdleAfter, ctx: &mut Ctx<Self>) -> Handled<IdleAfter> {
        ctx.idle_timeout(time);
        Ok(())
    }
}
