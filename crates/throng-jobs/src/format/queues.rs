//! What a dispatcher stores of its queue.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{JobRef, Needs, Record, Timestamp, WorkerId, is_default};
use crate::{JobState, queue::Limits};

/// A queue's state. Each commit of a dispatcher requires and rewrites it, which fences an earlier dispatcher.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct QueueRecord {
    pub(crate) dispatcher: WorkerId,
    /// The last number that a job, an assignment or an expiry has got.
    pub(crate) sequence: u64,
    pub(crate) counts: BTreeMap<JobState, u64>,
    /// The number of failed compensations.
    pub(crate) halted: u64,
    /// The limits in force. They stay while the queue has no worker, so that its retention still applies.
    pub(crate) limits: Limits,
    /// The queue's newest worker at the last time that any worker declared `limits`.
    #[serde(default)]
    pub(crate) limits_until: WorkerId,
    pub(crate) window: RateWindow,
    pub(crate) last_loss: Option<LostWorker>,
}

/// A worker whose attempts were lost.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct LostWorker {
    pub(crate) worker: WorkerId,
    pub(crate) node: String,
    pub(crate) at: Timestamp,
    pub(crate) attempts: u64,
}

/// Recent grants in groups, sorted by time: the latest time that each group covers, and its count of grants.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct RateWindow(pub(crate) Vec<(Timestamp, u32)>);

/// A job in an index.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Listed {
    pub(crate) name: String,
    pub(crate) id: String,
    pub(crate) needs: Needs,
    /// The worker that has cached its journal.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) cached_on: Option<WorkerId>,
    /// Its key, so that a search reads no jobs of other keys. Release 0.1.3 leaves it empty.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) key: String,
}

/// What is to be removed at a time.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum Expiry {
    /// The data of a job that was replaced.
    Data { job: JobRef, generation: u64 },
    /// A signal of this time, unless its job has been enqueued.
    Signal { job: JobRef, generation: u64, name: String, at: Timestamp },
    /// The rate window of a key, unless it has later grants.
    Window(String),
}

/// What a dispatcher tells a worker. The numbers of the keys ascend, so a worker reads each entry once.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum Assignment {
    /// Starts an attempt, whose commits require this entry's revision. `record` omits the job's errors.
    Run { job: JobRef, record: Box<Record> },
    /// The attempt of this grant is cancelled, or has received a value.
    Notice { grant: u64, is_cancelled: bool },
}

impl Listed {
    pub(crate) fn job(&self, queue: &str) -> JobRef {
        JobRef { queue: queue.to_owned(), name: self.name.clone(), id: self.id.clone() }
    }
}
