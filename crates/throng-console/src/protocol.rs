//! The console's protocol: requests and replies, each one line of JSON.

use serde::{Deserialize, Serialize};
#[cfg(feature = "jobs")]
use throng_jobs::inspect::{ChangeCounts, JobDetails, JobPage, JobRef, QueueStatus, ScheduleStatus};
use throng_observer::{
    SortBy,
    cluster::Member,
    stacks::{CallChain, FunctionProfile, MemoryReport},
};

use crate::store::{
    BackupInfo, CountInfo, DurableProcessInfo, IndexInfo, LayoutReply, PageInfo, ProgressInfo,
    ProjectionInfo, RebalanceInfo, RebalancePlanInfo, ShardsInfo, StoreOutlineInfo, StoreRequest,
    StoreStatusInfo, StoredMessageInfo, VoterChangeInfo, VoterInfo,
};

/// Limit of the processes that a [`Request::Search`] finds.
pub const FOUND_MAX: usize = 10_000;

/// A request to a node.
///
/// The field `process` is an id, `<12.3>` or `12.3`, or a name that only one process has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Request {
    /// The node's name, age and size. Replies with [`Reply::Node`].
    Node,
    /// The processes with the highest load. Replies with [`Reply::Processes`] within a second.
    Top {
        /// The measure of the load.
        by: SortBy,
    },
    /// The processes whose name, label, type or id contains a text. Replies with [`Reply::Processes`].
    Search {
        /// The text.
        text: String,
        /// Limit of the processes found, at most [`FOUND_MAX`].
        max: usize,
    },
    /// The process tree. Replies with [`Reply::Tree`].
    Tree,
    /// All data about a process. Replies with [`Reply::Process`].
    Process {
        /// Its id or name.
        process: String,
    },
    /// The state of a server, as its `inspect` writes it. Replies with [`Reply::State`].
    State {
        /// Its id or name.
        process: String,
    },
    /// Traces a server's messages. Replies with a [`Reply::Event`] for each event, and [`Reply::Done`] at a
    /// limit or at the client's next request.
    Follow {
        /// Its id or name.
        process: String,
        /// Limit of the events.
        events: usize,
        /// Limit of the time, at most an hour.
        seconds: u64,
    },
    /// Samples what the processes spend their time on. Replies with [`Reply::Profile`] when the time is over.
    Profile {
        /// How long to sample, at most a minute.
        seconds: u64,
    },
    /// Kills a process: its `terminate` does not run, and its supervisor may restart it. Replies with
    /// [`Reply::Done`].
    Kill {
        /// Its id or name.
        process: String,
    },
    /// The program's circuit breakers. Replies with [`Reply::Breakers`].
    Breakers,
    /// Where the distributed processes of the cluster run. Replies with [`Reply::Distributions`].
    Distributions,
    /// The program's status tables. Replies with [`Reply::StatusTables`].
    StatusTables,
    /// Changes all breakers of a name. Replies with [`Reply::Breakers`] in their new state.
    ChangeBreaker {
        /// The name.
        name: String,
        /// The change.
        order: BreakerOrder,
    },
    /// Reads or changes the program's log filter. Replies with [`Reply::LogFilter`].
    LogFilter {
        /// The new filter.
        filter: Option<String>,
        /// How long it applies, at most a day; `None` for a permanent change.
        seconds: Option<u64>,
    },
    /// Stops the program in order, as SIGTERM does. Replies with [`Reply::Done`] before it starts; further
    /// requests are refused.
    Drain,
    /// Asks a store of the node. [`Reply::Done`] follows the replies, and [`Reply::Progress`] comes after
    /// each second without a reply. A program without the feature `durable` refuses it.
    Store {
        /// The id of the store, or the end of its location. It is needed if the node has several.
        store: Option<String>,
        /// The request.
        request: StoreRequest,
    },
    /// The other nodes of the cluster. Replies with [`Reply::Members`].
    Members,
    /// Where a process waits or computes, and the processes that it calls. Replies with [`Reply::Stack`].
    Stack {
        /// Its id or name.
        process: String,
    },
    /// Samples the functions of some processes. Replies with [`Reply::Functions`] when the time is over.
    Functions {
        /// The id or name of a process, a type of processes, or the name of durable processes.
        processes: String,
        /// How long to sample, at most a minute.
        seconds: u64,
    },
    /// What holds the program's memory. Replies with [`Reply::Memory`].
    Memory {
        /// Only the heap of these processes, as for [`Request::Functions`].
        processes: Option<String>,
        /// The growth is that within this time, at most an hour, and otherwise since the previous request.
        seconds: Option<u64>,
    },
}

impl Request {
    /// The time for which a node samples or traces before its last reply.
    pub(crate) fn seconds(&self) -> Option<u64> {
        match self {
            Request::Follow { seconds, .. }
            | Request::Profile { seconds }
            | Request::Functions { seconds, .. } => Some(*seconds),
            Request::Memory { seconds, .. } => *seconds,
            _ => None,
        }
    }
}

/// A change to a circuit breaker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum BreakerOrder {
    /// Closes it and forgets its failures; a disabled one stays disabled.
    Reset,
    /// Has it refuse all calls until it is enabled.
    Disable,
    /// Ends [`Disable`](BreakerOrder::Disable).
    Enable,
}

/// A reply from a node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Reply {
    /// The node.
    Node(NodeInfo),
    /// Processes; after [`Request::Top`], the one with the highest load first.
    Processes(Vec<ProcessSummary>),
    /// The process tree.
    Tree(TreeInfo),
    /// One process.
    Process(Box<ProcessDetails>),
    /// The state of a server.
    State(StateInfo),
    /// One event of a trace.
    Event(EventInfo),
    /// What processes spent their time on.
    Profile(ProfileInfo),
    /// Breakers, sorted by name.
    Breakers(Vec<BreakerInfo>),
    /// The other nodes, those with problems first.
    Members(Vec<Member>),
    /// Distributed processes, sorted by name.
    Distributions(Vec<DistributionInfo>),
    /// Status tables, sorted by name.
    StatusTables(Vec<StatusTableInfo>),
    /// The program's log filter.
    LogFilter(LogFilterInfo),
    /// The request is complete.
    Done,
    /// The request was refused, for this reason.
    Refused(String),
    /// A request to a store is still at work.
    Progress(ProgressInfo),
    /// A backup is complete.
    Backup(BackupInfo),
    /// The names of the `Durable`s in a store, sorted.
    DurableNames(Vec<String>),
    /// A page of keys, each as JSON.
    DurableKeys(Vec<String>),
    /// The state and the timers of a key.
    DurableProcess(Box<DurableProcessInfo>),
    /// A page of failing messages.
    FailingMessages(Vec<StoredMessageInfo>),
    /// A page of messages that have not failed.
    WaitingMessages(Vec<StoredMessageInfo>),
    /// The message that was removed.
    Dropped(Box<StoredMessageInfo>),
    /// Whether a store serves, and its voters.
    StoreStatus(Box<StoreStatusInfo>),
    /// A change of the voters is still at work. These are the new voters that answer.
    NewVoters(Vec<VoterInfo>),
    /// A change of the voters is complete.
    VotersChanged(VoterChangeInfo),
    /// The projections and event handlers, sorted by name.
    Projections(Vec<ProjectionInfo>),
    /// A projector is not stopped any more.
    Resumed {
        /// Its name.
        name: String,
        /// Whether it was stopped.
        was_stopped: bool,
    },
    /// A projector continues without an event.
    Skipped {
        /// Its name.
        name: String,
        /// The position of the event.
        position: u64,
    },
    /// The projection of this name is to be rebuilt.
    Rebuilding(String),
    /// The next bytes of a backup, in Base64.
    BackupPart(String),
    /// The files of a store are compacted.
    Compacted,
    /// A store is no held copy.
    Promoted {
        /// Whether it was one.
        was_held: bool,
    },
    /// Sentences for people.
    Warnings(Vec<String>),
    /// A store has the current format.
    Upgraded,
    /// The message that is due now.
    Retried(Box<StoredMessageInfo>),
    /// A message was handled, and its changes are saved.
    Sent {
        /// The reply of its handler.
        reply: serde_json::Value,
    },
    /// All data of a key is gone.
    Erased {
        /// The name of the `Durable`.
        name: String,
        /// The key, as JSON.
        key: String,
        /// Whether it had state, timers or messages.
        was_stored: bool,
    },
    /// The indexes of a `Durable`, sorted by name.
    Indexes(Vec<IndexInfo>),
    /// A repair of indexes has ended.
    Reindexed {
        /// Their status.
        indexes: Vec<IndexInfo>,
        /// The names of the indexes that were removed.
        pruned: Vec<String>,
    },
    /// A page of an index, a collection or a shared table.
    Page(PageInfo),
    /// The number of entries that a query selects.
    Count(CountInfo),
    /// The names of a node's shared tables, sorted.
    TableNames(Vec<String>),
    /// Which store a node has.
    StoreOutline(StoreOutlineInfo),
    /// The shards of a store.
    Shards(Box<ShardsInfo>),
    /// What a rebalance would do.
    RebalancePlan(RebalancePlanInfo),
    /// The progress of the rebalance, if one runs.
    Rebalancing(Option<Box<RebalanceInfo>>),
    /// A rebalance is complete.
    Rebalanced {
        /// The shard that has left the store.
        retired: Option<String>,
    },
    /// No rebalance runs any more.
    RebalanceCancelled {
        /// Whether there was a rebalance to cancel.
        was_running: bool,
    },
    /// The plan, the progress or the result of a growth.
    #[doc(hidden)]
    Layout(Box<LayoutReply>),
    /// The job queues, sorted by name.
    #[cfg(feature = "jobs")]
    JobQueues(Vec<QueueStatus>),
    /// The schedules, sorted by name.
    #[cfg(feature = "jobs")]
    JobSchedules(Vec<ScheduleStatus>),
    /// A page of jobs.
    #[cfg(feature = "jobs")]
    JobPage(JobPage),
    /// One job.
    #[cfg(feature = "jobs")]
    Job(Box<JobDetails>),
    /// The job that is due now.
    #[cfg(feature = "jobs")]
    JobRetried(JobRef),
    /// The job that was cancelled.
    #[cfg(feature = "jobs")]
    JobCancelled(JobRef),
    /// Many jobs were retried.
    #[cfg(feature = "jobs")]
    JobsRetried(ChangeCounts),
    /// Many jobs were cancelled.
    #[cfg(feature = "jobs")]
    JobsCancelled(ChangeCounts),
    /// The queue of this name is paused.
    #[cfg(feature = "jobs")]
    QueuePaused(String),
    /// The queue of this name is not paused.
    #[cfg(feature = "jobs")]
    QueueResumed(String),
    /// A signal is set.
    #[cfg(feature = "jobs")]
    SignalSet {
        /// Its job.
        job: JobRef,
        /// Its name.
        name: String,
        /// The names of the signals for which the job was waiting.
        awaited: Vec<String>,
    },
    /// This job is enqueued.
    #[cfg(feature = "jobs")]
    JobEnqueued(JobRef),
    /// The queue of this name has its declared limits.
    #[cfg(feature = "jobs")]
    LimitsReset(String),
    /// This number of states were migrated, and no older state is left.
    Migrated(u64),
    /// A page of the keys of an undo.
    #[cfg(feature = "backup")]
    #[doc(hidden)]
    UndoKeys(Vec<throng_backup::__private::KeyReport>),
    /// The end of the plan of an undo.
    #[cfg(feature = "backup")]
    #[doc(hidden)]
    UndoPlanned(throng_backup::__private::UndoSummary),
    /// The end of an undo.
    #[cfg(feature = "backup")]
    #[doc(hidden)]
    Undone(throng_backup::__private::UndoSummary),
    /// The schema of a mirror.
    #[doc(hidden)]
    SqlSchema(String),
    /// A page of the result of a mirror's query.
    #[doc(hidden)]
    SqlRows(Vec<Vec<serde_json::Value>>),
    /// The end of that result.
    #[doc(hidden)]
    SqlEnd { columns: Vec<String>, unreadable: u64 },
    /// A mirror equals its store.
    #[doc(hidden)]
    MirrorCompared,
    /// The stack of a process, and those of its callees.
    Stack(CallChain),
    /// The functions that some processes spent their time in.
    Functions(FunctionProfile),
    /// What holds the program's memory.
    Memory(Box<MemoryReport>),
}

/// A node and its size.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct NodeInfo {
    /// Its name.
    pub name: String,
    /// The operating system's process id.
    pub program: u32,
    /// Number of processes.
    pub processes: usize,
    /// Time since its console started.
    pub up_seconds: u64,
    /// The names of the other nodes of its cluster that are up.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub others: Vec<String>,
}

/// The distributed processes of one name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct DistributionInfo {
    /// Their name, such as `rooms`.
    pub name: String,
    /// Each node with the number of its processes.
    pub nodes: Vec<(String, usize)>,
    /// The first processes that are leaving their node.
    pub moving: Vec<MoveInfo>,
    /// The number of all of these.
    pub moving_count: usize,
    /// The number of permanent processes whose node is down, and which do not run again yet.
    pub relocating_count: usize,
    /// The latest duplicates that have ended, the last one first.
    pub merged: Vec<MergeInfo>,
    /// The number of all of these since the node started.
    pub merged_count: u64,
}

/// A distributed process that is leaving its node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct MoveInfo {
    /// Its key.
    pub key: String,
    /// Its node.
    pub from: String,
}

/// A duplicate that has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct MergeInfo {
    /// Its key.
    pub key: String,
    /// Its node.
    pub from: String,
    /// The node of the process that remains.
    pub into: String,
    /// Time since it ended.
    pub seconds_ago: u64,
}

/// A [status table](throng_runtime::status).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct StatusTableInfo {
    /// Its name in metrics.
    pub name: String,
    /// Its heading.
    pub title: String,
    /// The names of the texts that identify a row.
    pub labels: Vec<String>,
    /// The names of its columns of values.
    pub columns: Vec<String>,
    /// Its rows.
    pub rows: Vec<StatusRowInfo>,
    /// Number of rows left out.
    pub omitted: usize,
}

/// A row of a status table.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct StatusRowInfo {
    /// A text for each label.
    pub labels: Vec<String>,
    /// A value for each column, if it is known.
    pub values: Vec<Option<f64>>,
    /// The same values as text, with their units.
    pub formatted: Vec<String>,
    /// What needs attention.
    pub warning: Option<String>,
}

/// A process in a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ProcessSummary {
    /// Its id.
    pub id: String,
    /// Its name, else its label, else its type without the path.
    pub called: String,
    /// The full path of its type or function.
    pub runs: String,
    /// Its status: `running`, `waiting` and the like.
    pub status: String,
    /// Length of its message queue.
    pub queue: usize,
    /// Growth of its queue in messages per second, if measured.
    pub growth_per_second: Option<usize>,
    /// Share of a core that it used, if measured.
    pub busy_percent: Option<u32>,
}

/// The process tree: each process below the one that started it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct TreeInfo {
    /// Processes without a living parent.
    pub roots: Vec<BranchInfo>,
    /// Number of roots left out.
    pub others: usize,
    /// Whether the node has more processes than were read.
    pub is_cut: bool,
}

/// A process with its children.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct BranchInfo {
    /// Its id.
    pub id: String,
    /// Its name, else its label, else its type without the path.
    pub called: String,
    /// The full path of its type or function; empty from older nodes.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub runs: String,
    /// Its status.
    pub status: String,
    /// The processes that it started.
    pub children: Vec<BranchInfo>,
    /// Number of children left out.
    pub others: usize,
}

/// All data about a process that is available without its cooperation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ProcessDetails {
    /// The process as in lists.
    pub seen: ProcessSummary,
    /// Its label.
    pub label: Option<String>,
    /// Its ancestors, the parent first.
    pub started_by: Vec<String>,
    /// Number of restarts by its supervisor, if it has one.
    pub restarts: Option<u32>,
    /// The callers of a task.
    pub works_for: Vec<String>,
    /// Number of messages dropped by its bounded mailbox.
    pub dropped: u64,
    /// Memory without what its state keeps on the heap.
    pub memory_bytes: usize,
    /// Whether exit signals reach it as messages.
    pub traps_exits: bool,
    /// Linked processes.
    pub links: Peers,
    /// Processes that it monitors.
    pub monitors: Peers,
    /// Processes that monitor it.
    pub monitored_by: Peers,
}

/// A list of processes, shortened to the first of them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Peers {
    /// The first processes.
    pub first: Vec<String>,
    /// Number of all processes.
    pub total: usize,
}

/// What processes spent their time on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ProfileInfo {
    /// The kinds of work seen, the most frequent first.
    pub work: Vec<WorkInfo>,
    /// Number of samples taken.
    pub samples: usize,
    /// The profile as folded stacks, for tools that draw flame graphs.
    pub folded: String,
    /// The functions of the whole program, or why they were not sampled. Their stacks are in `folded`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub functions: Option<Result<FunctionProfile, String>>,
}

/// One kind of work in a profile: a type that handles a type of message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct WorkInfo {
    /// The type or function of the process.
    pub runs: String,
    /// The label of the process.
    pub label: Option<String>,
    /// The type of the message that it handled.
    pub message: Option<String>,
    /// Number of samples in which a thread ran this.
    pub samples: usize,
}

/// The state of a server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct StateInfo {
    /// Its type; `None` for a process that is no server and so has no state to show.
    pub server: Option<String>,
    /// The output of its `inspect`.
    pub state: String,
    /// Whether it is suspended.
    pub is_suspended: bool,
}

/// One event of a server's trace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct EventInfo {
    /// Milliseconds since 1970.
    pub at: u64,
    /// `handles`, `answered call` and the like.
    pub did: String,
    /// The type of the message.
    pub message: String,
}

/// A circuit breaker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct BreakerInfo {
    /// Its name.
    pub name: String,
    /// `closed`, `open`, `half-open` or `disabled`.
    pub state: String,
    /// Time until an open breaker admits a call again.
    pub milliseconds_left: Option<u64>,
    /// Number of calls refused so far.
    pub refused: u64,
}

/// The program's log filter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LogFilterInfo {
    /// The filter in effect.
    pub filter: String,
    /// Remaining time of a temporary filter.
    pub seconds_left: Option<u64>,
    /// The filter that replaces a temporary one; otherwise the same as `filter`.
    pub usual: String,
}
