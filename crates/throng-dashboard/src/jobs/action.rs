//! The actions that change jobs and queues, and their log lines.

use std::fmt;

use serde::{Deserialize, Serialize};
use throng_durable::Store;
use throng_jobs::{
    JobState,
    inspect::{self, JobRef},
};
use throng_runtime::Node;

use crate::stored::{Progress, StoredError, find_store};

/// What a button or a form asks for. It is flat, so that the browser can add the fields of a form.
#[derive(Serialize, Deserialize)]
pub(crate) struct JobsAction {
    /// The id of the store.
    pub(crate) store: String,
    #[serde(flatten)]
    pub(crate) change: JobsChange,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "change", rename_all = "snake_case")]
pub(crate) enum JobsChange {
    Retry { job: JobRef },
    Cancel { job: JobRef },
    Signal { job: JobRef, signal: String, value: SignalText },
    Pause { queue: String },
    Resume { queue: String },
    PauseSchedule { schedule: String },
    ResumeSchedule { schedule: String },
    RunSchedule { schedule: String },
}

/// The JSON of a signal as it was typed. It may contain secrets, so it is not logged.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct SignalText(String);

impl JobsAction {
    pub(crate) fn start(self, node: &Node) -> Progress {
        let store = find_store(node, &self.store);
        Progress::start(node, format!("{:?}", self.change), async move { self.change.run(&store?).await })
    }
}

impl JobsChange {
    /// Returns a sentence for the page.
    async fn run(&self, store: &Store) -> Result<&'static str, StoredError> {
        match self {
            JobsChange::Retry { job } => {
                inspect::retry(store, job).await?;
                Ok("The job was retried.")
            }
            JobsChange::Cancel { job } => {
                // The job may have ended while the operator read the question.
                if !inspect::show(store, job).await?.can_cancel {
                    return Err(StoredError::JobEnded);
                }
                inspect::cancel(store, job).await?;
                Ok("The job was cancelled.")
            }
            JobsChange::Signal { job, signal, value } => {
                let value = serde_json::from_str(&value.0).map_err(StoredError::NotJson)?;
                check_signal(store, job, signal).await?;
                inspect::signal(store, job, signal, &value).await?;
                Ok("The signal was sent.")
            }
            JobsChange::Pause { queue } => {
                inspect::pause(store, queue).await?;
                Ok("The queue was paused.")
            }
            JobsChange::Resume { queue } => {
                inspect::resume(store, queue).await?;
                Ok("The queue was resumed.")
            }
            JobsChange::PauseSchedule { schedule } => {
                inspect::pause_schedule(store, schedule).await?;
                Ok("The schedule was paused.")
            }
            JobsChange::ResumeSchedule { schedule } => {
                inspect::resume_schedule(store, schedule).await?;
                Ok("The schedule was resumed.")
            }
            JobsChange::RunSchedule { schedule } => {
                inspect::run_schedule(store, schedule).await?;
                Ok("The job was enqueued.")
            }
        }
    }
}

impl fmt::Debug for SignalText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("..")
    }
}

/// Refuses a signal that would be ignored. A signal that blocks its job can be replaced.
async fn check_signal(store: &Store, job: &JobRef, name: &str) -> Result<(), StoredError> {
    let state = inspect::show(store, job).await?.summary.state;
    if state.is_finished() || state == JobState::Compensating {
        return Err(StoredError::JobEnded);
    }
    if !inspect::can_set_signal(store, job, name).await? {
        return Err(StoredError::SignalSet);
    }
    Ok(())
}
