//! `ChangeFeed`: the changes of a shared table, in the order of their commits (Q8).

use std::{collections::VecDeque, fmt, marker::PhantomData, sync::Arc};

use tokio::time::sleep;

use super::{
    SharedKey, SharedValue,
    cursor::Cursor,
    error::TableError,
    format::EncodedChange,
    listener::{RETRY_INTERVAL, Subscription},
    storage::Storage,
};
use crate::database::Database;

/// Reads the changes of a [`SharedTable`](crate::SharedTable) from the database, in the order of their commits.
///
/// The database keeps the last change of each key. So a feed skips no key, but a reader that is behind gets only the latest
/// of several values.
pub struct ChangeFeed<K, V> {
    database: Database,
    table: Arc<str>,
    subscription: Subscription,
    cursor: Cursor,
    unread: VecDeque<(u64, EncodedChange)>,
    last_read: LastRead,
    types: PhantomData<fn() -> (K, V)>,
}

/// A write to a shared table.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Change<K, V> {
    /// Increases with each change. [`SharedTable::changes`](crate::SharedTable::changes) continues after it.
    pub position: u64,
    /// The key that was written.
    pub key: K,
    /// Its new value; `None` if it was removed.
    pub value: Option<V>,
}

#[derive(Clone, Copy)]
enum LastRead {
    Incomplete,
    Complete,
    Failed,
}

impl<K: SharedKey, V: SharedValue> ChangeFeed<K, V> {
    pub(super) fn new(database: Database, table: Arc<str>, subscription: Subscription, after: u64) -> Self {
        let (cursor, unread) = (Cursor::after(after), VecDeque::new());
        Self {
            database,
            table,
            subscription,
            cursor,
            unread,
            last_read: LastRead::Incomplete,
            types: PhantomData,
        }
    }

    /// Waits for the next change.
    ///
    /// # Errors
    ///
    /// - [`TableError::Unavailable`]: the next call tries again, after a pause.
    /// - [`TableError::Incompatible`]: the next call continues after that change.
    /// - [`TableError::PositionLost`]: this feed cannot continue.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future loses no change.
    pub async fn next(&mut self) -> Result<Change<K, V>, TableError> {
        loop {
            if let Some((position, change)) = self.unread.pop_front() {
                let (key, value) =
                    change.decode().map_err(|detail| TableError::Incompatible { position, detail })?;
                return Ok(Change { position, key, value });
            }
            match self.last_read {
                LastRead::Incomplete => {}
                LastRead::Complete => self.subscription.wait(self.cursor.position).await,
                LastRead::Failed => sleep(RETRY_INTERVAL).await,
            }
            self.last_read = LastRead::Incomplete;
            Box::pin(self.read()).await.inspect_err(|_| self.last_read = LastRead::Failed)?;
        }
    }

    async fn read(&mut self) -> Result<(), TableError> {
        let page =
            Storage::connect(&self.database, &self.table).await?.read_page(self.cursor.position).await?;
        self.cursor = self.cursor.advance(&page).ok_or(TableError::PositionLost(self.cursor.position))?;
        if self.cursor.position == page.head {
            self.last_read = LastRead::Complete;
        }
        self.unread = page.changes.into();
        Ok(())
    }
}

impl<K, V> fmt::Debug for ChangeFeed<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ChangeFeed").field("table", &self.table).finish_non_exhaustive()
    }
}
