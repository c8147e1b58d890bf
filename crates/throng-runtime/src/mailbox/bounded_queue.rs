//! The queue of a bounded mailbox, and the senders that wait for room in it (pure).
//!
//! ```text
//!   waiters: senders that wait ─► queued: messages, oldest first ─► the process
//!                                 └ a ticket in the mailbox for each
//! ```
//!
//! Messages of a bounded mailbox are kept here, behind the lock of the process' slot, and not in the
//! lock-free mailbox, from which only the process itself can take. The mailbox holds a ticket for each, so
//! that messages and signals keep their order. So any sender can drop the oldest message, and checks and
//! takes up the space in one step.
//!
//! There are at least as many tickets as messages. There are more after several small messages made room for
//! a large one; the next message uses one of the spare tickets.
//!
//! A send to an unbounded mailbox does not use this queue or its lock: it only checks a flag.

use std::{collections::VecDeque, sync::Arc};

use super::{
    Envelope,
    bounds::{Bounds, MailboxFull, Overflow},
};
use crate::address::call::ReplyCell;

pub(crate) struct BoundedQueue {
    bounds: Bounds,
    queued: VecDeque<QueuedMessage>,
    bytes: usize,
    tickets: usize,
    waiters: VecDeque<Waiter>,
    last_waiter: u64,
    /// Messages that were dropped by the overflow policy.
    dropped: u64,
    /// The mailbox overflowed under [`Overflow::Kill`]: its process is being ended.
    closing: bool,
}

struct QueuedMessage {
    envelope: Envelope,
    cost: usize,
}

/// A message that waits for room, and how its sender learns that it got in. Callers wait for their reply
/// instead.
struct Waiter {
    number: u64,
    queued: QueuedMessage,
    reply: Option<SendReply>,
}

/// Settled with `None` when the message got in, with the message when the process ended first.
pub(crate) type SendReply = Arc<ReplyCell<Option<Envelope>>>;

/// The outcome of [`BoundedQueue::offer`].
pub(crate) enum Offer {
    /// The message was queued, and displaced those in `dropped`. The caller pushes a ticket if `ticket`.
    Accepted { ticket: bool, dropped: Vec<Envelope> },
    /// There is no room. The sender may wait if `may_wait`.
    Full { envelope: Envelope, may_wait: bool },
    /// The overflow policy drops the message.
    Dropped(Envelope),
    /// The process is being ended, and takes no more messages. `end` is set for the message that caused the
    /// overflow.
    Closing { envelope: Envelope, end: Option<MailboxFull> },
}

/// The messages that a process left when it ended: queued ones, and those that waited for room.
pub(crate) struct Remaining {
    pub(crate) queued: Vec<Envelope>,
    pub(crate) waiters: Vec<(Envelope, Option<SendReply>)>,
}

impl BoundedQueue {
    pub(crate) fn new(bounds: Bounds) -> Self {
        Self {
            bounds,
            queued: VecDeque::new(),
            bytes: 0,
            tickets: 0,
            waiters: VecDeque::new(),
            last_waiter: 0,
            dropped: 0,
            closing: false,
        }
    }

    /// Queues a message if it fits, else applies the overflow policy.
    pub(crate) fn offer(&mut self, envelope: Envelope, cost: usize) -> Offer {
        if self.closing {
            return Offer::Closing { envelope, end: None };
        }
        if self.waiters.is_empty() && self.fits(cost) {
            return Offer::Accepted {
                ticket: self.accept(QueuedMessage { envelope, cost }),
                dropped: Vec::new(),
            };
        }
        let ever_fits = cost <= self.bounds.bytes;
        match self.bounds.overflow {
            Overflow::Block => Offer::Full { envelope, may_wait: ever_fits },
            Overflow::Refuse => Offer::Full { envelope, may_wait: false },
            Overflow::DropOldest if ever_fits => {
                let dropped = self.make_room(cost);
                self.dropped += dropped.len() as u64;
                Offer::Accepted { ticket: self.accept(QueuedMessage { envelope, cost }), dropped }
            }
            Overflow::DropNewest | Overflow::DropOldest => {
                self.dropped += 1;
                Offer::Dropped(envelope)
            }
            Overflow::Kill => {
                self.closing = true;
                let full = MailboxFull { messages: self.queued.len(), bytes: self.bytes };
                Offer::Closing { envelope, end: Some(full) }
            }
        }
    }

    /// Queues a sender that waits for room. Returns its number for [`remove_waiter`](Self::remove_waiter).
    pub(crate) fn enqueue_waiter(
        &mut self,
        envelope: Envelope,
        cost: usize,
        reply: Option<SendReply>,
    ) -> u64 {
        self.last_waiter += 1;
        self.waiters.push_back(Waiter {
            number: self.last_waiter,
            queued: QueuedMessage { envelope, cost },
            reply,
        });
        self.last_waiter
    }

    /// Removes a waiting message; `None` when it got in already.
    pub(crate) fn remove_waiter(&mut self, number: u64) -> Option<Envelope> {
        // Waiters are sorted by their numbers.
        let at = self.waiters.binary_search_by_key(&number, |place| place.number).ok()?;
        self.waiters.remove(at).map(|place| place.queued.envelope)
    }

    /// Queues the messages of waiting senders, in order, as long as they fit. For each: whether it needs a
    /// ticket, and the reply to settle once the lock is released.
    pub(crate) fn admit_waiters(&mut self) -> Vec<(bool, Option<SendReply>)> {
        let mut admitted = Vec::new();
        while !self.closing && self.waiters.front().is_some_and(|place| self.fits(place.queued.cost)) {
            let Some(Waiter { queued, reply, .. }) = self.waiters.pop_front() else { break };
            admitted.push((self.accept(queued), reply));
        }
        admitted
    }

    /// Takes the oldest message for a ticket; `None` for a spare ticket.
    pub(crate) fn redeem(&mut self) -> Option<Envelope> {
        self.tickets = self.tickets.saturating_sub(1);
        self.take_oldest()
    }

    /// Messages that were dropped, without those that went back to their senders.
    pub(crate) fn dropped(&self) -> u64 {
        self.dropped
    }

    /// The names of the queued messages, oldest first.
    #[cfg(feature = "stacks")]
    pub(crate) fn message_names(&self) -> impl Iterator<Item = fn() -> &'static str> {
        self.queued.iter().map(|queued| queued.envelope.name())
    }

    pub(crate) fn into_remaining(self) -> Remaining {
        Remaining {
            queued: self.queued.into_iter().map(|queued| queued.envelope).collect(),
            waiters: self.waiters.into_iter().map(|place| (place.queued.envelope, place.reply)).collect(),
        }
    }

    fn fits(&self, cost: usize) -> bool {
        self.queued.len() < self.bounds.messages
            && self.bytes.checked_add(cost).is_some_and(|bytes| bytes <= self.bounds.bytes)
    }

    /// Queues a message. True when it needs a ticket.
    fn accept(&mut self, queued: QueuedMessage) -> bool {
        self.bytes += queued.cost;
        self.queued.push_back(queued);
        let ticket = self.tickets < self.queued.len();
        self.tickets += usize::from(ticket);
        ticket
    }

    fn make_room(&mut self, cost: usize) -> Vec<Envelope> {
        let mut dropped = Vec::new();
        while !self.fits(cost)
            && let Some(oldest) = self.take_oldest()
        {
            dropped.push(oldest);
        }
        dropped
    }

    fn take_oldest(&mut self) -> Option<Envelope> {
        let QueuedMessage { envelope, cost } = self.queued.pop_front()?;
        self.bytes -= cost;
        Some(envelope)
    }
}

#[cfg(test)]
mod tests;
