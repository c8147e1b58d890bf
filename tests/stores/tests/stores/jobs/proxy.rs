//! A back end in front of a store, which passes hints on, counts reads, and fails on request.

use futures_util::FutureExt;
use throng::durable::{
    Announcements, Backend, BackendFuture, Entry, FeedPage, Outcome, Revision, Snapshot, StoreId, Transaction,
};

use crate::*;

#[derive(Debug)]
pub(crate) struct Proxy {
    pub(crate) store: Store,
    pub(crate) announcements: Announcements,
    pub(crate) state: Arc<Mutex<ProxyState>>,
}

#[derive(Debug, Default)]
pub(crate) struct ProxyState {
    pub(crate) is_cut: bool,
    /// The answer to each read of this space takes this long.
    pub(crate) read_delay: Option<(&'static str, Duration)>,
    /// The next commit that writes to this space waits this long before it is applied.
    pub(crate) commit_delay: Option<(&'static str, Duration)>,
    /// What happens to the next commits that write to a space of jobs.
    pub(crate) fates: Vec<Fate>,
    /// The reads of the spaces of jobs, plus the entries that they have returned.
    pub(crate) reads: usize,
    /// The commits to the spaces of jobs that had a conflict.
    pub(crate) conflicts: usize,
    /// The most writes of one commit.
    pub(crate) writes_max: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    Confirmed,
    /// It is unconfirmed, and applied.
    AnswerLost,
    /// It is unconfirmed, and not applied.
    RequestLost,
}

impl Proxy {
    fn check(&self) -> Result<(), StoreError> {
        if self.state.lock().is_cut { Err(StoreError::unavailable("the link is cut")) } else { Ok(()) }
    }

    async fn read<T>(
        &self,
        space: &Space,
        request: impl Future<Output = Result<T, StoreError>>,
        entries: fn(&T) -> usize,
    ) -> Result<T, StoreError> {
        self.check()?;
        let answer = request.await?;
        if space.name().starts_with(SPACES) {
            self.state.lock().reads += 1 + entries(&answer);
        }
        let delay = self.state.lock().read_delay.filter(|(name, _)| *name == space.name());
        if let Some((_, time)) = delay {
            sleep(time).await;
        }
        Ok(answer)
    }

    async fn commit_one(&self, transaction: Transaction) -> Result<Outcome, StoreError> {
        let writes_to =
            |name: &str| transaction.writes.iter().any(|write| write.space.name().starts_with(name));
        let is_of_jobs = writes_to(SPACES);
        let delay = self.state.lock().commit_delay.take_if(|(name, _)| writes_to(name));
        if let Some((_, time)) = delay {
            sleep(time).await;
        }
        let fate = if is_of_jobs { self.state.lock().next_fate(&transaction) } else { Confirmed };
        if fate == RequestLost {
            return Err(StoreError::unconfirmed("the request was lost"));
        }
        match self.store.commit(transaction).await {
            _ if fate == AnswerLost => Err(StoreError::unconfirmed("the answer was lost")),
            Ok(revisions) => Ok(Outcome::Applied(revisions)),
            Err(StoreError::Conflict) => {
                self.state.lock().conflicts += usize::from(is_of_jobs);
                Ok(Outcome::Conflict)
            }
            Err(error) => Err(StoreError::unconfirmed(error)),
        }
    }
}

impl ProxyState {
    fn next_fate(&mut self, transaction: &Transaction) -> Fate {
        self.writes_max = self.writes_max.max(transaction.writes.len());
        if self.fates.is_empty() { Confirmed } else { self.fates.remove(0) }
    }
}

impl Backend for Proxy {
    fn id(&self) -> StoreId {
        self.store.id()
    }

    fn location(&self) -> String {
        format!("proxy of {}", self.store.location())
    }

    fn commit(&self, batch: Vec<Transaction>) -> BackendFuture<'_, Vec<Outcome>> {
        Box::pin(async move {
            self.check()?;
            let commits = batch.into_iter().map(|transaction| self.commit_one(transaction));
            join_all(commits).await.into_iter().collect()
        })
    }

    fn get<'a>(&'a self, space: &'a Space, key: &'a [u8]) -> BackendFuture<'a, Option<Entry>> {
        self.read(space, self.store.get(space, key), |entry| usize::from(entry.is_some())).boxed()
    }

    fn scan<'a>(&'a self, space: &'a Space, range: KeyRange, limit: usize) -> BackendFuture<'a, Vec<Entry>> {
        self.read(space, self.store.scan(space, range, limit), Vec::len).boxed()
    }

    fn read_feeds(&self, feeds: Vec<(Space, Revision)>, limit: usize) -> BackendFuture<'_, Vec<FeedPage>> {
        self.store.read_feeds(feeds, limit).boxed()
    }

    fn export(&self) -> BackendFuture<'_, Box<dyn Snapshot>> {
        self.store.export().boxed()
    }

    fn import(&self, snapshot: Box<dyn Snapshot>) -> BackendFuture<'_, ()> {
        self.store.import(snapshot).boxed()
    }

    fn is_shared(&self) -> bool {
        self.store.is_shared()
    }

    fn commits_in_parallel(&self) -> bool {
        true
    }

    fn announcements(&self) -> Announcements {
        self.announcements.clone()
    }
}
