//! Whether the indexes of a `Durable` are ready, as this node knows it (U41).

use std::sync::atomic::{AtomicBool, Ordering::Release};

use parking_lot::Mutex;
use tokio::{sync::Notify, time::Instant};

use crate::{
    format::{IndexId, IndexRecord, StoredState},
    process::Namespace,
    schema::Declaration,
    server::Entries,
};

/// Computes the entries of a stored state.
type EntriesOf = fn(&str, &StoredState) -> Result<Entries, String>;

pub(crate) struct Indexes {
    pub(crate) entries_of: EntriesOf,
    pub(crate) declared: Vec<DeclaredIndex>,
    /// Wakes the builder.
    pub(crate) due: Notify,
    /// Wakes the queries that wait.
    pub(crate) changed: Notify,
    /// Whether this host has marked the stored indexes that it does not declare as building.
    pub(super) has_marked_undeclared: AtomicBool,
}

pub(crate) struct DeclaredIndex {
    pub(crate) declaration: Declaration,
    pub(crate) known: Mutex<LocalStatus>,
}

/// What this node knows of one index.
#[derive(Clone, Default)]
pub(crate) struct LocalStatus {
    pub(crate) record: IndexRecord,
    /// How often a host has announced that it lacks the index. It may leave before the builder's next round.
    pub(super) absences_heard: u64,
    /// How many of `absences_heard` the stored record reflects. The index is not ready while the two differ.
    pub(super) absences_stored: u64,
    /// A key whose entries have differed, until the stored record says so.
    pub(super) drifted_key: Option<String>,
    /// When this host last stored a drift.
    pub(super) drift_stored_at: Option<Instant>,
}

impl Namespace {
    pub(crate) fn indexes(&self) -> &Indexes {
        self.extension()
    }
}

impl Indexes {
    pub(crate) fn new(declarations: Vec<Declaration>, entries_of: EntriesOf) -> Indexes {
        let declare = |declaration| DeclaredIndex { declaration, known: Mutex::default() };
        Indexes {
            declared: declarations.into_iter().map(declare).collect(),
            entries_of,
            due: Notify::new(),
            changed: Notify::new(),
            has_marked_undeclared: AtomicBool::new(false),
        }
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = &IndexId> {
        self.declared.iter().map(|index| &index.declaration.id)
    }

    /// Notes which of these indexes are missing from the announcement of another host.
    pub(crate) fn hear(&self, announced: &[IndexId]) {
        for index in self.declared.iter().filter(|index| !announced.contains(&index.declaration.id)) {
            let mut known = index.known.lock();
            known.absences_heard += 1;
            if known.record.is_on_all_hosts {
                self.due.notify_one();
            }
        }
    }

    /// Forgets the records, which other programs may have changed while this host did not run.
    pub(crate) fn reset(&self) {
        self.has_marked_undeclared.store(false, Release);
        for index in &self.declared {
            let mut known = index.known.lock();
            known.record = IndexRecord::default();
            known.drift_stored_at = None;
        }
    }
}

impl DeclaredIndex {
    pub(crate) fn is_ready(&self) -> bool {
        let known = self.known.lock();
        known.record.is_ready && known.absences_heard == known.absences_stored
    }

    /// Whether it is ready, and no repair runs or is due.
    pub(crate) fn is_settled(&self, state_version: u32) -> bool {
        let is_ready = self.is_ready();
        let known = self.known.lock();
        is_ready && known.record.is_settled(state_version) && known.drifted_key.is_none()
    }
}
