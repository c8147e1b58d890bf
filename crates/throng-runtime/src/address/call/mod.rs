//! Calls: send a request, wait for the reply, give up after a timeout (P29).

mod enqueue;
mod multi;
mod reply;
mod requests;
mod retry;

use std::{
    fmt,
    marker::PhantomData,
    pin::Pin,
    task::{Context, Poll, ready},
    time::Duration,
};

pub use self::{
    enqueue::{Enqueued, WaitingMessage},
    multi::{Replies, abcast, multi_call, multi_call_within},
    reply::ReplyTo,
    requests::Requests,
};
pub(crate) use self::{
    reply::{ReplyCell, Unanswered, Waiting},
    retry::call_retry,
};
use super::{CallError, CallFailure, DEFAULT_CALL_TIMEOUT, Target};
use crate::{
    mailbox::{
        self, Deliver, Envelope, SendWaiter, Unsent,
        deliver::{CallMessage, ForwardedCall, SyncMessage},
    },
    pid::{Pid, ProcessId},
    process, scheduler,
    server::{GenServer, Handler, Message},
    timer::Sleep,
};

/// A call that has not been sent: await it, or [`send`](Call::send) it and await the reply later.
#[must_use = "a call does nothing until it is awaited or sent"]
pub struct Call<S: GenServer, M> {
    to: Option<Pid<S>>,
    target: Target,
    message: M,
    timeout: Option<Duration>,
}

impl<S: GenServer, M: Message> Call<S, M> {
    pub(crate) fn new(to: Option<Pid<S>>, target: Target, message: M) -> Self {
        Self { to, target, message, timeout: Some(DEFAULT_CALL_TIMEOUT) }
    }

    /// Sets the timeout.
    pub fn timeout(self, timeout: Duration) -> Self {
        Self { timeout: Some(timeout), ..self }
    }

    /// Waits without a timeout, until the reply comes or the server ends.
    pub fn no_timeout(self) -> Self {
        Self { timeout: None, ..self }
    }

    /// Sends the message now; the reply is awaited separately. The timeout starts here.
    pub fn send(self) -> PendingReply<M::Reply>
    where
        S: Handler<M>,
    {
        let Self { to, target, message, timeout } = self;
        dispatch(to, target, timeout, |reply| CallMessage { message, reply })
    }

    /// Sends the message now, and passes the result to a function, which runs in the process of the server
    /// and has to be short. For calls that come from outside of this program.
    ///
    /// The message is refused as [`Overloaded`](CallError::Overloaded) when the mailbox is full, and is not
    /// handled after the timeout.
    pub fn forward(self, result: impl FnOnce(Result<M::Reply, CallError>) + Send + 'static)
    where
        S: Handler<M>,
    {
        let Self { to, target, message, timeout } = self;
        let result = |outcome: Result<_, CallFailure>| result(outcome.map_err(|failure| failure.at(target)));
        let Some(pid) = to else { return result(Err(CallFailure::NoProcess)) };
        let reply = ReplyTo::from_cell(ReplyCell::forwarded(Box::new(result)), pid.id());
        let deadline = timeout.and_then(|timeout| Some((timeout, scheduler::now().checked_add(timeout)?)));
        let message = ForwardedCall { call: CallMessage { message, reply }, deadline };
        match mailbox::send(pid.id(), Envelope::message::<S, _>(pid.id().generation(), message)) {
            Ok(()) => {}
            Err(Unsent::Gone(unsent)) => unsent.abandon(CallFailure::NoProcess),
            Err(Unsent::Full(unsent)) => unsent.abandon(CallFailure::Overloaded),
        }
    }
}

/// Sends a message that the runtime answers when its turn comes.
pub(crate) fn sync<S: GenServer>(to: Option<Pid<S>>, target: Target) -> PendingReply<()> {
    dispatch(to, target, Some(DEFAULT_CALL_TIMEOUT), |reply| SyncMessage { reply })
}

#[inline]
fn dispatch<S: GenServer, L: Deliver<S>, R: Send + 'static>(
    to: Option<Pid<S>>,
    target: Target,
    timeout: Option<Duration>,
    message: impl FnOnce(ReplyTo<R>) -> L,
) -> PendingReply<R> {
    let wait = match to {
        None => Wait::Failed(Some(CallFailure::NoProcess)),
        Some(pid) if scheduler::current::id() == Some(pid.id()) => {
            Wait::Failed(Some(CallFailure::CallingSelf))
        }
        Some(pid) => request(pid, message),
    };
    PendingReply::new(wait, target, timeout)
}

/// A `PendingReply` that is ready.
pub(crate) fn ready<R: Send + 'static>(target: Target, answer: R) -> PendingReply<R> {
    let (cell, waiting) = ReplyCell::with_waiter();
    // It cannot have been given up.
    drop(cell.settle(Ok(answer)));
    PendingReply { wait: Wait::Reply { waiting, waiter: None }, target, deadline: None }
}

/// A request that is not sent through the mailbox: `ask` sends it.
pub(crate) fn ask_system<R: Send + 'static>(
    to: Option<ProcessId>,
    target: Target,
    ask: impl FnOnce(ProcessId, ReplyTo<R>),
) -> PendingReply<R> {
    let wait = match to {
        None => Wait::Failed(Some(CallFailure::NoProcess)),
        Some(id) if scheduler::current::id() == Some(id) => Wait::Failed(Some(CallFailure::CallingSelf)),
        Some(id) => {
            let (waiting, reply) = ReplyCell::pair(id);
            ask(id, reply);
            Wait::Reply { waiting, waiter: None }
        }
    };
    PendingReply::new(wait, target, Some(DEFAULT_CALL_TIMEOUT))
}

#[inline]
fn request<S: GenServer, L: Deliver<S>, R: Send + 'static>(
    pid: Pid<S>,
    message: impl FnOnce(ReplyTo<R>) -> L,
) -> Wait<R> {
    let (waiting, reply) = ReplyCell::pair(pid.id());
    let envelope = Envelope::message::<S, _>(pid.id().generation(), message(reply));
    let waiter = match mailbox::send_or_wait(pid.id(), envelope, None) {
        Ok(waiter) => waiter.map(Box::new),
        Err(unsent) => {
            unsent.abandon();
            None
        }
    };
    Wait::Reply { waiting, waiter }
}

impl<S: Handler<M>, M: Message> IntoFuture for Call<S, M> {
    type Output = Result<M::Reply, CallError>;
    type IntoFuture = PendingReply<M::Reply>;

    fn into_future(self) -> PendingReply<M::Reply> {
        self.send()
    }
}

/// Implemented for no type: provides the compiler's message where a future is expected and an unsent call is
/// given.
#[diagnostic::on_unimplemented(
    message = "a call is not a future until it is sent",
    label = "write `.send()` after the call",
    note = "`pid.call(message).send()` is a future, for `tokio::spawn`, `join_all` and others; `.await` sends a call by itself"
)]
pub trait Sent {}

/// Stands for a call in the bound on [`Sent`]: with the call itself in the bound, the compiler would only say
/// that it is not a future.
#[derive(Debug)]
pub struct NotSent<S, M>(PhantomData<(S, M)>);

/// Applies to no call, as [`Sent`] has no implementation.
#[doc(hidden)]
impl<S: GenServer, M: Message> Future for Call<S, M>
where
    NotSent<S, M>: Sent,
{
    type Output = Result<M::Reply, CallError>;

    fn poll(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Self::Output> {
        Poll::Pending
    }
}

impl<S: GenServer, M> fmt::Debug for Call<S, M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Call")
            .field("target", &self.target)
            .field("timeout", &self.timeout)
            .finish_non_exhaustive()
    }
}

/// The reply to a call that was sent, as a future.
///
/// # Cancel safety
///
/// Dropping it stops waiting: the message is still handled, and its reply dropped. A message that waits for
/// room in a bounded mailbox is withdrawn.
#[must_use = "the reply is lost unless it is awaited"]
pub struct PendingReply<R> {
    wait: Wait<R>,
    target: Target,
    deadline: Option<(Duration, Sleep)>,
}

enum Wait<R> {
    /// `waiter` is set while the message may wait for room in a bounded mailbox.
    Reply {
        waiting: Waiting<R>,
        waiter: Option<Box<SendWaiter>>,
    },
    Failed(Option<CallFailure>),
}

impl<R> PendingReply<R> {
    #[inline(always)]
    fn new(wait: Wait<R>, target: Target, timeout: Option<Duration>) -> Self {
        let deadline = match wait {
            Wait::Failed(_) => None,
            Wait::Reply { .. } => timeout.map(|after| (after, Sleep::after(after))),
        };
        Self { wait, target, deadline }
    }

    /// A reply that something else than a process of this program sends, with the [`ReplyTo`] that sends it.
    /// Timeout: 5 s.
    pub fn pair(target: Target) -> (Self, ReplyTo<R>)
    where
        R: Send + 'static,
    {
        let (cell, waiting) = ReplyCell::with_waiter();
        let reply_to = ReplyTo::from_cell(cell, process::ended_process());
        let wait = Wait::Reply { waiting, waiter: None };
        (Self::new(wait, target, Some(DEFAULT_CALL_TIMEOUT)), reply_to)
    }

    /// Replaces the timeout; it starts now.
    pub fn timeout(self, timeout: Duration) -> Self {
        Self::new(self.wait, self.target, Some(timeout))
    }
}

impl<R> Unpin for PendingReply<R> {}

impl<R> Future for PendingReply<R> {
    type Output = Result<R, CallError>;

    // The compiler inlines it by itself only if a program has a single call with this reply type.
    #[inline(always)]
    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let this = &mut *self;
        let outcome = match &mut this.wait {
            Wait::Failed(failure) => Err(failure.take().unwrap_or(CallFailure::ReplyDropped)),
            Wait::Reply { waiting, waiter } => match Pin::new(&mut *waiting).poll(cx) {
                Poll::Ready(outcome) => outcome,
                Poll::Pending => {
                    #[cfg(feature = "stacks")]
                    crate::observe::stacks::probe::note_call(cx.waker(), &this.target, waiting.server);
                    let Some((after, alarm)) = &mut this.deadline else { return Poll::Pending };
                    ready!(alarm.poll_elapsed(cx));
                    let outcome = waiting.give_up().unwrap_or(Err(CallFailure::Timeout(*after)));
                    *waiter = None;
                    outcome
                }
            },
        };
        Poll::Ready(outcome.map_err(|failure| failure.at(this.target.clone())))
    }
}

impl<R> fmt::Debug for PendingReply<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PendingReply").field("target", &self.target).finish_non_exhaustive()
    }
}
