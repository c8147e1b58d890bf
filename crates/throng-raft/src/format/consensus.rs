//! The encoded forms of openraft's votes, log ids, entries and memberships.

use std::collections::{BTreeMap, BTreeSet};

use openraft::{EntryPayload, impls::leader_id_adv::LeaderId};
use serde::{Deserialize, Serialize};
use throng_durable::__private::LogPosition;

use super::Proposal;
use crate::types::{Entry, LogId, Membership, Vote, VoterId};

/// The term, the leader and the index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LogIdRecord(u64, VoterId, u64);

/// The term, the candidate, and whether a majority has granted the vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct VoteRecord(u64, VoterId, bool);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct EntryRecord(LogIdRecord, Payload);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Payload {
    Blank,
    Proposal(Proposal),
    Membership(MembershipRecord),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MembershipRecord {
    /// The voters. During a change there are two sets, and a commit needs a majority of each.
    pub(crate) configs: Vec<BTreeSet<VoterId>>,
    /// The names of the voters and the learners.
    pub(crate) nodes: BTreeMap<VoterId, String>,
}

impl LogIdRecord {
    /// The id of a leader is random, so the entries of another log have another origin.
    pub(crate) fn position(self) -> LogPosition {
        let LogIdRecord(term, leader, index) = self;
        LogPosition { origin: leader.wrapping_add(term), index }
    }
}

impl From<LogId> for LogIdRecord {
    fn from(id: LogId) -> Self {
        LogIdRecord(id.leader_id.term, id.leader_id.node_id, id.index)
    }
}

impl From<LogIdRecord> for LogId {
    fn from(LogIdRecord(term, node_id, index): LogIdRecord) -> Self {
        LogId::new(LeaderId { term, node_id }, index)
    }
}

impl From<Vote> for VoteRecord {
    fn from(vote: Vote) -> Self {
        VoteRecord(vote.leader_id.term, vote.leader_id.node_id, vote.committed)
    }
}

impl From<VoteRecord> for Vote {
    fn from(VoteRecord(term, node_id, committed): VoteRecord) -> Self {
        Vote { leader_id: LeaderId { term, node_id }, committed }
    }
}

impl From<Entry> for EntryRecord {
    fn from(entry: Entry) -> Self {
        let payload = match entry.payload {
            EntryPayload::Blank => Payload::Blank,
            EntryPayload::Normal(proposal) => Payload::Proposal(proposal),
            EntryPayload::Membership(membership) => Payload::Membership((&membership).into()),
        };
        EntryRecord(entry.log_id.into(), payload)
    }
}

impl From<EntryRecord> for Entry {
    fn from(EntryRecord(id, payload): EntryRecord) -> Self {
        let payload = match payload {
            Payload::Blank => EntryPayload::Blank,
            Payload::Proposal(proposal) => EntryPayload::Normal(proposal),
            Payload::Membership(membership) => EntryPayload::Membership(membership.into()),
        };
        Entry { log_id: id.into(), payload }
    }
}

impl From<&Membership> for MembershipRecord {
    fn from(membership: &Membership) -> Self {
        let nodes = membership.nodes().map(|(id, name)| (*id, name.clone())).collect();
        MembershipRecord { configs: membership.get_joint_config().clone(), nodes }
    }
}

impl From<MembershipRecord> for Membership {
    fn from(MembershipRecord { configs, nodes }: MembershipRecord) -> Self {
        // It refuses only the empty membership of a voter that has applied nothing.
        Membership::new(configs, nodes).unwrap_or_default()
    }
}

impl MembershipRecord {
    pub(crate) fn is_voter(&self, id: VoterId) -> bool {
        self.configs.iter().any(|voters| voters.contains(&id))
    }

    /// The voters by id, with their names.
    pub(crate) fn voters(&self) -> impl Iterator<Item = (VoterId, &String)> {
        self.nodes.iter().filter(|(id, _)| self.is_voter(**id)).map(|(id, name)| (*id, name))
    }
}
