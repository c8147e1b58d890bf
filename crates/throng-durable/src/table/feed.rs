//! `ChangeFeed`: the changes of a shared table, in the order of their commits (Q8).

use std::{collections::VecDeque, fmt, marker::PhantomData, sync::Arc};

use tokio::time::{Instant, sleep, timeout_at};

use super::{
    RETRY_INTERVAL, SharedKey, SharedValue, TableChange, cursor::Cursor, error::SharedTableError,
    format::EncodedChange, storage::TableStorage,
};
use crate::store::Subscription;

/// Reads the changes of a [`SharedTable`](crate::SharedTable) from its store, in the order of their commits.
///
/// The store keeps the last change of each key. So a feed skips no key, but a reader that is behind gets only
/// the latest of several values.
pub struct ChangeFeed<K, V> {
    storage: Arc<dyn TableStorage>,
    table: Arc<str>,
    subscription: Arc<Subscription>,
    cursor: Cursor,
    /// The [epoch](super::cursor::Page::epoch) of the last read. Before the first read, that of the position,
    /// if it is known.
    epoch: Option<String>,
    unread: VecDeque<(u64, EncodedChange)>,
    last_read: LastRead,
    types: PhantomData<fn() -> (K, V)>,
}

#[derive(Clone, Copy)]
enum LastRead {
    Incomplete,
    Complete(Instant),
    Failed(Instant),
    /// The table may grow past the position again, with other changes.
    PositionLost,
}

impl<K: SharedKey, V: SharedValue> ChangeFeed<K, V> {
    pub(super) fn new(
        storage: Arc<dyn TableStorage>,
        table: Arc<str>,
        after: u64,
        epoch: Option<String>,
    ) -> Self {
        let subscription = storage.announcements().subscribe(&table, Arc::default());
        let cursor = Cursor::after(after);
        let unread = VecDeque::new();
        Self {
            storage,
            table,
            subscription,
            cursor,
            epoch,
            unread,
            last_read: LastRead::Incomplete,
            types: PhantomData,
        }
    }

    /// Waits for the next change.
    ///
    /// # Errors
    ///
    /// - [`SharedTableError::Unavailable`]: the next call tries again, after a pause.
    /// - [`SharedTableError::Incompatible`]: the next call continues after that change.
    /// - [`SharedTableError::ServerChanged`]: the next call continues. Read again from 0 if your database can
    ///   lose commits.
    /// - [`SharedTableError::PositionLost`]: this feed cannot continue.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future loses no change.
    pub async fn next(&mut self) -> Result<TableChange<K, V>, SharedTableError> {
        loop {
            while let Some((position, change)) = self.unread.pop_front() {
                if let Some(change) = change.decode_at(position)? {
                    return Ok(change);
                }
            }
            match self.last_read {
                LastRead::Incomplete => {}
                LastRead::PositionLost => {
                    sleep(RETRY_INTERVAL).await;
                    return Err(SharedTableError::PositionLost(self.cursor.position));
                }
                LastRead::Complete(at) => {
                    let news = self.subscription.until_news_after(self.cursor.position);
                    let _ = timeout_at(at + self.storage.poll_interval(), news).await;
                }
                LastRead::Failed(at) => sleep(RETRY_INTERVAL.saturating_sub(at.elapsed())).await,
            }
            self.last_read = LastRead::Incomplete;
            Box::pin(self.read()).await.inspect_err(|error| {
                let is_lost = matches!(error, SharedTableError::PositionLost(_));
                self.last_read =
                    if is_lost { LastRead::PositionLost } else { LastRead::Failed(Instant::now()) };
            })?;
        }
    }

    async fn read(&mut self) -> Result<(), SharedTableError> {
        self.subscription.clear();
        let mut session = self.storage.begin().await?;
        let page = session.read(vec![(self.table.clone(), self.cursor.position)]).await?.remove(0)?;
        session.finish().await?;
        if self.epoch.replace(page.epoch.clone()).is_some_and(|before| before != page.epoch) {
            return Err(SharedTableError::ServerChanged(self.cursor.position));
        }
        self.cursor =
            self.cursor.advance(&page).ok_or(SharedTableError::PositionLost(self.cursor.position))?;
        if self.cursor.position == page.head {
            self.last_read = LastRead::Complete(Instant::now());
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
