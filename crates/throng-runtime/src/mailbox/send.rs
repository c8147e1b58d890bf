//! Sends messages and signals to a process, and enforces the bounds of its mailbox (P34).

use std::collections::HashMap;

use super::{
    Bounds, Envelope, Kind, Pushed,
    bounded_queue::{BoundedQueue, Offer, Remaining, SendReply},
};
use crate::{
    address::CallFailure,
    observe::panics::contain,
    pid::ProcessId,
    process::signal::Signal,
    process_table::{self, Slot},
    scheduler::{self, activity},
};

/// A message that was not sent, and why.
pub(crate) enum Unsent {
    /// The process has ended.
    Gone(Envelope),
    /// Its mailbox is full.
    Full(Envelope),
}

/// Gives a process a bounded mailbox, before its id is known to others.
pub(crate) fn set_bounds(id: ProcessId, bounds: Bounds) {
    let slot = process_table::slot(id);
    if let Some(mut attachments) = slot.attachments(id) {
        attachments.get().bounded = Some(Box::new(BoundedQueue::new(bounds)));
        slot.mark_bounded();
    }
}

/// Sends a message without waiting.
#[inline]
pub(crate) fn send(to: ProcessId, envelope: Envelope) -> Result<(), Unsent> {
    let slot = process_table::slot(to);
    match slot.is_bounded() {
        false => push_to(slot, to, envelope, true).map_err(Unsent::Gone),
        true => offer(to, envelope, None).map(|_| ()),
    }
}

/// Sends a message, or queues it when the bounded mailbox is full and its senders wait. `reply` is settled
/// when the message got in.
#[inline]
pub(crate) fn send_or_wait(
    to: ProcessId,
    envelope: Envelope,
    reply: Option<SendReply>,
) -> Result<Option<SendWaiter>, Unsent> {
    let slot = process_table::slot(to);
    match slot.is_bounded() {
        false => push_to(slot, to, envelope, true).map(|()| None).map_err(Unsent::Gone),
        true => offer(to, envelope, Some(reply)),
    }
}

/// Pushes an envelope into the mailbox of a process and wakes the process if it sleeps. Returns the envelope
/// when the process has ended, or when others have been told that it has.
#[inline]
pub(crate) fn push(to: ProcessId, envelope: Envelope) -> Result<(), Envelope> {
    let counts = envelope.kind() == Kind::Message;
    push_to(process_table::slot(to), to, envelope, counts)
}

/// `counts` says whether the envelope is a message.
#[inline(always)]
fn push_to(slot: &Slot, to: ProcessId, envelope: Envelope, counts: bool) -> Result<(), Envelope> {
    if !slot.is_reachable(to) {
        return Err(envelope);
    }
    if counts {
        // Before the push, so that the receiver never subtracts a message that was not added yet.
        slot.count_queued();
    }
    match slot.mailbox.push(envelope) {
        Ok(Pushed::Wake) => slot.wake(),
        Ok(Pushed::AlreadyAwake) => scheduler::current::note_sends(to.index(), 1, 1),
        Err(unsent) => {
            slot.count_taken(u32::from(counts));
            return Err(unsent);
        }
    }
    Ok(())
}

/// The number of messages in the mailbox of a process. Exact while the process waits or a single message
/// keeps it busy; otherwise up to a batch too high.
pub(crate) fn queue_len(id: ProcessId) -> usize {
    queue_len_besides(id, &activity::taken_counts())
}

/// As [`queue_len`], for many processes: `taken` are the messages that running processes [have
/// taken](activity::taken_counts) and not subtracted yet.
pub(crate) fn queue_len_besides(id: ProcessId, begun: &HashMap<ProcessId, usize>) -> usize {
    process_table::slot(id).queue_len().saturating_sub(begun.get(&id).copied().unwrap_or_default())
}

/// Sends a signal. Returns false if it is lost, because the process has ended or takes no signals.
pub(crate) fn send_signal(to: ProcessId, signal: Signal) -> bool {
    push(to, Envelope::signal(to.generation(), signal)).is_ok()
}

/// Takes the oldest message of a bounded mailbox, for a ticket that the process found in its queue.
pub(crate) fn redeem_ticket(slot: &Slot, id: ProcessId) -> Option<Envelope> {
    let mut attachments = slot.attachments(id)?;
    let bounded = attachments.existing()?.bounded.as_mut()?;
    let envelope = bounded.redeem();
    slot.count_taken(u32::from(envelope.is_some()));
    let reply = admit_waiters(slot, id, bounded).reply;
    drop(attachments);
    for reply in reply {
        drop(reply.settle(Ok(None)));
    }
    envelope
}

/// Tells the senders of a process that ended about the messages that it will not handle.
pub(crate) fn abandon_bounded(slot: &Slot, bounded: BoundedQueue, why: &CallFailure) {
    let Remaining { queued, waiters } = bounded.into_remaining();
    for envelope in queued {
        slot.count_taken(1);
        contain("the destructor of a message", || envelope.abandon(why.clone()));
    }
    for (envelope, reply) in waiters {
        contain("the destructor of a message", || match reply {
            // An error means that the sender has given up.
            Some(reply) => drop(reply.settle(Ok(Some(envelope)))),
            None => envelope.abandon(why.clone()),
        });
    }
}

/// `reply` is `Some` when the sender may wait.
#[inline(never)]
fn offer(
    to: ProcessId,
    envelope: Envelope,
    reply: Option<Option<SendReply>>,
) -> Result<Option<SendWaiter>, Unsent> {
    let slot = process_table::slot(to);
    // The cost calls user code, so it is computed before the lock is taken.
    let cost = envelope.cost();
    // A process that waited for room in its own mailbox would wait for ever.
    let reply = reply.filter(|_| scheduler::current::id() != Some(to));
    let Some(mut attachments) = slot.attachments(to) else { return Err(Unsent::Gone(envelope)) };
    let Some(bounded) = attachments.existing().and_then(|attachments| attachments.bounded.as_mut()) else {
        return Err(Unsent::Gone(envelope));
    };
    match bounded.offer(envelope, cost) {
        Offer::Accepted { ticket, dropped } => {
            slot.count_taken(dropped.len() as u32);
            slot.count_queued();
            let wakes = ticket && push_ticket(slot, to);
            drop(attachments);
            if wakes {
                slot.wake();
            }
            dropped.into_iter().for_each(reject);
            Ok(None)
        }
        Offer::Full { envelope, may_wait } => match reply.filter(|_| may_wait) {
            Some(reply) => {
                Ok(Some(SendWaiter { process: to, number: bounded.enqueue_waiter(envelope, cost, reply) }))
            }
            None => Err(Unsent::Full(envelope)),
        },
        Offer::Dropped(envelope) => {
            drop(attachments);
            reject(envelope);
            Ok(None)
        }
        Offer::Closing { envelope, end } => {
            // The sender is told when the process has ended: from then on its names are free.
            let queued = match reply {
                Some(reply) => Ok(Some(SendWaiter {
                    process: to,
                    number: bounded.enqueue_waiter(envelope, cost, reply),
                })),
                None => Err(Unsent::Gone(envelope)),
            };
            drop(attachments);
            if let Some(full) = end {
                send_signal(to, Signal::End(full.into()));
            }
            queued
        }
    }
}

/// Drops a message that found no room. A panic in its destructor must not reach the sender that displaced it.
fn reject(envelope: Envelope) {
    contain("the destructor of a message", || envelope.abandon(CallFailure::Overloaded));
}

struct Admitted {
    reply: Vec<SendReply>,
    wakes: bool,
}

fn admit_waiters(slot: &Slot, id: ProcessId, bounded: &mut BoundedQueue) -> Admitted {
    let mut all = Admitted { reply: Vec::new(), wakes: false };
    for (ticket, reply) in bounded.admit_waiters() {
        slot.count_queued();
        all.wakes |= ticket && push_ticket(slot, id);
        all.reply.extend(reply);
    }
    all
}

/// Pushes a ticket for a message of the bounded queue. Under the lock, so that tickets and messages have the
/// same order. Returns true when the process has to be woken.
fn push_ticket(slot: &Slot, id: ProcessId) -> bool {
    // An error means that the process has just ended, and its bounded queue with it.
    matches!(slot.mailbox.push(Envelope::ticket(id.generation())), Ok(Pushed::Wake))
}

/// A sender that waits for room in a bounded mailbox. Dropping it withdraws the message, unless that got in.
#[derive(Debug)]
pub(crate) struct SendWaiter {
    process: ProcessId,
    number: u64,
}

impl Unsent {
    /// Tells a waiting caller that no reply will come.
    pub(crate) fn abandon(self) {
        match self {
            Self::Gone(envelope) => envelope.abandon(CallFailure::NoProcess),
            Self::Full(envelope) => envelope.abandon(CallFailure::Overloaded),
        }
    }
}

impl Drop for SendWaiter {
    fn drop(&mut self) {
        let slot = process_table::slot(self.process);
        let Some(mut attachments) = slot.attachments(self.process) else { return };
        let Some(bounded) = attachments.existing().and_then(|attachments| attachments.bounded.as_mut())
        else {
            return;
        };
        let withdrawn = bounded.remove_waiter(self.number);
        // It may have been too large for the free space, and the next one may fit.
        let Admitted { reply, wakes } = admit_waiters(slot, self.process, bounded);
        drop(attachments);
        if wakes {
            slot.wake();
        }
        for reply in reply {
            drop(reply.settle(Ok(None)));
        }
        drop(withdrawn);
    }
}
