//! The nodes as the test sees them: sends them actions and calls, and follows their events.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
    convert::Infallible,
    time::Duration,
};

use serde::de::DeserializeOwned;
use serde_json::Value;
use throng_chaos::{
    RunId,
    durable::{
        CallFailure, CallId, JournalCall, JournalEvent, JournalKey, JournalReply, JournalRequest, NodeStatus,
        QueryCall, QueryReply,
        jobs::{JobCall, ProviderCall},
    },
};
use throng_test_support::HANG;
use tokio::{
    sync::{
        mpsc::{UnboundedReceiver, UnboundedSender},
        oneshot,
    },
    time::{Instant, sleep},
};

use super::{action::Action, bank::BankLedger, counts::Counts, plan::Plan};
use crate::schedule::{NodeId, name};

const POLL_PERIOD: Duration = Duration::from_millis(10);
const STATUS_PERIOD: Duration = Duration::from_millis(200);
/// A cluster has recovered when all nodes have reported its health for this time.
const HEALTHY_TIME: Duration = Duration::from_secs(1);

pub(super) type CallResult = Result<JournalReply, CallFailure>;

pub(super) struct Fleet<'a> {
    pub(super) plan: &'a Plan,
    pub(super) counts: RefCell<Counts>,
    pub(super) bank: RefCell<BankLedger>,
    pub(super) provider_calls: RefCell<Vec<ProviderCall>>,
    actions: UnboundedSender<(NodeId, Action)>,
    began: Instant,
    /// The current run of each node that runs.
    runs: RefCell<BTreeMap<NodeId, NodeRun>>,
    next_id: Cell<usize>,
}

#[derive(Default)]
pub(super) struct NodeRun {
    id: RunId,
    pub(super) has_started: bool,
    pub(super) status: Option<NodeStatus>,
    pub(super) is_paused: bool,
    pub(super) is_stopped: bool,
    pub(super) may_crash: bool,
    is_asked_for_status: bool,
    calls: BTreeMap<CallId, oneshot::Sender<CallResult>>,
    queries: BTreeMap<CallId, oneshot::Sender<QueryReply>>,
    json_calls: BTreeMap<CallId, oneshot::Sender<Result<Value, CallFailure>>>,
}

impl Fleet<'_> {
    pub(super) fn new(plan: &Plan, actions: UnboundedSender<(NodeId, Action)>) -> Fleet<'_> {
        let (counts, bank, runs, next_id) = Default::default();
        Fleet {
            plan,
            counts,
            bank,
            provider_calls: RefCell::default(),
            actions,
            began: Instant::now(),
            runs,
            next_id,
        }
    }

    pub(super) fn start(&self, node: NodeId) {
        let id = self.next_id();
        self.runs.borrow_mut().insert(node, NodeRun { id, ..NodeRun::default() });
        self.act(node, Action::Start(id));
    }

    pub(super) fn act(&self, node: NodeId, action: Action) {
        if !matches!(action, Action::Ask(_) | Action::SetLinks(_)) {
            self.note(&format!("{}: {action:?}", name(node)));
        }
        self.actions.send((node, action)).unwrap();
    }

    /// Calls a journal through a node. The outcome is in doubt if the node ends first.
    pub(super) async fn call(
        &self,
        node: NodeId,
        key: JournalKey,
        call: JournalCall,
        timeout: Duration,
    ) -> CallResult {
        self.call_with(node, |id| JournalRequest::Call(id, key, call, timeout)).await
    }

    /// Sends a request whose reply is that of a journal.
    pub(super) async fn call_with(
        &self,
        node: NodeId,
        request: impl FnOnce(CallId) -> JournalRequest,
    ) -> CallResult {
        let (id, (answer, answered)) = (self.next_id(), oneshot::channel());
        self.with_run(node, |run| run.calls.insert(id, answer));
        self.act(node, Action::Ask(request(id)));
        answered.await.unwrap_or_else(|_| Err(node_has_ended()))
    }

    pub(super) async fn query(&self, node: NodeId, call: QueryCall) -> QueryReply {
        let id = self.next_id();
        let (answer, answered) = oneshot::channel();
        self.with_run(node, |run| run.queries.insert(id, answer));
        self.act(node, Action::Ask(JournalRequest::Query(id, call)));
        answered.await.unwrap_or_else(|_| QueryReply::Failed("its node has ended".to_owned()))
    }

    pub(super) async fn call_jobs<T: DeserializeOwned>(
        &self,
        node: NodeId,
        call: JobCall,
    ) -> Result<T, CallFailure> {
        self.ask(node, |id| JournalRequest::Job(id, call)).await
    }

    /// Sends a request whose reply is JSON.
    pub(super) async fn ask<T: DeserializeOwned>(
        &self,
        node: NodeId,
        request: impl FnOnce(CallId) -> JournalRequest,
    ) -> Result<T, CallFailure> {
        let id = self.next_id();
        let (answer, answered) = oneshot::channel();
        self.with_run(node, |run| run.json_calls.insert(id, answer));
        self.act(node, Action::Ask(request(id)));
        let reply = answered.await.unwrap_or_else(|_| Err(node_has_ended()))?;
        Ok(serde_json::from_value(reply).unwrap())
    }

    /// Returns `None` if the node does not run.
    pub(super) fn with_run<T>(&self, node: NodeId, read: impl FnOnce(&mut NodeRun) -> T) -> Option<T> {
        self.runs.borrow_mut().get_mut(&node).map(read)
    }

    pub(super) fn is_running(&self, node: NodeId) -> bool {
        self.runs.borrow().contains_key(&node)
    }

    /// The nodes whose trees have started, also those that are paused or stop.
    pub(super) fn started(&self) -> Vec<NodeId> {
        self.runs.borrow().iter().filter(|(_, run)| run.has_started).map(|(node, _)| *node).collect()
    }

    /// The node that most nodes take for the leader.
    pub(super) fn leader(&self) -> Option<NodeId> {
        let runs = self.runs.borrow();
        let leaders = Vec::from_iter(runs.values().filter_map(|run| run.status.as_ref()?.leader.as_ref()));
        let votes = |node: &NodeId| leaders.iter().filter(|leader| ***leader == name(*node)).count();
        (0..self.plan.nodes).max_by_key(votes).filter(|node| votes(node) > 0)
    }

    /// Waits until all nodes are ready and connected, and all voters vote.
    pub(super) async fn until_healthy(&self) -> Result<(), String> {
        let mut since = Instant::now();
        self.until("all nodes are ready, and all voters vote", || {
            if !(0..self.plan.nodes).all(|node| self.is_healthy(node)) {
                since = Instant::now();
            }
            since.elapsed() >= HEALTHY_TIME
        })
        .await
    }

    pub(super) async fn until(&self, what: &str, mut condition: impl FnMut() -> bool) -> Result<(), String> {
        let began = Instant::now();
        while !condition() {
            if began.elapsed() > HANG {
                let runs = self.runs.borrow();
                let statuses =
                    runs.iter().map(|(node, run)| format!("\n  {}: {:?}", name(*node), run.status));
                return Err(format!("timed out waiting until {what}{}", String::from_iter(statuses)));
            }
            sleep(POLL_PERIOD).await;
        }
        Ok(())
    }

    pub(super) fn elapsed(&self) -> Duration {
        self.began.elapsed()
    }

    pub(super) fn note(&self, text: &str) {
        println!("{:>8.3?} {text}", self.elapsed());
    }

    pub(super) fn count(&self, group: &str, name: impl ToString) {
        self.counts.borrow_mut().add(group, name, 1);
    }

    /// Follows the events of the nodes. Returns only when a node ends although the test has not ended it.
    pub(super) async fn receive(&self, mut events: UnboundedReceiver<(RunId, JournalEvent)>) -> String {
        loop {
            let (id, event) = events.recv().await.expect("the cluster runs until it is dropped");
            // The processes of a simulated node can report after its crash.
            let node = self.runs.borrow().iter().find_map(|(node, run)| (run.id == id).then_some(*node));
            if let Some(Err(failure)) = node.map(|node| self.record(node, event)) {
                return failure;
            }
        }
    }

    pub(super) async fn poll_statuses(&self) -> Infallible {
        loop {
            sleep(STATUS_PERIOD).await;
            for node in self.started() {
                if self.with_run(node, |run| std::mem::replace(&mut run.is_asked_for_status, true))
                    == Some(false)
                {
                    self.act(node, Action::Ask(JournalRequest::Status));
                }
            }
        }
    }

    fn record(&self, node: NodeId, event: JournalEvent) -> Result<(), String> {
        let runs = &mut *self.runs.borrow_mut();
        let run = runs.get_mut(&node).unwrap();
        match event {
            JournalEvent::Started => run.has_started = true,
            JournalEvent::Answered(call, result) => drop(run.calls.remove(&call).unwrap().send(result)),
            JournalEvent::QueryAnswered(call, reply) => drop(run.queries.remove(&call).unwrap().send(reply)),
            JournalEvent::JsonAnswered(call, reply) => {
                drop(run.json_calls.remove(&call).unwrap().send(reply))
            }
            JournalEvent::ProviderCalled(call) => self.provider_calls.borrow_mut().push(call),
            JournalEvent::Status(status) => (run.status, run.is_asked_for_status) = (Some(status), false),
            JournalEvent::VoterChanged(change) => self.count("changes of voters", change),
            JournalEvent::Bank(event) => self.count("bank", self.bank.borrow_mut().record(node, event)),
            JournalEvent::Exited(result) => {
                self.bank.borrow_mut().record_end(node);
                self.note(&format!("{} has ended: {result:?}", name(node)));
                if !(run.may_crash || run.is_stopped && result.is_ok()) {
                    return Err(format!("{} has failed: {result:?}", name(node)));
                }
                runs.remove(&node);
            }
        }
        Ok(())
    }

    fn is_healthy(&self, node: NodeId) -> bool {
        self.runs.borrow().get(&node).and_then(|run| run.status.as_ref()).is_some_and(|status| {
            status.failing_checks.is_empty()
                && status.warning.is_none()
                && (status.peers == self.plan.nodes - 1 || !self.plan.settings.has_cluster())
                && status.voting.len() == self.plan.settings.voters.len()
        })
    }

    fn next_id(&self) -> usize {
        self.next_id.replace(self.next_id.get() + 1)
    }
}

fn node_has_ended() -> CallFailure {
    CallFailure { is_in_doubt: true, text: "its node has ended".to_owned() }
}
