//! The state and the progress of a job, as users see them.

use std::{fmt, str::FromStr};

use serde::{Deserialize, Serialize};

use crate::JobsError;

/// The state of a job. As text it is the variant's name in lower case.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum JobState {
    /// It waits for its time: a delay, a backoff or a snooze.
    Scheduled,
    /// It waits for its queue's limits.
    Ready,
    /// It is assigned to a worker.
    Running,
    /// It is a workflow that waits for a time, a signal, a child, or the next attempt of a step.
    Suspended,
    /// No live worker can run it. It is tried again when a worker starts.
    Blocked,
    /// It has failed or was cancelled, and waits for its children and compensations.
    Compensating,
    /// It has a result.
    Succeeded,
    /// Its error is permanent, or it has no attempt left.
    Failed,
    /// It was cancelled.
    Cancelled,
}

/// How far a job has got, as it has [reported](crate::JobCtx::progress). As text it is `30 of 120 (25 %)`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct JobProgress {
    /// The units of work that are done, such as rows.
    pub done: u64,
    /// The units of all its work, or 0 if that is unknown.
    pub total: u64,
}

impl JobState {
    /// All states, in the order of a job's life.
    pub const ALL: &[JobState] = &[
        JobState::Scheduled,
        JobState::Ready,
        JobState::Running,
        JobState::Suspended,
        JobState::Blocked,
        JobState::Compensating,
        JobState::Succeeded,
        JobState::Failed,
        JobState::Cancelled,
    ];
    pub(crate) const FINISHED: [JobState; 3] = [JobState::Succeeded, JobState::Failed, JobState::Cancelled];

    /// Whether the job has its outcome.
    pub fn is_finished(self) -> bool {
        JobState::FINISHED.contains(&self)
    }

    /// Its name in lower case.
    pub fn as_str(self) -> &'static str {
        match self {
            JobState::Scheduled => "scheduled",
            JobState::Ready => "ready",
            JobState::Running => "running",
            JobState::Suspended => "suspended",
            JobState::Blocked => "blocked",
            JobState::Compensating => "compensating",
            JobState::Succeeded => "succeeded",
            JobState::Failed => "failed",
            JobState::Cancelled => "cancelled",
        }
    }
}

impl fmt::Display for JobState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl FromStr for JobState {
    type Err = JobsError;

    fn from_str(text: &str) -> Result<JobState, JobsError> {
        let found = JobState::ALL.iter().find(|state| state.as_str().eq_ignore_ascii_case(text.trim()));
        found.copied().ok_or_else(|| {
            let names = Vec::from_iter(JobState::ALL.iter().map(|state| state.as_str())).join(", ");
            JobsError::Invalid(format!("unknown job state {text:?}: expected one of {names}"))
        })
    }
}

impl fmt::Display for JobProgress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let JobProgress { done, total } = *self;
        match (100 * u128::from(done.min(total))).checked_div(total.into()) {
            Some(percent) => write!(f, "{done} of {total} ({percent} %)"),
            None => write!(f, "{done}"),
        }
    }
}
