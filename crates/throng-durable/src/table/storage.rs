//! What shared tables need of the place that stores them.
//!
//! [`StoreStorage`](super::store_storage::StoreStorage) provides it by the operations of any store.
//! PostgreSQL has its own, because its rows and its lock are shared with the nodes of earlier releases.

use std::{pin::Pin, sync::Arc, time::Duration};

use super::{EncodedChange, Page, SharedTableError};
use crate::store::{Announcements, Outcome, Revision, Store, Transaction};

/// The pause after a failure to reach the store.
pub(super) const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// The result of an operation of a [`TableStorage`].
pub type TableFuture<'a, T> = Pin<Box<dyn Future<Output = Result<T, SharedTableError>> + Send + 'a>>;

/// Stores shared tables.
pub trait TableStorage: Send + Sync + 'static {
    /// Its name in status tables.
    fn name(&self) -> &str;

    /// Where it announces the changes of all nodes.
    fn announcements(&self) -> &Announcements;

    /// How often readers ask for changes, because announcements can be lost.
    fn poll_interval(&self) -> Duration {
        Duration::from_secs(1)
    }

    /// Whether a session has to read the tables before it commits.
    fn reads_first(&self) -> bool;

    /// Whether it was closed on purpose, so that its errors need no warning.
    fn is_closed(&self) -> bool {
        false
    }

    /// Runs the writer.
    fn spawn(&self, writer: Pin<Box<dyn Future<Output = ()> + Send>>);

    /// Creates a table if it is missing.
    fn create<'a>(&'a self, table: &'a str) -> TableFuture<'a, ()>;

    /// Begins a session.
    fn begin(&self) -> TableFuture<'_, Box<dyn TableSession + '_>>;
}

/// Reads, and then one commit.
pub trait TableSession: Send {
    /// Reads the changes of tables after their positions, all at one moment. The last pages may be missing.
    fn read(&mut self, tables: Vec<(Arc<str>, u64)>) -> TableFuture<'_, Vec<Result<Page, SharedTableError>>>;

    /// Keeps other nodes from writing to these tables, which are sorted, until the next commit or for a short
    /// time.
    fn lock<'a>(&'a mut self, tables: &'a [Arc<str>]) -> TableFuture<'a, ()>;

    /// Commits and ends the session. After a conflict it returns `None`, and the session goes on.
    fn commit<'a>(&'a mut self, commit: &'a TableCommit) -> TableFuture<'a, Option<Committed>>;

    /// Tests the conditions of processes, to find those that have caused a conflict.
    fn check(&mut self, checks: Vec<Transaction>) -> TableFuture<'_, Vec<Outcome>>;

    /// Waits until no failover can lose what the session has read. Most stores show nothing else.
    fn confirm_reads(&mut self) -> TableFuture<'_, ()> {
        Box::pin(async { Ok(()) })
    }

    /// Ends the session without a commit.
    fn finish(&mut self) -> TableFuture<'_, ()>;
}

/// The conditions and writes of a batch.
#[derive(Debug)]
pub struct TableCommit {
    /// The tables that it has read or written, sorted by name.
    pub tables: Vec<TablePart>,
    /// The commits of durable processes that belong to it.
    pub others: Transaction,
}

/// What a [`TableCommit`] has of one table.
#[derive(Debug)]
pub struct TablePart {
    /// The name of the table.
    pub name: Arc<str>,
    /// The [epoch](Page::epoch) of the copy that the batch ran on.
    pub epoch: String,
    /// The position of that copy. The commit depends on it, or else on `keys_read`.
    pub position: u64,
    /// The keys that were read, with their positions, unless the batch depends on the whole table.
    pub keys_read: Option<Vec<(Vec<u8>, u64)>>,
    /// The changes, one for each key.
    pub changes: Vec<EncodedChange>,
    /// The removals up to this position may be forgotten.
    pub purge_through: u64,
    /// The keys of rows to delete, because a later row has an equal key.
    pub superseded: Vec<Vec<u8>>,
}

/// The result of a [`TableCommit`].
#[derive(Debug)]
pub struct Committed {
    /// Whether the changes of each table directly follow the position of its copy.
    pub is_consecutive: bool,
    /// Whether the [superseded](TablePart::superseded) rows of the changed tables are gone.
    pub has_deleted_superseded: bool,
    /// The revisions of the writes of [`TableCommit::others`].
    pub revisions: Vec<Revision>,
}

impl Store {
    /// The back end's own way to keep shared tables.
    pub(super) fn own_table_storage(&self) -> Option<Arc<dyn TableStorage>> {
        Some(*self.backend().extension()?.downcast().ok()?)
    }
}
