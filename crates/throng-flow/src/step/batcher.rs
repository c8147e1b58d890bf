//! Collects items into batches, by key (pure).

use std::{
    collections::{BTreeMap, hash_map::Entry},
    time::Duration,
};

use tokio::time::Instant;

use crate::{
    graph::{KeyHasher, KeyMap},
    kind::Key,
};

#[derive(Clone, Copy, Debug)]
pub(crate) struct BatchLimits {
    pub(crate) items: usize,
    pub(crate) bytes: usize,
    /// The time from the first item of a batch.
    pub(crate) timeout: Duration,
}

pub(super) struct Batcher<K, T> {
    limits: BatchLimits,
    open: KeyMap<K, OpenBatch<T>>,
    /// The key and start of each open batch, by its number: the oldest first.
    by_age: BTreeMap<u64, (K, Instant)>,
    opened: u64,
    pub(super) items: usize,
}

struct OpenBatch<T> {
    number: u64,
    items: Vec<T>,
    bytes: usize,
}

impl<K: Key, T> Batcher<K, T> {
    pub(super) fn new(limits: BatchLimits, hasher: KeyHasher) -> Self {
        Self { limits, open: KeyMap::with_hasher(hasher), by_age: BTreeMap::new(), opened: 0, items: 0 }
    }

    /// Adds an item, and moves the batches that this completes to `closed`.
    pub(super) fn add(&mut self, key: K, item: T, bytes: usize, now: Instant, closed: &mut Vec<(K, Vec<T>)>) {
        let would_exceed = |batch: &OpenBatch<T>| batch.bytes.saturating_add(bytes) > self.limits.bytes;
        if let Some(number) =
            self.open.get(&key).filter(|batch| would_exceed(batch)).map(|batch| batch.number)
        {
            closed.extend(self.close(number));
        }
        let batch = match self.open.entry(key) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                self.opened += 1;
                self.by_age.insert(self.opened, (entry.key().clone(), now));
                entry.insert(OpenBatch { number: self.opened, items: Vec::new(), bytes: 0 })
            }
        };
        batch.items.push(item);
        batch.bytes = batch.bytes.saturating_add(bytes);
        self.items += 1;
        if batch.items.len() >= self.limits.items || batch.bytes >= self.limits.bytes {
            let number = batch.number;
            closed.extend(self.close(number));
        }
    }

    /// Removes the oldest batch if its time is over at `now`; with `None`, in any case.
    pub(super) fn pop_oldest(&mut self, now: Option<Instant>) -> Option<(K, Vec<T>)> {
        let (number, (_, start)) = self.by_age.first_key_value()?;
        let is_due = now.is_none_or(|now| now - *start >= self.limits.timeout);
        is_due.then_some(*number).and_then(|number| self.close(number))
    }

    /// When the time of the oldest batch is over.
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.by_age.first_key_value().and_then(|(_, (_, start))| start.checked_add(self.limits.timeout))
    }

    fn close(&mut self, number: u64) -> Option<(K, Vec<T>)> {
        let (key, _) = self.by_age.remove(&number)?;
        let items = self.open.remove(&key)?.items;
        self.items -= items.len();
        Some((key, items))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// Each item is its own size.
    fn closed(items: usize, bytes: usize, added: &[(char, usize)]) -> Vec<(char, Vec<usize>)> {
        let mut batcher = Batcher::new(BatchLimits { items, bytes, timeout: SECOND }, KeyHasher::fixed());
        let mut closed = Vec::new();
        added.iter().for_each(|(key, item)| batcher.add(*key, *item, *item, Instant::now(), &mut closed));
        closed
    }

    #[test]
    fn each_key_has_its_own_batch() {
        assert_eq!(closed(2, 99, &[('a', 1), ('b', 2), ('a', 3)]), [('a', vec![1, 3])]);
    }

    #[test]
    fn a_batch_stays_within_its_bytes_unless_one_item_is_larger() {
        let added = [4, 4, 4, 6, 1, 50].map(|item| ('a', item));
        let expected = [vec![4, 4], vec![4, 6], vec![1], vec![50]].map(|items| ('a', items));
        assert_eq!(closed(9, 10, &added), expected);
    }

    #[test]
    fn the_time_of_a_batch_begins_with_its_first_item() {
        let mut batcher =
            Batcher::new(BatchLimits { items: 9, bytes: 9, timeout: 2 * SECOND }, KeyHasher::fixed());
        let start = Instant::now();
        for (key, time) in [('a', start), ('b', start + SECOND), ('a', start + SECOND)] {
            batcher.add(key, (), 0, time, &mut Vec::new());
        }
        assert_eq!(batcher.pop_oldest(Some(start + SECOND)), None);
        assert_eq!(batcher.pop_oldest(Some(start + 2 * SECOND)), Some(('a', vec![(), ()])));
        assert_eq!((batcher.deadline(), batcher.items), (Some(start + 3 * SECOND), 1));
    }
}
