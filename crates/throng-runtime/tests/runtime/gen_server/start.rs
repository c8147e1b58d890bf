use std::{
    future::poll_fn,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    task::Poll,
    time::Duration,
};

use throng_runtime::{
    Address, Ctx, Exit, GenServer, Init, InitError, Name, Node, StartError, census::Census,
};
use tokio::sync::Semaphore;

use crate::gen_server::actor::{
    Actor, ActorScript, Emit, next_event, remaining_events, start, start_with, sync, with,
};

const NAME: Name<Actor> = Name::new("the one");

#[tokio::test]
async fn g1_x2_start_returns_when_init_has_returned() {
    let node = Node::new("test");
    let done = Arc::new(AtomicBool::new(false));
    let (script, _events) = ActorScript::new();
    let flag = done.clone();
    let slow = script.init(move |_| {
        let flag = flag.clone();
        async move {
            for _ in 0..100 {
                tokio::task::yield_now().await;
            }
            flag.store(true, Ordering::SeqCst);
            Ok(())
        }
    });
    let actor = node.start(slow.child()).await.unwrap();
    assert!(done.load(Ordering::SeqCst), "start returned before init had");
    sync(actor).await;
}

#[tokio::test]
async fn g1_start_link_links_and_start_does_not() {
    let node = Node::new("test");
    let (parent, _events) = start(&node).await;
    let (script, mut linked_events) = ActorScript::new();
    let (alone, _alone_events) = start(&node).await;
    let linked = with(parent, |ctx| Box::pin(ctx.start_link(script.child()))).await.unwrap();
    parent.exit(Exit::other("boom"));
    node.wait(linked).await;
    assert_eq!(remaining_events(&mut linked_events).await, ["init", "dropped"]);
    sync(alone).await;
}

#[tokio::test]
async fn g1_start_monitor_sees_the_end_of_a_server_that_ends_at_once() {
    let node = Node::new("test");
    let (watcher, mut events) = start(&node).await;
    for _ in 0..500 {
        let (script, _h) = ActorScript::new();
        let brief = script.init(|ctx| {
            ctx.stop(Exit::other("at once"));
            async { Ok(()) }
        });
        let started = with(watcher, |ctx| Box::pin(ctx.start_monitor(brief.child()))).await;
        started.unwrap();
        // Not "no such process": the monitor was there before the server's first instruction.
        assert_eq!(next_event(&mut events).await, "down (at once)");
    }
}

#[tokio::test]
async fn g1_a_failed_start_monitor_sends_no_down() {
    let node = Node::new("test");
    let (watcher, mut events) = start(&node).await;
    let (script, _h) = ActorScript::new();
    let failing = script.init(|_| async { Err(Exit::other("no").into()) });
    let started = with(watcher, |ctx| Box::pin(ctx.start_monitor(failing.child()))).await;
    assert!(matches!(started, Err(StartError::Exited(_))), "{started:?}");
    sync(watcher).await;
    assert!(events.try_recv().is_err());
}

#[tokio::test]
async fn g2_the_name_is_registered_before_init_and_a_conflict_skips_init() {
    let node = Node::new("test");
    let (script, mut events) = ActorScript::new();
    let seen = Arc::new(AtomicBool::new(false));
    let flag = seen.clone();
    let curious = script.init(move |ctx| {
        flag.store(ctx.node().whereis(NAME).is_some_and(|me| me.id() == ctx.id()), Ordering::SeqCst);
        async { Ok(()) }
    });
    let first = node.start(curious.child().name(NAME)).await.unwrap();
    assert!(seen.load(Ordering::SeqCst));
    assert_eq!(next_event(&mut events).await, "init");

    let (script, mut events) = ActorScript::new();
    let second = node.start(script.child().name(NAME)).await;
    assert!(
        matches!(second, Err(StartError::AlreadyStarted { holder, .. }) if holder == first.id()),
        "{second:?}"
    );
    assert_eq!(next_event(&mut events).await, "gone", "init ran");
}

#[tokio::test]
async fn g2_a_name_that_is_taken_leaves_no_link() {
    let node = Node::new("test");
    let (first, _events) = start(&node).await;
    let (parent, mut parent_events) = start_with(&node, ActorScript::trapping).await;
    first.exit(Exit::Kill);
    node.wait(first).await;
    let (script, _h) = ActorScript::new();
    let holder = node.start(script.child().name(NAME)).await.unwrap();
    let (script, _h) = ActorScript::new();
    let refused = with(parent, |ctx| Box::pin(ctx.start_link(script.child().name(NAME)))).await;
    assert!(matches!(refused, Err(StartError::AlreadyStarted { .. })));
    holder.exit(Exit::Kill);
    node.wait(holder).await;
    sync(parent).await;
    assert!(parent_events.try_recv().is_err(), "an exit of a server that never was reached its starter");
}

#[tokio::test]
async fn g3_start_returns_the_result_of_init_and_sends_no_signal() {
    let ignored = |error: &StartError| matches!(error, StartError::Ignored);
    let normal = |error: &StartError| matches!(error, StartError::Exited(Exit::Normal));
    let boom =
        |error: &StartError| matches!(error, StartError::Exited(reason) if reason.to_string() == "boom");
    let panicked = |error: &StartError| matches!(error, StartError::Exited(Exit::Panic(_)));
    fails(|| InitError::Ignore, ignored).await;
    // Not the same as ignore.
    fails(|| InitError::Stop(Exit::Normal), normal).await;
    fails(|| InitError::Stop(Exit::other("boom")), boom).await;
    fails(|| panic!("boom"), panicked).await;
}

async fn fails(error: fn() -> InitError, expected: fn(&StartError) -> bool) {
    let node = Node::new("test");
    let (parent, mut parent_events) = start_with(&node, ActorScript::trapping).await;
    for _ in 0..200 {
        let (script, mut events) = ActorScript::new();
        let failing = script.init(move |_| async move { Err(error()) });
        let started = with(parent, |ctx| Box::pin(ctx.start_link(failing.child().name(NAME)))).await;
        // The name is free and the process gone: the next round would fail otherwise.
        assert!(started.as_ref().is_err_and(expected), "{started:?}");
        assert!(node.whereis(NAME).is_none());
        assert_eq!(remaining_events(&mut events).await, ["init", "dropped"]);
    }
    sync(parent).await;
    assert!(parent_events.try_recv().is_err(), "an exit signal came beside the error");
}

/// A server whose `init` is a plain function that panics before there is a future.
struct PanicsBeforeFuture;

impl GenServer for PanicsBeforeFuture {
    type Args = ();

    fn init((): (), _: &mut Ctx<Self>) -> impl Future<Output = Init<Self>> + Send {
        if std::hint::black_box(true) {
            panic!("too hasty");
        }
        async { Ok(PanicsBeforeFuture) }
    }
}

#[tokio::test]
async fn g3_a_panic_before_the_future_of_init_is_a_panic_in_init() {
    let node = Node::new("test");
    let Err(StartError::Exited(Exit::Panic(panic))) = node.start(PanicsBeforeFuture::child(())).await else {
        panic!("no panic")
    };
    assert_eq!(panic.message(), "too hasty");
}

#[tokio::test(start_paused = true)]
async fn g4_an_init_that_takes_too_long_is_killed_and_leaves_nothing() {
    let node = Node::new("test");
    let (parent, mut parent_events) = start_with(&node, ActorScript::trapping).await;
    let (script, mut events) = ActorScript::new();
    let slow = script.init(|_| std::future::pending());
    let limited = slow.child().name(NAME).start_timeout(Duration::from_secs(1));
    let started = with(parent, |ctx| Box::pin(ctx.start_link(limited))).await;
    assert!(
        matches!(started, Err(StartError::Timeout(limit)) if limit == Duration::from_secs(1)),
        "{started:?}"
    );
    assert_eq!(remaining_events(&mut events).await, ["init", "dropped"]);
    assert!(node.whereis(NAME).is_none());
    sync(parent).await;
    assert!(parent_events.try_recv().is_err(), "an exit signal came beside the error");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn g4_a_start_timeout_racing_init_does_not_kill_the_starter() {
    let node = Node::new("test");
    for round in 0..1_000 {
        // Not trapping: an exit signal of the child that was given up would end it.
        let (parent, _events) = start(&node).await;
        let (script, _h) = ActorScript::new();
        let close = script.init(|_| async {
            tokio::time::sleep(Duration::from_millis(1)).await;
            Ok(())
        });
        let limited = close.child().start_timeout(Duration::from_millis(1 + round % 3));
        let started = with(parent, |ctx| Box::pin(ctx.start_link(limited))).await;
        assert!(node.is_alive(parent), "round {round}: {started:?} and the starter is gone");
        parent.exit(Exit::Kill);
        node.wait(parent).await;
    }
}

#[tokio::test]
async fn a_cancelled_start_kills_the_server_and_frees_its_name() {
    let node = Node::new("test");
    let (script, mut events) = ActorScript::new();
    let gate = Arc::new(Semaphore::new(0));
    let entered = gate.clone();
    let stuck = script.init(move |_| {
        entered.add_permits(1);
        std::future::pending()
    });
    tokio::select! {
        started = node.start(stuck.child().name(NAME)) => panic!("{started:?}"),
        reached = gate.acquire() => drop(reached),
    }
    assert_eq!(remaining_events(&mut events).await, ["init", "dropped"]);
    while node.whereis(NAME).is_some() || node.processes().count() > 0 || Census::take(&node).timers > 0 {
        tokio::task::yield_now().await;
    }
}

#[tokio::test]
async fn a_cancelled_start_link_leaves_its_starter_alive() {
    let node = Node::new("test");
    let (parent, _events) = start(&node).await;
    let (script, mut events) = ActorScript::new();
    let stuck = script.init(|_| std::future::pending());
    with(parent, |ctx| {
        let mut starting = Box::pin(ctx.start_link(stuck.child()));
        Box::pin(async move {
            let polled = poll_fn(|cx| Poll::Ready(starting.as_mut().poll(cx))).await;
            assert!(polled.is_pending());
        })
    })
    .await;
    assert_eq!(next_event(&mut events).await, "gone", "it was killed before its first instruction");
    sync(parent).await;
}

#[tokio::test]
async fn the_starters_exit_ends_a_server_that_is_still_in_init() {
    let node = Node::new("test");
    let (parent, _events) = start(&node).await;
    let (script, mut events) = ActorScript::new();
    let gate = Arc::new(Semaphore::new(0));
    let entered = gate.clone();
    let stuck = script.init(move |_| {
        entered.add_permits(1);
        std::future::pending()
    });
    let half = node.spawn(async move |ctx| {
        drop(ctx.start_link(stuck.child().name(NAME)).await);
    });
    drop(gate.acquire().await.unwrap());
    node.exit(half, Exit::Kill);
    assert!(matches!(node.wait(half).await, Exit::Killed | Exit::NoProcess));
    assert_eq!(remaining_events(&mut events).await, ["init", "dropped"]);
    while node.whereis(NAME).is_some() {
        tokio::task::yield_now().await;
    }
    sync(parent).await;
}

#[tokio::test]
async fn a_stop_while_init_runs_ends_it_at_once() {
    // OTP's would wait for the end of init. There is no state that `terminate` could see, so Throng does not.
    let node = Node::new("test");
    let (script, mut events) = ActorScript::new();
    let gate = Arc::new(Semaphore::new(0));
    let entered = gate.clone();
    let stuck = script.init(move |_| {
        entered.add_permits(1);
        std::future::pending()
    });
    let starting = tokio::spawn({
        let node = node.clone();
        async move { node.start(stuck.child().name(NAME)).await }
    });
    drop(gate.acquire().await.unwrap());
    let actor = node.whereis(NAME).unwrap();
    node.stop(actor, Exit::Shutdown, None).await.unwrap();
    let started = starting.await.unwrap();
    assert!(matches!(started, Err(StartError::Exited(Exit::Shutdown))), "{started:?}");
    assert_eq!(remaining_events(&mut events).await, ["init", "dropped"]);
}

#[test]
fn a_start_on_a_runtime_that_is_gone_fails() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    let node = runtime.block_on(async { Node::new("test") });
    drop(runtime);
    let (script, _events) = ActorScript::new();
    let other = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    let started = other.block_on(node.start(script.child().name(NAME)));
    assert!(matches!(started, Err(StartError::Exited(Exit::Killed))), "{started:?}");
    assert!(node.whereis(NAME).is_none());
}

#[tokio::test]
async fn g11_a_cast_to_a_server_that_just_started_is_handled() {
    let node = Node::new("test");
    let (actor, mut events) = start(&node).await;
    actor.cast(Emit("hello")).unwrap();
    actor.call(Emit("called")).await.unwrap();
    assert_eq!(next_event(&mut events).await, "hello");
    assert_eq!(next_event(&mut events).await, "called");
}
