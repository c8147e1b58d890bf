//! Answers the requests of other voters and of clients, each in a process of its own.

use std::{fmt::Display, sync::Arc};

use openraft::{
    ReadPolicy,
    errors::{ClientWriteError, RaftError},
    raft::{AppendEntriesRequest, AppendError, TransferLeaderRequest, VoteRequest, VoteResponse},
};
use throng_durable::__private::{LogPosition, PositionedExport, ShardAccess};
use throng_runtime::__private::planted;
use tokio::{sync::OwnedSemaphorePermit, time::timeout};

use super::Voter;
use crate::{
    decide::HEARING_TIME,
    format::{AppendResult, Applied, Consensus, Message, Operation, Proposal, Query, Refusal, Reply},
    requester::Requester,
    storage::{Read, check_action, export_since, read_journal},
    types::Types,
};

/// An error says why the request has had no effect.
pub(super) type Served = Result<Reply, String>;

impl Voter {
    /// The member has checked that the message is for this voter.
    pub(crate) fn serve(self: Arc<Self>, message: Message, requester: Requester) {
        let permit = match self.admit(&message) {
            Ok(permit) => permit,
            Err(reason) => return requester.respond(Reply::Unavailable(reason)),
        };
        if let Message::Operation {
            request: Operation::Read(query @ (Query::Get { .. } | Query::Check(_))),
            knows_shards,
            ..
        } = message
        {
            return self.read_in_batch(Read { query, knows_shards }, requester, permit);
        }
        self.scope.clone().spawn(async move {
            let _permit = permit;
            let served = match message {
                Message::Consensus { request, .. } => {
                    self.serve_voter(requester.node().unwrap_or(self.member.name()), request).await
                }
                Message::Operation { request, knows_shards, .. } => {
                    self.serve_client(request, knows_shards, requester.node().is_none()).await
                }
                Message::Standing(_)
                | Message::Announcement { .. }
                | Message::AskShards
                | Message::AskNode => return,
            };
            requester.respond(served.unwrap_or_else(Reply::Unavailable));
        });
    }

    /// Bounds the requests that wait for a disk that does not answer, and their memory.
    fn admit(&self, message: &Message) -> Result<OwnedSemaphorePermit, String> {
        let [of_voters, of_clients] = &self.permits;
        let name = self.member.name();
        let (permits, has_data) = match message {
            Message::Consensus { request: Consensus::Append { entries, .. }, .. } => {
                (of_voters, !entries.is_empty())
            }
            Message::Consensus { request, .. } => {
                (of_voters, matches!(request, Consensus::SnapshotPart { .. }))
            }
            _ => (of_clients, matches!(message, Message::Operation { request: Operation::Propose(_), .. })),
        };
        if matches!(message, Message::Operation { .. }) {
            self.check_may_serve()?;
        }
        if has_data && self.is_disk_stalled() {
            return Err(format!("the disk of {name} is not responding"));
        }
        permits.clone().try_acquire_owned().map_err(|_| format!("{name} is overloaded"))
    }

    /// A client may still have a standing from before this voter's folder went back in time.
    pub(super) fn check_may_serve(&self) -> Result<(), String> {
        if !self.may_lead_alone() && self.is_only_voter() {
            return Err(format!("{} is looking for other voters", self.member.name()));
        }
        match self.member.view.borrow().is_outdated {
            true => Err(self.not_leading()),
            false => Ok(()),
        }
    }

    /// openraft follows whoever has the highest term, and knows nothing of folders that go back in time
    /// (U101).
    async fn check_leader(&self, name: &str) -> Result<(), String> {
        match timeout(HEARING_TIME, self.member.view.until(|view| view.may_follow(name))).await {
            Ok(true) => Ok(()),
            Ok(false) => Err(format!("{} knows later voters than {name}", self.member.name())),
            Err(_) => Err(format!("{} has not heard the standing of {name}", self.member.name())),
        }
    }

    async fn serve_voter(&self, sender: &str, request: Consensus) -> Served {
        if !matches!(request, Consensus::Vote { .. }) {
            self.check_leader(sender).await?;
        }
        match request {
            Consensus::Append { vote, previous, entries, committed } => {
                let prev_log_id = previous.map(Into::into);
                let leader_commit = committed.map(Into::into);
                let entries = entries.into_iter().map(Into::into).collect();
                self.append(AppendEntriesRequest { vote: vote.into(), prev_log_id, entries, leader_commit })
                    .await
            }
            Consensus::Vote { vote, last, is_trial, is_transfer } => {
                let last_log_id = last.map(Into::into);
                // The protocol does not name the leader that has handed over. Only reads under a lease would
                // need that, and each read here asks a majority.
                let leadership_transfer_from = is_transfer.then(|| self.with_metrics(|metrics| metrics.vote));
                self.vote(VoteRequest { vote: vote.into(), last_log_id, leadership_transfer_from }, is_trial)
                    .await
            }
            Consensus::TransferLeader { vote, to, last } => {
                let request = TransferLeaderRequest::new(vote.into(), to, last.map(Into::into));
                self.raft
                    .handle_transfer_leader(request)
                    .await
                    .map_err(text)?
                    .map(|()| Reply::Done)
                    .map_err(text)
            }
            Consensus::SnapshotPart { vote, transfer, part, rows } => {
                self.receive_part(vote.into(), transfer, part, rows).await
            }
            Consensus::InstallSnapshot { vote, transfer, parts } => {
                self.install(vote.into(), transfer, parts).await
            }
            Consensus::LogReverted => {
                self.log_reverted.notify_one();
                Ok(Reply::Done)
            }
        }
    }

    async fn serve_client(&self, request: Operation, knows_shards: bool, is_local: bool) -> Served {
        match request {
            Operation::Propose(proposal) => self.propose(proposal, is_local).await,
            Operation::Read(Query::ScanReverse { .. } | Query::Count { .. })
                if planted!(self.member.options.fault, OnlyForwardScans) =>
            {
                Ok(Reply::Invalid("cannot decode a message of the replicated store".to_owned()))
            }
            Operation::Read(query) => Ok(self.read(vec![Read { query, knows_shards }]).await?.remove(0)),
            Operation::BeginExport => self.begin_export(knows_shards).await,
            Operation::BeginExportSince(since) => self.begin_export_since(since, knows_shards).await,
            Operation::ReadJournal(since) => {
                self.confirm_leadership().await?;
                let reply = read_journal(&self.replica, &self.files.log, since).await.map_err(text)?;
                match (&reply, since) {
                    (Reply::Journal { keys: Some(_), .. }, Some(since)) => {
                        self.exports.note_journal_read(since.index)
                    }
                    (Reply::Journal { position, .. }, _) => self.exports.note_journal_read(position.index),
                    _ => {}
                }
                Ok(reply)
            }
            Operation::NextPage { export } => self.exports.next_page(export).await,
            Operation::EndExport { export } => Ok(self.exports.end(export)),
            Operation::Compact => self.compact(self.replica.progress().count()).await,
            Operation::CompactAfter { applied } => self.compact(applied).await,
            Operation::CountApplied => {
                self.confirm_leadership().await?;
                Ok(Reply::AppliedCount(self.replica.progress().count()))
            }
            Operation::IsShard => {
                self.confirm_leadership().await?;
                Ok(Reply::IsShard(self.replica.progress().requires_shards))
            }
            Operation::ConfirmRemoval(name) => {
                self.confirm_leadership().await?;
                Ok(if self.has_removed(&name) { Reply::Done } else { Reply::Pending })
            }
            Operation::Upgrade => {
                self.confirm_leadership().await?;
                self.files.log.upgrade().await.map_err(text)?;
                self.member.standing_changed.notify_one();
                Ok(Reply::Done)
            }
            Operation::SetVoters(names) => {
                self.confirm_leadership().await?;
                self.want_voters(names)
            }
        }
    }

    async fn begin_export(&self, knows_shards: bool) -> Served {
        self.confirm_leadership().await?;
        let export = self.replica.export().await.map_err(text)?;
        if !knows_shards && self.replica.progress().requires_shards {
            return Ok(Reply::Invalid(ShardAccess::REFUSAL.to_owned()));
        }
        self.exports.begin(self.member.port.random(), Box::new(export)).map(Reply::Export)
    }

    async fn begin_export_since(&self, since: Option<LogPosition>, knows_shards: bool) -> Served {
        self.confirm_leadership().await?;
        if since.is_none() && self.compaction.try_lock().is_err() {
            return Err("the store is being compacted".to_owned());
        }
        let export = export_since(&self.replica, &self.files.log, since).await.map_err(text)?;
        if !knows_shards && self.replica.progress().requires_shards {
            return Ok(Reply::Invalid(ShardAccess::REFUSAL.to_owned()));
        }
        let Some(PositionedExport { position, pages }) = export else { return Ok(Reply::ExportSince(None)) };
        let mut backed_up = self.exports.backed_up.lock();
        // Increments go on beside a further base, from their own position.
        if since.is_some() || backed_up.is_none() {
            *backed_up = since.or(position).map(|position| position.index);
        }
        Ok(Reply::ExportSince(Some((self.exports.begin(self.member.port.random(), pages)?, position))))
    }

    async fn append(&self, request: AppendEntriesRequest<Types>) -> Served {
        // A deposed leader may have entries that were never committed.
        if self.with_metrics(|metrics| request.vote.leader_id >= metrics.vote.leader_id) {
            for id in request.prev_log_id.into_iter().chain(request.entries.iter().map(|entry| entry.log_id))
            {
                self.files.log.check_leaders_entry(request.vote, id).map_err(text)?;
            }
        }
        let last = request.entries.last().map(|entry| entry.log_id).or(request.prev_log_id);
        Ok(Reply::Appended(match self.raft.append_entries(request).await.map_err(text)? {
            Ok(accepted) if accepted == last => AppendResult::Success,
            Ok(accepted) => AppendResult::Partial(accepted.map(Into::into)),
            Err(AppendError::Conflict { .. }) => AppendResult::Conflict,
            Err(AppendError::HigherVote(vote)) => AppendResult::HigherVote(vote.into()),
        }))
    }

    async fn vote(&self, request: VoteRequest<Types>, is_trial: bool) -> Served {
        self.network.check_candidate(request.last_log_id)?;
        let response =
            if is_trial { self.raft.pre_vote(request).await } else { self.raft.vote(request).await };
        let VoteResponse { vote, vote_granted, last_log_id } = response.map_err(text)?;
        Ok(Reply::Voted { vote: vote.into(), is_granted: vote_granted, last: last_log_id.map(Into::into) })
    }

    async fn propose(&self, mut proposal: Proposal, is_local: bool) -> Served {
        // Another node may run another release.
        let checked = if is_local { Ok(()) } else { check_action(&proposal.action) };
        if let Err(error) = checked.and_then(|()| self.refuse_revocations(&mut proposal.action)) {
            let name = self.member.name();
            return Ok(Reply::Invalid(format!(
                "{name} cannot apply the request, and may run an older release: {error}"
            )));
        }
        match self.raft.client_write(proposal).await {
            // Release 0.1.2 could not decode this refusal.
            Ok(written) if written.data == Applied::Refused(Refusal::LockedOut) => {
                Ok(Reply::Invalid(ShardAccess::REFUSAL.to_owned()))
            }
            Ok(written) => Ok(Reply::Applied(written.data)),
            // Only this error says that the entry was not appended. One that was discarded may be in another
            // log.
            Err(RaftError::APIError(ClientWriteError::ForwardToLeader(_))) => Err(self.not_leading()),
            Err(_) => Ok(Reply::Unconfirmed(self.not_leading())),
        }
    }

    /// Waits until a majority has confirmed this leader, and it has applied what was committed before (U3).
    pub(super) async fn confirm_leadership(&self) -> Result<(), String> {
        if self.files.log.is_led_alone_by(self.id) || planted!(self.member.options.fault, ReadWithoutQuorum) {
            return Ok(());
        }
        self.raft.ensure_linearizable(ReadPolicy::ReadIndex).await.map(drop).map_err(|_| self.not_leading())
    }

    fn not_leading(&self) -> String {
        format!("{} is not the leader, or cannot reach a majority of the voters", self.member.name())
    }
}

pub(super) fn text(error: impl Display) -> String {
    error.to_string()
}
