//! The one-shot channel for the reply to a call.
//!
//! A [`ReplyCell`] is shared by the caller, which waits in a [`Waiting`], and the server's side. It is
//! settled once: with a reply, with the reason why there will be none, or by the caller giving up. A second
//! attempt finds it settled: a late or second reply is returned to its sender (P30), and a late reply never
//! reaches a caller that stopped waiting (P29).

use std::{
    any::Any,
    fmt,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, Waker},
};

use crate::{
    address::{CallError, CallFailure},
    observe::panics::contain,
    pid::ProcessId,
    process_table, scheduler,
    sync::Mutex,
};

pub(crate) struct ReplyCell<R> {
    state: Mutex<ReplyState<R>>,
}

enum ReplyState<R> {
    Waiting(Option<Waker>),
    /// In a box, so that the cells of usual calls stay small.
    Forwarded(Box<Forwarding<R>>),
    Settled(Result<R, CallFailure>),
    /// The caller has taken the reply, or given up.
    Over,
}

/// Takes the outcome of a call, in the process that settles it.
type Forward<R> = Box<dyn FnOnce(Result<R, CallFailure>) + Send>;

type IsOpen = Box<dyn Fn() -> bool + Send>;

struct Forwarding<R> {
    forward: Forward<R>,
    /// For a cell that leads into an output gate: says whether the caller still waits.
    is_open: Option<IsOpen>,
    /// Until it is settled the cell keeps itself: there is no caller that does, and a server that ends drops
    /// its deferred replies before it fails them.
    _cell: Arc<ReplyCell<R>>,
}

/// A call without a reply yet, without the type of its reply.
pub(crate) trait Unanswered: Any + Send + Sync {
    /// Fails the call.
    fn abandon(&self, why: CallFailure);

    /// Whether the caller still waits.
    fn is_open(&self) -> bool;

    /// Whether the end of its server has to fail it. A forwarded call keeps itself until then, even without a
    /// caller.
    fn needs_outcome(&self) -> bool {
        self.is_open()
    }
}

impl<R: Send + 'static> ReplyCell<R> {
    /// Creates both ends for a call to `server`.
    #[inline(always)]
    pub(crate) fn pair(server: ProcessId) -> (Waiting<R>, ReplyTo<R>) {
        // Read before the message is sent: a kill that is seen here precedes the message in the mailbox.
        let is_late = process_table::slot(server).is_killed();
        let cell = Arc::new(Self { state: Mutex::new(ReplyState::Waiting(None)) });
        (
            Waiting { cell: cell.clone(), server: Some(server), over: false, is_late },
            ReplyTo { cell: Some(cell), server },
        )
    }

    /// Creates a cell and the end that waits for it.
    #[inline]
    pub(crate) fn with_waiter() -> (Arc<Self>, Waiting<R>) {
        let cell = Arc::new(Self { state: Mutex::new(ReplyState::Waiting(None)) });
        (cell.clone(), Waiting { cell, server: None, over: false, is_late: false })
    }

    /// Creates a cell that passes the outcome on.
    pub(crate) fn forwarded(forward: Forward<R>) -> Arc<Self> {
        Self::forwarding(forward, None)
    }

    /// Creates a cell that passes the outcome to an output gate.
    pub(crate) fn gated(forward: Forward<R>, is_open: IsOpen) -> Arc<Self> {
        Self::forwarding(forward, Some(is_open))
    }

    fn forwarding(forward: Forward<R>, is_open: Option<IsOpen>) -> Arc<Self> {
        let cell = Arc::new(Self { state: Mutex::new(ReplyState::Over) });
        let forwarding = Forwarding { forward, is_open, _cell: cell.clone() };
        *cell.state.lock() = ReplyState::Forwarded(Box::new(forwarding));
        cell
    }

    pub(crate) fn is_gated(&self) -> bool {
        matches!(&*self.state.lock(), ReplyState::Forwarded(forwarding) if forwarding.is_open.is_some())
    }

    pub(crate) fn settle(&self, outcome: Result<R, CallFailure>) -> Result<(), Result<R, CallFailure>> {
        let mut state = self.state.lock();
        let ReplyState::Waiting(waker) = &mut *state else {
            drop(state);
            return self.settle_without_waiter(outcome);
        };
        let waker = waker.take();
        // The old state is empty now. Its destructor is recursive, so the compiler would call it
        // nevertheless.
        std::mem::forget(std::mem::replace(&mut *state, ReplyState::Settled(outcome)));
        drop(state);
        if let Some(waker) = waker {
            waker.wake();
        }
        Ok(())
    }

    /// Forwards the outcome, or returns it. Out of line, to keep local calls fast.
    #[cold]
    #[inline(never)]
    fn settle_without_waiter(&self, outcome: Result<R, CallFailure>) -> Result<(), Result<R, CallFailure>> {
        let mut state = self.state.lock();
        match std::mem::replace(&mut *state, ReplyState::Over) {
            ReplyState::Forwarded(forwarding) => {
                drop(state);
                contain("a reply callback", || (forwarding.forward)(outcome));
                Ok(())
            }
            before => {
                *state = before;
                Err(outcome)
            }
        }
    }
}

impl<R: Send + 'static> Unanswered for ReplyCell<R> {
    fn abandon(&self, why: CallFailure) {
        // An error means that it is settled or given up already.
        drop(self.settle(Err(why)));
    }

    fn is_open(&self) -> bool {
        match &*self.state.lock() {
            ReplyState::Waiting(_) => true,
            ReplyState::Forwarded(forwarding) => forwarding.is_open.as_ref().is_none_or(|is_open| is_open()),
            ReplyState::Settled(_) | ReplyState::Over => false,
        }
    }

    fn needs_outcome(&self) -> bool {
        matches!(*self.state.lock(), ReplyState::Waiting(_) | ReplyState::Forwarded(..))
    }
}

/// The caller's end: resolves when the cell is settled. Dropping it gives up.
pub(crate) struct Waiting<R> {
    cell: Arc<ReplyCell<R>>,
    /// The process that has got the message.
    #[cfg_attr(not(feature = "stacks"), expect(dead_code, reason = "only a probe reads it"))]
    pub(super) server: Option<ProcessId>,
    over: bool,
    /// The server had been killed before the call, and never received the message.
    is_late: bool,
}

impl<R> Waiting<R> {
    /// Stops waiting. Returns the reply if it came at the last moment (P29, step 7).
    pub(crate) fn give_up(&self) -> Option<Result<R, CallFailure>> {
        // Two statements, so that the old value is dropped without the lock.
        let before = std::mem::replace(&mut *self.cell.state.lock(), ReplyState::Over);
        match before {
            ReplyState::Settled(outcome) => Some(self.map_late_exit(outcome)),
            ReplyState::Waiting(_) | ReplyState::Forwarded(..) | ReplyState::Over => None,
        }
    }

    /// If the server never received the message, the caller is told that there is no process, not that it
    /// ended.
    fn map_late_exit(&self, outcome: Result<R, CallFailure>) -> Result<R, CallFailure> {
        match outcome {
            Err(CallFailure::Exited(_)) if self.is_late => Err(CallFailure::NoProcess),
            outcome => outcome,
        }
    }
}

impl<R> Future for Waiting<R> {
    type Output = Result<R, CallFailure>;

    #[inline(always)]
    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let this = &mut *self;
        let mut state = this.cell.state.lock();
        match &mut *state {
            ReplyState::Waiting(Some(waker)) if waker.will_wake(cx.waker()) => Poll::Pending,
            ReplyState::Waiting(waker) => {
                let before = waker.replace(cx.waker().clone());
                drop(state);
                drop(before);
                Poll::Pending
            }
            ReplyState::Settled(_) | ReplyState::Forwarded(..) | ReplyState::Over => {
                this.over = true;
                match std::mem::replace(&mut *state, ReplyState::Over) {
                    ReplyState::Settled(outcome) => Poll::Ready(this.map_late_exit(outcome)),
                    _ => Poll::Ready(Err(CallFailure::ReplyDropped)),
                }
            }
        }
    }
}

impl<R> Drop for Waiting<R> {
    fn drop(&mut self) {
        if !self.over {
            drop(self.give_up());
        }
    }
}

/// Sends the reply to one call, from anywhere.
///
/// Created by [`Ctx::reply_later`](crate::Ctx::reply_later). If it is dropped without a reply, the caller
/// gets [`CallError::ReplyDropped`](crate::CallError::ReplyDropped); if the server ends first, the server's
/// exit reason.
///
/// ```
/// # use throng_runtime::{Address, Ctx, GenServer, Handled, Handler, Init, Message, Node};
/// struct Square(u64);
/// impl Message for Square {
///     type Reply = u64;
/// }
///
/// # struct Desk;
/// # impl GenServer for Desk { type Args = (); async fn init(_: (), _: &mut Ctx<Self>) -> Init<Self> { Ok(Desk) } }
/// impl Handler<Square> for Desk {
///     async fn handle(&mut self, Square(n): Square, ctx: &mut Ctx<Self>) -> Handled<Square> {
///         let node = ctx.node().clone();
///         ctx.reply_later(move |caller| {
///             // A process of its own answers, and the server handles what comes next. The caller may have given up.
///             node.spawn(async move |_| drop(caller.send(n * n)));
///         })
///     }
/// }
///
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let node = Node::new("example");
/// let desk = node.start(Desk::child(())).await?;
/// assert_eq!(desk.call(Square(7)).await?, 49);
/// # Ok(()) }
/// ```
pub struct ReplyTo<R: Send + 'static> {
    cell: Option<Arc<ReplyCell<R>>>,
    server: ProcessId,
}

impl<R: Send + 'static> ReplyTo<R> {
    /// Sends the reply.
    ///
    /// # Errors
    ///
    /// Returns the reply when the caller has given up.
    pub fn send(mut self, reply: R) -> Result<(), R> {
        let Some(cell) = self.cell.take() else { return Err(reply) };
        cell.settle(Ok(reply)).map_err(|unsent| match unsent {
            Ok(reply) => reply,
            Err(_) => unreachable!("an answer was offered"),
        })
    }

    /// Fails the call.
    pub fn fail(self, error: CallError) {
        self.abandon(CallFailure::Foreign(Box::new(error)));
    }

    /// Whether the caller still waits.
    pub fn is_open(&self) -> bool {
        self.cell.as_ref().is_some_and(|cell| cell.is_open())
    }

    /// For a message that was cast: the reply is dropped.
    pub(crate) fn without_caller(server: ProcessId) -> Self {
        Self { cell: None, server }
    }

    pub(crate) fn from_cell(cell: Arc<ReplyCell<R>>, server: ProcessId) -> Self {
        Self { cell: Some(cell), server }
    }

    pub(crate) fn into_cell(mut self) -> Option<Arc<ReplyCell<R>>> {
        self.cell.take()
    }

    pub(crate) fn abandon(mut self, why: CallFailure) {
        if let Some(cell) = self.cell.take() {
            cell.abandon(why);
        }
    }
}

impl<R: Send + 'static> Drop for ReplyTo<R> {
    fn drop(&mut self) {
        let Some(cell) = self.cell.take() else { return };
        // The end of a process fails its calls, with its exit reason.
        let crashing = std::thread::panicking() && scheduler::current::id() == Some(self.server);
        if !crashing && !process_table::slot(self.server).is_exiting(self.server) {
            cell.abandon(CallFailure::ReplyDropped);
        }
    }
}

impl<R: Send + 'static> fmt::Debug for ReplyTo<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ReplyTo").field("server", &self.server).field("open", &self.is_open()).finish()
    }
}

#[cfg(test)]
mod tests;
