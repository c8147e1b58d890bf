//! Collects items into lists, by key (pure).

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
pub(crate) struct ListLimits {
    pub(crate) items: usize,
    pub(crate) bytes: usize,
    /// The time from the first item of a list.
    pub(crate) timeout: Duration,
}

pub(super) struct ListBuilder<K, T> {
    limits: ListLimits,
    open: KeyMap<K, OpenList<T>>,
    /// The key and start of each open list, by its number: the oldest first.
    by_age: BTreeMap<u64, (K, Instant)>,
    opened: u64,
    pub(super) items: usize,
}

struct OpenList<T> {
    number: u64,
    items: Vec<T>,
    bytes: usize,
}

impl<K: Key, T> ListBuilder<K, T> {
    pub(super) fn new(limits: ListLimits, hasher: KeyHasher) -> Self {
        Self { limits, open: KeyMap::with_hasher(hasher), by_age: BTreeMap::new(), opened: 0, items: 0 }
    }

    /// Adds an item, and moves the lists that this completes to `closed`.
    pub(super) fn add(&mut self, key: K, item: T, bytes: usize, now: Instant, closed: &mut Vec<(K, Vec<T>)>) {
        let would_exceed = |list: &OpenList<T>| list.bytes.saturating_add(bytes) > self.limits.bytes;
        if let Some(number) = self.open.get(&key).filter(|list| would_exceed(list)).map(|list| list.number) {
            closed.extend(self.close(number));
        }
        let list = match self.open.entry(key) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                self.opened += 1;
                self.by_age.insert(self.opened, (entry.key().clone(), now));
                entry.insert(OpenList { number: self.opened, items: Vec::new(), bytes: 0 })
            }
        };
        list.items.push(item);
        list.bytes = list.bytes.saturating_add(bytes);
        self.items += 1;
        if list.items.len() >= self.limits.items || list.bytes >= self.limits.bytes {
            let number = list.number;
            closed.extend(self.close(number));
        }
    }

    /// Closes the open list of the key, and then a list of this item alone.
    pub(super) fn add_alone(&mut self, key: K, item: T, closed: &mut Vec<(K, Vec<T>)>) {
        if let Some(number) = self.open.get(&key).map(|list| list.number) {
            closed.extend(self.close(number));
        }
        closed.push((key, vec![item]));
    }

    /// Removes the oldest list if its time is over at `now`; with `None`, in any case.
    pub(super) fn pop_oldest(&mut self, now: Option<Instant>) -> Option<(K, Vec<T>)> {
        let (number, (_, start)) = self.by_age.first_key_value()?;
        let is_due = now.is_none_or(|now| now - *start >= self.limits.timeout);
        is_due.then_some(*number).and_then(|number| self.close(number))
    }

    /// When the time of the oldest list is over.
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
        let mut builder = ListBuilder::new(ListLimits { items, bytes, timeout: SECOND }, KeyHasher::fixed());
        let mut closed = Vec::new();
        for (key, item) in added.iter() {
            builder.add(*key, *item, *item, Instant::now(), &mut closed);
        }
        closed
    }

    #[test]
    fn each_key_has_its_own_list() {
        assert_eq!(closed(2, 99, &[('a', 1), ('b', 2), ('a', 3)]), [('a', vec![1, 3])]);
    }

    #[test]
    fn a_list_stays_within_its_bytes_unless_one_item_is_larger() {
        let added = [4, 4, 4, 6, 1, 50].map(|item| ('a', item));
        let expected = [vec![4, 4], vec![4, 6], vec![1], vec![50]].map(|items| ('a', items));
        assert_eq!(closed(9, 10, &added), expected);
    }

    #[test]
    fn the_time_of_a_list_begins_with_its_first_item() {
        let mut builder =
            ListBuilder::new(ListLimits { items: 9, bytes: 9, timeout: 2 * SECOND }, KeyHasher::fixed());
        let start = Instant::now();
        for (key, time) in [('a', start), ('b', start + SECOND), ('a', start + SECOND)] {
            builder.add(key, (), 0, time, &mut Vec::new());
        }
        assert_eq!(builder.pop_oldest(Some(start + SECOND)), None);
        assert_eq!(builder.pop_oldest(Some(start + 2 * SECOND)), Some(('a', vec![(), ()])));
        assert_eq!((builder.deadline(), builder.items), (Some(start + 3 * SECOND), 1));
    }
}
