//! The future of `Address::send`: waits for room in the receiver's mailbox.

use std::{
    fmt,
    marker::PhantomData,
    pin::Pin,
    sync::{Mutex, PoisonError},
    task::{Context, Poll},
};

use super::{Envelope, SendWaiter, Unsent, deliver::CastMessage, send_or_wait};
use crate::{
    address::{
        CastError, Target,
        call::{ReplyCell, Waiting},
    },
    pid::ProcessId,
    process_table,
    server::Message,
};

/// The future returned by [`Address::send`](crate::Address::send).
#[must_use = "a message is not sent until this is awaited"]
pub struct Sending<M> {
    state: SendState<M>,
    message: PhantomData<fn() -> M>,
}

enum SendState<M> {
    Unsent {
        to: ProcessId,
        envelope: Envelope,
        target: Target,
    },
    Waiting {
        outcome: Waiting<Option<Envelope>>,
        target: Target,
        waiter: SendWaiter,
    },
    /// The mutex is never locked: it keeps `Sending` `Sync`.
    Custom(Mutex<SendFuture<M>>),
    Failed(CastError<M>),
    Over,
}

type SendFuture<M> = Pin<Box<dyn Future<Output = Result<(), CastError<M>>> + Send>>;

impl<M: Message<Reply = ()>> Sending<M> {
    pub(crate) fn new(to: ProcessId, envelope: Envelope, target: Target) -> Self {
        Self { state: SendState::Unsent { to, envelope, target }, message: PhantomData }
    }

    /// Wraps the future that sends a message, for [`DynAddress::send`](crate::DynAddress::send).
    ///
    /// # Errors
    ///
    /// Those of `future`.
    ///
    /// # Cancel safety
    ///
    /// That of `future`.
    pub fn from_future(future: impl Future<Output = Result<(), CastError<M>>> + Send + 'static) -> Self {
        Self { state: SendState::Custom(Mutex::new(Box::pin(future))), message: PhantomData }
    }

    /// The message has been sent.
    pub(crate) fn done() -> Self {
        Self { state: SendState::Over, message: PhantomData }
    }

    pub(crate) fn failed(error: CastError<M>) -> Self {
        Self { state: SendState::Failed(error), message: PhantomData }
    }

    /// Sends the message, or queues it for when there is room.
    fn begin(to: ProcessId, envelope: Envelope, target: Target) -> Result<SendState<M>, CastError<M>> {
        let (reply, outcome) = process_table::slot(to).is_bounded().then(ReplyCell::with_waiter).unzip();
        match send_or_wait(to, envelope, reply) {
            Ok(waiter) => Ok(waiter
                .zip(outcome)
                .map_or(SendState::Over, |(waiter, outcome)| SendState::Waiting { outcome, target, waiter })),
            Err(Unsent::Full(unsent)) => Err(CastError::Full { target, message: unpack(unsent) }),
            Err(Unsent::Gone(unsent)) => Err(CastError::NoProcess { target, message: unpack(unsent) }),
        }
    }
}

/// The message in an envelope that was not sent.
pub(crate) fn unpack<M: Message<Reply = ()>>(envelope: Envelope) -> M {
    match envelope.into_message::<CastMessage<M>>() {
        Ok(CastMessage(message)) => message,
        Err(other) => unreachable!("{other:?} came back in the place of another"),
    }
}

impl<M> Unpin for Sending<M> {}

impl<M: Message<Reply = ()>> Future for Sending<M> {
    type Output = Result<(), CastError<M>>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        loop {
            match std::mem::replace(&mut self.state, SendState::Over) {
                SendState::Unsent { to, envelope, target } => self.state = Self::begin(to, envelope, target)?,
                SendState::Waiting { mut outcome, target, waiter } => match Pin::new(&mut outcome).poll(cx) {
                    Poll::Pending => {
                        self.state = SendState::Waiting { outcome, target, waiter };
                        return Poll::Pending;
                    }
                    Poll::Ready(Ok(Some(unsent))) => {
                        return Poll::Ready(Err(CastError::NoProcess { target, message: unpack(unsent) }));
                    }
                    Poll::Ready(Ok(None) | Err(_)) => return Poll::Ready(Ok(())),
                },
                SendState::Custom(mut future) => {
                    let sent = future.get_mut().unwrap_or_else(PoisonError::into_inner).as_mut().poll(cx);
                    if sent.is_pending() {
                        self.state = SendState::Custom(future);
                    }
                    return sent;
                }
                SendState::Failed(error) => return Poll::Ready(Err(error)),
                SendState::Over => return Poll::Ready(Ok(())),
            }
        }
    }
}

impl<M> fmt::Debug for Sending<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sending").finish_non_exhaustive()
    }
}
