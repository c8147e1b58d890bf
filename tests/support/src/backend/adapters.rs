//! Back ends that only forward their requests.

use futures_util::future::join_all;
use throng_durable::{
    Backend, BackendFuture, Entry, FeedPage, KeyRange, Outcome, Revision, Snapshot, Space, Store, StoreError,
    StoreId, Transaction,
};

/// Makes a store the back end of another store.
#[derive(Clone, Debug)]
pub struct StoreBackend(pub Store);

impl StoreBackend {
    /// Commits one transaction of a batch.
    pub fn commit_one(&self, transaction: Transaction) -> BackendFuture<'_, Outcome> {
        Box::pin(async move {
            match self.0.commit(transaction).await {
                Ok(revisions) => Ok(Outcome::Applied(revisions)),
                Err(StoreError::Conflict) => Ok(Outcome::Conflict),
                // Other transactions of the batch may have been applied.
                Err(error) => Err(StoreError::unconfirmed(error)),
            }
        })
    }
}

impl Backend for StoreBackend {
    fn id(&self) -> StoreId {
        self.0.id()
    }

    fn location(&self) -> String {
        self.0.location().to_owned()
    }

    fn commit(&self, batch: Vec<Transaction>) -> BackendFuture<'_, Vec<Outcome>> {
        let commits = join_all(batch.into_iter().map(|transaction| self.commit_one(transaction)));
        Box::pin(async { commits.await.into_iter().collect() })
    }

    fn get<'a>(&'a self, space: &'a Space, key: &'a [u8]) -> BackendFuture<'a, Option<Entry>> {
        Box::pin(self.0.get(space, key))
    }

    fn scan<'a>(&'a self, space: &'a Space, range: KeyRange, limit: usize) -> BackendFuture<'a, Vec<Entry>> {
        Box::pin(self.0.scan(space, range, limit))
    }

    fn scan_reverse<'a>(
        &'a self,
        space: &'a Space,
        range: KeyRange,
        limit: usize,
    ) -> BackendFuture<'a, Vec<Entry>> {
        Box::pin(self.0.scan_reverse(space, range, limit))
    }

    fn count<'a>(&'a self, space: &'a Space, range: KeyRange, max: usize) -> BackendFuture<'a, usize> {
        Box::pin(self.0.count(space, range, max))
    }

    fn read_feeds(&self, feeds: Vec<(Space, Revision)>, limit: usize) -> BackendFuture<'_, Vec<FeedPage>> {
        Box::pin(self.0.read_feeds(feeds, limit))
    }

    fn export(&self) -> BackendFuture<'_, Box<dyn Snapshot>> {
        Box::pin(self.0.export())
    }

    fn import(&self, snapshot: Box<dyn Snapshot>) -> BackendFuture<'_, ()> {
        Box::pin(self.0.import(snapshot))
    }
}

/// A back end that has only the required methods.
#[derive(Debug)]
pub(crate) struct OnlyScans {
    pub(crate) backend: Box<dyn Backend>,
    pub(crate) limit_max: usize,
}

impl Backend for OnlyScans {
    fn id(&self) -> StoreId {
        self.backend.id()
    }

    fn location(&self) -> String {
        self.backend.location()
    }

    fn commit(&self, batch: Vec<Transaction>) -> BackendFuture<'_, Vec<Outcome>> {
        self.backend.commit(batch)
    }

    fn get<'a>(&'a self, space: &'a Space, key: &'a [u8]) -> BackendFuture<'a, Option<Entry>> {
        self.backend.get(space, key)
    }

    fn scan<'a>(&'a self, space: &'a Space, range: KeyRange, limit: usize) -> BackendFuture<'a, Vec<Entry>> {
        self.backend.scan(space, range, limit.min(self.limit_max))
    }

    fn read_feeds(&self, feeds: Vec<(Space, Revision)>, limit: usize) -> BackendFuture<'_, Vec<FeedPage>> {
        self.backend.read_feeds(feeds, limit)
    }

    fn export(&self) -> BackendFuture<'_, Box<dyn Snapshot>> {
        self.backend.export()
    }

    fn import(&self, snapshot: Box<dyn Snapshot>) -> BackendFuture<'_, ()> {
        self.backend.import(snapshot)
    }
}
