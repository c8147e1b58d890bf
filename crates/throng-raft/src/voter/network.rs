//! Sends openraft's requests over the links. Votes and heartbeats are urgent, and entries a stream (U33).

use std::{
    io,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use openraft::{
    RaftNetworkFactory, RaftNetworkV2,
    async_runtime::WatchReceiver,
    errors::{RPCError, ReplicationClosed, StreamingError, Unreachable},
    network::RPCOption,
    raft::{
        AppendEntriesRequest, AppendError, SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse,
        VoteRequest, VoteResponse,
    },
    type_config::alias::WatchReceiverOf,
};
use throng_cluster::__private::Lane;
use throng_durable::StoreId;
use tokio::time::{Instant, timeout};

use super::{confirmed, snapshots::Transfers};
use crate::{
    client::lanes,
    format::{self, AppendResult, Consensus, Message, Reply},
    member::Member,
    storage::{Raft, Snapshot, SnapshotData},
    types::{LogId, Metrics, Types, Vote, VoterId},
};

/// openraft's own limit for entries is one heartbeat, in which a large entry or a slow disk would never
/// succeed. The installation of a snapshot verifies its file, and gets a further second for each part.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// The answer to a vote or to an empty append may wait for a sync.
const URGENT_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Clone)]
pub(super) struct Network {
    pub(super) member: Arc<Member>,
    store: StoreId,
    pub(super) transfers: Transfers,
    /// The entries before this index are to be purged.
    kept_from: Arc<AtomicU64>,
    metrics: Arc<OnceLock<WatchReceiverOf<Types, Metrics>>>,
    /// When this voter was first asked for its vote, or stood itself.
    first_election: Arc<OnceLock<Instant>>,
}

/// The connection to one voter or learner.
pub(super) struct Peer {
    pub(super) network: Network,
    pub(super) id: VoterId,
    name: String,
}

impl Network {
    pub(super) fn new(member: &Arc<Member>, store: StoreId) -> Network {
        Network {
            member: member.clone(),
            store,
            transfers: Transfers::default(),
            kept_from: Arc::default(),
            metrics: Arc::default(),
            first_election: Arc::default(),
        }
    }

    /// openraft purges nothing while a voter gets entries from before the purged index, however far it falls
    /// behind. So those entries are no longer sent, and the voter gets a snapshot.
    pub(super) fn send_only_after(&self, purged: u64) {
        self.kept_from.fetch_max(purged + 1, Relaxed);
    }

    /// Fails while a candidate with this last entry should leave the election to another voter.
    pub(super) fn check_candidate(&self, last: Option<LogId>) -> Result<(), String> {
        let waited = self.first_election.get_or_init(Instant::now).elapsed();
        match self.member.view.borrow().may_support(last, waited) {
            true => Ok(()),
            false => Err(format!(
                "{} has just started, and another voter may have a longer log",
                self.member.name()
            )),
        }
    }

    pub(super) fn watch(&self, raft: &Raft) {
        self.metrics.get_or_init(|| raft.metrics());
    }
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Peer;

    async fn new_client(&mut self, id: VoterId, name: &String) -> Peer {
        Peer { network: self.clone(), id, name: name.clone() }
    }
}

impl Peer {
    /// A refusal is an error.
    pub(super) async fn ask(&self, lane: Lane, request: Consensus) -> io::Result<Reply> {
        let Network { member, store, .. } = &self.network;
        let limit = match &request {
            Consensus::InstallSnapshot { parts, .. } => REQUEST_TIMEOUT + Duration::from_secs(*parts),
            // openraft drops none of these requests, and sends no heartbeat while the last one is unanswered.
            _ if matches!(lane, Lane::Urgent) => URGENT_TIMEOUT.max(2 * member.options.election_timeout),
            _ => REQUEST_TIMEOUT,
        };
        let is_shard = member.view.borrow().requires_shards();
        let encode: fn(&Message) -> Vec<u8> =
            if is_shard { format::encode_shard_message } else { format::encode_message };
        let message = encode(&Message::Consensus { store: *store, to: self.id, request });
        let response = member.port.request(&self.name, lane, &message);
        drop(message);
        let response = timeout(limit, response).await?.map_err(io::Error::other)?;
        match format::decode_message(&response).map_err(io::Error::other)? {
            Reply::Unavailable(reason) | Reply::Invalid(reason) => Err(io::Error::other(reason)),
            reply => Ok(reply),
        }
    }

    async fn ask_for_vote(
        &self,
        request: VoteRequest<Types>,
        is_trial: bool,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        let VoteRequest { vote, last_log_id, leadership_transfer_from } = request;
        let is_transfer = leadership_transfer_from.is_some();
        self.network.check_candidate(last_log_id).map_err(|reason| unreachable(io::Error::other(reason)))?;
        let request =
            Consensus::Vote { vote: vote.into(), last: last_log_id.map(Into::into), is_trial, is_transfer };
        match self.ask(Lane::Urgent, request).await.map_err(unreachable)? {
            Reply::Voted { vote, is_granted, last } => {
                Ok(VoteResponse::new(Vote::from(vote), last.map(Into::into), is_granted))
            }
            _ => Err(unexpected().into()),
        }
    }

    /// The number of entries that the peer has confirmed under this vote.
    fn confirmed(&self, vote: &Vote) -> u64 {
        let metrics = self.network.metrics.get().map(WatchReceiver::borrow_watched);
        metrics
            .filter(|metrics| metrics.vote == *vote)
            .and_then(|metrics| confirmed(&metrics, self.id))
            .unwrap_or(0)
    }
}

impl RaftNetworkV2<Types> for Peer {
    type SnapshotData = SnapshotData;

    async fn append_entries(
        &mut self,
        AppendEntriesRequest { vote, prev_log_id, entries, leader_commit }: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Result<Result<Option<LogId>, AppendError<Types>>, RPCError<Types>> {
        if entries.first().is_some_and(|first| first.log_id.index < self.network.kept_from.load(Relaxed)) {
            return Err(unreachable(io::Error::other("the voter is too far behind")).into());
        }
        let must_match = prev_log_id.is_some_and(|previous| previous.index < self.confirmed(&vote));
        let last_sent = entries.last().map(|entry| entry.log_id).or(prev_log_id);
        let lane = if entries.is_empty() { Lane::Urgent } else { lanes::ENTRIES };
        let request = Consensus::Append {
            vote: vote.into(),
            previous: prev_log_id.map(Into::into),
            entries: entries.into_iter().map(Into::into).collect(),
            committed: leader_commit.map(Into::into),
        };
        let Reply::Appended(result) = self.ask(lane, request).await.map_err(unreachable)? else {
            return Err(unexpected().into());
        };
        Ok(match result {
            AppendResult::Success => Ok(last_sent),
            AppendResult::Partial(last) => Ok(last.map(Into::into)),
            AppendResult::HigherVote(vote) => Err(AppendError::HigherVote(vote.into())),
            AppendResult::Conflict if !must_match => {
                Err(AppendError::Conflict { log_id: prev_log_id.ok_or_else(unexpected)?, hint: None })
            }
            // openraft assumes that this cannot happen. The next heartbeat repeats the message.
            AppendResult::Conflict => {
                let _ = self.ask(Lane::Urgent, Consensus::LogReverted).await;
                return Err(unreachable(io::Error::other(
                    "the voter has lost log entries that it had acknowledged",
                ))
                .into());
            }
        })
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Types>,
        _: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        self.ask_for_vote(request, false).await
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<Types>,
        _: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        self.ask_for_vote(request, true).await
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        tokio::select! {
            biased;
            closed = cancel => Err(closed.into()),
            sent = self.send_snapshot(vote, snapshot) => Ok(SnapshotResponse::new(sent.map_err(unreachable)?)),
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<Types>,
        _: RPCOption,
    ) -> Result<TransferLeaderResponse<Types>, RPCError<Types>> {
        let vote = (*request.from_leader()).into();
        let to = *request.to_node_id();
        let last = request.last_log_id().map(|last| (*last).into());
        self.ask(Lane::Urgent, Consensus::TransferLeader { vote, to, last }).await.map_err(unreachable)?;
        Ok(Ok(()))
    }
}

fn unreachable(error: io::Error) -> Unreachable<Types> {
    Unreachable::new(&error)
}

fn unexpected() -> Unreachable<Types> {
    unreachable(io::ErrorKind::InvalidData.into())
}
