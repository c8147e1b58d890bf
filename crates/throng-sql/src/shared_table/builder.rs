//! The options of a shared table, and its first load.

use std::{fmt, marker::PhantomData, sync::Arc};

use arc_swap::ArcSwap;
use throng_runtime::overload::Priority;
use tokio::sync::mpsc;

use super::{
    SharedKey, SharedTable, SharedValue, TableHandle,
    contents::{Contents, SizeLimits},
    error::SharedTableError,
    listener::Subscription,
    status::{SHARED_TABLES, TableInfo},
    storage::Storage,
    task::TableTask,
};
use crate::database::Database;

/// Writes that wait for the database, at most.
const QUEUE_MAX: usize = 10_000;
const NAME_BYTES_MAX: usize = 200;

/// The options of a [`SharedTable`], from [`SharedTable::builder`].
#[must_use = "call `open`"]
pub struct SharedTableBuilder<K, V> {
    name: Arc<str>,
    limits: SizeLimits,
    removals_kept: u64,
    types: PhantomData<fn() -> (K, V)>,
}

impl<K: SharedKey, V: SharedValue> SharedTableBuilder<K, V> {
    pub(super) fn new(name: Arc<str>) -> Self {
        let limits = SizeLimits { entries_max: 1_000_000, bytes_max: 256 << 20 };
        Self { name, limits, removals_kept: 100_000, types: PhantomData }
    }

    /// Refuses new keys beyond this number. Default: 1 million.
    pub fn entries_max(mut self, entries: usize) -> Self {
        self.limits.entries_max = entries;
        self
    }

    /// Refuses writes beyond this encoded size of all keys and values. Default: 256 MiB. Their memory is usually larger.
    pub fn bytes_max(mut self, bytes: usize) -> Self {
        self.limits.bytes_max = bytes;
        self
    }

    /// Keeps the row of a removal for this many further changes. Default: 100,000.
    ///
    /// A node that is further behind than a deleted row loads the whole table again; a [`ChangeFeed`](crate::ChangeFeed) fails.
    pub fn removals_kept(mut self, changes: u64) -> Self {
        self.removals_kept = changes;
        self
    }

    /// Loads the table from the primary, and creates it if it is missing. Each call makes another copy in memory.
    ///
    /// # Errors
    ///
    /// [`SharedTableError`]: an option is invalid, the database is unavailable, or an entry does not fit the types.
    ///
    /// # Cancel safety
    ///
    /// If the future is dropped, the empty table may have been created.
    pub async fn open(self, database: &Database) -> Result<SharedTable<K, V>, SharedTableError> {
        self.check()?;
        let Self { name, limits, removals_kept, .. } = self;
        let subscription = Subscription::new(database, &name);
        let state = Arc::new(TableInfo::new(database.name().to_owned(), name));
        let contents = Arc::new(ArcSwap::from_pointee(Contents::new(String::new())));
        // A table needs one connection, and must not fall behind when other requests fill the pool.
        let critical = database.with_priority(Priority::Critical);
        let task = TableTask {
            database: critical,
            state: state.clone(),
            contents: contents.clone(),
            limits,
            removals_kept,
        };
        Box::pin(load(&task)).await?;

        let (queue, receiver) = mpsc::channel(QUEUE_MAX);
        tokio::spawn(task.run(receiver, subscription.clone()));
        SHARED_TABLES.register(&state);
        Ok(SharedTable(Arc::new(TableHandle {
            database: database.clone(),
            state,
            contents,
            queue,
            subscription,
        })))
    }

    fn check(&self) -> Result<(), SharedTableError> {
        if self.name.is_empty() || self.name.len() > NAME_BYTES_MAX || self.name.contains(char::is_control) {
            Err(SharedTableError::Invalid("its name has to have 1 to 200 bytes, and no control characters"))
        } else if self.limits.entries_max == 0 || self.limits.bytes_max == 0 {
            Err(SharedTableError::Invalid("`entries_max` and `bytes_max` have to be at least 1"))
        } else {
            Ok(())
        }
    }
}

async fn load<K: SharedKey, V: SharedValue>(task: &TableTask<K, V>) -> Result<(), SharedTableError> {
    let begin = || Storage::begin(&task.database, &task.state.name);
    begin().await?.create().await?;
    let mut storage = begin().await?;
    task.catch_up(&mut storage).await?;
    storage.finish().await
}

impl<K, V> fmt::Debug for SharedTableBuilder<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SharedTableBuilder").field("name", &self.name).finish_non_exhaustive()
    }
}
