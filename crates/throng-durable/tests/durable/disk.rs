//! A back end in memory whose commits can be held, refused, lost and applied late.

use std::{collections::VecDeque, sync::Arc, time::Duration};

use parking_lot::Mutex;
use throng::{
    Node,
    durable::{
        Backend, BackendFuture, KeyRange, MemoryBackend, Outcome, Space, Store, StoreError, Transaction,
    },
};
use throng_shard_tests::servers::bridge::{PROCESS_SPACES, Shards, is_of_process};
use throng_test_support::backend::{AnswerFuture, Hooks, Request, TestBackend};
use tokio::sync::watch;

#[derive(Clone, Debug)]
pub(crate) struct Disk {
    data: Arc<dyn Backend>,
    /// They replace the data if `THRONG_SHARDS` is set, and share the faults.
    shards: Option<Shards>,
    is_shard: bool,
    state: Arc<Mutex<DiskState>>,
    is_held: watch::Sender<bool>,
}

#[derive(Debug, Default)]
struct DiskState {
    faults: VecDeque<Fault>,
    is_full: bool,
    violation: Option<Violation>,
    late: Vec<(Arc<dyn Backend>, Vec<Transaction>)>,
    writes: usize,
    checks: usize,
    scanned: usize,
    scan_time: Duration,
}

/// What happens to the next batch with writes.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Fault {
    Refused,
    /// It is applied, and reported as unconfirmed.
    AnswerLost,
    /// It is reported as unconfirmed, and applied by [`Disk::apply_late`].
    Late,
}

/// A broken back end, for negative controls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Violation {
    NoCondition,
    NoCheck,
    /// Messages are removed in a commit of their own, before the changes of their handlers.
    SeparateRemoval,
}

impl Disk {
    /// Opens the store for the `Durable` of a name.
    pub(crate) async fn open(&self, node: &Node, name: &str) -> Store {
        let Some(shards) = &self.shards else { return Store::new(node, TestBackend::new(self.clone())) };
        let with_faults = |shard| {
            TestBackend::new(Disk { data: Arc::new(shard), shards: None, is_shard: true, ..self.clone() })
        };
        Box::pin(shards.open(node, name, with_faults)).await
    }

    pub(crate) fn violate(&self, violation: Violation) {
        self.state.lock().violation = Some(violation);
    }

    /// Batches with writes wait from now on.
    pub(crate) fn hold(&self) {
        self.is_held.send_replace(true);
    }

    pub(crate) fn release(&self) {
        self.is_held.send_replace(false);
    }

    pub(crate) fn fail_next(&self, fault: Fault) {
        self.state.lock().faults.push_back(fault);
    }

    pub(crate) fn set_scan_time(&self, time: Duration) {
        self.state.lock().scan_time = time;
    }

    pub(crate) fn set_full(&self, is_full: bool) {
        self.state.lock().is_full = is_full;
    }

    pub(crate) async fn apply_late(&self) {
        let late = std::mem::take(&mut self.state.lock().late);
        for (data, batch) in late {
            data.commit(batch).await.unwrap();
        }
    }

    /// The numbers of transactions with writes, and of checks.
    pub(crate) fn commits(&self) -> (usize, usize) {
        let state = self.state.lock();
        (state.writes, state.checks)
    }

    /// The number of entries that scans have returned.
    pub(crate) fn scanned(&self) -> usize {
        self.state.lock().scanned
    }

    /// The number of entries in each space.
    pub(crate) async fn entries(&self) -> Vec<(String, usize)> {
        if let Some(shards) = &self.shards {
            return entries_of_processes(shards).await;
        }
        let (mut snapshot, mut spaces) = (self.data.export().await.unwrap(), Vec::new());
        while let Some(page) = snapshot.next_page().await.unwrap() {
            spaces.push((page.space.name().to_owned(), page.changes.len()));
        }
        spaces
    }

    fn counted(&self, batch: &[Transaction]) -> usize {
        batch.iter().filter(|transaction| !self.is_shard || is_of_process(transaction)).count()
    }

    async fn write(&self, mut batch: Vec<Transaction>) -> Result<Vec<Outcome>, StoreError> {
        if self.state.lock().violation == Some(Violation::SeparateRemoval) {
            for transaction in &mut batch {
                let removals = transaction.writes.extract_if(1.., |write| write.value.is_none()).collect();
                transaction.conditions.truncate(1);
                self.data.commit(vec![Transaction { writes: removals, ..Transaction::new() }]).await?;
            }
        }
        self.is_held.subscribe().wait_for(|is_held| !is_held).await.unwrap();
        let fault = {
            let mut state = self.state.lock();
            state.writes += self.counted(&batch);
            if state.is_full { Some(Fault::Refused) } else { state.faults.pop_front() }
        };
        match fault {
            None => return self.data.commit(batch).await,
            Some(Fault::Refused) => return Err(StoreError::unavailable("no space left on device")),
            Some(Fault::AnswerLost) => drop(self.data.commit(batch).await?),
            Some(Fault::Late) => self.state.lock().late.push((self.data.clone(), batch)),
        }
        Err(StoreError::unconfirmed("the answer was lost"))
    }
}

impl Default for Disk {
    fn default() -> Disk {
        let (state, is_held) = Default::default();
        Disk {
            data: Arc::new(MemoryBackend::new()),
            shards: Shards::from_env(),
            is_shard: false,
            state,
            is_held,
        }
    }
}

impl Hooks for Disk {
    fn inner(&self) -> &dyn Backend {
        &*self.data
    }

    fn around<'a>(&'a self, request: Request<'a>, answer: AnswerFuture<'a>) -> AnswerFuture<'a> {
        if !matches!(request, Request::Scan(_) | Request::ScanReverse(_)) {
            return answer;
        }
        Box::pin(async move {
            let time = self.state.lock().scan_time;
            if !time.is_zero() {
                tokio::time::sleep(time).await;
            }
            let mut page = answer.await?;
            self.state.lock().scanned += page.entries().len();
            Ok(page)
        })
    }

    fn location(&self) -> String {
        format!("disk {}", self.id())
    }

    fn commit(&self, mut batch: Vec<Transaction>) -> BackendFuture<'_, Vec<Outcome>> {
        if self.is_shard && !batch.iter().any(is_of_process) {
            return self.data.commit(batch);
        }
        let (are_checks, mut state) = (batch[0].is_check(), self.state.lock());
        if state.violation == Some(if are_checks { Violation::NoCheck } else { Violation::NoCondition }) {
            for transaction in batch.iter_mut() {
                transaction.conditions.clear();
            }
        }
        if !are_checks {
            return Box::pin(self.write(batch));
        }
        state.checks += self.counted(&batch);
        self.data.commit(batch)
    }
}

async fn entries_of_processes(shards: &Shards) -> Vec<(String, usize)> {
    let mut spaces = Vec::new();
    for space in PROCESS_SPACES.map(Space::new) {
        let mut count = 0;
        for shard in &shards.bridges {
            count += shard.count(&space, KeyRange::prefix([]), 10_000).await.unwrap();
        }
        spaces.extend((count > 0).then(|| (space.name().to_owned(), count)));
    }
    spaces
}
