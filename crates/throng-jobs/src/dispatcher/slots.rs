//! Concurrency limits: decides whether an attempt may start, and on which worker (H9). Pure.

use std::collections::BTreeMap;

use crate::{
    format::{JobRef, WorkerId},
    queue::Limits,
};

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Slots {
    taken: BTreeMap<JobRef, (String, WorkerId)>,
    by_key: BTreeMap<String, u32>,
    by_worker: BTreeMap<WorkerId, u32>,
    /// The worker that got the last slot, so that workers with the same load take turns.
    last_worker: WorkerId,
}

impl Slots {
    pub(super) fn take(&mut self, job: &JobRef, key: &str, worker: WorkerId) {
        // A dispatcher that is already fenced may find one of its running jobs ready.
        self.free(job);
        self.taken.insert(job.clone(), (key.to_owned(), worker));
        *self.by_key.entry(key.to_owned()).or_default() += 1;
        *self.by_worker.entry(worker).or_default() += 1;
        self.last_worker = worker;
    }

    pub(super) fn free(&mut self, job: &JobRef) {
        if let Some((key, worker)) = self.taken.remove(job) {
            decrement(&mut self.by_key, &key);
            decrement(&mut self.by_worker, &worker);
        }
    }

    pub(super) fn has_room(&self, limits: &Limits) -> bool {
        limits.concurrency.is_none_or(|limit| self.taken.len() < limit as usize)
    }

    pub(super) fn has_room_for_key(&self, limits: &Limits, key: &str) -> bool {
        let running = self.by_key.get(key).copied().unwrap_or_default();
        key.is_empty() || limits.concurrency_per_key.is_none_or(|limit| running < limit)
    }

    /// The candidate with the fewest attempts, unless all are at their limit.
    pub(super) fn choose<T>(
        &self,
        limit_of: impl Fn(WorkerId) -> u32,
        candidates: impl Iterator<Item = (WorkerId, T)>,
    ) -> Option<(WorkerId, T)> {
        let load = |worker: &WorkerId| self.by_worker.get(worker).copied().unwrap_or_default();
        let free = candidates.filter(|(worker, _)| load(worker) < limit_of(*worker));
        free.min_by_key(|(worker, _)| (load(worker), *worker <= self.last_worker))
    }

    pub(super) fn len(&self) -> usize {
        self.taken.len()
    }

    /// The workers that have an attempt.
    pub(super) fn workers(&self) -> impl Iterator<Item = WorkerId> {
        self.by_worker.keys().copied()
    }
}

fn decrement<K: Ord>(counts: &mut BTreeMap<K, u32>, key: &K) {
    let count = counts.get_mut(key).expect("each taken slot is counted");
    *count -= 1;
    if *count == 0 {
        counts.remove(key);
    }
}
