//! A back end in front of a store, which passes hints on, counts reads, and fails on request.

use throng::durable::{Announcements, Backend, BackendFuture, Outcome, Transaction};
use throng_test_support::backend::{AnswerFuture, Hooks, Request, StoreBackend};

use super::*;

#[derive(Debug)]
pub(crate) struct Proxy {
    pub(crate) store: StoreBackend,
    pub(crate) announcements: Announcements,
    pub(crate) state: Arc<Mutex<ProxyState>>,
}

#[derive(Debug, Default)]
pub(crate) struct ProxyState {
    pub(crate) is_cut: bool,
    /// A planted fault: commits lose their conditions.
    pub(crate) drops_conditions: bool,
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
    /// A planted fault: it is confirmed, but only its last write is applied. To a dispatcher, that is the
    /// same as going on after a lost request.
    FalselyConfirmed,
}

impl Proxy {
    fn check(&self) -> Result<(), StoreError> {
        if self.state.lock().is_cut { Err(StoreError::unavailable("the link is cut")) } else { Ok(()) }
    }

    async fn commit_one(&self, mut transaction: Transaction) -> Result<Outcome, StoreError> {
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
        if is_of_jobs && self.state.lock().drops_conditions {
            transaction.conditions.clear();
        }
        let is_round = transaction.writes.last().is_some_and(|last| last.space.name() == QUEUES);
        let lost_writes = if fate == FalselyConfirmed && is_round { transaction.writes.len() - 1 } else { 0 };
        transaction.writes.drain(..lost_writes);
        match self.store.commit_one(transaction).await {
            Ok(Outcome::Applied(revisions)) if lost_writes > 0 => {
                Ok(Outcome::Applied(vec![revisions[0]; lost_writes + 1]))
            }
            _ if fate == AnswerLost => Err(StoreError::unconfirmed("the answer was lost")),
            Ok(Outcome::Conflict) => {
                self.state.lock().conflicts += usize::from(is_of_jobs);
                Ok(Outcome::Conflict)
            }
            result => result,
        }
    }
}

impl ProxyState {
    fn next_fate(&mut self, transaction: &Transaction) -> Fate {
        self.writes_max = self.writes_max.max(transaction.writes.len());
        if self.fates.is_empty() { Confirmed } else { self.fates.remove(0) }
    }
}

impl Hooks for Proxy {
    fn inner(&self) -> &dyn Backend {
        &self.store
    }

    fn around<'a>(&'a self, request: Request<'a>, answer: AnswerFuture<'a>) -> AnswerFuture<'a> {
        let (Request::Get(space, _) | Request::Scan(space)) = request else { return answer };
        Box::pin(async move {
            self.check()?;
            let mut answer = answer.await?;
            if space.name().starts_with(SPACES) {
                self.state.lock().reads += 1 + answer.entries().len();
            }
            let delay = self.state.lock().read_delay.filter(|(name, _)| *name == space.name());
            if let Some((_, time)) = delay {
                sleep(time).await;
            }
            Ok(answer)
        })
    }

    fn has_only_scans(&self) -> bool {
        true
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

    fn is_shared(&self) -> bool {
        self.store.0.is_shared()
    }

    fn commits_in_parallel(&self) -> bool {
        true
    }

    fn announcements(&self) -> Announcements {
        self.announcements.clone()
    }
}
