//! The state of a replicated store, for operators.

use serde::{Deserialize, Serialize};

/// The voters of a replicated store, as one node saw them within the last second.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Replication {
    /// The node that orders the commits. There is none during an election, and without a majority.
    pub leader: Option<String>,
    /// The number of the leader's term. It grows with each election.
    pub term: u64,
    /// The voters, and the nodes that are to become voters, sorted by name.
    pub voters: Vec<Voter>,
    /// What an operator should know: why the store does not serve, or why it would not survive another
    /// failure.
    pub warning: Option<String>,
    /// How many voters could stop now without an outage. Only voters that have caught up, answer in time and
    /// have the same data count.
    pub spare_voters: usize,
}

/// One voter of a [`Replication`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Voter {
    /// The name of its node.
    pub name: String,
    /// Whether the store counts this name for its majority. A node that is to become a voter is not counted
    /// yet.
    pub is_voter: bool,
    /// What it does now.
    pub role: VoterRole,
    /// The committed log entries that it has not applied, if it and a leader answer. Each is a batch of
    /// commits.
    pub lag: Option<u64>,
    /// The size of its files, if it answers.
    pub bytes: Option<u64>,
}

/// What a [`Voter`] does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum VoterRole {
    /// It orders the commits.
    Leader,
    /// It stores the commits, and votes.
    Follower,
    /// It copies the data, and votes when it has caught up.
    Learner,
    /// It waits for the creation of the store, or to be made a voter.
    Waiting,
    /// It answers, but cannot use its folder.
    Failed,
    /// It does not answer.
    #[default]
    #[serde(other)]
    Missing,
}

impl VoterRole {
    /// The role as a word in lower case.
    pub fn as_str(self) -> &'static str {
        match self {
            VoterRole::Leader => "leader",
            VoterRole::Follower => "follower",
            VoterRole::Learner => "learner",
            VoterRole::Waiting => "waiting",
            VoterRole::Failed => "failed",
            VoterRole::Missing => "missing",
        }
    }
}
