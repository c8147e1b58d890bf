//! Decides what a state machine handles next (pure).
//!
//! It orders new events, postponed events and timeouts.
//!
//! ```text
//!   an event ends ─► state change? ─► [enter] ─► inserted events ─► postponed ones, oldest first ─► expired timeouts ─► mailbox
//!                                                └───────────────────── the queue ─────────────────────┘
//! ```
//!
//! It knows neither the states nor the events. Its driver reports when an event begins and ends and when
//! timers expire, and carries out the [`Action`]s.

use std::{borrow::Cow, collections::VecDeque, time::Duration};

/// A timeout of a state machine. There is at most one of each.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Timeout {
    /// Cancelled by any event, including inserted ones.
    Event,
    /// Cancelled by a change of state.
    State,
    /// Cancelled only explicitly.
    Named(Cow<'static, str>),
}

impl Timeout {
    /// The timeout with this name.
    pub const fn named(name: &'static str) -> Self {
        Self::Named(Cow::Borrowed(name))
    }
}

/// What the driver of the engine has to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Action {
    /// Call [`Engine::ring`] with this serial after a delay.
    Start { serial: u64, after: Duration },
    /// Cancel that call. If it comes nevertheless, it has no effect.
    Cancel { serial: u64 },
}

pub(super) struct Engine<E> {
    /// Events to handle before the mailbox.
    queue: VecDeque<Queued<E>>,
    /// In the order of arrival.
    postponed: Vec<E>,
    timers: Vec<Timer<E>>,
    serial: u64,
    pending: EventActions<E>,
    actions: Vec<Action>,
}

enum Queued<E> {
    Event(E),
    /// An expired timeout. It may still be cancelled before it is handled.
    Due(u64),
}

struct Timer<E> {
    timeout: Timeout,
    serial: u64,
    event: E,
}

/// The actions of the current callback, applied when the event ends.
struct EventActions<E> {
    inserted: Vec<E>,
    postponed: Vec<E>,
    timeouts: Vec<TimeoutRequest<E>>,
}

enum TimeoutRequest<E> {
    Set(Timeout, Duration, E),
    Update(Timeout, E),
    Cancel(Timeout),
}

impl<E> Engine<E> {
    pub(super) fn new() -> Self {
        let pending = EventActions { inserted: Vec::new(), postponed: Vec::new(), timeouts: Vec::new() };
        Self {
            queue: VecDeque::new(),
            postponed: Vec::new(),
            timers: Vec::new(),
            serial: 0,
            pending,
            actions: Vec::new(),
        }
    }

    /// An event is about to be handled.
    pub(super) fn begin_event(&mut self) {
        self.cancel(&Timeout::Event);
    }

    /// Inserts an event before all others. Several are handled in order.
    pub(super) fn insert(&mut self, event: E) {
        self.pending.inserted.push(event);
    }

    /// Postpones the current event.
    pub(super) fn postpone(&mut self, event: E) {
        self.pending.postponed.push(event);
    }

    pub(super) fn set_timeout(&mut self, timeout: Timeout, after: Duration, event: E) {
        self.pending.timeouts.push(TimeoutRequest::Set(timeout, after, event));
    }

    pub(super) fn update_timeout(&mut self, timeout: Timeout, event: E) {
        self.pending.timeouts.push(TimeoutRequest::Update(timeout, event));
    }

    pub(super) fn cancel_timeout(&mut self, timeout: Timeout) {
        self.pending.timeouts.push(TimeoutRequest::Cancel(timeout));
    }

    /// Ends an event (F3). Timeouts that are set by the event or by `state_enter` belong to the new state.
    pub(super) fn end_event(&mut self, state_changed: bool) {
        self.postponed.append(&mut self.pending.postponed);
        if state_changed {
            self.cancel(&Timeout::State);
            prepend(&mut self.queue, &mut self.postponed);
        }
        prepend(&mut self.queue, &mut self.pending.inserted);
    }

    /// Starts the timeouts, once all callbacks of the event have run.
    pub(super) fn begin_timeouts(&mut self) {
        for request in std::mem::take(&mut self.pending.timeouts) {
            match request {
                TimeoutRequest::Set(timeout, after, event) => self.set(timeout, after, event),
                TimeoutRequest::Update(timeout, event) => self.update(timeout, event),
                TimeoutRequest::Cancel(timeout) => self.cancel(&timeout),
            }
        }
    }

    /// A timer has expired.
    pub(super) fn ring(&mut self, serial: u64) {
        self.queue.push_back(Queued::Due(serial));
    }

    /// The next event to handle before the mailbox.
    pub(super) fn next(&mut self) -> Option<E> {
        while let Some(queued) = self.queue.pop_front() {
            match queued {
                Queued::Event(event) => return Some(event),
                Queued::Due(serial) => {
                    if let Some(at) = self.timers.iter().position(|timer| timer.serial == serial) {
                        return Some(self.timers.swap_remove(at).event);
                    }
                }
            }
        }
        None
    }

    pub(super) fn take_actions(&mut self) -> Vec<Action> {
        std::mem::take(&mut self.actions)
    }

    /// The number of postponed events.
    pub(super) fn postponed(&self) -> usize {
        self.postponed.len() + self.pending.postponed.len()
    }

    fn set(&mut self, timeout: Timeout, after: Duration, event: E) {
        self.cancel(&timeout);
        self.serial += 1;
        let serial = self.serial;
        self.timers.push(Timer { timeout, serial, event });
        if after.is_zero() {
            self.queue.push_back(Queued::Due(serial));
        } else {
            self.actions.push(Action::Start { serial, after });
        }
    }

    fn update(&mut self, timeout: Timeout, event: E) {
        match self.timers.iter_mut().find(|timer| timer.timeout == timeout) {
            Some(timer) => timer.event = event,
            None => self.set(timeout, Duration::ZERO, event),
        }
    }

    fn cancel(&mut self, timeout: &Timeout) {
        if let Some(at) = self.timers.iter().position(|timer| timer.timeout == *timeout) {
            let serial = self.timers.swap_remove(at).serial;
            self.actions.push(Action::Cancel { serial });
        }
    }
}

/// Inserts events at the front of the queue, in order.
fn prepend<E>(queue: &mut VecDeque<Queued<E>>, events: &mut Vec<E>) {
    for event in events.drain(..).rev() {
        queue.push_front(Queued::Event(event));
    }
}

#[cfg(test)]
mod tests;
