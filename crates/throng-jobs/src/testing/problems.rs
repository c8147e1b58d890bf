//! The failed attempts and the blocked jobs of a test.

use std::{collections::BTreeSet, fmt};

use throng_durable::{KeyRange, Store, StoreError};

use super::stored::StoredJob;
use crate::{
    JobsError,
    format::{DATA, Section, Status, StepRecord, Timestamp, decode},
    inspect,
    reading::scan,
    schema::split_data_key,
};

type TimedErrors = BTreeSet<(Timestamp, String)>;

/// What went wrong during [`run_due_jobs`](super::run_due_jobs).
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}", lines.join("\n"))]
#[non_exhaustive]
pub struct JobProblems {
    /// A line for each failed attempt, and then for each blocked job.
    pub lines: Vec<String>,
}

impl JobProblems {
    pub(super) async fn since(store: &Store, earlier: &TimedErrors) -> Result<JobProblems, JobsError> {
        let errors = errors(store).await?;
        let mut lines = Vec::from_iter(errors.difference(earlier).map(|(_, line)| line.clone()));
        for StoredJob { job, record, .. } in StoredJob::all(store).await? {
            if record.status == Status::Blocked {
                let cause = inspect::show(store, &job).await?.explanation.unwrap_or_default();
                lines.push(format!("{job} is blocked: {cause}"));
            }
        }
        Ok(JobProblems { lines })
    }
}

/// A test that returns or unwraps an error prints its `Debug`.
impl fmt::Debug for JobProblems {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The stored errors of all jobs and steps.
pub(super) async fn errors(store: &Store) -> Result<TimedErrors, StoreError> {
    let mut errors = TimedErrors::new();
    for StoredJob { job, record, .. } in StoredJob::all(store).await? {
        for (at, text) in record.errors.0 {
            errors.insert((at, format!("an attempt of {job} failed: {text}")));
        }
    }
    for entry in scan(store, &DATA, KeyRange::prefix([])).read_all().await? {
        let Some((job, Section::Steps, name)) = split_data_key(&entry.key) else { continue };
        for (at, text) in decode::<StepRecord>(&entry.value)?.errors.0 {
            errors.insert((at, format!("an attempt of the step {name:?} of {job} failed: {text}")));
        }
    }
    Ok(errors)
}
