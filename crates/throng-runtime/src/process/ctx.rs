//! `Ctx`: what a process can do with itself and others.
//!
//! `Ctx` must stay `Sync`. Otherwise a function that borrows it across an await point would keep the future
//! of its handler from being `Send`.

mod pending_actions;

use std::{
    any::Any,
    fmt,
    marker::PhantomData,
    sync::{Arc, OnceLock},
    task::{Context, Poll},
    time::Duration,
};

use self::pending_actions::PendingActions;
use super::attachments::{self, NoProcess, OnExit, Watcher};
use crate::{
    address::{
        CallFailure,
        call::{ReplyCell, ReplyTo, Unanswered},
    },
    error::StartError,
    exit::{Exit, IntoExit},
    mailbox::{
        Envelope,
        deliver::{CastMessage, SystemMessage},
    },
    node::Node,
    pid::{Generation, Pid, ProcessId},
    process, process_table,
    server::{
        self, Down, Exited, GenServer, Halt, Handler, IdleTimeout, Message, MonitorRef,
        gate::{Gate, behind_gate},
    },
    supervisor::IntoChild,
    timer::TimerRef,
};

/// The context of a process: its id, links and monitors, the processes that it starts, and what it does next.
///
/// Servers get `&mut Ctx<Self>` in every callback; a raw process gets a `Ctx` of its own. Methods that cause
/// messages require the handler in their bounds: `ctx.monitor(..)` compiles only if the server handles
/// [`Down`].
///
/// ```
/// # use throng_runtime::{Exit, Node};
/// # #[tokio::main(flavor = "current_thread")] async fn main() {
/// # let node = Node::new("example");
/// let parent = node.spawn(async |ctx| {
///     ctx.set_label("parent");
///     let child = ctx.spawn_link(async |ctx| ctx.parent().map_or(Exit::NoProcess, |_| Exit::other("enough")));
///     assert_ne!(ctx.id(), child);
///     std::future::pending::<()>().await // it does not trap exits, so it ends with its child
/// });
/// assert_eq!(node.wait(parent).await.to_string(), "enough");
/// # }
/// ```
pub struct Ctx<S = ()> {
    inner: Box<CtxInner>,
    server: PhantomData<fn() -> S>,
}

/// The fields of a context. Boxed, so that an idle server can return them to the pool.
pub(crate) struct CtxInner {
    id: ProcessId,
    /// The parent of a raw process. That of a server is in its attachments, as it follows it.
    parent: Option<ProcessId>,
    /// The node of a server; `None` while this is in the pool.
    node: Option<Node>,
    /// The node of a raw process, looked up when first asked for.
    looked_up: OnceLock<Node>,
    node_number: u32,
    /// The call that is being handled, until it has a reply.
    call: Option<Arc<dyn Unanswered>>,
    pending: PendingActions,
    /// The output gate of a durable server.
    gate: Option<Arc<dyn Gate>>,
}

impl<S> Ctx<S> {
    /// The context of a raw process, which keeps the node alive itself.
    pub(crate) fn new(id: ProcessId, parent: Option<ProcessId>, node: &Node) -> Self {
        let place = Box::new_uninit();
        let inner = CtxInner {
            id,
            parent,
            node: None,
            looked_up: OnceLock::new(),
            node_number: node.number(),
            call: None,
            pending: PendingActions::default(),
            gate: None,
        };
        Self { inner: Box::write(place, inner), server: PhantomData }
    }

    /// The context of a server, from the pool.
    pub(crate) fn from_pool(mut inner: Box<CtxInner>, id: ProcessId, node: Node) -> Self {
        (inner.id, inner.node) = (id, Some(node));
        Self { inner, server: PhantomData }
    }

    pub(crate) fn set_gate(&mut self, gate: Option<Arc<dyn Gate>>) {
        self.inner.gate = gate;
    }

    pub(crate) fn gate(&self) -> Option<&Arc<dyn Gate>> {
        self.inner.gate.as_ref()
    }

    /// The id of this process.
    pub fn id(&self) -> ProcessId {
        self.inner.id
    }

    /// The node that it runs on.
    ///
    /// # Panics
    ///
    /// When both the process and the node have ended, and this was never called before.
    pub fn node(&self) -> &Node {
        let CtxInner { id, node, looked_up, node_number, .. } = &*self.inner;
        node.as_ref().unwrap_or_else(|| {
            looked_up.get_or_init(|| match Node::numbered(*node_number) {
                Some(node) => node,
                None => panic!("Ctx::node was called after process {id} exited and its node was dropped"),
            })
        })
    }

    /// The process that started and linked this one, if any.
    pub fn parent(&self) -> Option<ProcessId> {
        self.inner.parent.or_else(|| attachments::parent(self.id()))
    }

    /// Links this process with another: when one ends, the other gets an exit signal.
    ///
    /// # Errors
    ///
    /// The other process has ended.
    pub fn link(&self, peer: impl Into<ProcessId>) -> Result<(), NoProcess> {
        attachments::link(self.id(), peer.into())
    }

    /// Removes a link. An exit signal that arrives later has no effect.
    pub fn unlink(&self, peer: impl Into<ProcessId>) {
        attachments::unlink(self.id(), peer.into());
    }

    /// Sends an exit signal to a process. `Exit::Kill` cannot be trapped.
    pub fn exit(&self, peer: impl Into<ProcessId>, reason: Exit) {
        process::request_exit(Some(self.id()), peer.into(), reason);
    }

    /// As [`unlink`](Ctx::unlink); also removes an [`Exited`] of the link that waits in the mailbox.
    pub fn unlink_flush(&self, peer: impl Into<ProcessId>) {
        attachments::unlink_flush(self.id(), peer.into());
    }

    /// Calls `tell` when `target` ends; immediately if it has ended, and never if this process ends first. It
    /// runs in the ending process: keep it as short as a push into a queue.
    ///
    /// With this a `Down` can be received as a message of your own type: `ctx.monitor_with(room, move |down|
    /// drop(me.cast(..)))`.
    pub fn monitor_with(
        &self,
        target: impl Into<ProcessId>,
        tell: impl FnOnce(Down) + Send + 'static,
    ) -> MonitorRef {
        attachments::monitor(target.into(), Watcher::Hook { owner: Some(self.id()), hook: Box::new(tell) })
    }

    /// Removes a monitor. True if it was active: then no [`Down`] comes. False if its `Down` has been sent,
    /// or if it is not a monitor of this process.
    pub fn demonitor(&self, monitor: MonitorRef) -> bool {
        attachments::demonitor(self.id(), monitor)
    }

    /// As [`demonitor`](Ctx::demonitor); also removes a [`Down`] that waits in the mailbox or is on its way.
    pub fn demonitor_flush(&self, monitor: MonitorRef) -> bool {
        attachments::demonitor_flush(self.id(), monitor)
    }

    /// Starts a server that is linked to this process, and waits until its `init` is done.
    ///
    /// # Errors
    ///
    /// As [`Node::start`]. A failed start leaves no link, no name and no exit signal behind.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future before it is done kills the new process.
    pub fn start_link<C: IntoChild>(
        &self,
        child: C,
    ) -> impl Future<Output = Result<Pid<C::Server>, StartError>> + Send + use<S, C> {
        let (node, me, child) = (self.node().clone(), self.id(), child.into_child());
        async move { server::start(&node, Some(me), child).await }
    }

    /// Starts a server that this process monitors from the beginning, and waits until its `init` is done.
    ///
    /// # Errors
    ///
    /// As [`Node::start`]; a failed start sends no [`Down`].
    ///
    /// # Cancel safety
    ///
    /// As [`start_link`](Ctx::start_link).
    pub fn start_monitor<C: IntoChild>(
        &self,
        child: C,
    ) -> impl Future<Output = Result<(Pid<C::Server>, MonitorRef), StartError>> + Send + use<S, C>
    where
        S: Handler<Down>,
    {
        let (node, me, child) = (self.node().clone(), self.id(), child.into_child());
        async move { server::start_monitor(&node, me, child, Self::down_message).await }
    }

    /// Starts a process that is linked to this one from the beginning.
    pub fn spawn_link<F, Fut>(&self, body: F) -> ProcessId
    where
        F: FnOnce(Ctx) -> Fut + Send + 'static,
        Fut: Future<Output: IntoExit> + Send + 'static,
    {
        process::spawn(self.node(), Some(self.id()), body)
    }

    /// Starts a process that this one monitors from the beginning.
    pub fn spawn_monitor<F, Fut>(&self, body: F) -> (ProcessId, MonitorRef)
    where
        S: Handler<Down>,
        F: FnOnce(Ctx) -> Fut + Send + 'static,
        Fut: Future<Output: IntoExit> + Send + 'static,
    {
        process::spawn_monitored(self.node(), self.id(), Self::down_message, body)
    }

    /// Calls `hook` when this process ends, before its links and monitors are told. Adding the same hook
    /// again has no effect.
    pub fn on_exit(&self, hook: Arc<dyn OnExit>) {
        attachments::on_exit(self.id(), hook);
    }
}

impl<S: GenServer> Ctx<S> {
    /// The typed id of this process.
    pub fn me(&self) -> Pid<S> {
        Pid::of(self.id())
    }

    /// Monitors `target`: a [`Down`] message comes when it ends, immediately if it has ended.
    pub fn monitor(&self, target: impl Into<ProcessId>) -> MonitorRef
    where
        S: Handler<Down>,
    {
        attachments::monitor(target.into(), Watcher::Process { id: self.id(), message: Self::down_message })
    }

    fn down_message(generation: Generation, down: Down) -> Envelope
    where
        S: Handler<Down>,
    {
        Envelope::message::<S, _>(generation, SystemMessage(down))
    }

    /// Traps exits: from now on exit signals arrive as [`Exited`] messages and do not end this process.
    ///
    /// An exit of the parent is the exception: it stops the server, which runs `terminate`.
    pub fn trap_exits(&mut self)
    where
        S: Handler<Exited>,
    {
        if let Some(mut attachments) = process_table::slot(self.id()).attachments(self.id()) {
            attachments.get().trap =
                Some(|generation, exited| Envelope::message::<S, _>(generation, SystemMessage(exited)));
        }
    }

    /// Ends this process after the current callback. A reply that the callback returns is sent after
    /// `terminate` has run.
    pub fn stop(&mut self, reason: Exit) {
        process_table::slot(self.id()).mark_stopping();
        self.inner.pending.stop(reason);
    }

    /// Defers the reply to the current call: it can be sent later, from anywhere.
    ///
    /// ```
    /// # use throng_runtime::{Ctx, GenServer, Handled, Handler, Init, Message, ReplyTo};
    /// # struct Ask;
    /// # impl Message for Ask { type Reply = u32; }
    /// # struct Desk { waiting: Vec<ReplyTo<u32>> }
    /// # impl GenServer for Desk {
    /// #     type Args = ();
    /// #     async fn init(_: (), _: &mut Ctx<Self>) -> Init<Self> { Ok(Desk { waiting: Vec::new() }) }
    /// # }
    /// impl Handler<Ask> for Desk {
    ///     async fn handle(&mut self, _: Ask, ctx: &mut Ctx<Self>) -> Handled<Ask> {
    ///         ctx.reply_later(|reply_to| self.waiting.push(reply_to))
    ///     }
    /// }
    /// ```
    ///
    /// For a message that was cast, the reply is dropped.
    ///
    /// # Errors
    ///
    /// Always [`Halt::ReplyLater`], for the handler to return.
    pub fn reply_later<R: Send + 'static>(&mut self, keep: impl FnOnce(ReplyTo<R>)) -> Result<R, Halt> {
        keep(match self.take_call::<R>() {
            Some(mut cell) => {
                if let Some(gate) = self.gate() {
                    cell = behind_gate(cell, gate);
                }
                // A call may be deferred repeatedly, as when it is postponed. It is noted once.
                if Arc::weak_count(&cell) == 0
                    && let Some(mut attachments) = process_table::slot(self.id()).attachments(self.id())
                {
                    let call: Arc<dyn Unanswered> = cell.clone();
                    attachments.get().defer(Arc::downgrade(&call));
                }
                ReplyTo::from_cell(cell, self.id())
            }
            None => ReplyTo::without_caller(self.id()),
        });
        Err(Halt::ReplyLater)
    }

    /// Handles `message` next, before all messages in the mailbox. In `init`: after the start has returned,
    /// so slow initialization belongs there.
    pub fn continue_with<M: Message<Reply = ()>>(&mut self, message: M)
    where
        S: Handler<M>,
    {
        let envelope = Envelope::message::<S, _>(self.id().generation(), CastMessage(message));
        self.inner.pending.handle_first(envelope);
    }

    /// Sends [`IdleTimeout`] if no message comes within `after` of the current callback's end. Any message
    /// cancels it; it does not repeat.
    pub fn idle_timeout(&mut self, after: Duration)
    where
        S: Handler<IdleTimeout>,
    {
        let message = |id: ProcessId| Envelope::message::<S, _>(id.generation(), CastMessage(IdleTimeout));
        self.inner.pending.idle_timeout(after, message);
    }

    /// Calls [`GenServer::hibernate`] after the current callback, once no message waits.
    pub fn hibernate(&mut self) {
        self.inner.pending.hibernate();
    }

    /// Sends a message to this process after a delay. Dropping the result does not cancel it.
    pub fn send_after<M: Message<Reply = ()>>(&self, after: Duration, message: M) -> TimerRef
    where
        S: Handler<M>,
    {
        self.node().send_after(self.me(), after, message)
    }

    /// Returns the node if the context has no other state, so that it can go back to the pool.
    pub(crate) fn release_node(&mut self) -> Option<Node> {
        let CtxInner { node, call, pending, .. } = &mut *self.inner;
        if call.is_none() && pending.is_empty() { node.take() } else { None }
    }

    pub(crate) fn into_inner(self) -> Box<CtxInner> {
        self.inner
    }

    /// Handles this message before all others, including those of `continue_with`.
    pub(crate) fn handle_before_all(&mut self, message: Envelope) {
        self.inner.pending.handle_before_all(message);
    }

    pub(crate) fn begin_call(&mut self, call: Option<Arc<dyn Unanswered>>) {
        self.inner.call = call;
    }

    /// The current call, typed. Its type differs only if `R` was written wrongly by hand.
    fn take_call<R: Send + 'static>(&mut self) -> Option<Arc<ReplyCell<R>>> {
        let in_hand: &dyn Any = &**self.inner.call.as_ref()?;
        // Before it is taken, so that the caller learns of the panic.
        assert!(in_hand.is::<ReplyCell<R>>(), "the reply type does not match the message being handled");
        let call: Arc<dyn Any + Send + Sync> = self.inner.call.take()?;
        call.downcast().ok()
    }

    /// Sends the reply to the current call: now, or after `terminate` if the callback also asked to stop. An
    /// output gate gets it at once.
    pub(crate) fn reply<R: Send + 'static>(&mut self, reply: R) {
        let Some(cell) = self.take_call::<R>() else { return };
        self.note_reply();
        if let Some(gate) = self.gate() {
            drop(behind_gate(cell, gate).settle(Ok(reply)));
        } else if self.is_stopping() {
            self.inner.pending.reply_after_terminate(Box::new(move || drop(cell.settle(Ok(reply)))));
        } else {
            // An error means that the caller has given up.
            drop(cell.settle(Ok(reply)));
        }
    }

    pub(crate) fn note_reply(&mut self) {
        self.inner.pending.note_reply();
    }

    pub(crate) fn track_reply(&mut self) {
        self.inner.pending.track_reply();
    }

    pub(crate) fn has_replied(&mut self) -> bool {
        self.inner.pending.has_replied()
    }

    pub(crate) fn take_unanswered(&mut self) -> Option<Arc<dyn Unanswered>> {
        self.inner.call.take()
    }

    pub(crate) fn take_final_reply(&mut self) -> Option<Box<dyn FnOnce() + Send>> {
        self.inner.pending.take_final_reply()
    }

    pub(crate) fn is_stopping(&mut self) -> bool {
        self.inner.pending.is_stopping()
    }

    /// Whether a callback has asked for nothing: no stop, next message, idle timeout or hibernation.
    #[inline]
    pub(crate) fn allows_fast_path(&self) -> bool {
        self.inner.pending.is_empty()
    }

    pub(crate) fn take_stop(&mut self) -> Option<Exit> {
        self.inner.pending.take_stop()
    }

    pub(crate) fn has_next_message(&mut self) -> bool {
        self.inner.pending.has_next_message()
    }

    pub(crate) fn take_next_message(&mut self) -> Option<Envelope> {
        self.inner.pending.take_next_message()
    }

    /// The idle timeout's message when it is due. Frees what the wait does not need.
    pub(crate) fn poll_idle(&mut self, cx: &mut Context<'_>) -> Poll<Envelope> {
        if self.inner.pending.is_empty() {
            return Poll::Pending;
        }
        self.inner.pending.poll_idle(self.id(), cx)
    }

    /// Ready when the server should hibernate: at once if a callback asked for it, else after the idle time
    /// `after`.
    pub(crate) fn poll_hibernate(&mut self, after: Option<Duration>, cx: &mut Context<'_>) -> Poll<()> {
        self.inner.pending.poll_hibernate(after, cx)
    }

    /// Restarts the idle timers after a system request (G13).
    pub(crate) fn restart_timers(&mut self) {
        self.inner.pending.restart_timers();
    }

    /// Cancels the idle timers: a message came.
    pub(crate) fn cancel_timers(&mut self) {
        self.inner.pending.cancel_timers();
    }
}

impl Drop for CtxInner {
    /// The end of a process takes the current call and fails it. This runs only when the tokio runtime shut
    /// down before that.
    fn drop(&mut self) {
        if let Some(call) = self.call.take() {
            call.abandon(CallFailure::Exited(Exit::Killed));
        }
    }
}

impl<S> fmt::Debug for Ctx<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Ctx").field("id", &self.id()).field("parent", &self.parent()).finish_non_exhaustive()
    }
}
