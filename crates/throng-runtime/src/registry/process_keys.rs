//! Reverse index of a registry: the keys of each process.
//!
//! Used to remove the keys of a process at its end.
//!
//! Removing one key takes constant time, also for a process with many keys, such as a gateway with one for
//! each device.

use std::collections::HashMap;

use super::{RegistryKey, SHARDS, groups::Serial};
use crate::{pid::ProcessId, sync::Mutex};

/// Maximum number of registrations of a process that are kept as a list.
const LIST_MAX: usize = 16;

pub(super) struct ProcessKeys<K> {
    shards: [Mutex<Shard<K>>; SHARDS],
}

struct Shard<K> {
    /// Next number, for tables that do not number their registrations.
    next: Serial,
    processes: HashMap<ProcessId, KeySet<K>>,
}

/// Registrations of one process. Most have one or two.
enum KeySet<K> {
    /// In order of registration.
    List(Vec<(K, Serial)>),
    /// By key: the first registration, and the others.
    Index(HashMap<K, (Serial, Vec<Serial>)>),
}

impl<K: RegistryKey> ProcessKeys<K> {
    pub(super) fn new() -> Self {
        Self { shards: std::array::from_fn(|_| Mutex::new(Shard { next: 0, processes: HashMap::new() })) }
    }

    /// Adds a registration of a unique registry.
    pub(super) fn add(&self, process: ProcessId, key: K) {
        let mut shard = self.shard(process).lock();
        shard.next += 1;
        let serial = shard.next;
        shard.processes.entry(process).or_default().add(key, serial);
    }

    /// Adds a registration of a duplicate registry, with its number.
    pub(super) fn add_as(&self, process: ProcessId, key: K, serial: Serial) {
        self.shard(process).lock().processes.entry(process).or_default().add(key, serial);
    }

    /// Numbers of the registrations of a process under a key, oldest first.
    pub(super) fn serials(&self, process: ProcessId, key: &K) -> Vec<Serial> {
        self.shard(process).lock().processes.get(&process).map_or_else(Vec::new, |held| held.serials(key))
    }

    /// Removes all registrations of a process under a key.
    pub(super) fn remove(&self, process: ProcessId, key: &K) {
        self.change(process, |held| held.remove(key, |_| true));
    }

    /// Removes the registrations with these numbers, which must be sorted.
    pub(super) fn remove_some(&self, process: ProcessId, key: &K, serials: &[Serial]) {
        self.change(process, |held| held.remove(key, |serial| serials.binary_search(&serial).is_ok()));
    }

    /// Removes and returns all registrations of a process, in order of registration.
    pub(super) fn take(&self, process: ProcessId) -> Vec<(K, Serial)> {
        let mut shard = self.shard(process).lock();
        let held = shard.processes.remove(&process);
        shrink(&mut shard.processes);
        drop(shard);
        held.map_or_else(Vec::new, KeySet::into_list)
    }

    /// Keys of a process in order of registration, one for each registration.
    pub(super) fn keys(&self, process: ProcessId) -> Vec<K> {
        self.shard(process).lock().processes.get(&process).map_or_else(Vec::new, KeySet::keys)
    }

    fn change(&self, process: ProcessId, change: impl FnOnce(&mut KeySet<K>) -> Vec<K>) {
        let mut shard = self.shard(process).lock();
        let Some(held) = shard.processes.get_mut(&process) else { return };
        let removed = change(held);
        if held.is_empty() {
            shard.processes.remove(&process);
            shrink(&mut shard.processes);
        }
        // User-defined destructors of keys run after unlocking.
        drop(shard);
        drop(removed);
    }

    fn shard(&self, process: ProcessId) -> &Mutex<Shard<K>> {
        &self.shards[process.index() as usize % SHARDS]
    }
}

impl<K> Default for KeySet<K> {
    fn default() -> Self {
        Self::List(Vec::new())
    }
}

impl<K: RegistryKey> KeySet<K> {
    fn add(&mut self, key: K, serial: Serial) {
        if let Self::List(list) = self
            && list.len() == LIST_MAX
        {
            let mut index = HashMap::new();
            for (key, serial) in std::mem::take(list) {
                insert(&mut index, key, serial);
            }
            *self = Self::Index(index);
        }
        match self {
            Self::List(list) => list.push((key, serial)),
            Self::Index(index) => insert(index, key, serial),
        }
    }

    fn serials(&self, key: &K) -> Vec<Serial> {
        match self {
            Self::List(list) => {
                list.iter().filter(|(held, _)| held == key).map(|(_, serial)| *serial).collect()
            }
            Self::Index(index) => index.get(key).map_or_else(Vec::new, |(first, others)| {
                let mut serials = [&[*first], &**others].concat();
                serials.sort_unstable();
                serials
            }),
        }
    }

    /// Removes registrations and returns their keys, to be dropped later.
    fn remove(&mut self, key: &K, matches: impl Fn(Serial) -> bool) -> Vec<K> {
        match self {
            Self::List(list) => {
                let meant = list.extract_if(.., |(held, serial)| matches(*serial) && held == key);
                meant.map(|(key, _)| key).collect()
            }
            Self::Index(index) => {
                let Some((first, others)) = index.get_mut(key) else { return Vec::new() };
                others.retain(|serial| !matches(*serial));
                if !matches(*first) {
                    return Vec::new();
                }
                if let Some(next) = others.pop() {
                    *first = next;
                    return Vec::new();
                }
                let removed = index.remove_entry(key).map(|(key, _)| key);
                shrink(index);
                removed.into_iter().collect()
            }
        }
    }

    fn is_empty(&self) -> bool {
        match self {
            Self::List(list) => list.is_empty(),
            Self::Index(index) => index.is_empty(),
        }
    }

    fn keys(&self) -> Vec<K> {
        match self {
            Self::List(list) => list.iter().map(|(key, _)| key.clone()).collect(),
            Self::Index(index) => {
                let of_key = |(key, (first, others)): (&K, &(Serial, Vec<Serial>))| {
                    let serials = std::iter::once(*first).chain(others.clone());
                    serials.map(|serial| (key.clone(), serial)).collect::<Vec<_>>()
                };
                sorted(index.iter().flat_map(of_key).collect()).into_iter().map(|(key, _)| key).collect()
            }
        }
    }

    fn into_list(self) -> Vec<(K, Serial)> {
        match self {
            Self::List(list) => list,
            Self::Index(index) => {
                let of_key = |(key, (first, others)): (K, (Serial, Vec<Serial>))| {
                    let others: Vec<_> = others.into_iter().map(|serial| (key.clone(), serial)).collect();
                    others.into_iter().chain([(key, first)])
                };
                sorted(index.into_iter().flat_map(of_key).collect())
            }
        }
    }
}

fn insert<K: RegistryKey>(index: &mut HashMap<K, (Serial, Vec<Serial>)>, key: K, serial: Serial) {
    index.entry(key).and_modify(|(_, others)| others.push(serial)).or_insert((serial, Vec::new()));
}

fn sorted<K>(mut list: Vec<(K, Serial)>) -> Vec<(K, Serial)> {
    list.sort_unstable_by_key(|(_, serial)| *serial);
    list
}

/// Frees memory when most of it is unused. Constant cost per removal on average.
pub(super) fn shrink<K: Eq + std::hash::Hash, V>(map: &mut HashMap<K, V>) {
    const WORTH_IT: usize = 64;
    if map.capacity() > WORTH_IT && map.len() < map.capacity() / 8 {
        map.shrink_to(map.len() * 2);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn it_behaves_like_a_list_of_registrations_at_any_size(
            steps in prop::collection::vec((0..30_u8, 0..4_u8), 0..200)
        ) {
            let (process_keys, process, mut model) = (ProcessKeys::new(), ProcessId::new(1, 1), Vec::new());
            for (serial, (key, step)) in steps.into_iter().enumerate() {
                let serial = serial as Serial;
                let serials: Vec<_> =
                    model.iter().filter(|(held, _)| *held == key).map(|(_, serial)| *serial).collect();
                prop_assert_eq!(process_keys.serials(process, &key), serials.clone());
                match step {
                    0 => {
                        process_keys.remove(process, &key);
                        model.retain(|(held, _)| *held != key);
                    }
                    1 => {
                        let some = &serials[..serials.len() / 2];
                        process_keys.remove_some(process, &key, some);
                        model.retain(|(_, serial)| !some.contains(serial));
                    }
                    _ => {
                        process_keys.add_as(process, key, serial);
                        model.push((key, serial));
                    }
                }
                prop_assert_eq!(process_keys.keys(process), model.iter().map(|(key, _)| *key).collect::<Vec<_>>());
            }
            prop_assert_eq!(process_keys.take(process), model);
            prop_assert!(process_keys.keys(process).is_empty());
        }
    }
}
