//! The part of the protocol that is about jobs.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use throng_jobs::inspect::{Change, Filter, Limit};

/// A request about the jobs of a store, in a [`StoreRequest::Jobs`](crate::StoreRequest::Jobs).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum JobsRequest {
    /// The queues. Replies with [`JobQueues`](crate::Reply::JobQueues).
    Queues,
    /// The schedules. Replies with [`JobSchedules`](crate::Reply::JobSchedules).
    Schedules,
    /// A page of jobs. Replies with [`JobPage`](crate::Reply::JobPage).
    List {
        /// Which jobs.
        filter: Filter,
        /// The cursor of the page before.
        after: Option<String>,
        /// The size of the page, at most 1,000.
        limit: usize,
    },
    /// All that is stored of a job, with its secrets. Replies with [`Job`](crate::Reply::Job).
    Show(JobName),
    /// Retries a job. Replies with [`JobRetried`](crate::Reply::JobRetried).
    Retry(JobName),
    /// Cancels a job. Replies with [`JobCancelled`](crate::Reply::JobCancelled).
    Cancel(JobName),
    /// Retries or cancels many jobs. Replies with [`JobsRetried`](crate::Reply::JobsRetried) or
    /// [`JobsCancelled`](crate::Reply::JobsCancelled). It stops if the client disconnects.
    ChangeAll {
        /// Which jobs.
        filter: Filter,
        /// What happens to each.
        change: Change,
    },
    /// Pauses the queue of this name. Replies with [`QueuePaused`](crate::Reply::QueuePaused).
    Pause(String),
    /// Ends the pause of the queue of this name. Replies with [`QueueResumed`](crate::Reply::QueueResumed).
    Resume(String),
    /// Sets a signal of a stored job. Replies with [`SignalSet`](crate::Reply::SignalSet).
    Signal {
        /// The job.
        job: JobName,
        /// The name of the signal.
        name: String,
        /// Its value.
        value: Value,
    },
    /// Restricts a `List` or a `ChangeAll` to the jobs of one key.
    ByKey {
        /// The key.
        key: String,
        /// The request.
        request: Box<JobsRequest>,
    },
    /// Enqueues a job. Replies with [`JobEnqueued`](crate::Reply::JobEnqueued).
    Enqueue {
        /// The name of its type.
        name: String,
        /// Its arguments.
        arguments: Value,
    },
    /// Sets limits of a queue. Replies with the queue, in [`JobQueues`](crate::Reply::JobQueues).
    SetLimits {
        /// The name of the queue.
        queue: String,
        /// The limits that change.
        limits: Vec<Limit>,
    },
    /// Returns to the declared limits of this queue. Replies with [`LimitsReset`](crate::Reply::LimitsReset).
    ResetLimits(String),
    /// Pauses this schedule. Replies with the schedule, in [`JobSchedules`](crate::Reply::JobSchedules).
    PauseSchedule(String),
    /// Ends the pause of this schedule, and replies as `PauseSchedule` does.
    ResumeSchedule(String),
    /// Runs this schedule now. Replies with [`JobEnqueued`](crate::Reply::JobEnqueued).
    RunSchedule(String),
}

/// Names a job without its queue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobName {
    /// The name of its type.
    pub name: String,
    /// Its id.
    pub id: String,
}
