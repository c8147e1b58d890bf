//! The messages between the nodes of a store.

use std::ops::Not;

use serde::{Deserialize, Serialize};
use throng_durable::{
    __private::{JournalSpace, LogPosition, NodeReport},
    StoreId,
};

use super::{
    Applied, Bytes, ChangeRecord, EntryRecord, FeedPageRecord, LogIdRecord, OutcomeRecord, PageRecord,
    Progress, Proposal, Query, Standing, VoteRecord,
};
use crate::{options::Names, types::VoterId};

/// A receiver of another store, or with another id, refuses a message (U28).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(
    clippy::large_enum_variant,
    reason = "a message is encoded or handled at once, and waits in no queue"
)]
pub(crate) enum Message {
    /// It gets no reply.
    Standing(Standing),
    /// The feed of this name has reached a position. It gets no reply.
    Announcement {
        name: String,
        position: u64,
    },
    Consensus {
        store: StoreId,
        to: VoterId,
        request: Consensus,
    },
    Operation {
        store: StoreId,
        to: VoterId,
        request: Operation,
        /// Without it, a shard refuses reads and exports.
        #[serde(default, skip_serializing_if = "Not::not")]
        knows_shards: bool,
    },
    /// Asks whether the receiver can go on if the store requires shards. If not, the reply is `Invalid`,
    /// which is also the reply of release 0.1.2.
    AskShards,
    /// Asks any node whether it follows the layout. Release 0.1.3 answers [`Reply::Invalid`].
    AskNode,
}

/// A client's question for the standing of a voter, and the answers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Poll {
    /// It has the digest of the standing that the client knows.
    Ask(Option<u64>),
    Same(Progress),
    Changed(Box<Standing>),
    /// Asks a client to run a voter, which the leader can then add.
    Recruit,
}

/// A request of one voter to another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Consensus {
    Append {
        vote: VoteRecord,
        previous: Option<LogIdRecord>,
        entries: Vec<EntryRecord>,
        committed: Option<LogIdRecord>,
    },
    Vote {
        vote: VoteRecord,
        last: Option<LogIdRecord>,
        is_trial: bool,
        is_transfer: bool,
    },
    TransferLeader {
        vote: VoteRecord,
        to: VoterId,
        last: Option<LogIdRecord>,
    },
    /// The next rows of a snapshot. The part 0 begins a new file.
    SnapshotPart {
        vote: VoteRecord,
        transfer: u64,
        part: u64,
        rows: Rows,
    },
    InstallSnapshot {
        vote: VoteRecord,
        transfer: u64,
        parts: u64,
    },
    /// The receiver lacks entries that it has confirmed, so its folder is an older copy.
    LogReverted,
}

/// A request of any node to the leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Operation {
    Propose(Proposal),
    Read(Query),
    BeginExport,
    /// It goes to the voter that has begun the export, whether that still leads or not.
    NextPage {
        export: u64,
    },
    EndExport {
        export: u64,
    },
    /// It has to be repeated until it is done.
    SetVoters(Names),
    /// It goes to each voter. Release 0.1.2 refuses it as invalid.
    Compact,
    /// Asks whether the store requires shards. Release 0.1.2 refuses it as invalid.
    IsShard,
    /// Asks the leader for the number of log entries that it has applied.
    CountApplied,
    /// As `Compact`, and fails if the voter's files keep data that the first `applied` entries have deleted.
    CompactAfter {
        applied: u64,
    },
    /// As `BeginExport`, for a base or an increment. Release 0.1.3 refuses it as invalid.
    BeginExportSince(Option<LogPosition>),
    /// The keys that were written since a position. Release 0.1.3 refuses it as invalid.
    ReadJournal(Option<LogPosition>),
    /// Gives [`Reply::Done`] if no voter or learner has this name, and otherwise [`Reply::Pending`].
    ConfirmRemoval(String),
    /// Allows tails for the logs of all voters. Release 0.1.4 refuses it as invalid.
    Upgrade,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Reply {
    Done,
    Appended(AppendResult),
    Voted {
        vote: VoteRecord,
        is_granted: bool,
        last: Option<LogIdRecord>,
    },
    Installed {
        vote: VoteRecord,
    },
    Applied(Applied),
    Outcomes(Vec<OutcomeRecord>),
    Changes(Vec<ChangeRecord>),
    Feeds(Vec<FeedPageRecord>),
    Count(usize),
    IsShard(bool),
    AppliedCount(u64),
    Export(u64),
    Page(Option<PageRecord>),
    /// The change of the voters goes on.
    Pending,
    /// The wanted voters cannot take over now.
    Blocked(String),
    /// The request has had no effect, and may succeed later or on another voter.
    Unavailable(String),
    /// The proposal is in a log, and may be applied.
    Unconfirmed(String),
    /// The request cannot succeed.
    Invalid(String),
    /// The id of an export and its position, unless the log lacks the entries for it.
    ExportSince(Option<(u64, Option<LogPosition>)>),
    /// A page of the journal.
    Journal {
        keys: Option<Vec<(JournalSpace, Bytes)>>,
        position: LogPosition,
        has_more: bool,
    },
    Node(NodeReport),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum AppendResult {
    Success,
    /// The entries up to this one were appended.
    Partial(Option<LogIdRecord>),
    Conflict,
    HigherVote(VoteRecord),
}

/// Consecutive rows of one table of a replica.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Rows {
    pub(crate) table: String,
    pub(crate) rows: Vec<(Bytes, Bytes)>,
}
