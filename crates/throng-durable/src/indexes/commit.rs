//! Adds the entries and the list of a process to its commits (U35, U39).

use std::sync::Arc;

use parking_lot::Mutex;

use super::list::{ListUpdate, StoredList, Taken, WantedList, find_taken};
use crate::{
    format::{EntryId, ProcessList},
    process::{ComputedWrites, DurableError, OutputGate, PlantedFault},
    server::Entries,
    store::{Revision, StoreError, Transaction},
};

/// Each further attempt needs another repair, or another key that takes and frees a value meanwhile.
const ATTEMPTS_MAX: usize = 100;

/// What a running process with indexes or collections knows of its list.
pub(crate) struct ListWriter(Mutex<StoredList>);

/// What a batch needs of its list.
#[derive(Clone)]
pub(crate) struct ListCommit {
    pub(crate) wanted: Arc<WantedList>,
    /// The unique values that the batch's only handler has added.
    pub(crate) claims: Vec<EntryId>,
}

impl ListWriter {
    pub(crate) fn new(stored: StoredList) -> ListWriter {
        ListWriter(Mutex::new(stored))
    }

    /// Takes the entries of the loaded state. The first commit corrects what other programs have left.
    pub(crate) fn start(&self, gate: &OutputGate, entries: Option<Entries>, has_state: bool) {
        // A program without collections deletes a state, and leaves its items.
        let generation = self.0.lock().list.generation.filter(|_| has_state);
        let wanted = WantedList { entries, generation, has_state };
        let is_outdated = !self.update(gate, &wanted, &Taken::new()).transaction.is_check();
        // Reads have to work on a nearly full disk.
        let must_write = is_outdated && !gate.namespace.has_shortage(&gate.queue.key);
        gate.lock().session.start_list(wanted, must_write);
    }

    /// Commits a batch with its entries. The inner error says that its handler has added a taken value.
    pub(crate) async fn commit(
        &self,
        gate: &OutputGate,
        batch: Transaction,
        computed: &[Arc<dyn ComputedWrites>],
        ListCommit { wanted, claims }: ListCommit,
    ) -> Result<Result<Vec<Revision>, DurableError>, StoreError> {
        let store = &gate.namespace.store;
        let process = (&*gate.namespace.name, &*gate.queue.key);
        // Values that the state had before the index, and that another key has too. A repair reports them.
        let mut duplicates = Taken::new();
        for _ in 0..ATTEMPTS_MAX {
            let mut update = self.update(gate, &wanted, &duplicates);
            let mut transaction = batch.clone();
            transaction.conditions.append(&mut update.transaction.conditions);
            transaction.writes.append(&mut update.transaction.writes);
            match gate.commit_with(transaction, computed).await {
                Ok(revisions) => {
                    self.finish(gate, update, revisions[batch.writes.len()..].last());
                    return Ok(Ok(revisions));
                }
                Err(StoreError::Conflict) => {}
                Err(error) => return Err(error),
            }
            let stored = StoredList::read(store, process.0, process.1).await?;
            let taken = find_taken(store, process, &update.claims).await?;
            // An outdated process ends here, and judges no value.
            store
                .commit_in_turn(Transaction { conditions: batch.conditions.clone(), ..Transaction::new() })
                .await?;
            if let Some(id) = claims.iter().find(|id| taken.contains_key(id)) {
                return Ok(Err(DurableError::Duplicate { index: id.index_name().into() }));
            }
            let is_explained = stored.revision != self.0.lock().revision || !taken.is_empty();
            if !is_explained && computed.iter().any(|writes| writes.can_conflict())
                || gate.namespace.has_fault(PlantedFault::RepairEndsProcess)
            {
                break;
            }
            *self.0.lock() = stored;
            duplicates.extend(taken);
            gate.check_in_flight_is_timely()?;
        }
        Err(StoreError::Conflict)
    }

    fn update(&self, gate: &OutputGate, wanted: &WantedList, taken: &Taken) -> ListUpdate {
        // Other versions of an index are building while this host runs, so their entries can go.
        let is_declared =
            |id: &EntryId| gate.namespace.indexes.ids().any(|index| index.name == id.index_name());
        self.0.lock().update((&gate.namespace.name, &gate.queue.key), wanted, is_declared, taken)
    }

    fn finish(&self, gate: &OutputGate, update: ListUpdate, written: Option<&Revision>) {
        if let Some(&revision) = written {
            let revision = (update.list != ProcessList::default()).then_some(revision);
            *self.0.lock() = StoredList { list: update.list, revision };
        }
        if update.needs_cleanup {
            gate.namespace.cleanup_due.notify_one();
        }
    }
}
