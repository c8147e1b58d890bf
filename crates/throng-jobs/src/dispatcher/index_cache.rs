//! A cache of an ordered map that also knows where the map has no entries. Pure.
//!
//! The dispatcher is the only writer of its index, so what it has read stays true. A round therefore needs no
//! read to learn that nothing is due, or to pass the keys that are at their limits.

use std::{
    collections::BTreeMap,
    mem,
    ops::Bound::{Excluded, Included, Unbounded},
};

use crate::format::key_after;

/// After this many new entries, those that were not used meanwhile are evicted.
const GROWTH_MAX: usize = 8_192;

pub(super) struct IndexCache {
    /// The last slot has no value, and a key after all keys of the map.
    slots: BTreeMap<Vec<u8>, Slot>,
    /// The keys that were written since the last commit, and whether the store may have each.
    written: BTreeMap<Vec<u8>, bool>,
    evict_at: usize,
}

struct Slot {
    /// It is missing if the key's removal is not committed.
    value: Option<Vec<u8>>,
    /// The start of the known empty range before this slot's key. Evicting the slot forgets that range too.
    gap_from: Vec<u8>,
    is_used: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Found<'a> {
    Entry(&'a [u8], &'a [u8]),
    Nothing,
    /// The store has to be read from this key on.
    Unknown(Vec<u8>),
}

impl IndexCache {
    /// All keys are before `end`.
    pub(super) fn new(end: Vec<u8>) -> IndexCache {
        let last = Slot { value: None, gap_from: end.clone(), is_used: true };
        IndexCache { slots: BTreeMap::from([(end, last)]), written: BTreeMap::new(), evict_at: GROWTH_MAX }
    }

    /// The first entry with a prefix, from a key on.
    pub(super) fn first(&mut self, prefix: &[u8], from: &[u8]) -> Found<'_> {
        let mut position = from.to_vec();
        for (key, slot) in self.slots.range_mut::<[u8], _>((Included(from), Unbounded)) {
            if slot.gap_from > position {
                return Found::Unknown(position);
            }
            slot.is_used = true;
            match &slot.value {
                _ if !key.starts_with(prefix) => break,
                Some(value) => return Found::Entry(key, value),
                None => position = key_after(key),
            }
        }
        Found::Nothing
    }

    /// Caches the result of a scan that began at `from`, including the gaps between its entries.
    pub(super) fn fill(&mut self, from: Vec<u8>, entries: Vec<(Vec<u8>, Vec<u8>)>, has_more: bool) {
        let end = match entries.last() {
            Some((key, _)) if has_more => Included(key.clone()),
            _ => Unbounded,
        };
        for (key, value) in entries {
            let gap_from = key.clone();
            self.slots.entry(key).or_insert(Slot { value: Some(value), gap_from, is_used: false });
        }
        let mut position = from.clone();
        for (key, slot) in self.slots.range_mut((Included(from), end)) {
            let gap_from = mem::replace(&mut position, key_after(key));
            if gap_from < slot.gap_from {
                slot.gap_from = gap_from;
            }
        }
    }

    /// Sets or removes a key. If the store cannot have it, a removal before the commit saves both writes.
    pub(super) fn write(&mut self, key: Vec<u8>, value: Option<Vec<u8>>, may_be_stored: bool) {
        self.written.entry(key.clone()).or_insert(may_be_stored);
        if let Some(slot) = self.slots.get_mut(&key) {
            slot.value = value;
            return;
        }
        let next = self.slot_after(&key);
        let gap_from = if next.gap_from <= key {
            mem::replace(&mut next.gap_from, key_after(&key))
        } else {
            key.clone()
        };
        self.slots.insert(key, Slot { value, gap_from, is_used: false });
    }

    /// Returns the writes since the last call. The cache is wrong until they are committed.
    pub(super) fn take_writes(&mut self) -> Vec<(Vec<u8>, Option<Vec<u8>>)> {
        let mut writes = Vec::new();
        for (key, may_be_stored) in mem::take(&mut self.written) {
            let value = self.slots[&key].value.clone();
            if value.is_none() {
                self.close_gap(&key);
            }
            if value.is_some() || may_be_stored {
                writes.push((key, value));
            }
        }
        if self.slots.len() >= self.evict_at {
            self.evict();
        }
        writes
    }

    fn evict(&mut self) {
        self.slots.retain(|_, slot| mem::take(&mut slot.is_used) || slot.value.is_none());
        self.evict_at = self.slots.len() + GROWTH_MAX;
    }

    fn close_gap(&mut self, removed: &[u8]) {
        let slot = self.slots.remove(removed).expect("a written key has a slot");
        let next = self.slot_after(removed);
        if next.gap_from == key_after(removed) {
            next.gap_from = slot.gap_from;
        }
    }

    fn slot_after(&mut self, key: &[u8]) -> &mut Slot {
        let mut later = self.slots.range_mut::<[u8], _>((Excluded(key), Unbounded));
        later.next().expect("the last slot follows all keys").1
    }
}

#[cfg(test)]
mod tests {
    use throng_test_support::Rng;

    use super::*;

    type Entry = (Vec<u8>, Vec<u8>);
    type Map = BTreeMap<Vec<u8>, Vec<u8>>;

    /// Reads pages of two entries. Returns the entry, and the number of reads.
    fn first(cache: &mut IndexCache, stored: &Map, from: &[u8]) -> (Option<Entry>, usize) {
        for reads in 0..100 {
            let position = match cache.first(&from[..1], from) {
                Found::Entry(key, value) => return (Some((key.to_vec(), value.to_vec())), reads),
                Found::Nothing => return (None, reads),
                Found::Unknown(position) => position,
            };
            let page = Vec::from_iter(stored.clone().split_off(&position).into_iter().take(2));
            let has_more = page.len() == 2;
            cache.fill(position, page, has_more);
        }
        panic!("the reads make no progress");
    }

    #[test]
    fn the_cache_answers_as_its_map_would_and_reads_nothing_twice() {
        let mut rng = Rng::new("index cache");
        for case in 0..200 {
            let mut cache = IndexCache::new(vec![9]);
            let mut stored = Map::new();
            let mut expected = Map::new();
            for step in 0..=255 {
                let key = Vec::from_iter((0..=rng.below(3)).map(|_| rng.below(3_u8)));
                match rng.below(8) {
                    0 | 1 => {
                        cache.write(key.clone(), Some(vec![step]), expected.insert(key, vec![step]).is_some())
                    }
                    2 => cache.write(key.clone(), None, expected.remove(&key).is_some()),
                    3 => {
                        cache.evict_at = if rng.below(2) == 0 { 0 } else { GROWTH_MAX };
                        for (key, value) in cache.take_writes() {
                            stored.remove(&key);
                            stored.extend(value.map(|value| (key, value)));
                        }
                        assert_eq!(stored, expected, "case {case}");
                    }
                    _ => {
                        let next = expected
                            .clone()
                            .split_off(&key)
                            .pop_first()
                            .filter(|(next, _)| next[0] == key[0]);
                        assert_eq!(first(&mut cache, &stored, &key).0, next, "case {case}");
                        assert_eq!(first(&mut cache, &stored, &key), (next, 0), "case {case}");
                    }
                }
            }
        }
    }
}
