//! Shutting down tasks that are running, finishing, or have an owner that traps exits (T5).

use std::{future::pending, pin::pin, sync::mpsc as blocking, time::Duration};

use throng_runtime::{
    Address, Ctx, Exit, Exited, GenServer, Handled, Handler, Init, Message, Node, Pid, Shutdown, Task,
};
use throng_test_support::Rng;
use tokio::sync::{mpsc, oneshot};

use crate::task::is_pending;

/// Returns a task that is blocked in one long poll, and the sender that releases it.
async fn in_one_long_poll<F>(node: &Node, then: F) -> (Task<F::Output>, blocking::Sender<()>)
where
    F: Future<Output: Send> + Send + 'static,
{
    let (entered, is_in) = oneshot::channel();
    let (release, released) = blocking::channel();
    let task = node.task(async move {
        entered.send(()).unwrap();
        released.recv().unwrap();
        then.await
    });
    is_in.await.unwrap();
    (task, release)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn t5_a_result_after_the_grace_period_is_returned() {
    let node = Node::new("test");
    let (task, release) = in_one_long_poll(&node, async { 1 }).await;
    let mut stopping = pin!(task.shutdown(Shutdown::After(Duration::ZERO)));
    // The task has been asked, and has been killed: neither can interrupt a poll (P38).
    assert!(is_pending(&mut stopping).await);
    release.send(()).unwrap();
    assert_eq!(stopping.await.unwrap().unwrap(), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn t5_an_exit_after_the_grace_period_still_counts_as_shutdown() {
    let node = Node::new("test");
    let (task, release) = in_one_long_poll(&node, pending::<()>()).await;
    let mut stopping = pin!(task.shutdown(Shutdown::After(Duration::ZERO)));
    assert!(is_pending(&mut stopping).await);
    release.send(()).unwrap();
    let outcome = stopping.await;
    assert!(outcome.is_none(), "{outcome:?}");
}

#[tokio::test]
async fn t5_shutdown_returns_the_reason_of_an_earlier_exit_signal() {
    let node = Node::new("test");
    for (how, reason) in [(Shutdown::Infinity, Exit::Kill), (Shutdown::Kill, Exit::Shutdown)] {
        let task = node.task(pending::<()>());
        node.exit(task.id(), reason);
        node.wait(task.id()).await;
        let outcome = task.shutdown(how).await;
        assert!(matches!(outcome, Some(Err(Exit::Killed | Exit::Shutdown))), "{how:?}: {outcome:?}");
    }
}

#[tokio::test]
async fn t4_yield_is_cancel_safe() {
    let node = Node::new("test");
    let (open, gate) = oneshot::channel();
    let mut task = node.task(gate);
    assert!(is_pending(task.yield_for(Duration::from_secs(60))).await);
    open.send(1).unwrap();
    assert_eq!(task.await.unwrap(), Ok(1));
}

/// A server that traps exits and reports them.
struct Owner(mpsc::UnboundedSender<String>);

type ExitLog = mpsc::UnboundedReceiver<String>;

impl GenServer for Owner {
    type Args = mpsc::UnboundedSender<String>;

    async fn init(tell: Self::Args, ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.trap_exits();
        Ok(Owner(tell))
    }
}

impl Handler<Exited> for Owner {
    async fn handle(&mut self, exited: Exited, _: &mut Ctx<Self>) -> Handled<Exited> {
        Ok(self.0.send(exited.reason.to_string())?)
    }
}

type Action<R> = Box<dyn FnOnce(&Ctx<Owner>) -> R + Send>;

struct Do<R>(Action<R>);

impl<R: Send + 'static> Message for Do<R> {
    type Reply = R;
}

impl<R: Send + 'static> Handler<Do<R>> for Owner {
    async fn handle(&mut self, Do(action): Do<R>, ctx: &mut Ctx<Self>) -> Handled<Do<R>> {
        Ok(action(ctx))
    }
}

/// Ends a task of its own: at once, or when its exit waits to be handled.
struct EndOne(Shutdown, When);

enum When {
    AtOnce,
    AfterItsEnd,
}

impl Message for EndOne {
    type Reply = bool;
}

impl Handler<EndOne> for Owner {
    async fn handle(&mut self, EndOne(how, when): EndOne, ctx: &mut Ctx<Self>) -> Handled<EndOne> {
        let task = ctx.task(async { 1 });
        let (id, node) = (task.id(), ctx.node().clone());
        if let When::AfterItsEnd = when {
            node.wait(id).await;
            // An exit arrives when the process is polled.
            tokio::task::yield_now().await;
        }
        let outcome = task.shutdown(how).await;
        Ok(!node.is_alive(id) && matches!(outcome, None | Some(Ok(1))))
    }
}

async fn owner(node: &Node) -> (Pid<Owner>, ExitLog) {
    let (tell, told) = mpsc::unbounded_channel();
    (node.start(Owner::child(tell)).await.unwrap(), told)
}

async fn within<R: Send + 'static>(
    owner: Pid<Owner>,
    action: impl FnOnce(&Ctx<Owner>) -> R + Send + 'static,
) -> R {
    owner.call(Do(Box::new(action))).await.unwrap()
}

#[tokio::test]
async fn t1_t3_a_trapping_owner_receives_every_exit_of_a_linked_task() {
    let node = Node::new("test");
    let (owner, mut told) = owner(&node).await;
    let crashing = within(owner, |ctx| ctx.task(async { panic!("no luck") })).await;
    assert!(matches!(crashing.await, Err::<(), _>(Exit::Panic(_))));
    assert!(told.recv().await.unwrap().ends_with("no luck"));
    let finishing = within(owner, |ctx| ctx.task(async {})).await;
    finishing.await.unwrap();
    assert_eq!(told.recv().await.unwrap(), "normal");
    let alone = within(owner, |ctx| ctx.task_nolink(async { panic!("no luck") })).await;
    assert!(matches!(alone.await, Err::<(), _>(Exit::Panic(_))));
    within(owner, |_| ()).await;
    assert!(told.try_recv().is_err(), "an exit came without a link");
}

#[tokio::test]
async fn t5_shutdown_flushes_the_exit_from_the_owners_mailbox() {
    let node = Node::new("test");
    let (owner, mut told) = owner(&node).await;
    for _ in 0..100 {
        assert!(owner.call(EndOne(Shutdown::Infinity, When::AfterItsEnd)).await.unwrap());
        within(owner, |_| ()).await;
        assert!(told.try_recv().is_err());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn t5_a_shutdown_racing_the_result_leaves_the_owner_no_message() {
    let mut rng = Rng::new("shutdown against result");
    let node = Node::new("test");
    let (owner, mut told) = owner(&node).await;
    for round in 0..3_000 {
        let how = match rng.below(3) {
            0 => Shutdown::Kill,
            1 => Shutdown::Infinity,
            _ => Duration::from_micros(rng.below(50)).into(),
        };
        assert!(owner.call(EndOne(how, When::AtOnce)).await.unwrap(), "round {round}: {how:?}");
        assert!(told.try_recv().is_err(), "round {round}: {how:?} left a message");
    }
}
