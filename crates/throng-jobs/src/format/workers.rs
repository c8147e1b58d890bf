//! What workers store of themselves and of their schedules.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{JobRef, Spec, Timestamp, Uid, is_default};
use crate::queue::Limits;

/// The token of a worker's claim. A worker that starts later, or that has lost its lease, gets a higher id.
pub(crate) type WorkerId = u64;

/// What a worker of this release understands. Release 0.1.3 has 0, and ignores the fields that came later.
pub(crate) const PROTOCOL: u32 = 1;

/// The queues, job types and schedules that a worker announces to the other workers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Declaration {
    pub(crate) node: String,
    pub(crate) queues: BTreeMap<String, DeclaredQueue>,
    pub(crate) schedules: BTreeSet<String>,
    pub(crate) is_stopping: bool,
    /// Its [`PROTOCOL`].
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) protocol: u32,
    /// Its latest earlier ids. It has lost their leases, but its program has not ended.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) earlier_ids: Vec<WorkerId>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct DeclaredQueue {
    /// It is missing if the worker has job types of the queue, but no `Queue`.
    pub(crate) limits: Option<Limits>,
    /// The version of each job type.
    pub(crate) types: BTreeMap<String, u32>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct ScheduleRecord {
    pub(crate) expression: String,
    pub(crate) zone: String,
    /// The name of its job type.
    pub(crate) job: String,
    /// The worker whose declaration this is.
    pub(crate) worker: WorkerId,
    /// The idempotency keys of its jobs follow from it.
    pub(crate) seed: Uid,
    /// The ticks up to this time were enqueued or dropped.
    pub(crate) position: Timestamp,
    /// The last tick that was enqueued, and its job.
    pub(crate) last: Option<(Timestamp, JobRef)>,
    /// It is missing if release 0.1.3 has written the record.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) template: Option<Template>,
}

/// What an operator needs to run a schedule now, on a node without its declaration.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Template {
    pub(crate) job: JobRef,
    pub(crate) spec: Spec,
    pub(crate) allows_overlap: bool,
}

impl Declaration {
    pub(crate) fn is_current(&self) -> bool {
        self.protocol >= PROTOCOL
    }
}
