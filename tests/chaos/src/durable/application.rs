//! The journals of a node, and its answers to requests.

use std::{fmt, sync::Arc, time::Duration};

use serde::{Deserialize, Serialize};
use throng::{
    CallError, Exit,
    durable::{Store, StoreError, VoterRole},
    prelude::*,
    raft::RaftOptions,
    readiness,
    telemetry::{self, events::STORE_VOTERS_CHANGED},
};
use throng_cluster::Cluster;

use super::{
    bank::{Bank, BankSettings},
    jobs::JobSettings,
    journal::{DurableJournalClient, Journal},
    member::Member,
    protocol::{
        CallFailure, JournalCall, JournalEvent, JournalKey, JournalReply, JournalRequest, NodeStatus,
    },
    queries::{JOURNALS, MEMBERS},
    shards::ShardSettings,
};

pub(super) type Report = Arc<dyn Fn(JournalEvent) + Send + Sync>;

/// What all nodes of a cluster have in common.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct JournalSettings {
    /// The names of the voters. There are none if the store is in PostgreSQL.
    pub voters: Vec<String>,
    /// A voter that has missed more of the log gets a snapshot.
    pub log_bytes_max: u64,
    /// The idle time after which a journal's process ends.
    pub passivate_after: Duration,
    /// The bank, if the nodes have one.
    pub bank: Option<BankSettings>,
    /// The jobs that the nodes run in place of the journals.
    pub jobs: Option<JobSettings>,
    /// The further shards of the store. With them, the nodes run accounts in place of the journals.
    /// With trips too, they run [all workloads](super::CombinedNode).
    pub shards: Option<ShardSettings>,
    /// Whether the nodes also run the processes that [spikes](super::Spikes) call.
    pub has_spikes: bool,
}

impl JournalSettings {
    /// Whether the nodes connect to each other. Nodes that only run jobs on PostgreSQL do not.
    pub fn has_cluster(&self) -> bool {
        self.jobs.is_none() || self.shards.is_some() || !self.voters.is_empty()
    }

    /// The options of the store.
    pub fn raft_options(&self) -> RaftOptions {
        let mut options = RaftOptions::default().with(|options| options.log_bytes_max = self.log_bytes_max);
        // With all workloads, slow nodes miss heartbeats, and each needless election sets a move back.
        if self.jobs.is_some() && self.shards.is_some() {
            options.election_timeout *= 2;
        }
        options
    }

    /// The journals of a node.
    pub fn durable(&self, cluster: &Cluster, store: &Store) -> Durable<Journal> {
        Durable::new(JOURNALS, store).passivate_after(self.passivate_after).distributed(cluster)
    }

    /// The members of a node.
    pub fn members(&self, cluster: &Cluster, store: &Store) -> Durable<Member> {
        Durable::new(MEMBERS, store).passivate_after(self.passivate_after).distributed(cluster)
    }
}

/// What runs on each node. Cloning gives another handle.
#[derive(Clone)]
pub struct Journals {
    node: Node,
    cluster: Cluster,
    pub(super) store: Store,
    durable: Durable<Journal>,
    members: Durable<Member>,
    report: Report,
}

impl Journals {
    /// Creates the application of one run of a node. `report` gets its events.
    pub fn new(
        node: &Node,
        cluster: &Cluster,
        store: &Store,
        durable: Durable<Journal>,
        members: Durable<Member>,
        report: impl Fn(JournalEvent) + Send + Sync + 'static,
    ) -> Journals {
        let (node, cluster, store) = (node.clone(), cluster.clone(), store.clone());
        Journals { node, cluster, store, durable, members, report: Arc::new(report) }
    }

    /// Adds the store, the processes and the bank to a supervisor, which has to start them after the cluster.
    pub fn add_to(
        &self,
        supervisor: ChildSpec<Supervisor>,
        bank: Option<BankSettings>,
    ) -> ChildSpec<Supervisor> {
        let supervisor = self.add_processes(supervisor.child(&self.store), bank);
        supervisor.child(StartReporter::child(self.report.clone()))
    }

    pub(super) fn add_processes(
        &self,
        supervisor: ChildSpec<Supervisor>,
        bank: Option<BankSettings>,
    ) -> ChildSpec<Supervisor> {
        let mut supervisor = supervisor.child(&self.durable).child(&self.members);
        if let Some(settings) = bank {
            supervisor =
                Bank::new(&self.store, settings, self.report.clone()).add_to(supervisor, &self.cluster);
        }
        supervisor
    }

    /// Answers a request in a process of the node, so that the answer pauses and ends with the node.
    pub fn handle(&self, request: JournalRequest) {
        let journals = self.clone();
        self.node.spawn(async move |_| {
            (journals.report)(match request {
                JournalRequest::Call(id, key, call, timeout) => {
                    JournalEvent::Answered(id, journals.call(key, call, timeout).await.map_err(classify))
                }
                JournalRequest::Query(id, call) => {
                    let reply = call.answer(&journals.store, &journals.durable, &journals.members);
                    JournalEvent::QueryAnswered(id, Box::pin(reply).await)
                }
                JournalRequest::Status => {
                    JournalEvent::Status(status(&journals.store, Some(&journals.cluster)))
                }
                _ => unreachable!("it has only journals"),
            });
        });
    }

    async fn call(
        &self,
        key: JournalKey,
        call: JournalCall,
        timeout: Duration,
    ) -> Result<JournalReply, CallError> {
        let journal = self.durable.via(key);
        match call {
            JournalCall::Append(append) => journal.write(append).timeout(timeout).await,
            JournalCall::AppendOnce(append) => {
                journal.write(append).idempotency_key(append.write.to_string()).timeout(timeout).await
            }
            JournalCall::Read => journal.read().timeout(timeout).await,
            JournalCall::ReadAll => journal.read_all().timeout(timeout).await,
        }
    }
}

impl fmt::Debug for Journals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Journals").field("node", &self.node.name()).finish_non_exhaustive()
    }
}

/// Reports the changes of voters on all nodes of this program.
///
/// # Panics
///
/// If it is called twice.
pub fn report_voter_changes(report: impl Fn(JournalEvent) + Send + Sync + 'static) {
    telemetry::attach("chaos", &[&STORE_VOTERS_CHANGED], move |event| {
        report(JournalEvent::VoterChanged(event.text("change", 64).unwrap_or_default()));
    })
    .expect("a program has one handler");
}

pub(super) fn status(store: &Store, cluster: Option<&Cluster>) -> NodeStatus {
    let replication = store.replication().unwrap_or_default();
    let voters = replication.voters.into_iter();
    let voting = voters.filter(|voter| matches!(voter.role, VoterRole::Leader | VoterRole::Follower));
    let shard_outage = store.sharding().ok().and_then(|sharding| sharding.outages().pop());
    let outage = store.outage().or(shard_outage.map(|(_, outage)| outage));
    NodeStatus {
        peers: cluster.map_or(0, |cluster| cluster.nodes().len()),
        failing_checks: readiness::failing(store.node()),
        leader: replication.leader,
        term: replication.term,
        knows_mirrors: true,
        voting: voting.map(|voter| voter.name).collect(),
        warning: replication.warning.or(outage.map(|outage| outage.to_string())),
    }
}

/// Takes each error at its word that says "not applied".
pub(super) fn classify(error: CallError) -> CallFailure {
    let is_in_doubt = match &error {
        CallError::NoProcess { .. } | CallError::Overloaded { .. } | CallError::NotAccepted { .. } => false,
        CallError::Exited { reason: Exit::Error(cause), .. } => {
            !matches!(cause.downcast_ref(), Some(StoreError::Unavailable(_)))
        }
        _ => true,
    };
    CallFailure { is_in_doubt, text: error.to_string() }
}

/// The last child of the tree.
pub(super) struct StartReporter;

impl GenServer for StartReporter {
    type Args = Report;

    async fn init(report: Report, _: &mut Ctx<Self>) -> Init<Self> {
        report(JournalEvent::Started);
        Ok(StartReporter)
    }
}
