//! Requests of the test and events of a node with journals.
//!
//! The test also exchanges them with the nodes of releases, so the existing variants keep their JSON.

use std::{collections::BTreeSet, time::Duration};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{
    BankEvent, QueryCall, QueryReply, SpikeCall,
    jobs::{JobCall, ProviderCall},
    shards::ShardCall,
};
use crate::WriteId;

/// Numbers the journals.
pub type JournalKey = usize;

/// Numbers the calls. The repeat of a write is another call.
pub type CallId = usize;

/// An entry of a journal, with the write that has caused it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Entry {
    /// The write itself.
    Call(WriteId),
    /// Its timer.
    Timer(WriteId),
    /// Its posted message.
    Post(WriteId),
}

/// Stands for the entries of a journal, in their order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Digest {
    /// The number of entries.
    pub length: usize,
    hash: u64,
}

impl Digest {
    /// The digest of a journal.
    pub fn of(entries: &[Entry]) -> Digest {
        entries.iter().copied().fold(Digest::default(), Digest::with)
    }

    /// The digest after one more entry.
    #[must_use]
    pub fn with(self, entry: Entry) -> Digest {
        let number = match entry {
            Entry::Call(write) => 3 * write + 1,
            Entry::Timer(write) => 3 * write + 2,
            Entry::Post(write) => 3 * write + 3,
        };
        let hash = (self.hash.rotate_left(23) ^ number as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        Digest { length: self.length + 1, hash }
    }
}

/// A writing call.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Append {
    /// Identifies it.
    pub write: WriteId,
    /// Whether a journal of odd length declines it. Its retry may then change nothing, although its first
    /// attempt did.
    pub is_conditional: bool,
    /// What is committed with its entry.
    pub follow_up: Option<FollowUp>,
}

/// A durable message that adds an entry of its own.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum FollowUp {
    /// A timer with this delay.
    Timer(Duration),
    /// A message to this journal.
    Post(JournalKey),
}

/// A call to a journal.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum JournalCall {
    /// Writes without an idempotency key.
    Append(Append),
    /// Writes with the id of the write as its idempotency key.
    AppendOnce(Append),
    /// Reads the digest.
    Read,
    /// Reads all entries.
    ReadAll,
}

/// The reply to a [`JournalCall`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum JournalReply {
    /// The digest after the new entry.
    Appended(Digest),
    /// The digest that a read or a declined write has seen.
    Unchanged(Digest),
    /// All entries.
    Entries(Vec<Entry>),
}

/// The error of a [`JournalCall`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CallFailure {
    /// Whether the error leaves open if the call took effect.
    pub is_in_doubt: bool,
    /// The error as text.
    pub text: String,
}

/// What the test asks of a node.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum JournalRequest {
    /// A call with its timeout. The answer is [`JournalEvent::Answered`].
    Call(CallId, JournalKey, JournalCall, Duration),
    /// As [`Call`](Self::Call), to an account of a node that also has journals.
    Account(CallId, JournalKey, JournalCall, Duration),
    /// The answer is [`JournalEvent::QueryAnswered`].
    Query(CallId, QueryCall),
    /// The answer is [`JournalEvent::JsonAnswered`].
    Job(CallId, JobCall),
    /// The answer is [`JournalEvent::JsonAnswered`].
    Shard(CallId, ShardCall),
    /// The answer is [`JournalEvent::JsonAnswered`].
    Spike(CallId, SpikeCall),
    /// The answer is [`JournalEvent::Status`].
    Status,
}

/// What a node tells the test.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum JournalEvent {
    /// Its tree has started.
    Started,
    /// The result of a call.
    Answered(CallId, Result<JournalReply, CallFailure>),
    /// The result of a [`QueryCall`].
    QueryAnswered(CallId, QueryReply),
    /// The result of a [`JobCall`], a [`ShardCall`] or a [`SpikeCall`].
    JsonAnswered(CallId, Result<Value, CallFailure>),
    /// A job has called a provider.
    ProviderCalled(ProviderCall),
    /// Its view of the cluster and the store.
    Status(NodeStatus),
    /// The change that `throng.store.voters_changed` names, such as `installed` for a snapshot.
    VoterChanged(String),
    /// What its bank has done.
    Bank(BankEvent),
    /// The node has ended, with the cause if that was no orderly stop. Its last event, which the test adds.
    Exited(Result<(), String>),
}

/// A node's view of the cluster and the store.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NodeStatus {
    /// The number of other nodes that are up.
    pub peers: usize,
    /// The readiness checks that fail.
    pub failing_checks: Vec<String>,
    /// The leader of the store.
    pub leader: Option<String>,
    /// The term of the leader. The nodes of releases do not report it.
    #[serde(default)]
    pub term: u64,
    /// Whether its release has mirrors.
    #[serde(default)]
    pub knows_mirrors: bool,
    /// The leader and its followers.
    pub voting: BTreeSet<String>,
    /// The warning of the store.
    pub warning: Option<String>,
}
