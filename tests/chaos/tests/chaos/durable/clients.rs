//! Reads and writes journals through all nodes, and records the history.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
    time::Duration,
};

use futures_util::{StreamExt, stream::FuturesUnordered};
use throng_chaos::durable::{Append, CallId, FollowUp, JournalCall, JournalKey, JournalRequest};
use throng_test_support::Rng;
use tokio::time::{Instant, interval, sleep};

use super::{
    fleet::{CallResult, Fleet},
    history::{History, OperationId},
};
use crate::schedule::{NodeId, name};

pub(super) const JOURNALS: usize = 8;
/// The default of the product.
pub(super) const CALL_TIMEOUT: Duration = Duration::from_secs(5);
const TICK: Duration = Duration::from_millis(4);
/// Limits the concurrent operations of a journal, and with them the time of the checker.
const OPEN_WRITES_MAX: usize = 2;
const OPEN_READS_MAX: usize = 1;
/// Limits the operations of a node, so that they leave time for a rebalance on a slow machine.
const OPEN_WITH_SHARDS_MAX: usize = 3;
/// The same limit for a node with all workloads.
const OPEN_WITH_ALL_MAX: usize = 1;
/// A client repeats a failed call with an idempotency key up to this number of times.
const REPEATS_MAX: usize = 3;

pub(super) struct Clients<'a> {
    fleet: &'a Fleet<'a>,
    request: fn(CallId, JournalKey, JournalCall, Duration) -> JournalRequest,
    pub(super) history: RefCell<History>,
    pub(super) timeout: Cell<Duration>,
    /// For each node whose calls may fail, until when. Calls through the others must succeed.
    pub(super) excused_until: RefCell<BTreeMap<NodeId, Duration>>,
    pub(super) unexcused_failures: RefCell<Vec<String>>,
    pub(super) should_stop: Cell<bool>,
    rush_until: Cell<Instant>,
    /// The nodes to [probe](Self::probe) in the next tick.
    probes: RefCell<Vec<NodeId>>,
    rng: RefCell<Rng>,
    /// The open operations by node, by journal, and by whether they read.
    open: RefCell<BTreeMap<(NodeId, JournalKey, bool), usize>>,
}

#[derive(Clone, Copy, PartialEq)]
enum Purpose {
    Load,
    /// A read that may exceed the limit of open reads by one.
    Probe,
}

impl<'a> Clients<'a> {
    pub(super) fn new(fleet: &'a Fleet<'a>, timeout: Duration) -> Clients<'a> {
        let (history, excused_until, unexcused_failures, should_stop, probes, open) = Default::default();
        let (rng, rush_until) = (RefCell::new(Rng::from(!fleet.plan.seed)), Cell::new(Instant::now()));
        let timeout = Cell::new(timeout);
        Clients {
            fleet,
            request: JournalRequest::Call,
            history,
            timeout,
            excused_until,
            unexcused_failures,
            should_stop,
            rush_until,
            probes,
            rng,
            open,
        }
    }

    /// Calls the sharded accounts. A node that has only accounts takes the calls of journals for them.
    pub(super) fn of_accounts(fleet: &'a Fleet<'a>, timeout: Duration) -> Clients<'a> {
        let mut clients = Clients::new(fleet, timeout);
        if fleet.plan.settings.jobs.is_some() {
            clients.request = JournalRequest::Account;
        }
        clients
    }

    /// Begins an operation in one of this number of ticks, until it should stop. Then it awaits the open
    /// operations.
    pub(super) async fn run(&self, period: u64) {
        let (mut operations, mut ticks) = (FuturesUnordered::new(), interval(TICK));
        while !self.should_stop.get() {
            tokio::select! {
                biased;
                Some(()) = operations.next() => {}
                _ = ticks.tick() => operations.extend(self.due(period).into_iter().map(|due| self.operate(due))),
            }
        }
        operations.collect::<()>().await;
    }

    /// Ends [`run`](Self::run) when each kind of operation has been acknowledged.
    pub(super) async fn stop_after_each_kind(&self) -> Result<(), String> {
        let has_each_kind = || self.history.borrow().has_each_kind();
        self.fleet.until("each kind of operation is acknowledged", has_each_kind).await?;
        self.should_stop.set(true);
        Ok(())
    }

    /// Makes a call without recording it.
    pub(super) async fn send(
        &self,
        node: NodeId,
        key: JournalKey,
        call: JournalCall,
        timeout: Duration,
    ) -> CallResult {
        self.fleet.call_with(node, |id| (self.request)(id, key, call, timeout)).await
    }

    /// Begins an operation in each tick, so that a fault that follows at once meets calls in flight.
    pub(super) async fn rush(&self) {
        self.rush_until.set(Instant::now() + 25 * TICK);
        sleep(20 * TICK).await;
    }

    /// Reads all journals, and then calls them at random, through a node that is about to return. Its stale
    /// processes get these calls after their successors have acknowledged writes. Calls from the beginning of
    /// its absence may see the old state.
    pub(super) async fn probe(&self, node: NodeId) {
        self.probes.borrow_mut().push(node);
        sleep(2 * TICK).await;
    }

    /// The operations of one tick.
    fn due(&self, period: u64) -> Vec<(NodeId, JournalKey, Purpose)> {
        let mut due = Vec::new();
        for node in self.probes.take().into_iter().filter(|node| self.fleet.started().contains(node)) {
            let all = |purpose| (0..JOURNALS).map(move |key| (node, key, purpose));
            due.extend(all(Purpose::Probe).chain(all(Purpose::Load)));
        }
        if Instant::now() < self.rush_until.get() || self.rng.borrow_mut().one_in(period) {
            // The first journals get most calls, so that their commits have several. The last ones are
            // passivated.
            let busiest = self.rng.borrow_mut().one_of([2, JOURNALS]);
            let key = self.rng.borrow_mut().below(busiest);
            let node = self.pick_node(None).filter(|node| self.has_room(*node));
            due.extend(node.map(|node| (node, key, Purpose::Load)));
        }
        due
    }

    fn has_room(&self, node: NodeId) -> bool {
        let open = self.open.borrow();
        let of_node = open.iter().filter(|((own, ..), _)| *own == node).map(|(_, count)| count);
        let settings = &self.fleet.plan.settings;
        let open_max = if settings.jobs.is_some() { OPEN_WITH_ALL_MAX } else { OPEN_WITH_SHARDS_MAX };
        settings.shards.is_none() || of_node.sum::<usize>() < open_max
    }

    async fn operate(&self, (node, key, purpose): (NodeId, JournalKey, Purpose)) {
        let call = if purpose == Purpose::Probe { JournalCall::Read } else { self.pick_call() };
        let is_read = matches!(call, JournalCall::Read);
        let limit =
            if is_read { OPEN_READS_MAX } else { OPEN_WRITES_MAX } + usize::from(purpose == Purpose::Probe);
        let slot = (node, key, is_read);
        if *self.open.borrow_mut().entry(slot).or_default() >= limit {
            return;
        }
        *self.open.borrow_mut().entry(slot).or_default() += 1;
        let id = self.history.borrow_mut().begin(key, call, self.fleet.elapsed());
        match call {
            JournalCall::AppendOnce(_) => self.call_with_repeats(id, node).await,
            _ => _ = self.call(id, node).await,
        }
        *self.open.borrow_mut().entry(slot).or_default() -= 1;
    }

    /// Repeats a call on other nodes: while it is in flight, until it succeeds, and after it has succeeded.
    async fn call_with_repeats(&self, id: OperationId, mut node: NodeId) {
        let (is_impatient, wait_ms, mut successes_left) = {
            let rng = &mut *self.rng.borrow_mut();
            (rng.one_in(3), rng.one_of([0, 2, 10, 500]), rng.one_of([1, 1, 2]))
        };
        let first_node = node;
        let impatient = async {
            sleep(Duration::from_millis(wait_ms)).await;
            if let Some(other) = self.pick_node(Some(first_node)).filter(|_| is_impatient) {
                self.call(id, other).await;
            }
        };
        let patient = async {
            for _ in 0..=REPEATS_MAX {
                successes_left -= usize::from(self.call(id, node).await);
                let Some(other) = self.pick_node(Some(node)).filter(|_| successes_left > 0) else { return };
                node = other;
            }
        };
        tokio::join!(patient, impatient);
    }

    /// Returns whether the call has succeeded.
    async fn call(&self, id: OperationId, node: NodeId) -> bool {
        let ((key, call), began) = (self.history.borrow().call_of(id), self.fleet.elapsed());
        let result = self.send(node, key, call, self.timeout.get()).await;
        if let Err(failure) = &result
            && self.excused_until.borrow().get(&node).is_none_or(|until| *until < began)
        {
            let text = format!("at {began:.3?}, {call:?} through {}: {}", name(node), failure.text);
            self.unexcused_failures.borrow_mut().push(text);
        }
        let is_ok = result.is_ok();
        self.history.borrow_mut().record(id, node, result, self.fleet.elapsed());
        is_ok
    }

    /// A paused node gets only its probe: earlier writes would end its stale processes before they could
    /// answer a read.
    fn pick_node(&self, except: Option<NodeId>) -> Option<NodeId> {
        let mut nodes = self.fleet.started();
        nodes.retain(|node| {
            Some(*node) != except && self.fleet.with_run(*node, |run| run.is_paused) == Some(false)
        });
        self.rng.borrow_mut().pick(&nodes).copied()
    }

    fn pick_call(&self) -> JournalCall {
        let rng = &mut *self.rng.borrow_mut();
        let timer = FollowUp::Timer(Duration::from_millis(rng.one_of([0, 50, 700, 4_000])));
        let post = FollowUp::Post(rng.below(JOURNALS));
        let further_post = self.fleet.plan.settings.shards.is_some().then_some(post);
        let follow_up = rng.one_of([None, None, further_post, further_post, Some(timer), Some(post)]);
        let append =
            Append { write: self.history.borrow().next_id(), is_conditional: rng.one_in(4), follow_up };
        let (plain, once, read) =
            (JournalCall::Append(append), JournalCall::AppendOnce(append), JournalCall::Read);
        rng.one_of([plain, plain, once, read, read])
    }
}
