//! The way from a node to its store, which a test can cut, slow down and break.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
    time::Duration,
};

use futures_util::future::join_all;
use throng_durable::{Backend, BackendFuture, Outcome, Space, Store, StoreError, Transaction};
use throng_runtime::Node;
use tokio::{sync::oneshot, time::sleep};

use super::{AnswerFuture, Hooks, Request, StoreBackend, TestBackend};

/// Delays, cuts, holds and counts the requests to a store.
///
/// It passes no announcements on, so the tables behind it are stale for up to a second.
#[derive(Clone, Debug)]
pub struct Link {
    store: StoreBackend,
    faults: Arc<Mutex<Faults>>,
    traffic: Arc<Mutex<BTreeMap<(Operation, String), Traffic>>>,
}

/// What a [`Link`] counts and holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Operation {
    /// The read of one key.
    Get,
    /// A scan in either direction, or a count.
    Scan,
    /// The write of one key.
    Write,
}

/// The operations of one kind in one space.
#[derive(Debug, Default)]
struct Traffic {
    count: usize,
    hold: Option<oneshot::Sender<Held>>,
}

/// An operation that waits until this value is dropped.
#[derive(Debug)]
pub struct Held {
    _release: oneshot::Sender<()>,
}

/// The faults of a [`Link`].
#[derive(Clone, Copy, Debug, Default)]
pub struct Faults {
    /// All requests fail at once.
    pub is_cut: bool,
    /// The time of each request, and of each answer.
    pub delay: Duration,
    /// The next commit that writes to the space of this name is applied, and reported as unconfirmed.
    pub loses_answer_in: Option<&'static str>,
    /// Commits that write to the space of this name take a minute.
    pub blocks_writes_to: Option<&'static str>,
    /// After this number of commits all further commits fail, as if the node had crashed.
    pub commits_left: Option<u32>,
    /// The store claims to belong to one program, so each node runs its own copy of a singleton.
    pub takes_no_leases: bool,
    /// A planted fault, for a negative control.
    pub rewrite: Option<fn(&mut Transaction)>,
}

impl Link {
    /// Returns the link, and the store at its end.
    pub fn to(store: &Store, node: &Node) -> (Link, Store) {
        let link =
            Link { store: StoreBackend(store.clone()), faults: Arc::default(), traffic: Arc::default() };
        (link.clone(), Store::new(node, TestBackend::new(link)))
    }

    /// Changes the faults.
    pub fn set(&self, change: impl FnOnce(&mut Faults)) {
        change(&mut self.faults.lock().unwrap());
    }

    /// Holds the next such operation: a write before its commit, and a read before its answer. The future
    /// resolves when the operation has arrived. Later commits of the link's store wait behind a held write.
    pub fn hold(&self, operation: Operation, space: &str) -> impl Future<Output = Held> + use<> {
        let (hold, held) = oneshot::channel();
        self.traffic.lock().unwrap().entry((operation, space.to_owned())).or_default().hold = Some(hold);
        async { held.await.unwrap() }
    }

    /// The number of such operations so far.
    pub fn operations(&self, operation: Operation, space: &str) -> usize {
        self.traffic.lock().unwrap().get(&(operation, space.to_owned())).map_or(0, |traffic| traffic.count)
    }

    async fn arrive(&self, operation: Operation, space: &Space) {
        let hold = {
            let mut all = self.traffic.lock().unwrap();
            let traffic = all.entry((operation, space.name().to_owned())).or_default();
            traffic.count += 1;
            traffic.hold.take()
        };
        if let Some(hold) = hold {
            let (_release, released) = oneshot::channel();
            drop(hold.send(Held { _release }));
            let _ = released.await;
        }
    }

    async fn commit_one(&self, mut transaction: Transaction) -> Result<Outcome, StoreError> {
        if let Some(left) = &mut self.faults.lock().unwrap().commits_left {
            *left = left.checked_sub(1).ok_or_else(|| StoreError::unavailable("the node has crashed"))?;
        }
        for write in &transaction.writes {
            self.arrive(Operation::Write, &write.space).await;
        }
        let blocked = self.faults.lock().unwrap().blocks_writes_to;
        if transaction.writes.iter().any(|write| Some(write.space.name()) == blocked) {
            sleep(Duration::from_secs(60)).await;
        }
        let is_lost = {
            let faults = &mut *self.faults.lock().unwrap();
            if let Some(rewrite) = faults.rewrite {
                rewrite(&mut transaction);
            }
            faults
                .loses_answer_in
                .take_if(|name| transaction.writes.iter().any(|write| write.space.name() == *name))
        };
        match self.store.commit_one(transaction).await? {
            Outcome::Applied(_) if is_lost.is_some() => Err(StoreError::unconfirmed("the answer was lost")),
            outcome => Ok(outcome),
        }
    }
}

impl Hooks for Link {
    fn inner(&self) -> &dyn Backend {
        &self.store
    }

    fn around<'a>(&'a self, request: Request<'a>, answer: AnswerFuture<'a>) -> AnswerFuture<'a> {
        let Faults { is_cut, delay, .. } = *self.faults.lock().unwrap();
        Box::pin(async move {
            if is_cut {
                return Err(StoreError::unavailable("the link is cut"));
            }
            sleep(delay).await;
            let answer = answer.await;
            match request {
                Request::Get(space, _) => self.arrive(Operation::Get, space).await,
                Request::Scan(space) | Request::ScanReverse(space) | Request::Count(space) => {
                    self.arrive(Operation::Scan, space).await;
                }
                _ => {}
            }
            sleep(delay).await;
            answer
        })
    }

    fn is_shared(&self) -> bool {
        !self.faults.lock().unwrap().takes_no_leases
    }

    fn location(&self) -> String {
        format!("link to {}", self.store.location())
    }

    fn commit(&self, batch: Vec<Transaction>) -> BackendFuture<'_, Vec<Outcome>> {
        Box::pin(async move {
            let commits = batch.into_iter().map(|transaction| self.commit_one(transaction));
            join_all(commits).await.into_iter().collect()
        })
    }

    fn commits_in_parallel(&self) -> bool {
        true
    }
}

/// A planted fault: the repairs of indexes write without conditions. Only they write a list without a record.
pub fn drop_conditions_of_repairs(transaction: &mut Transaction) {
    let writes_to = |name| transaction.writes.iter().any(|write| write.space.name() == name);
    if writes_to("throng.lists") && !writes_to("throng.processes") {
        transaction.conditions.clear();
    }
}
