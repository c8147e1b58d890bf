//! The entries of this node's processes: adds them, removes them at an exit, and restarts permanent
//! processes.

use std::sync::{Arc, Weak};

use throng_runtime::{Exit, OnExit, ProcessId};
use tokio::time::{Instant, sleep_until};

use super::{
    clock,
    key::Key,
    namespace::{Namespace, NamespaceState, PROCESSES},
    protocol::Failure,
    reporting::ProcessChange,
    restart::{RESTART_PAUSE_MAX, Restart},
    table::{Phase, ProcessEntry},
};

/// Removes the entries of processes that end.
pub(super) struct ExitHook(pub(super) Weak<Namespace>);

impl NamespaceState {
    pub(super) fn write_entry(&mut self, key: &Key, entry: ProcessEntry) {
        // Cannot fail: a struct encodes as a JSON object.
        let _ = self.map.insert(&PROCESSES, &key.0, entry);
    }

    pub(super) fn remove_entry(&mut self, key: &Key) {
        self.map.remove(&PROCESSES, &key.0);
        self.restarts.remove(key);
    }
}

impl Namespace {
    /// Gives a key to a process. It continues the entry of a permanent process that has ended.
    pub(super) fn add_own(
        &self,
        state: &mut NamespaceState,
        key: &Key,
        process: ProcessId,
        phase: Phase,
        is_permanent: bool,
    ) {
        let earlier = self.own_in(state, key).filter(|earlier| earlier.is_permanent);
        let now = clock::now(&self.remoting.links.network);
        let (epoch, placed_at) = earlier
            .map_or((state.table.next_epoch(now), Some(now)), |earlier| (earlier.epoch, earlier.placed_at));
        let is_permanent = is_permanent || earlier.is_some();
        state.write_entry(
            key,
            ProcessEntry { process: self.remoting.global_id(process), epoch, placed_at, is_permanent, phase },
        );
        state.own_keys.insert(process, key.clone());
    }

    /// Changes the own entry of a key. Returns it, unless there is none or `update` refuses.
    pub(super) fn update_own(
        self: &Arc<Self>,
        key: &Key,
        update: impl FnOnce(ProcessEntry) -> Option<ProcessEntry>,
    ) -> Option<ProcessEntry> {
        self.change(|state| {
            let before = self.own_in(state, key)?;
            let after = update(before)?;
            if after != before {
                state.write_entry(key, after);
            }
            Some(after)
        })
    }

    /// Removes the own entry of a key, unless another process has it by now.
    pub(super) fn remove_own(self: &Arc<Self>, key: &Key, entry: &ProcessEntry) {
        self.change(|state| {
            if self.own_in(state, key).is_some_and(|own| own.process == entry.process) {
                state.remove_entry(key);
            }
        });
    }

    pub(super) fn own(&self, key: &Key) -> Option<ProcessEntry> {
        self.own_in(&self.state.read(), key)
    }

    pub(super) fn own_in(&self, state: &NamespaceState, key: &Key) -> Option<ProcessEntry> {
        state.table.holder_on(key, self.node()).map(|own| own.entry)
    }

    /// The running processes of this node, sorted by key.
    pub(super) fn own_processes(&self) -> Vec<(Key, ProcessId)> {
        let mut own: Vec<_> =
            self.state.read().own_keys.iter().map(|(process, key)| (key.clone(), *process)).collect();
        own.sort_by(|(a, _), (b, _)| a.cmp(b));
        own
    }

    /// A permanent process keeps its entry: if this node fails before the restart, the others relocate it.
    pub(super) fn process_ended(self: &Arc<Self>, process: ProcessId, reason: &Exit) {
        let restart = self.change(|state| {
            let key = state.own_keys.remove(&process)?;
            let own =
                self.own_in(state, &key).filter(|own| own.process == self.remoting.global_id(process))?;
            if !own.is_permanent || is_finished(process, reason) {
                state.remove_entry(&key);
                return None;
            }
            if !own.is_leaving() {
                state.write_entry(&key, ProcessEntry { phase: Phase::Restarting, ..own });
            }
            let restart = Restart::after(state.restarts.get(&key), Instant::now());
            let at = restart.at;
            state.restarts.insert(key.clone(), restart);
            Some((key, at))
        });
        if let Some((key, at)) = restart {
            self.restart(key, at);
        }
    }

    /// Treats the permanent processes of an earlier host like those of a failed node: the other nodes may
    /// have relocated them.
    pub(super) fn orphan_ended_processes(self: &Arc<Self>) {
        self.change(|state| {
            let own = state
                .table
                .keys()
                .filter_map(|key| Some((key.clone(), state.table.holder_on(key, self.node())?.clone())));
            for (key, own) in own.filter(|(_, own)| self.running(&own.entry).is_none()).collect::<Vec<_>>() {
                state.table.remove_down(&key, &own.node, own.version);
                state.remove_entry(&key);
            }
        });
    }

    /// Retries the restarts that did not get as far as a process, and forgets those that are over.
    pub(super) fn retry_restarts(self: &Arc<Self>) {
        let now = Instant::now();
        let mut due = Vec::new();
        let NamespaceState { restarts, table, .. } = &mut *self.state.write();
        restarts.retain(|key, restart| {
            let Some(own) = table.holder_on(key, self.node()) else { return false };
            let is_running = self.running(&own.entry).is_some();
            due.extend((!is_running && restart.at < now).then(|| key.clone()));
            !is_running || now < restart.at + RESTART_PAUSE_MAX
        });
        for key in due {
            self.restart(key, now);
        }
    }

    fn restart(self: &Arc<Self>, key: Key, at: Instant) {
        if self.host.lock().is_none() {
            return;
        }
        let namespace = self.clone();
        self.runtime().spawn(async move |_| {
            sleep_until(at).await;
            let is_due = {
                let state = namespace.state.read();
                let is_restarting = namespace
                    .own_in(&state, &key)
                    .is_some_and(|own| own.is_permanent && own.phase == Phase::Restarting);
                is_restarting && state.table.winner(&key).is_none()
            };
            if !is_due {
                return;
            }
            // A failure ends a process, and so causes the next attempt.
            match namespace.start_running(&key, false).await {
                Ok(()) => namespace.report(&key, ProcessChange::Restarted),
                Err(Failure::Invalid(_)) => namespace.restart_elsewhere(&key).await,
                Err(_) => {}
            }
        });
    }
}

/// The reason with which a process ends for good. It names the process, because links pass a reason on to
/// others.
pub(super) fn finished(process: ProcessId) -> Exit {
    Exit::shutdown_with(finished_text(process))
}

fn is_finished(process: ProcessId, reason: &Exit) -> bool {
    matches!(reason, Exit::ShutdownWith(text) if **text == finished_text(process))
}

fn finished_text(process: ProcessId) -> String {
    format!("{process} has finished its work")
}

impl OnExit for ExitHook {
    fn process_exited(&self, process: ProcessId, reason: &Exit) {
        if let Some(namespace) = self.0.upgrade() {
            namespace.process_ended(process, reason);
        }
    }
}
