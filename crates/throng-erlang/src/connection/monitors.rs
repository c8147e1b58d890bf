//! Monitors in both directions. Calls and spawns wait by a monitor too (E19, E20).

use std::sync::Arc;

use throng_etf::{DecodeError, ErlangPid, Reference, Term, tuple};
use throng_runtime::{ProcessId, ProxyProcess};

use super::{
    Connection,
    frame::{Addressee, Control, Monitor},
};
use crate::{
    reason::{NO_PROCESS, exit_of},
    shared::Shared,
};

/// What waits for the end of a process of the peer.
pub(crate) enum Watcher {
    /// A process of this node monitors this proxy.
    Proxy(ProxyProcess),
    Callback(Box<dyn FnOnce(Outcome) + Send>),
}

/// How a monitor of this node has ended.
pub(crate) enum Outcome {
    /// The monitor belongs to a call, and this is its reply.
    Reply(Term),
    Down(Term),
    /// The reply or the reason cannot be decoded.
    Unreadable(DecodeError),
}

impl Outcome {
    pub(crate) fn into_reason(self) -> Term {
        match self {
            Outcome::Reply(term) | Outcome::Down(term) => term,
            Outcome::Unreadable(cause) => tuple![Term::atom("unreadable"), cause.to_string()],
        }
    }
}

impl Watcher {
    pub(super) fn notify(self, outcome: Outcome) {
        match self {
            Watcher::Proxy(proxy) => proxy.end(exit_of(outcome.into_reason())),
            Watcher::Callback(callback) => callback(outcome),
        }
    }
}

/// The monitors of the peer.
impl Connection {
    /// Adds a monitor, or answers with `noproc`.
    pub(crate) fn accept_monitor(&self, shared: &Arc<Shared>, monitor: Monitor, process: Option<ProcessId>) {
        let mut signals = self.signals.lock();
        let Some((process, observers)) =
            process.and_then(|process| Some((process, signals.observers_of(shared, process)?)))
        else {
            return self.signal(Control::Down(monitor), Some(&NO_PROCESS));
        };
        let reference = monitor.reference.clone();
        observers.monitors.insert(reference.clone(), monitor);
        signals.monitored.insert(reference, process);
    }

    pub(crate) fn remove_peer_monitor(&self, reference: &Reference) -> Option<Monitor> {
        let mut signals = self.signals.lock();
        let process = signals.monitored.remove(reference)?;
        signals.observers.get_mut(&process)?.monitors.remove(reference)
    }
}

/// The monitors of this node.
impl Connection {
    /// Monitors a process of the peer. If the connection has ended, the watcher is dropped and this returns
    /// false.
    pub(crate) fn monitor(&self, monitor: Monitor, watcher: Watcher) -> bool {
        let is_open = self.expect(monitor.reference.clone(), Some(monitor.clone()), watcher);
        self.signal(Control::Monitor(monitor), None);
        is_open
    }

    /// As [`monitor`](Self::monitor), for a caller that sends the frames itself.
    pub(crate) fn expect(&self, reference: Reference, monitor: Option<Monitor>, watcher: Watcher) -> bool {
        let mut signals = self.signals.lock();
        if !signals.has_ended {
            signals.watchers.insert(reference, (monitor, watcher));
        }
        !signals.has_ended
    }

    /// Removes a monitor on this side only.
    pub(crate) fn forget(&self, reference: &Reference) -> Option<(Option<Monitor>, Watcher)> {
        self.signals.lock().watchers.remove(reference)
    }

    /// Removes a monitor on both sides.
    pub(crate) fn demonitor(&self, reference: &Reference) -> Option<Watcher> {
        let (monitor, watcher) = self.forget(reference)?;
        if let Some(monitor) = monitor {
            self.signal(Control::Demonitor(monitor), None);
        }
        Some(watcher)
    }

    /// Ends the monitor of a call with its reply. Returns the outcome if no call of this connection waits for
    /// it.
    pub(crate) fn replied(&self, reference: &Reference, outcome: Outcome) -> Option<Outcome> {
        let Some(watcher) = self.demonitor(reference) else { return Some(outcome) };
        watcher.notify(outcome);
        None
    }

    pub(crate) fn down(&self, reference: &Reference, outcome: Outcome) {
        if let Some((_, watcher)) = self.forget(reference) {
            watcher.notify(outcome);
        }
    }

    /// Completes the monitor of a spawn, whose result is a pid or the reason of a failure.
    pub(crate) fn spawned(&self, reference: Reference, watcher: ErlangPid, result: Term) {
        let Term::Pid(pid) = result else { return self.down(&reference, Outcome::Down(result)) };
        let monitor = Monitor { watcher, target: Addressee::Pid(pid), reference };
        match self.signals.lock().watchers.get_mut(&monitor.reference) {
            Some((known, _)) => *known = Some(monitor),
            None => self.signal(Control::Demonitor(monitor), None),
        }
    }

    /// Removes the monitors whose processes have ended or have called `demonitor`.
    pub(super) fn prune_monitors(&self) {
        let signals = self.signals.lock();
        let unused = signals
            .watchers
            .iter()
            .filter(|(_, (_, watcher))| matches!(watcher, Watcher::Proxy(proxy) if !proxy.is_observed()));
        let unused = Vec::from_iter(unused.map(|(reference, _)| reference.clone()));
        drop(signals);
        for reference in unused.iter() {
            drop(self.demonitor(reference));
        }
    }
}
