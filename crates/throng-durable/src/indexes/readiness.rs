//! Whether the indexes of a `Durable` are ready, as this node knows it (U41).

use std::sync::atomic::{AtomicBool, Ordering::Release};

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::{
    format::{IndexId, IndexRecord, StoredState},
    process::Namespace,
    schema::Declaration,
    server::Entries,
};

/// Computes the entries of a stored state.
type EntriesOf = fn(&StoredState) -> Result<Entries, String>;

pub(crate) struct Indexes {
    pub(super) entries_of: EntriesOf,
    pub(crate) declared: Vec<DeclaredIndex>,
    /// Wakes the builder.
    pub(crate) due: Notify,
    /// Wakes the queries that wait.
    pub(crate) changed: Notify,
    /// Whether the store knows, since this host's start, which indexes the host lacks.
    pub(crate) has_reported_lack: AtomicBool,
}

pub(crate) struct DeclaredIndex {
    pub(crate) declaration: Declaration,
    pub(crate) known: Mutex<Knowledge>,
}

#[derive(Clone, Default)]
pub(crate) struct Knowledge {
    pub(crate) record: IndexRecord,
    /// Counts the announcements without the index. Their host may be gone before the builder looks.
    pub(super) lacks_heard: u64,
    /// The count that the record takes into account.
    pub(super) lacks_recorded: u64,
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
            has_reported_lack: AtomicBool::new(false),
        }
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = &IndexId> {
        self.declared.iter().map(|index| &index.declaration.id)
    }

    /// Takes the indexes that another host has announced.
    pub(crate) fn hear(&self, announced: &[IndexId]) {
        for index in self.declared.iter().filter(|index| !announced.contains(&index.declaration.id)) {
            let mut known = index.known.lock();
            known.lacks_heard += 1;
            if known.record.is_conclusive {
                self.due.notify_one();
            }
        }
    }

    /// Forgets the records, which other programs may have changed while this host did not run.
    pub(crate) fn reset(&self) {
        self.has_reported_lack.store(false, Release);
        for index in &self.declared {
            index.known.lock().record = IndexRecord::default();
        }
    }
}

impl DeclaredIndex {
    pub(crate) fn is_ready(&self) -> bool {
        let known = self.known.lock();
        known.record.is_ready && known.lacks_heard == known.lacks_recorded
    }
}
