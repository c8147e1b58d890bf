//! What others tell a dispatcher: requests for a job, and the entries of its inbox.
//!
//! A request is stored beside its job's record, and the inbox only points to it. So one read shows a job with
//! all that was acknowledged for it, also while no dispatcher runs.

use serde::{Deserialize, Serialize};
use throng_durable::Write;

use super::{
    Blob, Footprint, Handover, INBOX, JobRef, Key, Parent, RECORDS, Received, Spec, Timestamp, Uid, WorkerId,
    encode, is_default,
};

/// A change for the dispatcher to apply. A [`Uid`] in it excludes a later job with the same id.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum Request {
    Enqueue(Spec),
    Cancel(Uid),
    Retry(Uid),
    Signal {
        name: String,
        value: Received,
    },
    /// A child has ended.
    Reply {
        parent: Uid,
        name: String,
        value: Received,
    },
    /// A compensation has succeeded, or was cancelled.
    Compensated(JobRef),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum InboxEntry {
    /// The job has requests, or it is closing.
    Visit(JobRef),
    Report(Report),
    /// The worker has stopped, and has reported each attempt that it began.
    Left(WorkerId),
}

/// The order of an inbox. A cancellation precedes each report that was committed after it, so a job that a
/// reader has seen as cancelled gets no other outcome (H4).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rank {
    Cancel,
    Report,
    Left,
    Other,
    Enqueue { priority: u8 },
}

/// The end of an attempt.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Report {
    pub(crate) job: JobRef,
    pub(crate) worker: WorkerId,
    /// The number of the grant.
    pub(crate) number: u64,
    pub(crate) started_at: Timestamp,
    pub(crate) footprint: Footprint,
    /// Whether it has completed a step, after which the attempts are counted anew (H21).
    pub(crate) has_progress: bool,
    /// The signal that has blocked the job, because it does not fit its type.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) unreadable_signal: Option<String>,
    /// The number of children that it waits for, if it has suspended.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) awaited_children: u32,
    pub(crate) outcome: Outcome,
    /// Whether the worker has cached the journal.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) is_cached: bool,
    /// The run as which it continues. The outcome is then `Snoozed`, so a dispatcher of release 0.1.3 only
    /// delays the job.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) continuation: Option<Box<Spec>>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) handover: Option<Box<Handover>>,
    /// Whether the function has run a compensation itself.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) has_compensated: bool,
    /// Whether it has stored a step.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) has_steps: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum Outcome {
    Succeeded(Blob),
    Failed {
        error: String,
        retry_at: Option<Timestamp>,
        step: Option<String>,
        #[serde(default, skip_serializing_if = "is_default")]
        code: Option<String>,
    },
    Snoozed(Timestamp),
    Suspended {
        until: Timestamp,
        waits: Vec<String>,
    },
    Blocked(String),
    /// It was killed or not begun, and does not count.
    Returned,
}

impl Request {
    /// What a child or a compensation sends to its parent at its end.
    pub(crate) fn reply(child: &JobRef, parent: &Parent, value: Received) -> Request {
        match parent.reply.clone() {
            Some(name) => Request::Reply { parent: parent.uid, name, value },
            None => Request::Compensated(child.clone()),
        }
    }

    /// The writes that send it. A job's requests apply in the order of their positions.
    pub(crate) fn writes(&self, job: &JobRef, position: Uid) -> [Write; 2] {
        let (rank, time) = match self {
            Request::Enqueue(spec) => {
                (Rank::Enqueue { priority: spec.priority }, spec.due.unwrap_or(spec.enqueued_at))
            }
            Request::Cancel(_) => (Rank::Cancel, Timestamp(position.0)),
            _ => (Rank::Other, Timestamp(position.0)),
        };
        let key = job.record().uid(position).0;
        let request = Write { space: RECORDS.clone(), key, value: Some(encode(self)) };
        [request, InboxEntry::Visit(job.clone()).write(&job.queue, rank, time)]
    }
}

impl InboxEntry {
    pub(crate) fn write(&self, queue: &str, rank: Rank, time: Timestamp) -> Write {
        Write {
            space: INBOX.clone(),
            key: rank.prefix(queue).uid(Uid::new(time)).0,
            value: Some(encode(self)),
        }
    }
}

impl Rank {
    pub(crate) fn prefix(self, queue: &str) -> Key {
        Key::queue(queue).byte(match self {
            Rank::Cancel => 0x10,
            Rank::Report => 0x20,
            Rank::Left => 0x30,
            Rank::Other => 0x40,
            Rank::Enqueue { priority } => 0x50 + priority,
        })
    }
}

impl Outcome {
    /// Whether the job's function will not run again.
    pub(crate) fn is_final(&self) -> bool {
        matches!(self, Outcome::Succeeded(_) | Outcome::Failed { retry_at: None, .. })
    }

    /// Its name in telemetry.
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Outcome::Succeeded(_) => "succeeded",
            Outcome::Failed { .. } => "failed",
            Outcome::Snoozed(_) => "snoozed",
            Outcome::Suspended { .. } => "suspended",
            Outcome::Blocked(_) => "blocked",
            Outcome::Returned => "returned",
        }
    }
}
