//! Order of the steps at the end of a server (X8), and of messages before it (G6, G17, G18).

use std::{
    future::pending,
    sync::{Arc, Mutex},
    time::Duration,
};

use throng_runtime::{
    Address, CallError, Ctx, Exit, GenServer, Handled, Handler, Init, Message, Name, Node, OnExit, ProcessId,
    StopError, Supervisor,
};
use tokio::sync::{Semaphore, oneshot};

use crate::gen_server::actor::{
    ActorScript, Emit, act, next_event, remaining_events, start, start_with, wait_for, with,
};

/// What happened, in order.
#[derive(Clone, Default)]
struct Log(Arc<Mutex<Vec<&'static str>>>);

impl Log {
    fn note(&self, what: &'static str) {
        self.0.lock().unwrap().push(what);
    }

    /// Returns a value that logs its drop.
    fn mark(&self, what: &'static str) -> DropMarker {
        DropMarker(what, self.clone())
    }
}

struct DropMarker(&'static str, Log);

impl Drop for DropMarker {
    fn drop(&mut self) {
        self.1.note(self.0);
    }
}

/// A server that logs the steps of its exit.
struct ExitRecorder {
    log: Log,
    _state: DropMarker,
}

const NAME: Name<ExitRecorder> = Name::new("dying");

impl GenServer for ExitRecorder {
    type Args = Log;

    async fn init(log: Log, ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.on_exit(Arc::new(Hook { log: log.clone() }));
        Ok(ExitRecorder { _state: log.mark("state"), log })
    }

    async fn terminate(&mut self, _: &Exit, _: &mut Ctx<Self>) {
        self.log.note("terminate");
    }
}

struct Hook {
    log: Log,
}

impl OnExit for Hook {
    fn process_exited(&self, _: ProcessId, _: &Exit) {
        self.log.note("hook");
    }
}

/// Ends the server when the gate opens.
struct EndAt(oneshot::Receiver<()>);

impl Message for EndAt {
    type Reply = ();
}

impl Handler<EndAt> for ExitRecorder {
    async fn handle(&mut self, EndAt(gate): EndAt, _: &mut Ctx<Self>) -> Handled<EndAt> {
        gate.await?;
        Err(Exit::Normal.into())
    }
}

/// Carries something to be dropped.
struct Carry(#[expect(dead_code, reason = "it is there to be dropped")] DropMarker);

impl Message for Carry {
    type Reply = ();
}

impl Handler<Carry> for ExitRecorder {
    async fn handle(&mut self, _: Carry, _: &mut Ctx<Self>) -> Handled<Carry> {
        Ok(())
    }
}

#[tokio::test]
async fn x8_exit_steps_run_in_order() {
    let node = Node::new("test");
    let log = Log::default();
    let dying = node.start(ExitRecorder::child(log.clone()).name(NAME)).await.unwrap();
    let (watcher, _events) = start(&node).await;
    let (told, here) = (log.clone(), node.clone());
    with(watcher, move |ctx| {
        ctx.monitor_with(dying, move |_| {
            told.note(if here.whereis(NAME).is_none() { "monitor" } else { "monitor before name" });
        });
        Box::pin(async {})
    })
    .await;
    node.send_after(dying, Duration::from_secs(3_600), Carry(log.mark("timer")));
    let (open, gate) = oneshot::channel();
    dying.cast(EndAt(gate)).unwrap();
    dying.cast(Carry(log.mark("mailbox"))).unwrap();
    let ended = node.wait(dying);
    open.send(()).unwrap();
    ended.await;
    // Waiting senders are notified together with the monitors: the mailbox may be dropped slightly later, by
    // the same poll.
    tokio::task::yield_now().await;
    assert_eq!(*log.0.lock().unwrap(), ["terminate", "state", "timer", "hook", "monitor", "mailbox"]);
}

#[tokio::test]
async fn x8_a_kill_runs_the_same_exit_steps_without_terminate() {
    let node = Node::new("test");
    let log = Log::default();
    let dying = node.start(ExitRecorder::child(log.clone())).await.unwrap();
    node.send_after(dying, Duration::from_secs(3_600), Carry(log.mark("timer")));
    let (_open, gate) = oneshot::channel();
    dying.cast(EndAt(gate)).unwrap();
    dying.cast(Carry(log.mark("mailbox"))).unwrap();
    dying.exit(Exit::Kill);
    node.wait(dying).await;
    tokio::task::yield_now().await;
    assert_eq!(*log.0.lock().unwrap(), ["state", "timer", "hook", "mailbox"]);
}

#[tokio::test]
async fn p39_a_kill_drops_a_handler_and_its_locals_at_the_await_point() {
    let node = Node::new("test");
    let (actor, mut events) = start(&node).await;
    let lock = Arc::new(tokio::sync::Mutex::new(()));
    let (shared, (entered, is_in)) = (lock.clone(), oneshot::channel());
    let at_work = wait_for(async move {
        let _guard = shared.lock().await;
        entered.send(()).unwrap();
        pending::<()>().await;
    });
    actor.cast(at_work).unwrap();
    is_in.await.unwrap();
    assert!(lock.try_lock().is_err());
    actor.exit(Exit::Kill);
    node.wait(actor).await;
    assert!(lock.try_lock().is_ok());
    assert_eq!(remaining_events(&mut events).await, ["dropped"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p38_a_kill_does_not_interrupt_a_handler_that_does_not_wait() {
    let node = Node::new("test");
    let (actor, mut events) = start(&node).await;
    let (entered, is_in) = oneshot::channel();
    let (release, released) = std::sync::mpsc::channel::<()>();
    let at_work = actor.call(act(move |_, ctx| {
        entered.send(()).unwrap();
        released.recv()?;
        ctx.continue_with(Emit("not any more"));
        Ok("done")
    }));
    let at_work = at_work.send();
    is_in.await.unwrap();
    let queued = actor.call(Emit("not any more")).send();
    actor.exit(Exit::Kill);
    release.send(()).unwrap();
    // It came to its end, and that counts; nothing else does.
    assert_eq!(at_work.await.unwrap(), "done");
    assert!(matches!(queued.await, Err(CallError::Exited { reason: Exit::Killed, .. })));
    assert_eq!(remaining_events(&mut events).await, ["dropped"]);
}

#[tokio::test]
async fn g5_a_stop_takes_priority_over_a_continue() {
    let node = Node::new("test");
    let (actor, mut events) = start(&node).await;
    let leaving = act(|_, ctx| {
        ctx.continue_with(Emit("not any more"));
        ctx.stop(Exit::Normal);
        ctx.continue_with(Emit("not any more"));
        Ok(())
    });
    actor.cast(leaving).unwrap();
    assert_eq!(remaining_events(&mut events).await, ["terminate (normal)", "dropped"]);
}

#[tokio::test]
async fn g6_a_reply_with_a_stop_is_sent_even_if_terminate_fails() {
    let node = Node::new("test");
    let (actor, _events) = start_with(&node, |script| script.terminate(|| async { panic!("no luck") })).await;
    let answer = actor.call(act(|_, ctx| {
        ctx.stop(Exit::Normal);
        Ok(1)
    }));
    assert_eq!(answer.await.unwrap(), 1);

    let (actor, mut events) = start_with(&node, |script| script.terminate(pending)).await;
    let answer = actor.call(act(|_, ctx| {
        ctx.stop(Exit::Normal);
        Ok(2)
    }));
    let answer = answer.send();
    assert_eq!(next_event(&mut events).await, "terminate (normal)");
    actor.exit(Exit::Kill);
    assert_eq!(answer.await.unwrap(), 2);
}

#[tokio::test]
async fn g17_the_parents_exit_queues_behind_earlier_messages() {
    let node = Node::new("test");
    let (parent, _parent_events) = start(&node).await;
    let (script, mut events) = ActorScript::new();
    let child = with(parent, |ctx| Box::pin(ctx.start_link(script.trapping().child()))).await.unwrap();
    let gate = Arc::new(Semaphore::new(0));
    let held = gate.clone();
    child.cast(wait_for(async move { drop(held.acquire().await.unwrap()) })).unwrap();
    child.cast(Emit("before")).unwrap();
    parent.exit(Exit::other("boom"));
    node.wait(parent).await;
    child.cast(Emit("after")).unwrap();
    gate.add_permits(1);
    assert_eq!(
        remaining_events(&mut events).await,
        ["init", "awaited", "before", "terminate (boom)", "dropped"]
    );
}

#[tokio::test]
async fn g18_the_first_of_two_stops_wins_and_the_second_fails() {
    let node = Node::new("test");
    let (actor, mut events) = start(&node).await;
    let (first, second) =
        tokio::join!(node.stop(actor, Exit::Shutdown, None), node.stop(actor, Exit::other("mine"), None),);
    first.unwrap();
    assert!(matches!(second, Err(StopError::Exited(Exit::Shutdown))), "{second:?}");
    assert_eq!(remaining_events(&mut events).await, ["terminate (shutdown)", "dropped"]);
}

#[tokio::test]
async fn g18_exit_reasons_with_the_same_text_are_equal() {
    let node = Node::new("test");
    let (actor, _events) = start(&node).await;
    let gate = Arc::new(Semaphore::new(0));
    let held = gate.clone();
    let leaving = wait_for(async move { drop(held.acquire().await.unwrap()) });
    actor.cast(leaving).unwrap();
    // It ends by itself before the stop gets its turn, and happens to say the same.
    actor.cast(act(|_, _| Err(Exit::other("enough").into()))).unwrap();
    let (stopped, ()) = tokio::join!(node.stop(actor, Exit::other("enough"), None), async {
        gate.add_permits(1);
    });
    stopped.unwrap();
}

#[tokio::test]
async fn g19_a_supervisors_shutdown_reaches_terminate_without_trapping_exits() {
    // OTP's would be killed by the signal: there, only a server that traps exits is told.
    let node = Node::new("test");
    let (script, mut events) = ActorScript::new();
    let tree = node.start(Supervisor::one_for_one("top").child(script.child())).await.unwrap();
    node.stop(tree, Exit::Shutdown, None).await.unwrap();
    assert_eq!(remaining_events(&mut events).await, ["init", "terminate (shutdown)", "dropped"]);
}

/// Regression test: code notified by one exit hook still found what a later hook was about to clean up.
#[tokio::test(start_paused = true)]
async fn x8_notifying_exit_hooks_run_last() {
    struct NotifyingHook(Log);
    impl OnExit for NotifyingHook {
        fn process_exited(&self, _: ProcessId, _: &Exit) {
            self.0.note("told");
        }

        fn is_last(&self) -> bool {
            true
        }
    }

    let (node, log) = (Node::new("test"), Log::default());
    let hooks = log.clone();
    let process = node.spawn(async move |ctx| {
        ctx.on_exit(Arc::new(NotifyingHook(hooks.clone())));
        ctx.on_exit(Arc::new(Hook { log: hooks }));
    });
    node.wait(process).await;
    assert_eq!(*log.0.lock().unwrap(), ["hook", "told"]);
}
