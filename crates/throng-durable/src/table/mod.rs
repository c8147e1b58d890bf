//! `SharedTable`: a map in a store, with a copy in the memory of each node (U24, U25, Q14).
//!
//! ```text
//!   get ──────────────────────────► copy ◄── followers ◄──┐
//!   put, transaction ─► step ─► job ─► writer ─► batch ─► storage ─► announcements ─► writers, feeds
//! ```

mod batch;
mod builder;
mod changes;
mod child;
mod contents;
mod copy;
mod cursor;
mod entry;
mod error;
mod feed;
mod followers;
mod format;
mod handle;
mod job;
mod location;
mod progress;
mod status;
mod step;
mod storage;
mod store_storage;
mod submit;
mod table_set;
mod tables;
mod transaction;
mod turns;
mod unreadable;
mod view;
mod views;
mod writer;

use std::{borrow::Borrow, fmt, hash::Hash, sync::Arc, time::Duration};

use throng_runtime::__private::warn_limited;

pub use self::{
    builder::SharedTableBuilder,
    child::{TableLoader, TableLoaderArgs},
    cursor::Page,
    entry::{SharedKey, SharedValue, TableChange},
    error::SharedTableError,
    feed::ChangeFeed,
    format::EncodedChange,
    handle::WriterHandle,
    location::TableLocation,
    storage::{Committed, TableCommit, TableFuture, TablePart, TableSession, TableStorage},
    table_set::TableSet,
    view::TableView,
};
use self::{
    copy::{AnyTable, TableCopy},
    storage::RETRY_INTERVAL,
};
pub(crate) use self::{
    handle::RunningWriter, job::ProcessCommit, step::Step, tables::Tables, turns::TableTurn, views::Views,
};

/// A map that is kept in a store, and is in the memory of each node that opens it. Clones share one copy.
///
/// Reads come from memory, and can lack the writes of other nodes for the last [`age`](Self::age). Writes
/// return when they are committed. Without the store, reads continue and writes fail.
/// [`Store::transaction`](crate::Store::transaction) reads and writes several keys and tables.
///
/// ```
/// # use throng_durable::{SharedTable, Store};
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let node = throng_runtime::Node::new("shop");
/// let store = Store::in_memory(&node);
/// let stock: SharedTable<String, u32> = SharedTable::builder("stock").open(&store).await?;
/// stock.update("tea".into(), |count| *count.get_or_insert(0) += 5).await?;
/// assert_eq!(stock.get("tea"), Some(5));
/// # Ok(()) }
/// ```
pub struct SharedTable<K: SharedKey, V> {
    copy: Arc<TableCopy<K, V>>,
    writer: WriterHandle,
}

impl<K: SharedKey, V: SharedValue> SharedTable<K, V> {
    /// Begins to describe the table of this name.
    pub fn builder(name: impl Into<Arc<str>>) -> SharedTableBuilder<K, V> {
        SharedTableBuilder::new(name.into())
    }

    /// Returns a copy of the value of a key, from memory.
    ///
    /// If another program has stored a value that does not match the type, this is the last readable value.
    pub fn get<Q: Eq + Hash + ?Sized>(&self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        self.read(key, V::clone)
    }

    /// Calls `f` with the value of a key, without copying it.
    pub fn read<Q: Eq + Hash + ?Sized, R>(&self, key: &Q, f: impl FnOnce(&V) -> R) -> Option<R>
    where
        K: Borrow<Q>,
    {
        let contents = self.copy.contents.load();
        self.warn_unless_loaded(contents.len());
        contents.entry(key).map(|entry| f(&entry.value))
    }

    /// Calls `f` with each entry, in no particular order. Returns the position at which the table had these
    /// entries.
    pub fn for_each(&self, mut f: impl FnMut(&K, &V)) -> u64 {
        let contents = self.copy.contents.load_full();
        self.warn_unless_loaded(contents.len());
        for (key, value) in contents.iter() {
            f(key, value);
        }
        contents.cursor.position
    }

    /// The number of entries.
    pub fn len(&self) -> usize {
        let entries = self.copy.contents.load().len();
        self.warn_unless_loaded(entries);
        entries
    }

    fn warn_unless_loaded(&self, entries: usize) {
        if entries == 0 && !self.is_loaded() {
            let advice = "it looks empty; supervise it before its readers, or ask `is_loaded`";
            warn_limited(&self.copy.info.name, "a shared table was read before it had loaded", &advice);
        }
    }

    /// Whether [`len`](Self::len) is zero.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The position of the last change in memory.
    pub fn position(&self) -> u64 {
        self.copy.position()
    }

    /// The time since the copy in memory was last known to be current: up to a second, and more without the
    /// store.
    pub fn age(&self) -> Duration {
        self.copy.info.status.lock().current_at.elapsed()
    }

    /// Whether the entries have been loaded. Only a table from [`build`](SharedTableBuilder::build) begins
    /// without them.
    pub fn is_loaded(&self) -> bool {
        self.copy.info.status.lock().is_loaded
    }

    /// Why the copy in memory does not follow the store, if it does not. Writes fail with this error.
    pub fn failure(&self) -> Option<SharedTableError> {
        self.copy.info.failure()
    }

    /// Returns a feed of the changes after a position. From 0, it begins with all entries.
    pub fn changes(&self, after: u64) -> ChangeFeed<K, V> {
        // A failover before the feed's first read may lose a position that the copy has seen.
        let contents = self.copy.contents.load();
        let epoch = (1..=contents.cursor.position).contains(&after).then(|| contents.epoch.clone());
        ChangeFeed::new(self.writer.storage().clone(), self.copy.info.name.clone(), after, epoch)
    }

    /// Returns the value of a key with all writes that any node has committed so far.
    ///
    /// # Errors
    ///
    /// [`SharedTableError`]: the store is unavailable, too many writes are waiting, or the entry
    /// [does not match the types](SharedTableError::Incompatible).
    ///
    /// # Cancel safety
    ///
    /// Dropping the future has no effect on the table.
    pub async fn get_latest<Q: Eq + Hash + ?Sized>(&self, key: &Q) -> Result<Option<V>, SharedTableError>
    where
        K: Borrow<Q>,
    {
        self.catch_up().await?;
        Ok(self.copy.contents.load().stored_value(key)?.cloned())
    }

    /// Sets the value of a key.
    ///
    /// # Errors
    ///
    /// As for [`update`](Self::update).
    ///
    /// # Cancel safety
    ///
    /// After the first poll, dropping the future does not stop the write.
    pub async fn put(&self, key: K, value: V) -> Result<(), SharedTableError> {
        Step::new(&self, move |table| table.write(&key, Some(&value)), |()| true)?.write(|()| true).await
    }

    /// Removes a key, and returns its value.
    ///
    /// It also removes a value that does not match the type, and then returns `None`. To take a value that
    /// must not be lost, use `update(key, Option::take)`, which fails instead.
    ///
    /// # Errors
    ///
    /// As for [`update`](Self::update).
    ///
    /// # Cancel safety
    ///
    /// After the first poll, dropping the future does not stop the write.
    pub async fn remove<Q: ToOwned<Owned = K> + ?Sized>(
        &self,
        key: &Q,
    ) -> Result<Option<V>, SharedTableError> {
        let key = key.to_owned();
        Step::new(&self, move |table| table.discard(&key), |_| true)?.write(|_| true).await
    }

    /// Changes, adds or removes the value of a key, atomically for all nodes. Returns the result of `change`.
    ///
    /// `change` runs in the store's writer, and runs again if another node wrote first. So it should be
    /// quick, and have no other effects.
    ///
    /// # Errors
    ///
    /// [`SharedTableError`]: the store is unavailable, the table is full or overloaded, or the entry cannot
    /// be decoded or encoded. After [`Unconfirmed`](SharedTableError::Unconfirmed), the write may have
    /// happened.
    ///
    /// # Panics
    ///
    /// If `change` panics. The table stays as it was.
    ///
    /// # Cancel safety
    ///
    /// After the first poll, dropping the future does not stop the write.
    pub async fn update<R: Send + 'static>(
        &self,
        key: K,
        mut change: impl FnMut(&mut Option<V>) -> R + Send + 'static,
    ) -> Result<R, SharedTableError> {
        Step::new(&self, move |table| table.update(key.clone(), &mut change), |_| true)?.write(|_| true).await
    }

    /// Waits until the copy has all that was committed before.
    async fn catch_up(&self) -> Result<(), SharedTableError> {
        self.writer.catch_up(&self.copy.info).await
    }
}

impl<K: SharedKey, V> Clone for SharedTable<K, V> {
    fn clone(&self) -> Self {
        Self { copy: self.copy.clone(), writer: self.writer.clone() }
    }
}

impl<K: SharedKey, V> fmt::Debug for SharedTable<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SharedTable").field("name", &self.copy.info.name).finish_non_exhaustive()
    }
}
