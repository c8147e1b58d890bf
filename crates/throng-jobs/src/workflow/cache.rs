//! Keeps the journals of long workflows between their attempts, so that each step is read once (H22).
//!
//! The job's record names the attempt whose journal is current. The journal of a job that has ended, or has
//! moved to another worker, stays until it is evicted.

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;
use throng_durable::__private::store_local;
use throng_runtime::__private::MemoryGauge;

use super::journal::Journal;
use crate::{attempt::Attempt, format::WorkerId};

const CACHE_BYTES_MAX: usize = 64 << 20;
/// A smaller journal is read about as fast as its news.
const JOURNAL_BYTES_MIN: usize = 16 << 10;

/// The queue, the worker and the grant of an attempt.
type AttemptId = (String, WorkerId, u64);

#[derive(Default)]
struct Cache {
    /// Each journal with its key in `by_age`.
    journals: BTreeMap<AttemptId, (u64, Box<Journal>)>,
    by_age: BTreeMap<u64, AttemptId>,
    bytes: usize,
    gauge: Option<Arc<MemoryGauge>>,
}

/// Keeps the journal of an attempt that has suspended, unless it is small.
pub(super) fn keep(attempt: &Attempt, mut journal: Journal) {
    assert!(journal.unsaved.is_empty(), "only committed steps are cached");
    if journal.memory_bytes() < JOURNAL_BYTES_MIN {
        return;
    }
    journal.loaded_number = journal.last_number;
    journal.received.backlogs.clear();

    let id = (attempt.job.queue.clone(), attempt.grant.worker, attempt.grant.number);
    let store = &attempt.session.store;
    let cache = store_local::<Mutex<Cache>>(store);
    let mut cache = cache.lock();
    cache
        .gauge
        .get_or_insert_with(|| MemoryGauge::new("workflow journals", store.location(), CACHE_BYTES_MAX));
    cache.insert(id, journal);
    drop(cache);
    attempt.findings.lock().is_cached = true;
}

/// The journal of the job's previous attempt, if this node has it.
pub(super) fn take(attempt: &Attempt) -> Option<Box<Journal>> {
    let (worker, grant) = attempt.record.cached?;
    store_local::<Mutex<Cache>>(&attempt.session.store).lock().remove(&(
        attempt.job.queue.clone(),
        worker,
        grant,
    ))
}

impl Cache {
    fn insert(&mut self, id: AttemptId, journal: Journal) {
        let age = self.by_age.last_key_value().map_or(0, |(newest, _)| newest + 1);
        self.bytes += journal.memory_bytes();
        self.by_age.insert(age, id.clone());
        self.journals.insert(id, (age, Box::new(journal)));
        while self.bytes > CACHE_BYTES_MAX
            && let Some((_, oldest)) = self.by_age.pop_first()
        {
            self.remove(&oldest);
        }
        self.update_gauge();
    }

    fn remove(&mut self, id: &AttemptId) -> Option<Box<Journal>> {
        let (age, journal) = self.journals.remove(id)?;
        self.by_age.remove(&age);
        self.bytes -= journal.memory_bytes();
        self.update_gauge();
        Some(journal)
    }

    fn update_gauge(&self) {
        if let Some(gauge) = &self.gauge {
            gauge.set(self.bytes);
        }
    }
}
