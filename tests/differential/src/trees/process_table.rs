//! The processes of a tree on Throng, identified by name and number of starts.

use std::{
    collections::HashMap,
    fmt,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use throng_runtime::{DynamicSupervisor, GenServer, Naming, Node, Pid, ProcessId, Supervisor};

use super::worker::Worker;
use crate::{journal::Journal, reason::reason};

#[derive(Clone)]
pub(super) struct ProcessTable {
    pub(super) node: Node,
    pub(super) journal: Journal,
    records: Arc<Mutex<Records>>,
}

#[derive(Default)]
struct Records {
    /// Number of starts of each name.
    starts: HashMap<String, usize>,
    /// The latest process of each name.
    last: HashMap<String, Entry>,
    /// The labels of all processes so far: `name#nth`.
    labels: HashMap<ProcessId, String>,
    /// Processes whose end is not in the journal yet.
    alive: HashMap<ProcessId, Entry>,
}

/// A typed process id.
#[derive(Clone, Copy, Debug)]
pub(super) enum Entry {
    Worker(Pid<Worker>),
    Supervisor(Pid<Supervisor>),
    Dynamic(Pid<DynamicSupervisor>),
}

impl Entry {
    pub(super) fn id(self) -> ProcessId {
        match self {
            Self::Worker(pid) => pid.id(),
            Self::Supervisor(pid) => pid.id(),
            Self::Dynamic(pid) => pid.id(),
        }
    }
}

impl ProcessTable {
    pub(super) fn new(journal: Journal) -> Self {
        Self { node: Node::new("differential"), journal, records: Arc::default() }
    }

    /// Registers a starting process, notes its end later, and returns the number of starts of its name.
    pub(super) fn register(&self, name: &str, entry: Entry) -> usize {
        let mut records = self.records();
        let starts = records.starts.entry(name.to_owned()).or_default();
        *starts += 1;
        let (nth, id) = (*starts, entry.id());
        let label = format!("{name}#{nth}");
        records.last.insert(name.to_owned(), entry);
        records.labels.insert(id, label.clone());
        records.alive.insert(id, entry);
        drop(records);
        // `wait` sets the monitor at once, while the process is alive.
        let (table, gone) = (self.clone(), self.node.wait(id));
        tokio::spawn(async move {
            let exit = gone.await;
            table.journal.note(format_args!("{label} down {}", reason(&exit)));
            table.records().alive.remove(&id);
        });
        nth
    }

    /// The living process of a name.
    pub(super) fn find_alive(&self, name: &str) -> Option<Entry> {
        let records = self.records();
        let last = records.last.get(name)?;
        records.alive.contains_key(&last.id()).then_some(*last)
    }

    pub(super) fn last(&self, name: &str) -> Option<Entry> {
        self.records().last.get(name).copied()
    }

    pub(super) fn entry(&self, id: ProcessId) -> Option<Entry> {
        self.records().alive.get(&id).copied()
    }

    pub(super) fn label(&self, id: ProcessId) -> String {
        self.records().labels.get(&id).cloned().unwrap_or_else(|| "a stranger".to_owned())
    }

    /// All processes whose end is not in the journal yet, sorted.
    pub(super) fn alive(&self) -> Vec<ProcessId> {
        let mut alive: Vec<ProcessId> = self.records().alive.keys().copied().collect();
        alive.sort();
        alive
    }

    /// Waits until the end of a process is in the journal.
    pub(super) async fn wait_until_ended(&self, id: ProcessId) {
        while self.records().alive.contains_key(&id) {
            tokio::task::yield_now().await;
        }
    }

    fn records(&self) -> MutexGuard<'_, Records> {
        self.records.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Registers a supervisor when it claims its name, as its start runs no other code of the scenario.
pub(super) struct RegisterOnStart<S> {
    pub(super) table: ProcessTable,
    pub(super) name: String,
    pub(super) entry: fn(Pid<S>) -> Entry,
}

impl<S: GenServer> Naming<S> for RegisterOnStart<S> {
    fn whereis(&self) -> Option<Pid<S>> {
        None
    }

    fn claim(&self, pid: Pid<S>) -> Result<(), ProcessId> {
        let nth = self.table.register(&self.name, (self.entry)(pid));
        self.table.journal.note(format_args!("{}#{nth} begins", self.name));
        Ok(())
    }

    fn describe(&self) -> String {
        self.name.clone()
    }
}

impl fmt::Debug for ProcessTable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("World").finish_non_exhaustive()
    }
}
