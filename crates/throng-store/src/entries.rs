//! The entries of a table, and how they are read and changed.
//!
//! The entries are in a lock-free map (papaya). Only writers lock their key, and all keys share 64 locks.

use std::{
    borrow::Borrow,
    cell::Cell,
    hash::{BuildHasher, Hash},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
};

use foldhash::fast::RandomState;
use parking_lot::{Mutex, MutexGuard};

use crate::{
    bounds::{TableKey, TableValue},
    clock::{Clock, Time},
    disk::{Commit, Stored, Writer, format},
    error::WriteError,
    options::TableOptions,
    status::TableState,
};

/// Keys share this many locks.
const LOCKS: usize = 64;

thread_local! {
    /// Whether this thread holds the lock of a key.
    static IS_WRITING: Cell<bool> = const { Cell::new(false) };
}

pub(crate) struct Entries<K, V> {
    pub(crate) state: Arc<TableState>,
    pub(crate) options: TableOptions,
    map: papaya::HashMap<K, Entry<V>, RandomState>,
    locks: [Mutex<()>; LOCKS],
    hasher: RandomState,
    clock: Clock,
}

struct Entry<V> {
    value: V,
    written_at: Time,
    /// The wall-clock time that the file has for it.
    stored_time: AtomicU64,
    /// The encoded size of key and value.
    bytes: usize,
}

/// The lock of a key.
struct KeyLock<'a> {
    _guard: MutexGuard<'a, ()>,
}

impl<K: TableKey, V: TableValue> Entries<K, V> {
    pub(crate) fn new(
        name: Arc<str>,
        options: TableOptions,
        stored: Vec<Stored<K, V>>,
        writer: Option<Writer>,
        clock: Clock,
    ) -> Self {
        let bytes = stored.iter().map(|stored| stored.bytes).sum();
        let state = TableState::register(name, &options, stored.len(), bytes, writer);
        let map = papaya::HashMap::with_capacity_and_hasher(stored.len(), RandomState::default());
        let now = clock.now();
        for Stored { key, value, written_at, bytes } in stored {
            map.pin().insert(key, Entry::new(value, Time::of_stored(written_at, now), bytes));
        }
        Self {
            state,
            options,
            map,
            locks: [const { Mutex::new(()) }; LOCKS],
            hasher: RandomState::default(),
            clock,
        }
    }

    #[inline]
    pub(crate) fn read<Q: Eq + Hash + ?Sized, R>(&self, key: &Q, f: impl FnOnce(&V) -> R) -> Option<R>
    where
        K: Borrow<Q>,
    {
        self.map.pin().get(key).filter(|entry| !self.is_expired(entry)).map(|entry| f(&entry.value))
    }

    pub(crate) fn for_each(&self, mut f: impl FnMut(&K, &V)) {
        for (key, entry) in self.map.pin().iter() {
            if !self.is_expired(entry) {
                f(key, &entry.value);
            }
        }
    }

    /// Replaces the value of a key by what `change` makes of it, atomically (Q10).
    pub(crate) fn write<R>(
        &self,
        key: K,
        change: impl FnOnce(Option<&V>) -> (Option<V>, R),
    ) -> Result<(R, Option<Commit>), WriteError> {
        let _lock = self.lock(&key);
        let map = self.map.pin();
        // Equal keys may differ in their encoding, as paths do. The file has that of the stored one.
        let (key, old) =
            map.get_key_value(&key).map_or((key, None), |(stored, old)| (stored.clone(), Some(old)));
        let (value, result) = change(old.filter(|entry| !self.is_expired(entry)).map(|entry| &entry.value));
        let commit =
            self.replace(key, old, value).inspect_err(|_| _ = self.state.refused.fetch_add(1, Relaxed))?;
        Ok((result, commit))
    }

    /// Removes the expired entries, and corrects the stored times of the others (Q13).
    pub(crate) fn sweep(&self) {
        let Some(expire_after) = self.options.expire_after else { return };
        let now = self.clock.now();
        let has_file = self.state.writer.is_some();
        let is_due = |entry: &Entry<V>| {
            entry.written_at.has_expired(expire_after, now) || (has_file && entry.correction(now).is_some())
        };
        let due = Vec::from_iter(
            self.map.pin().iter().filter(|(_, entry)| is_due(entry)).map(|(key, _)| key.clone()),
        );
        for key in due {
            // What is refused is left to the next sweep.
            let _ = self.sweep_key(&key);
        }
    }

    fn sweep_key(&self, key: &K) -> Result<(), WriteError> {
        let _lock = self.lock(key);
        let map = self.map.pin();
        // It may have been written since.
        let Some((key, entry)) = map.get_key_value(key) else { return Ok(()) };
        if self.is_expired(entry) {
            self.replace(key.clone(), Some(entry), None)?;
            self.state.expired.fetch_add(1, Relaxed);
        } else if let Some((writer, time)) =
            self.state.writer.as_ref().zip(entry.correction(self.clock.now()))
        {
            writer.record(format::encode_key(key)?, Some(format::encode_value(&entry.value, time)?))?;
            entry.stored_time.store(time, Relaxed);
        }
        Ok(())
    }

    /// Needs the lock of the key. Whatever can be refused comes before the map changes.
    fn replace(
        &self,
        key: K,
        old: Option<&Entry<V>>,
        value: Option<V>,
    ) -> Result<Option<Commit>, WriteError> {
        let state = &*self.state;
        let written_at = self.clock.now();
        if state.is_closed.load(Relaxed) {
            return Err(WriteError::Closed);
        }
        let has_file = state.writer.is_some();
        if has_file && old.is_none() && value.is_some() {
            format::check_key(&key)?;
        }
        let encode = if has_file { format::encode_value } else { format::encode_unchecked };
        let encoded_key = format::encode_key(&key)?;
        let encoded = value.as_ref().map(|value| encode(value, written_at.wall)).transpose()?;
        let bytes = encoded.as_ref().map_or(0, |encoded| encoded_key.len() + encoded.len());
        let reserved = [
            state.entries.reserve(usize::from(old.is_some()), usize::from(value.is_some()))?,
            state.bytes.reserve(old.map_or(0, |old| old.bytes), bytes)?,
        ];
        let commit = match &state.writer {
            // Awaiting it still waits for an earlier removal of the key.
            Some(writer) if old.is_none() && value.is_none() => Some(writer.next_commit()?),
            Some(writer) => Some(writer.record(encoded_key, encoded)?),
            None => None,
        };
        match value {
            Some(value) => _ = self.map.pin().insert(key, Entry::new(value, written_at, bytes)),
            None => _ = self.map.pin().remove(&key),
        }
        for reservation in reserved {
            reservation.commit();
        }
        Ok(commit)
    }

    fn lock(&self, key: &K) -> KeyLock<'_> {
        let lock = &self.locks[self.hasher.hash_one(key) as usize % LOCKS];
        // It would deadlock only when two keys share a lock, which no test would show.
        assert!(!IS_WRITING.replace(true), "the closure of `Table::update` must not write to a table");
        KeyLock { _guard: lock.lock() }
    }

    #[inline]
    fn is_expired(&self, entry: &Entry<V>) -> bool {
        self.options.expire_after.is_some_and(|time| entry.written_at.has_expired(time, self.clock.now()))
    }
}

impl<V> Entry<V> {
    fn new(value: V, written_at: Time, bytes: usize) -> Self {
        Self { value, written_at, stored_time: AtomicU64::new(written_at.wall), bytes }
    }

    fn correction(&self, now: Time) -> Option<u64> {
        self.written_at.correction(self.stored_time.load(Relaxed), now)
    }
}

impl Drop for KeyLock<'_> {
    fn drop(&mut self) {
        IS_WRITING.set(false);
    }
}
