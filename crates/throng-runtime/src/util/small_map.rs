//! A sorted map that takes little memory while it has few entries (pure).
//!
//! Most processes have no monitor, or one. The first node of a `BTreeMap` has space for eleven, too much for
//! a million processes; a process that monitors thousands needs a tree. The same holds for the channels of
//! connections.

use std::collections::BTreeMap;

/// The most entries that are kept in a list.
const LIST_MAX: usize = 8;

/// A map sorted by its keys: a list, or a tree when it is larger.
#[derive(Debug)]
#[allow(clippy::box_collection, reason = "a tree is seldom there, and would make every list larger")]
pub enum SmallMap<K, V> {
    /// A few entries, sorted, without spare capacity.
    List(Box<[(K, V)]>),
    /// The entries of a map that has outgrown the list.
    Tree(Box<BTreeMap<K, V>>),
}

impl<K, V> Default for SmallMap<K, V> {
    fn default() -> Self {
        SmallMap::List(Box::default())
    }
}

impl<K: Ord, V> SmallMap<K, V> {
    /// Inserts a value, and drops the one that it replaces.
    pub fn insert(&mut self, key: K, value: V) {
        if let SmallMap::List(list) = self
            && list.len() == LIST_MAX
        {
            *self = SmallMap::Tree(Box::new(std::mem::take(list).into_iter().collect()));
        }
        match self {
            SmallMap::Tree(tree) => drop(tree.insert(key, value)),
            SmallMap::List(list) => match list.binary_search_by(|(other, _)| other.cmp(&key)) {
                Ok(at) => list[at].1 = value,
                Err(at) => {
                    let mut longer = std::mem::take(list).into_vec();
                    longer.reserve_exact(1);
                    longer.insert(at, (key, value));
                    *list = longer.into();
                }
            },
        }
    }

    /// Removes an entry. Removing the last one frees the map's memory.
    pub fn remove(&mut self, key: &K) -> Option<V> {
        match self {
            SmallMap::Tree(tree) => {
                let removed = tree.remove(key);
                if tree.is_empty() {
                    *self = SmallMap::default();
                }
                removed
            }
            SmallMap::List(list) => {
                let at = list.binary_search_by(|(other, _)| other.cmp(key)).ok()?;
                let mut shorter = std::mem::take(list).into_vec();
                let (_, removed) = shorter.remove(at);
                *list = shorter.into();
                Some(removed)
            }
        }
    }

    /// Removes the first entry whose value matches.
    pub fn take_where(&mut self, matches: impl Fn(&V) -> bool) -> Option<(K, V)>
    where
        K: Clone,
    {
        let key = self.iter().find(|&(_, value)| matches(value))?.0.clone();
        let value = self.remove(&key)?;
        Some((key, value))
    }

    /// The value of a key, mutable.
    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        match self {
            SmallMap::Tree(tree) => tree.get_mut(key),
            SmallMap::List(list) => {
                let at = list.binary_search_by(|(other, _)| other.cmp(key)).ok()?;
                Some(&mut list[at].1)
            }
        }
    }

    /// The values, mutable, in the order of their keys.
    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        let (list, tree) = match self {
            SmallMap::List(list) => (Some(list), None),
            SmallMap::Tree(tree) => (None, Some(tree)),
        };
        let listed = list.into_iter().flat_map(|list| list.iter_mut()).map(|(_, value)| value);
        listed.chain(tree.into_iter().flat_map(|tree| tree.values_mut()))
    }

    /// The value of a key.
    pub fn get(&self, key: &K) -> Option<&V> {
        match self {
            SmallMap::Tree(tree) => tree.get(key),
            SmallMap::List(list) => {
                let at = list.binary_search_by(|(other, _)| other.cmp(key)).ok()?;
                Some(&list[at].1)
            }
        }
    }

    /// Whether the map has no entries.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The number of entries.
    pub fn len(&self) -> usize {
        match self {
            SmallMap::List(list) => list.len(),
            SmallMap::Tree(tree) => tree.len(),
        }
    }

    /// The values, in the order of their keys.
    pub fn values(&self) -> impl Iterator<Item = &V> {
        self.iter().map(|(_, value)| value)
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &K> {
        self.iter().map(|(key, _)| key)
    }

    fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        let (list, tree) = match self {
            SmallMap::List(list) => (Some(list), None),
            SmallMap::Tree(tree) => (None, Some(tree)),
        };
        let listed = list.into_iter().flatten().map(|(key, value)| (key, value));
        listed.chain(tree.into_iter().flat_map(|tree| tree.iter()))
    }
}

impl<K: Ord, V> IntoIterator for SmallMap<K, V> {
    type Item = (K, V);
    type IntoIter = std::vec::IntoIter<(K, V)>;

    fn into_iter(self) -> Self::IntoIter {
        match self {
            SmallMap::List(list) => list.into_vec().into_iter(),
            SmallMap::Tree(tree) => tree.into_iter().collect::<Vec<_>>().into_iter(),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn it_behaves_like_a_btree_map(steps in prop::collection::vec((0..24_u8, any::<bool>()), 0..100)) {
            let (mut map, mut model) = (SmallMap::default(), BTreeMap::new());
            for (number, (key, inserts)) in steps.into_iter().enumerate() {
                if inserts {
                    map.insert(key, number);
                    model.insert(key, number);
                } else {
                    prop_assert_eq!(map.remove(&key), model.remove(&key));
                }
                prop_assert_eq!(map.get(&key), model.get(&key));
                prop_assert_eq!(map.get_mut(&key), model.get_mut(&key));
                prop_assert!(map.values_mut().eq(model.values_mut()));
                prop_assert_eq!(map.len(), model.len());
                prop_assert!(map.values().eq(model.values()));
            }
            prop_assert!(map.into_iter().eq(model));
        }
    }

    #[test]
    fn matches_are_taken_in_order_and_the_last_frees_the_memory() {
        for count in [LIST_MAX, 2 * LIST_MAX] {
            let mut map = SmallMap::<usize, usize>::default();
            for key in 0..count {
                map.insert(key, key % 2);
            }
            assert_eq!(matches!(map, SmallMap::List(_)), count == LIST_MAX);
            for parity in [1, 0] {
                for key in (parity..count).step_by(2) {
                    assert_eq!(map.take_where(|value| *value == parity), Some((key, parity)));
                }
                assert_eq!(map.take_where(|value| *value == parity), None);
            }
            assert!(map.is_empty());
            assert!(matches!(map, SmallMap::List(_)));
        }
    }

    #[test]
    fn an_empty_map_is_small() {
        assert_eq!(size_of::<SmallMap<u64, u64>>(), 16);
    }
}
