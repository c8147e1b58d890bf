//! The receiving end of a mailbox: yields messages in order and acts on signals.
//!
//! Envelopes move from the shared mailbox into a queue that only the process sees. Signals take effect at
//! that moment: a fatal one ends the process before queued messages (they would be lost anyway, P2), a
//! trapped exit becomes a message in its place, an ignored one is dropped.
//!
//! A large backlog is taken over in batches, and other processes run in between. No message is handled until
//! the whole backlog has been taken, because a signal in it may precede that message; system requests are
//! answered (Y1).

use std::{
    task::{Context, Poll, ready},
    time::{Duration, SystemTime},
};

use super::{Envelope, Incoming, Kind, Queue};
use crate::{
    exit::Exit,
    mailbox,
    observe::{
        panics::contain,
        report,
        sys::{self, DebugFlags, SysEvent, SysEventKind},
    },
    pid::ProcessId,
    process::{
        attachments,
        signal::{ExitAction, ExitSignal, Receiver, Signal, decide},
    },
    process_table::{self, Slot},
    scheduler::activity::MessageName,
    server::Exited,
};

/// Messages that a process handles before it yields to others (P38).
pub(crate) const BUDGET: u8 = 64;

/// Envelopes that are taken over from the mailbox before the process yields.
const DRAIN_BATCH: usize = 4_096;

pub(crate) struct Inbox {
    slot: &'static Slot,
    queue: Queue,
    /// The part of a large backlog that is not in the queue yet.
    incoming: Option<Box<Incoming>>,
    budget: u8,
    /// Messages taken from the queue and not yet subtracted from the slot's count. Subtracted in batches,
    /// because senders write to the same cache line.
    taken: u8,
    serving: bool,
    /// Set by `sys::suspend`: no message is handled until it is resumed (Y2).
    suspended: bool,
    /// A debugger traces the process or counts its messages (Y3).
    observed: bool,
    /// The last event was a batch of system requests.
    served: bool,
    /// The queue contains a shutdown request.
    has_stop_request: bool,
    /// The current handler has just returned `Pending` from its first poll.
    is_polled: bool,
    /// The name of the message that is being handled, or was last.
    pub(crate) during: Option<MessageName>,
    hibernation: Hibernation,
}

/// Whether an idle server gives memory back (G14).
#[derive(Clone, Copy, PartialEq, Eq)]
enum Hibernation {
    Off,
    /// It hibernates when it has been idle for long enough.
    Awake,
    /// It has hibernated since its last message.
    Asleep,
}

/// What a server does next. Rare events are boxed, so that a message fits into registers.
pub(crate) enum InboxEvent {
    Message(Envelope),

    /// Run `terminate` and end.
    Shutdown(Box<Exit>),
    /// End at once.
    Fatal(Box<Exit>),
    /// Answer the system requests.
    Requests,
    /// Call `hibernate`: the server has been idle.
    Hibernate,
}

impl Inbox {
    #[inline]
    pub(crate) fn new(id: ProcessId) -> Self {
        Self {
            slot: process_table::slot(id),
            queue: Queue::new(),
            incoming: None,
            budget: BUDGET,
            taken: 0,
            serving: false,
            suspended: false,
            observed: false,
            served: false,
            has_stop_request: false,
            is_polled: false,
            during: None,
            hibernation: Hibernation::Off,
        }
    }

    /// Whether another process can reuse this inbox: nothing in it is specific to this one.
    #[inline]
    pub(crate) fn is_reusable(&self) -> bool {
        let is_asked_for_more =
            self.suspended || self.observed || self.has_stop_request || self.hibernation != Hibernation::Off;
        self.queue.is_empty() && self.incoming.is_none() && !is_asked_for_more
    }

    /// Gives a [reusable](Inbox::is_reusable) inbox to another process, which starts.
    #[inline]
    pub(crate) fn assign_to(&mut self, id: ProcessId) {
        self.flush_taken_count();
        self.slot = process_table::slot(id);
        (self.budget, self.serving, self.served, self.during) = (BUDGET, false, false, None);
    }

    /// Continues for a server whose `init` is done.
    #[inline]
    pub(crate) fn resume(&mut self) {
        self.serving = true;
    }

    /// `init` is done: from now on a shutdown request waits for its turn and runs `terminate`; before, it is
    /// fatal.
    pub(crate) fn start_serving(&mut self) {
        self.serving = true;
        self.slot.mark_serving();
        if self.hibernate_after().is_some() {
            self.hibernation = Hibernation::Awake;
        }
    }

    /// Whether only messages and signals need attention: no debugger, system request or hibernation.
    #[inline]
    pub(crate) fn allows_fast_path(&self) -> bool {
        !(self.suspended
            | self.observed
            | self.served
            | (self.hibernation != Hibernation::Off)
            | self.has_system_requests())
    }

    /// The next message on the [fast path](Self::allows_fast_path), if it is in the queue and nothing comes
    /// before it.
    #[inline(always)]
    pub(crate) fn take_queued(&mut self) -> Option<Envelope> {
        if !self.is_message_next() {
            return None;
        }
        (self.budget, self.taken) = (self.budget - 1, self.taken + 1);
        self.queue.pop_front()
    }

    #[inline(always)]
    fn is_message_next(&self) -> bool {
        self.queue
            .front_matches(|front| front.kind() == Kind::Message && front.is_for(self.id().generation()))
            && self.budget > 0
            && !self.may_have_signals()
            && !self.has_system_requests()
    }

    /// As [`poll_next`](Self::poll_next) on the [fast path](Self::allows_fast_path), but `None` if
    /// [`take_queued`](Self::take_queued) has a message.
    #[inline(always)]
    pub(crate) fn poll_fast_path(&mut self, cx: &mut Context<'_>) -> Poll<Option<InboxEvent>> {
        if self.queue.is_empty() && !self.may_have_signals() {
            self.flush_taken_count();
            if self.slot.mailbox.is_empty() && self.slot.mailbox.park() {
                self.budget = BUDGET;
                return Poll::Pending;
            }
            if let Some(reason) = self.take_arrivals() {
                return Poll::Ready(Some(InboxEvent::Fatal(Box::new(reason))));
            }
            if self.is_draining() {
                return self.yield_now(cx);
            }
        }
        if self.is_message_next() { Poll::Ready(None) } else { self.poll_next(cx).map(Some) }
    }

    /// Notes that a new handler has been polled, and waits.
    pub(crate) fn note_polled(&mut self) {
        self.is_polled = true;
    }

    /// True once after [`note_polled`](Self::note_polled).
    #[inline]
    pub(crate) fn take_polled(&mut self) -> bool {
        std::mem::take(&mut self.is_polled)
    }

    /// The next event.
    #[inline(never)]
    pub(crate) fn poll_next(&mut self, cx: &mut Context<'_>) -> Poll<InboxEvent> {
        if self.suspended {
            return self.poll_suspended(cx);
        }
        loop {
            if self.queue.is_empty() {
                self.flush_taken_count();
            }
            if self.queue.is_empty() || self.may_have_signals() {
                if let Some(reason) = self.take_arrivals() {
                    return Poll::Ready(InboxEvent::Fatal(Box::new(reason)));
                }
                if self.is_draining() {
                    return self.yield_now(cx);
                }
            }
            if self.queue.is_empty() {
                if self.slot.mailbox.park() {
                    self.budget = BUDGET;
                    return Poll::Pending;
                }
                continue;
            }
            ready!(self.poll_budget(cx));
            let Some(envelope) = self.queue.pop_front() else { continue };
            let kind = envelope.kind();
            self.taken += u8::from(kind == Kind::Message);
            if !envelope.is_for(self.id().generation()) {
                envelope.discard();
                continue;
            }
            match kind {
                Kind::Message => return Poll::Ready(InboxEvent::Message(envelope)),
                Kind::Ticket => match mailbox::redeem_ticket(self.slot, self.id()) {
                    Some(envelope) => return Poll::Ready(InboxEvent::Message(envelope)),
                    None => continue,
                },
                Kind::Signal => {}
            }
            if let Ok(Signal::Shutdown(reason)) = envelope.into_signal() {
                return Poll::Ready(InboxEvent::Shutdown(Box::new(reason)));
            }
        }
    }

    /// The next event of a suspended process: only its end. A shutdown request overtakes queued messages
    /// (Y2).
    fn poll_suspended(&mut self, cx: &mut Context<'_>) -> Poll<InboxEvent> {
        self.flush_taken_count();
        loop {
            if let Some(reason) = self.take_arrivals() {
                return Poll::Ready(InboxEvent::Fatal(Box::new(reason)));
            }
            if self.is_draining() {
                return self.yield_now(cx);
            }
            if let Some(reason) = self.take_stop_request() {
                return Poll::Ready(InboxEvent::Shutdown(Box::new(reason)));
            }
            if self.slot.mailbox.park() {
                self.budget = BUDGET;
                return Poll::Pending;
            }
        }
    }

    /// Removes the first shutdown request from the queue. No other signal is ever queued.
    fn take_stop_request(&mut self) -> Option<Exit> {
        if !std::mem::take(&mut self.has_stop_request) {
            return None;
        }
        let (mut found, mut rest) = (None, Queue::new());
        while let Some(envelope) = self.queue.pop_front() {
            match envelope.is_signal() && found.is_none() {
                true => found = envelope.into_signal().ok(),
                false => rest.push_back(envelope),
            }
        }
        self.queue = rest;
        match found {
            Some(Signal::Shutdown(reason)) => Some(reason),
            _ => None,
        }
    }

    /// Whether to answer system requests now. Not twice in a row while messages wait.
    #[inline]
    pub(crate) fn takes_system_requests(&mut self, asked: bool) -> bool {
        let others_wait = if self.suspended { self.has_stop_request } else { !self.queue.is_empty() };
        self.served = asked && !(self.served && others_wait);
        self.served
    }

    /// Whether system requests wait.
    #[inline]
    pub(crate) fn has_system_requests(&self) -> bool {
        self.slot.has_system_requests()
    }

    /// Takes over what system requests changed.
    pub(crate) fn apply(&mut self, flags: &DebugFlags) {
        self.suspended = flags.suspended;
        self.observed = flags.observed;
    }

    #[inline]
    pub(crate) fn is_suspended(&self) -> bool {
        self.suspended
    }

    /// Whether a debugger observes the process.
    #[inline]
    pub(crate) fn is_observed(&self) -> bool {
        self.observed
    }

    pub(crate) fn note(&self, kind: SysEventKind, message: &'static str) {
        let event = SysEvent { at: SystemTime::now(), kind, message };
        sys::with_debugging(self.id(), |debugging| debugging.record(self.id(), event));
    }

    pub(crate) fn note_busy(&self, time: Duration) {
        sys::with_debugging(self.id(), |debugging| debugging.add_busy_time(time));
    }

    /// The idle time after which the server hibernates; `None` if it does not, or has since its last message.
    #[inline]
    pub(crate) fn hibernates_after(&self) -> Option<Duration> {
        if self.hibernation != Hibernation::Awake {
            return None;
        }
        self.hibernate_after()
    }

    fn hibernate_after(&self) -> Option<Duration> {
        if !self.slot.hibernates() {
            return None;
        }
        self.slot.attachments(self.id())?.existing()?.extras.as_ref()?.hibernate_after
    }

    /// Notes that the server hibernates now; it does not again before its next message.
    pub(crate) fn note_hibernated(&mut self) {
        if self.hibernation == Hibernation::Awake {
            self.hibernation = Hibernation::Asleep;
        }
    }

    #[inline]
    pub(crate) fn note_activity(&mut self) {
        if self.hibernation == Hibernation::Asleep {
            self.hibernation = Hibernation::Awake;
        }
    }

    /// Uses up one message of the budget, and yields when none is left (P38).
    #[inline]
    pub(crate) fn poll_budget(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        if self.budget == 0 {
            return self.yield_now(cx);
        }
        self.budget -= 1;
        Poll::Ready(())
    }

    /// Lets other processes run.
    fn yield_now<T>(&mut self, cx: &mut Context<'_>) -> Poll<T> {
        self.budget = BUDGET;
        self.flush_taken_count();
        cx.waker().wake_by_ref();
        Poll::Pending
    }

    /// The exit reason of a fatal signal, if one has come. Polled while a handler runs.
    #[inline]
    pub(crate) fn fatal_signal(&mut self) -> Option<Exit> {
        if self.may_have_signals() { self.take_signals() } else { None }
    }

    /// Out of line, so that the check before each poll of user code is inlined.
    #[cold]
    #[inline(never)]
    fn take_signals(&mut self) -> Option<Exit> {
        self.take_arrivals()
    }

    /// Whether signals may wait that have not been processed.
    #[inline]
    fn may_have_signals(&self) -> bool {
        self.is_draining() || self.slot.mailbox.has_signals()
    }

    /// Whether a large backlog is still being taken over.
    #[inline]
    pub(crate) fn is_draining(&self) -> bool {
        self.incoming.is_some()
    }

    /// Notes that the process exits: observers no longer see it as alive (P32).
    pub(crate) fn begin_exit(&self) {
        self.slot.begin_exit();
    }

    /// The process' code returned `Pending`; `for_other` if it waits for something else than messages.
    #[inline]
    pub(crate) fn note_code_waiting(&mut self, for_other: bool) {
        self.flush_taken_count();
        self.slot.set_awaiting(for_other);
        if self.may_have_signals() {
            self.slot.wake();
        }
    }

    /// The process' code has finished.
    #[inline]
    pub(crate) fn note_code_finished(&mut self) {
        self.slot.set_awaiting(false);
    }

    /// Messages that were taken from the queue and are still in the slot's count.
    #[inline]
    pub(crate) fn taken_count(&self) -> u8 {
        self.taken
    }

    /// Whether the process waits for messages, and none has come since.
    pub(crate) fn is_parked(&self) -> bool {
        self.slot.mailbox.is_parked()
    }

    /// Subtracts the taken messages from the slot's count.
    #[inline]
    pub(crate) fn flush_taken_count(&mut self) {
        if self.taken > 0 {
            self.slot.count_taken(u32::from(std::mem::take(&mut self.taken)));
        }
    }

    /// The messages that will not be handled. They are still in the slot's count.
    #[inline]
    pub(crate) fn into_remaining(mut self) -> Queue {
        self.take_remaining()
    }

    #[inline]
    pub(crate) fn take_remaining(&mut self) -> Queue {
        let mut rest = std::mem::replace(&mut self.queue, Queue::new());
        if let Some(incoming) = self.incoming.take() {
            rest.append(incoming.into_queue());
        }
        rest
    }

    #[inline]
    fn id(&self) -> ProcessId {
        self.slot.id()
    }

    /// Takes over what was pushed, or a batch of it. Returns the exit reason if it contains a fatal signal.
    ///
    /// Always inlined: as a function of its own it makes a message 5 % more expensive.
    #[inline(always)]
    pub(crate) fn take_arrivals(&mut self) -> Option<Exit> {
        if self.is_draining() {
            return self.continue_draining();
        }
        let incoming = self.slot.mailbox.drain(&mut self.queue)?;
        self.take_from(incoming)
    }

    #[cold]
    fn continue_draining(&mut self) -> Option<Exit> {
        let incoming = *self.incoming.take()?;
        self.take_from(incoming)
    }

    #[inline(never)]
    fn take_from(&mut self, mut incoming: Incoming) -> Option<Exit> {
        let is_reversed = incoming.reverse(DRAIN_BATCH);
        if !is_reversed || incoming.has_signals() {
            return self.process_arrivals(incoming, is_reversed);
        }
        // No signal among them: the nodes are not even read, as each read may be a cache miss.
        self.queue.append(incoming.into_queue());
        None
    }

    /// The slow path of [`take_arrivals`](Self::take_arrivals): a large backlog, or signals in it.
    #[inline(never)]
    fn process_arrivals(&mut self, mut incoming: Incoming, is_reversed: bool) -> Option<Exit> {
        if is_reversed {
            for _ in 0..DRAIN_BATCH {
                let fatal = self.accept(incoming.pop_front()?);
                if fatal.is_some() {
                    self.queue.append(incoming.into_queue());
                    return fatal;
                }
            }
        }
        self.incoming = Some(Box::new(incoming));
        None
    }

    /// Queues a message, or acts on a signal. Returns the exit reason if it is fatal.
    fn accept(&mut self, envelope: Envelope) -> Option<Exit> {
        if !envelope.is_for(self.id().generation()) {
            self.slot.count_taken(u32::from(envelope.kind() == Kind::Message));
            envelope.discard();
            return None;
        }
        if !envelope.is_signal() {
            self.queue.push_back(envelope);
            return None;
        }
        match envelope.into_signal() {
            Err(_) => None,
            Ok(Signal::Shutdown(reason)) => self.on_shutdown(reason),
            Ok(Signal::Exit(signal)) => self.on_exit_signal(signal),
            #[cfg(feature = "stacks")]
            Ok(Signal::Probe(request)) => {
                request.accept(self.slot, &mut self.queue);
                None
            }
            Ok(Signal::End(reason)) => {
                self.flush_taken_count();
                // Between two messages this is the one that was handled last.
                let during = self.during.filter(|_| self.slot.is_awaiting());
                report::crash(self.id(), during, &reason);
                Some(reason)
            }
        }
    }

    /// Queues a shutdown request; ends at once when no `init` has finished that `terminate` could undo. A
    /// supervisor in `init` ends by itself, as it has children to stop.
    fn on_shutdown(&mut self, reason: Exit) -> Option<Exit> {
        self.slot.mark_stopping();
        if !self.serving && !self.slot.is_supervisor() {
            return Some(reason);
        }
        self.has_stop_request = true;
        self.queue.push_back(Envelope::signal(self.id().generation(), Signal::Shutdown(reason)));
        None
    }

    fn on_exit_signal(&mut self, signal: ExitSignal) -> Option<Exit> {
        if let (true, Some(peer)) = (signal.by_link, signal.from)
            && !attachments::remove_link(self.id(), peer)
        {
            return None; // Unlinked meanwhile (P13).
        }
        let id = self.id();
        if report::is_caused_by_runtime_end(id, &signal.reason) {
            // Its own kill is next. A supervisor must not restart anything before that.
            return Some(Exit::Killed);
        }
        let (trap, parent) = self
            .slot
            .attachments(id)
            .and_then(|mut attachments| {
                attachments.existing().map(|attachments| (attachments.trap, attachments.parent))
            })
            .unwrap_or_default();
        let receiver = Receiver { id, parent, trapping: trap.is_some() };
        match decide(&signal, receiver) {
            ExitAction::Ignore => None,
            ExitAction::EndNow(reason) => Some(reason),
            ExitAction::Terminate(reason) => self.on_shutdown(reason),
            ExitAction::Deliver => {
                if let Some(message) = trap {
                    let ExitSignal { from: pid, reason, by_link } = signal;
                    if let (true, Some(peer)) = (by_link, pid) {
                        attachments::note_exited(self.id(), peer);
                    }
                    let exited = Exited { pid, reason, by_link };
                    self.slot.count_queued();
                    self.queue.push_back(message(self.id().generation(), exited));
                }
                None
            }
        }
    }
}

impl Drop for Inbox {
    /// Only when the runtime was shut down under the process: an exiting process has taken the rest.
    #[inline]
    fn drop(&mut self) {
        self.flush_taken_count();
        if !self.queue.is_empty() || self.is_draining() {
            self.drop_remaining();
        }
    }
}

impl Inbox {
    #[cold]
    fn drop_remaining(&mut self) {
        let mut rest = self.take_remaining();
        while let Some(envelope) = rest.pop_front() {
            self.slot.count_taken(u32::from(envelope.kind() == Kind::Message));
            contain("the destructor of a message", || drop(envelope));
        }
    }
}
