//! One node's access to a shared store in memory. It can be slow, cut off, or broken for a negative control.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

use throng::durable::{Backend, BackendFuture, MemoryBackend, Outcome, StoreError, StoreId, Transaction};
use throng_test_support::backend::{AnswerFuture, Hooks, Request, TestBackend};
use tokio::time::{Instant, sleep};

use crate::servers::bridge::is_of_process;

pub const MISSING: &str = "no majority: the voters x and y are missing";
/// Operations wait for the end of an outage, as those of a replicated store do, and fail when it has lasted
/// this long.
const OUTAGE_WAIT: Duration = Duration::from_secs(3);
const STEP: Duration = Duration::from_millis(1);

#[derive(Clone, Debug)]
pub struct Access {
    data: Arc<dyn Backend>,
    /// Whether only the commits of processes are held and counted.
    is_shard: bool,
    state: Arc<Mutex<AccessState>>,
}

#[derive(Debug, Default)]
pub struct AccessState {
    pub outage_since: Option<Instant>,
    /// While it is set, writes wait in `held`.
    pub holds_writes: bool,
    /// While it is set, writes are applied and not answered.
    pub holds_answers: bool,
    pub is_full: bool,
    pub shortage: Option<StoreError>,
    /// How long a scan takes, by the name of its space.
    pub scan_delays: BTreeMap<&'static str, Duration>,
    pub hides_id: bool,
    pub violation: Option<Violation>,
    pub held: Vec<(Arc<dyn Backend>, Vec<Transaction>)>,
    pub applied: usize,
    pub conflicts: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Violation {
    NoCondition,
    NoCheck,
}

impl Access {
    pub fn new(data: &MemoryBackend, violation: Option<Violation>) -> Access {
        Access {
            data: Arc::new(data.clone()),
            is_shard: false,
            state: Arc::new(Mutex::new(AccessState { violation, ..AccessState::default() })),
        }
    }

    /// The back end for a store.
    pub fn backend(&self) -> TestBackend {
        TestBackend::new(self.clone())
    }

    /// An access with the same faults to one shard of a store.
    pub fn to_shard(&self, shard: impl Backend) -> TestBackend {
        TestBackend::new(Access { data: Arc::new(shard), is_shard: true, state: self.state.clone() })
    }

    pub fn state(&self) -> MutexGuard<'_, AccessState> {
        self.state.lock().unwrap()
    }

    pub fn set_outage(&self, has_outage: bool) {
        self.state().outage_since = has_outage.then(Instant::now);
    }

    /// Applies the writes of a node that has ended while they were held.
    pub async fn apply_held(&self) {
        let held = std::mem::take(&mut self.state().held);
        for (data, batch) in held {
            data.commit(batch).await.unwrap();
        }
    }

    async fn reach(&self) -> Result<(), StoreError> {
        loop {
            sleep(STEP).await;
            match self.state().outage_since {
                None => return Ok(()),
                Some(since) if since.elapsed() >= OUTAGE_WAIT => {
                    return Err(StoreError::unavailable(MISSING));
                }
                Some(_) => {}
            }
        }
    }

    async fn write(&self, batch: Vec<Transaction>) -> Result<Vec<Outcome>, StoreError> {
        if self.state().is_full {
            return Err(StoreError::unavailable("no space left on device"));
        }
        self.state().held = vec![(self.data.clone(), batch.clone())];
        while self.state().holds_writes {
            sleep(STEP).await;
        }
        self.state().held.clear();
        let outcomes = self.data.commit(batch).await?;
        let conflicts = outcomes.iter().filter(|outcome| **outcome == Outcome::Conflict).count();
        self.state().conflicts += conflicts;
        self.state().applied += outcomes.len() - conflicts;
        while self.state().holds_answers {
            sleep(STEP).await;
        }
        Ok(outcomes)
    }
}

impl Hooks for Access {
    fn inner(&self) -> &dyn Backend {
        &*self.data
    }

    fn around<'a>(&'a self, request: Request<'a>, answer: AnswerFuture<'a>) -> AnswerFuture<'a> {
        Box::pin(async move {
            match request {
                Request::Scan(space) => {
                    let delay = self.state().scan_delays.get(space.name()).copied();
                    if let Some(delay) = delay {
                        sleep(delay).await;
                    }
                    self.reach().await?;
                }
                Request::Get(..) | Request::ScanReverse(_) | Request::Count(_) => self.reach().await?,
                _ => {}
            }
            answer.await
        })
    }

    fn id(&self) -> StoreId {
        if self.state().hides_id { StoreId(0) } else { self.data.id() }
    }

    fn location(&self) -> String {
        "shared".to_owned()
    }

    fn commit(&self, mut batch: Vec<Transaction>) -> BackendFuture<'_, Vec<Outcome>> {
        let are_checks = batch[0].is_check();
        let is_exempt = self.is_shard && !batch.iter().any(is_of_process);
        if !is_exempt
            && self.state().violation
                == Some(if are_checks { Violation::NoCheck } else { Violation::NoCondition })
        {
            for transaction in batch.iter_mut() {
                transaction.conditions.clear();
            }
        }
        Box::pin(async move {
            self.reach().await?;
            if are_checks || is_exempt { self.data.commit(batch).await } else { self.write(batch).await }
        })
    }

    fn shortage(&self) -> Option<StoreError> {
        self.state().shortage.clone()
    }

    fn outage(&self) -> Option<StoreError> {
        self.state().outage_since.map(|_| StoreError::unavailable(MISSING))
    }
}
