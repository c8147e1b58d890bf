//! Calls whose reply is dropped: casts and sends from other nodes.
//!
//! A transport decodes messages of any reply type, so it cannot use `Address::cast` and `Address::send`.

use std::fmt;

use super::{Call, ReplyCell, ReplyTo, Waiting};
use crate::{
    address::{CallError, Target},
    mailbox::{self, Envelope, SendWaiter, Unsent, deliver::CallMessage},
    pid::ProcessId,
    process_table,
    server::{Handler, Message},
};

/// The outcome of [`Call::enqueue`].
#[derive(Debug)]
#[must_use = "dropping a waiting message withdraws it"]
pub enum Enqueued {
    /// The message is in a mailbox without bounds.
    Unbounded,
    /// A bounded mailbox has taken the message, or dropped it by its [policy](crate::Overflow).
    Bounded,
    /// The mailbox is full, and the message waits for room.
    Waiting(WaitingMessage),
}

/// A message that waits for room in a mailbox. Dropping this withdraws it.
pub struct WaitingMessage {
    outcome: Waiting<Option<Envelope>>,
    _waiter: SendWaiter,
}

impl<S: Handler<M>, M: Message> Call<S, M> {
    /// Sends the message now, and drops its reply.
    ///
    /// # Errors
    ///
    /// [`CallError::NoProcess`], and [`CallError::Overloaded`] when the mailbox is full.
    pub fn send_only(self) -> Result<(), CallError> {
        let (to, target, envelope) = self.into_envelope()?;
        mailbox::send(to, envelope).map_err(|unsent| error(&unsent, target))
    }

    /// Sends the message now or queues it until there is room, and drops its reply.
    ///
    /// # Errors
    ///
    /// [`CallError::NoProcess`], and [`CallError::Overloaded`] when the mailbox refuses the message.
    pub fn enqueue(self) -> Result<Enqueued, CallError> {
        let (to, target, envelope) = self.into_envelope()?;
        // Before the message is sent: afterwards the slot may belong to another process.
        let is_bounded = process_table::slot(to).is_bounded();
        let (reply, outcome) = ReplyCell::with_waiter();
        match mailbox::send_or_wait(to, envelope, Some(reply)) {
            Ok(Some(waiter)) => Ok(Enqueued::Waiting(WaitingMessage { outcome, _waiter: waiter })),
            Ok(None) if is_bounded => Ok(Enqueued::Bounded),
            Ok(None) => Ok(Enqueued::Unbounded),
            Err(unsent) => Err(error(&unsent, target)),
        }
    }

    fn into_envelope(self) -> Result<(ProcessId, Target, Envelope), CallError> {
        let Self { to, target, message, .. } = self;
        let Some(to) = to.map(|pid| pid.id()) else { return Err(CallError::NoProcess { target }) };
        let message = CallMessage { message, reply: ReplyTo::without_caller(to) };
        Ok((to, target, Envelope::message::<S, _>(to.generation(), message)))
    }
}

impl WaitingMessage {
    /// Waits until the message is in the mailbox. Returns false if the process ends first.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future withdraws the message, unless it is in the mailbox.
    pub async fn admitted(mut self) -> bool {
        !matches!((&mut self.outcome).await, Ok(Some(_)))
    }
}

impl fmt::Debug for WaitingMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WaitingMessage").finish_non_exhaustive()
    }
}

fn error(unsent: &Unsent, target: Target) -> CallError {
    match unsent {
        Unsent::Gone(_) => CallError::NoProcess { target },
        Unsent::Full(_) => CallError::Overloaded { target },
    }
}
