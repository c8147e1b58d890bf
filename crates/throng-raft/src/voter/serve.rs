//! Answers the requests of other voters and of clients, each in a process of its own.

use std::{fmt::Display, sync::Arc};

use openraft::{
    ReadPolicy,
    raft::{AppendEntriesRequest, AppendEntriesResponse, TransferLeaderRequest, VoteRequest, VoteResponse},
};
use throng_cluster::ports::Responder;

use super::Voter;
use crate::{
    PlantedFault,
    format::{AppendResult, Consensus, Message, Operation, Proposal, Reply},
    member::respond,
    types::Types,
};

/// An error says why the request has had no effect.
pub(super) type Served = Result<Reply, String>;

impl Voter {
    /// The member has checked that the message is for this voter.
    pub(crate) fn serve(self: Arc<Self>, message: Message, responder: Responder) {
        self.scope.clone().spawn(async move {
            let served = match message {
                Message::Consensus { request, .. } => self.serve_voter(request).await,
                Message::Operation { request, .. } => self.serve_client(request).await,
                Message::Standing(_) => return,
            };
            respond(responder, &served.unwrap_or_else(Reply::Unavailable));
        });
    }

    async fn serve_voter(&self, request: Consensus) -> Served {
        match request {
            Consensus::Append { vote, previous, entries, committed } => {
                let (prev_log_id, leader_commit) = (previous.map(Into::into), committed.map(Into::into));
                let entries = entries.into_iter().map(Into::into).collect();
                self.append(AppendEntriesRequest { vote: vote.into(), prev_log_id, entries, leader_commit })
                    .await
            }
            Consensus::Vote { vote, last, is_trial, is_transfer } => {
                let last_log_id = last.map(Into::into);
                self.vote(
                    VoteRequest { vote: vote.into(), last_log_id, leadership_transfer: is_transfer },
                    is_trial,
                )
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

    async fn serve_client(&self, request: Operation) -> Served {
        match request {
            Operation::Propose(proposal) => self.propose(proposal).await,
            Operation::Read(query) => {
                self.confirm_leadership().await?;
                self.replica.answer(query).await.map_err(text)
            }
            Operation::BeginExport => {
                self.confirm_leadership().await?;
                self.exports.begin(self.member.port.random(), self.replica.export().await.map_err(text)?)
            }
            Operation::NextPage { export } => self.exports.next_page(export).await,
            Operation::EndExport { export } => Ok(self.exports.end(export)),
            Operation::SetVoters(names) => {
                self.confirm_leadership().await?;
                self.want_voters(names)
            }
        }
    }

    async fn append(&self, request: AppendEntriesRequest<Types>) -> Served {
        Ok(Reply::Appended(match self.raft.append_entries(request).await.map_err(text)? {
            AppendEntriesResponse::Success => AppendResult::Success,
            AppendEntriesResponse::PartialSuccess(last) => AppendResult::Partial(last.map(Into::into)),
            AppendEntriesResponse::Conflict => AppendResult::Conflict,
            AppendEntriesResponse::HigherVote(vote) => AppendResult::HigherVote(vote.into()),
        }))
    }

    async fn vote(&self, request: VoteRequest<Types>, is_trial: bool) -> Served {
        let response =
            if is_trial { self.raft.pre_vote(request).await } else { self.raft.vote(request).await };
        let VoteResponse { vote, vote_granted, last_log_id } = response.map_err(text)?;
        Ok(Reply::Voted { vote: vote.into(), is_granted: vote_granted, last: last_log_id.map(Into::into) })
    }

    /// openraft gives the same error for an entry that it refused, and for one that another leader may still commit.
    async fn propose(&self, proposal: Proposal) -> Served {
        if !self.leads() {
            return Err(self.not_leading());
        }
        Ok(match self.raft.client_write(proposal).await {
            Ok(written) => Reply::Applied(written.data),
            Err(_) => Reply::Unconfirmed(self.not_leading()),
        })
    }

    /// Waits until a majority has confirmed this leader, and it has applied what was committed before (U3).
    async fn confirm_leadership(&self) -> Result<(), String> {
        if self.member.options.has_fault(PlantedFault::ReadWithoutQuorum) {
            return Ok(());
        }
        self.raft.ensure_linearizable(ReadPolicy::ReadIndex).await.map(drop).map_err(|_| self.not_leading())
    }

    fn not_leading(&self) -> String {
        format!("{} does not lead a majority of the voters", self.member.name())
    }
}

pub(super) fn text(error: impl Display) -> String {
    error.to_string()
}
