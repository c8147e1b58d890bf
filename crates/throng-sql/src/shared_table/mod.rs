//! `SharedTable`: a map in PostgreSQL, with a copy in the memory of each node (Q14).
//!
//! ```text
//!   get ─────────────► contents ◄─┐
//!   put, update ─► queue ─► task ◄─► storage ◄─► primary ─► NOTIFY ─► listener ─► tasks, feeds
//! ```

mod batch;
mod builder;
mod contents;
mod cursor;
mod error;
mod feed;
mod format;
mod listener;
mod status;
mod storage;
mod task;

use std::{borrow::Borrow, fmt, hash::Hash, panic::resume_unwind, sync::Arc, time::Duration};

use arc_swap::ArcSwap;
use serde::{Serialize, de::DeserializeOwned};
use tokio::sync::{
    mpsc::{self, error::TrySendError},
    oneshot,
};

pub(crate) use self::listener::Listener;
use self::{
    batch::{AnyResult, PendingWrite, UpdateFn},
    contents::Contents,
    listener::Subscription,
    status::TableInfo,
    task::Request,
};
pub use self::{
    builder::SharedTableBuilder,
    error::SharedTableError,
    feed::{Change, ChangeFeed},
    storage::SHARED_TABLES_SCHEMA,
};
use crate::database::Database;

/// Readers ask the database this often, because notifications can be lost.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The pause after a failure to reach the database.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
const STOPPED: &str = "the table's task has stopped with its tokio runtime";

/// The key of a shared table: every type with these traits. It has at most 1 KiB, and its encoding must never change.
pub trait SharedKey: Eq + Hash + SharedValue {}

impl<K: Eq + Hash + SharedValue> SharedKey for K {}

/// The value of a shared table: every type with these traits. Encoded, it has at most 1 MiB.
pub trait SharedValue: Clone + Send + Sync + Serialize + DeserializeOwned + 'static {}

impl<V: Clone + Send + Sync + Serialize + DeserializeOwned + 'static> SharedValue for V {}

/// A map that is stored in PostgreSQL, and is in the memory of each node that opens it. Clones share one copy.
///
/// Reads come from memory, and can lack the writes of other nodes for the last [`age`](Self::age). Writes return when they
/// are committed. Without a connection, reads continue and writes fail at once.
///
/// ```no_run
/// use throng_sql::{Database, SharedTable};
///
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let node = throng_runtime::Node::new("shop");
/// let db = Database::builder("postgres://db-1/shop").open(&node).await?;
/// let stock: SharedTable<String, u32> = SharedTable::builder("stock").open(&db).await?;
/// stock.update("tea".into(), |count| *count.get_or_insert(0) += 5).await?;
/// println!("{:?}", stock.get("tea"));
/// # Ok(()) }
/// ```
pub struct SharedTable<K: SharedKey, V>(Arc<TableHandle<K, V>>);

struct TableHandle<K: SharedKey, V> {
    database: Database,
    state: Arc<TableInfo>,
    contents: Arc<ArcSwap<Contents<K, V>>>,
    queue: mpsc::Sender<Request<K, V>>,
    subscription: Subscription,
}

impl<K: SharedKey, V: SharedValue> SharedTable<K, V> {
    /// Begins to describe the table of this name.
    pub fn builder(name: impl Into<Arc<str>>) -> SharedTableBuilder<K, V> {
        SharedTableBuilder::new(name.into())
    }

    /// Returns a copy of the value of a key, from memory.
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
        self.0.contents.load().get(key).map(f)
    }

    /// Calls `f` with each entry, in no particular order. Returns the position at which the table had these entries.
    pub fn for_each(&self, mut f: impl FnMut(&K, &V)) -> u64 {
        let contents = self.0.contents.load_full();
        contents.iter().for_each(|(key, value)| f(key, value));
        contents.cursor.position
    }

    /// The number of entries.
    pub fn len(&self) -> usize {
        self.0.contents.load().len()
    }

    /// Whether [`len`](Self::len) is zero.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The position of the last change in memory.
    pub fn position(&self) -> u64 {
        self.0.contents.load().cursor.position
    }

    /// The time since the copy in memory was last known to be current: up to a second, and more without a connection.
    pub fn age(&self) -> Duration {
        self.0.state.status.lock().current_at.elapsed()
    }

    /// Why the copy in memory does not follow the database, if it does not. Writes fail with this error.
    pub fn failure(&self) -> Option<SharedTableError> {
        self.0.state.status.lock().failure.clone()
    }

    /// Returns a feed of the changes after a position. From 0, it begins with all entries.
    pub fn changes(&self, after: u64) -> ChangeFeed<K, V> {
        let TableHandle { database, state, subscription, .. } = &*self.0;
        ChangeFeed::new(database.clone(), state.name.clone(), subscription.clone(), after)
    }

    /// Returns the value of a key with all writes that any node has committed so far.
    ///
    /// # Errors
    ///
    /// [`SharedTableError`]: the database is unavailable, or too many writes are waiting.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future has no effect on the table.
    pub async fn get_latest<Q: Eq + Hash + ?Sized>(&self, key: &Q) -> Result<Option<V>, SharedTableError>
    where
        K: Borrow<Q>,
    {
        let (reply, caught_up) = oneshot::channel();
        self.enqueue(Request::CatchUp(reply))?;
        caught_up.await.map_err(|_| SharedTableError::Unavailable(STOPPED.to_owned()))??;
        Ok(self.get(key))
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
        self.update(key, move |old| *old = Some(value.clone())).await
    }

    /// Removes a key, and returns its value.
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
        self.update(key.to_owned(), Option::take).await
    }

    /// Changes, adds or removes the value of a key, atomically for all nodes. Returns the result of `change`.
    ///
    /// `change` runs in the table's task, and runs again if another node wrote first. So it should be quick, and have no
    /// other effects.
    ///
    /// # Errors
    ///
    /// [`SharedTableError`]: the database is unavailable, the table is full or overloaded, or the entry cannot be encoded. After
    /// [`Unconfirmed`](SharedTableError::Unconfirmed), the write may have happened.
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
        let written = self.write(key, Box::new(move |value| Box::new(change(value)))).await;
        let result = written.inspect_err(|_| self.0.state.status.lock().failed += 1)?;
        Ok(*result.downcast().expect("the result is the `R` that the closure above has boxed"))
    }

    async fn write(&self, key: K, update: UpdateFn<V>) -> Result<AnyResult, SharedTableError> {
        let (reply, outcome) = oneshot::channel();
        self.enqueue(Request::Write(PendingWrite { key, update, reply }))?;
        let outcome = outcome.await.map_err(|_| SharedTableError::Unconfirmed(STOPPED.to_owned()))?;
        outcome.unwrap_or_else(|panic| resume_unwind(panic))
    }

    fn enqueue(&self, request: Request<K, V>) -> Result<(), SharedTableError> {
        if let Some(failure) = self.failure() {
            return Err(failure);
        }
        self.0.queue.try_send(request).map_err(|error| match error {
            TrySendError::Full(_) => SharedTableError::Overloaded(self.0.queue.max_capacity()),
            TrySendError::Closed(_) => SharedTableError::Unavailable(STOPPED.to_owned()),
        })
    }
}

impl<K: SharedKey, V> Clone for SharedTable<K, V> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<K: SharedKey, V> fmt::Debug for SharedTable<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SharedTable").field("name", &self.0.state.name).finish_non_exhaustive()
    }
}
