//! Debug settings of a server, and the events and counts collected by them.

use std::{
    collections::VecDeque,
    time::{Duration, SystemTime},
};

use super::following::Follower;
use crate::{
    observe::{introspect, panics::contain},
    pid::ProcessId,
    util::log,
};

/// Debug settings of a server. Off for nearly every process, where they cost one flag per message.
#[derive(Default)]
pub(crate) struct Debugging {
    pub(crate) suspended: bool,
    statistics: Option<Counters>,
    log: Option<EventLog>,
    pub(crate) traced: bool,
    listeners: Vec<SysEventCallback>,
    followers: Vec<Follower>,
}

pub(super) type SysEventCallback = Box<dyn FnMut(ProcessId, &SysEvent) + Send>;

struct Counters {
    since: SystemTime,
    messages_in: u64,
    messages_out: u64,
    busy: Duration,
}

struct EventLog {
    keep: usize,
    events: VecDeque<SysEvent>,
}

/// An event of a server, as passed to [`trace`](super::trace), [`log`](super::log) and
/// [`install`](super::install).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SysEvent {
    /// Time of the event.
    pub at: SystemTime,
    /// Kind of the event.
    pub kind: SysEventKind,
    /// Type name of the message. Its content is not recorded.
    pub message: &'static str,
}

/// Kind of a server's event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SysEventKind {
    /// It started to handle a message without a reply.
    In,
    /// It started to handle a call.
    InCall,
    /// It replied to the current call.
    Out,
    /// It handled a message without a reply: a cast, or a call that is answered later.
    NoReply,
}

/// Counts of a server since its statistics were turned on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Statistics {
    /// Time at which they were turned on.
    pub since: SystemTime,
    /// Time at which they were read.
    pub now: SystemTime,
    /// Messages that it started to handle.
    pub messages_in: u64,
    /// Calls that it answered in their handler.
    pub messages_out: u64,
    /// Time that its handlers ran, without their waits.
    pub busy: Duration,
}

impl Debugging {
    /// Whether events have to be recorded.
    pub(crate) fn is_on(&self) -> bool {
        self.statistics.is_some()
            || self.log.is_some()
            || self.traced
            || !self.listeners.is_empty()
            || !self.followers.is_empty()
    }

    pub(crate) fn record(&mut self, id: ProcessId, event: SysEvent) {
        if let Some(counters) = &mut self.statistics {
            counters.count(event.kind);
        }
        if self.traced {
            let label = introspect::label(id);
            let (label, message) = (label.as_deref(), event.message);
            log::info!(target: "throng_runtime::sys::debugging", process = %id, label, event = ?event.kind, message, "server traced");
        }
        for listener in &mut self.listeners {
            contain("a server's debug event listener", || listener(id, &event));
        }
        self.followers.retain_mut(|follower| follower.send(&event));
        if let Some(log) = &mut self.log {
            log.push(event);
        }
    }

    pub(crate) fn add_busy_time(&mut self, time: Duration) {
        if let Some(counters) = &mut self.statistics {
            counters.busy += time;
        }
    }

    /// Turns counting on or off. If it is on, it continues.
    pub(super) fn count(&mut self, on: bool) {
        match on {
            true => drop(self.statistics.get_or_insert_with(Counters::begin)),
            false => self.statistics = None,
        }
    }

    pub(crate) fn statistics(&self) -> Option<Statistics> {
        self.statistics.as_ref().map(Counters::now)
    }

    /// Keeps the last `keep` events; zero discards the log.
    pub(super) fn keep_log(&mut self, keep: usize) {
        let mut events = self.log.take().map(|log| log.events).unwrap_or_default();
        while events.len() > keep {
            events.pop_front();
        }
        self.log = (keep > 0).then_some(EventLog { keep, events });
    }

    pub(super) fn log(&self) -> Vec<SysEvent> {
        self.log.iter().flat_map(|log| &log.events).cloned().collect()
    }

    pub(super) fn add_listener(&mut self, listener: SysEventCallback) {
        self.listeners.push(listener);
    }

    pub(super) fn add_follower(&mut self, follower: Follower) {
        self.remove_finished_followers();
        self.followers.push(follower);
    }

    /// Removes followers that are finished.
    pub(super) fn remove_finished_followers(&mut self) {
        self.followers.retain(Follower::is_active);
    }

    pub(super) fn listeners(&self) -> usize {
        self.listeners.len() + self.followers.len()
    }

    /// Turns everything off, but keeps a suspended server suspended.
    pub(super) fn turn_off(&mut self) {
        let before = std::mem::take(self);
        self.suspended = before.suspended;
    }
}

impl Drop for Debugging {
    /// A panic while a listener is dropped must not interrupt the end of its process.
    fn drop(&mut self) {
        for listener in self.listeners.drain(..) {
            contain("the destructor of a debug event listener", || drop(listener));
        }
    }
}

impl Counters {
    fn begin() -> Self {
        Self { since: SystemTime::now(), messages_in: 0, messages_out: 0, busy: Duration::ZERO }
    }

    fn count(&mut self, kind: SysEventKind) {
        match kind {
            SysEventKind::In | SysEventKind::InCall => self.messages_in += 1,
            SysEventKind::Out => self.messages_out += 1,
            SysEventKind::NoReply => {}
        }
    }

    fn now(&self) -> Statistics {
        let Self { since, messages_in, messages_out, busy } = *self;
        Statistics { since, now: SystemTime::now(), messages_in, messages_out, busy }
    }
}

impl EventLog {
    fn push(&mut self, event: SysEvent) {
        if self.events.len() >= self.keep {
            self.events.pop_front();
        }
        self.events.push_back(event);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(message: &'static str) -> SysEvent {
        SysEvent { at: SystemTime::UNIX_EPOCH, kind: SysEventKind::In, message }
    }

    fn kept(debugging: &Debugging) -> Vec<&'static str> {
        debugging.log().iter().map(|event| event.message).collect()
    }

    #[test]
    fn y3_the_log_keeps_the_last_events_and_no_more() {
        let mut debugging = Debugging::default();
        debugging.keep_log(2);
        for name in ["a", "b", "c"] {
            debugging.record(ProcessId::new(1, 1), event(name));
        }
        assert_eq!(kept(&debugging), ["b", "c"]);
        debugging.keep_log(1);
        assert_eq!(kept(&debugging), ["c"]);
        debugging.keep_log(0);
        assert!(!debugging.is_on());
    }

    #[test]
    fn y1_turning_debugging_off_leaves_a_suspended_server_suspended() {
        let mut debugging = Debugging::default();
        debugging.suspended = true;
        debugging.count(true);
        debugging.turn_off();
        assert!(debugging.suspended && !debugging.is_on());
    }
}
