//! A server that runs closures and reports its messages.
//!
//! Unlike `throng_test::Probe`, it traps exits only on request, outlives its handle and reports values that
//! can be compared.

use std::{
    iter,
    ops::{Deref, DerefMut},
};

use throng_runtime::{Address, Ctx, Exit, GenServer, Handled, Handler, Init, Message, Node, Pid};
use tokio::sync::mpsc::{self, UnboundedReceiver, UnboundedSender};

use crate::soon;

/// Handles each message that converts to `S`, and reports that value.
#[derive(Debug)]
pub struct Probe<S>(UnboundedSender<S>);

impl<S: Send + 'static> Probe<S> {
    /// Starts a probe that does not trap exits.
    pub async fn start(node: &Node) -> (Pid<Self>, Seen<S>) {
        let (sender, seen) = mpsc::unbounded_channel();
        (node.start(Self::child(sender)).await.unwrap(), Seen(seen))
    }

    /// Starts a probe that traps exits, and reports them like other messages.
    pub async fn start_trapping(node: &Node) -> (Pid<Self>, Seen<S>)
    where
        S: From<throng_runtime::Exited>,
    {
        let (probe, seen) = Self::start(node).await;
        within(probe, |ctx| {
            ctx.trap_exits();
        })
        .await;
        (probe, seen)
    }
}

impl<S: Send + 'static> GenServer for Probe<S> {
    type Args = UnboundedSender<S>;

    async fn init(sender: Self::Args, _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Self(sender))
    }
}

impl<M: Message<Reply = ()>, S: From<M> + Send + 'static> Handler<M> for Probe<S> {
    async fn handle(&mut self, message: M, _: &mut Ctx<Self>) -> Handled<M> {
        Ok(self.0.send(message.into()).map_err(|_| Exit::other("the test no longer listens"))?)
    }
}

/// What a probe has reported, in order.
#[derive(Debug)]
pub struct Seen<S>(UnboundedReceiver<S>);

impl<S> Seen<S> {
    /// Waits for the next report.
    pub async fn next(&mut self) -> S {
        soon("a message to the probe", self.0.recv()).await.expect("the probe ended")
    }

    /// The remaining reports so far.
    pub fn rest(&mut self) -> Vec<S> {
        iter::from_fn(|| self.0.try_recv().ok()).collect()
    }
}

impl<S> Deref for Seen<S> {
    type Target = UnboundedReceiver<S>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl<S> DerefMut for Seen<S> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}

type Work<S, R> = Box<dyn FnOnce(&mut Ctx<Probe<S>>) -> R + Send>;

struct Do<S: Send + 'static, R>(Work<S, R>);

impl<S: Send + 'static, R: Send + 'static> Message for Do<S, R> {
    // The tuple keeps this apart from the messages that are reported, whose reply is `()`.
    type Reply = (R,);
}

impl<S: Send + 'static, R: Send + 'static> Handler<Do<S, R>> for Probe<S> {
    async fn handle(&mut self, Do(work): Do<S, R>, ctx: &mut Ctx<Self>) -> Handled<Do<S, R>> {
        Ok((work(ctx),))
    }
}

/// Runs `work` in the process of `probe`, and returns its result.
pub async fn within<S: Send + 'static, R: Send + 'static>(
    probe: Pid<Probe<S>>,
    work: impl FnOnce(&mut Ctx<Probe<S>>) -> R + Send + 'static,
) -> R {
    probe.call(Do(Box::new(work))).no_timeout().await.unwrap().0
}

/// Waits until `probe` has handled all earlier messages.
pub async fn sync<S: Send + 'static>(probe: Pid<Probe<S>>) {
    within(probe, |_| ()).await;
}

/// Stops `probe` with this reason, and waits for its end.
pub async fn end<S: Send + 'static>(node: &Node, probe: Pid<Probe<S>>, reason: Exit) {
    within(probe, move |ctx| ctx.stop(reason)).await;
    node.wait(probe).await;
}
