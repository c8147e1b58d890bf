//! Retries or cancels all jobs of a filter (H30).

use std::{
    collections::HashSet,
    hash::{BuildHasher, RandomState},
};

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use throng_durable::{__private::Rank, Store};

use super::{Filter, JobRef, JobSummary, list::list_in};
use crate::{JobState, JobsError, client::requests, limits::check_id, lookup::Lookup, reading::now};

/// The requests of one page are committed concurrently.
const PAGE_JOBS: usize = 128;
/// Bounds the memory of one call to about 30 MB.
const CHANGED_MAX: u64 = 1_500_000;

/// What [`change_all`] does with each job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Change {
    /// As [`retry`](super::retry).
    Retry,
    /// As [`cancel`](super::cancel).
    Cancel,
}

/// What [`change_all`] has done.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ChangeCounts {
    /// The jobs that were retried or cancelled.
    pub changed: u64,
    /// The jobs to which the change did not apply.
    pub skipped: u64,
    /// Whether it has stopped at its limit of 1.5 million jobs.
    pub has_more: bool,
}

/// Changes each job of a filter once, and tells `progress` the number of changed jobs after each page.
///
/// It leaves out the jobs that are enqueued meanwhile, and may miss a job that changes its state. It cancels
/// no compensation, because cancelled workflows need theirs.
///
/// # Errors
///
/// The store fails. The changes so far stay.
///
/// # Cancel safety
///
/// The changes so far stay, and those of the current page may take effect.
pub async fn change_all(
    store: &Store,
    filter: &Filter,
    change: Change,
    progress: impl Fn(u64),
) -> Result<ChangeCounts, JobsError> {
    change_selected(store, filter, None, change, progress).await
}

/// As [`change_all`], for the jobs with this [key](crate::JobOptions::key).
///
/// # Errors
///
/// As [`change_all`], or the key is invalid.
///
/// # Cancel safety
///
/// As [`change_all`].
pub async fn change_all_by_key(
    store: &Store,
    filter: &Filter,
    key: &str,
    change: Change,
    progress: impl Fn(u64),
) -> Result<ChangeCounts, JobsError> {
    check_id("the key", key)?;
    change_selected(store, filter, Some(key), change, progress).await
}

async fn change_selected(
    store: &Store,
    filter: &Filter,
    key: Option<&str>,
    change: Change,
    progress: impl Fn(u64),
) -> Result<ChangeCounts, JobsError> {
    let began = now(store).to_system_time();
    let states = Vec::from_iter(JobState::ALL.iter().copied().filter(|state| change.applies_in(*state)));
    // These hashes of changed jobs prevent a second retry of a job that fails again and is listed again.
    let mut changed = HashSet::new();
    let hasher = RandomState::new();
    let mut counts = ChangeCounts::default();
    let mut after = None;
    loop {
        let mut page = list_in(store, &states, filter, key, after.as_deref(), PAGE_JOBS).await?;
        page.jobs
            .retain(|found| found.enqueued_at <= began && !changed.contains(&hasher.hash_one(&found.job)));
        let changes = join_all(page.jobs.iter().map(|found| change.apply(store, &found.job)));
        // Background work is never refused, and a page of urgent commits would delay the leases.
        let results = Rank::Background.scope(changes).await;
        for (JobSummary { job, .. }, result) in page.jobs.iter().zip(results) {
            match result {
                Ok(true) => drop(changed.insert(hasher.hash_one(job))),
                Ok(false) | Err(JobsError::NotFound { .. } | JobsError::NotRetryable(_)) => {
                    counts.skipped += 1
                }
                Err(error) => return Err(error),
            }
        }
        counts.changed = changed.len() as u64;
        progress(counts.changed);
        after = page.next;
        if after.is_none() || counts.changed >= CHANGED_MAX {
            return Ok(ChangeCounts { has_more: after.is_some(), ..counts });
        }
    }
}

impl Change {
    /// Returns whether the job is changed.
    async fn apply(self, store: &Store, job: &JobRef) -> Result<bool, JobsError> {
        let record = Lookup::read(store, job).await?.record.ok_or_else(|| job.not_found())?;
        if !self.applies_in(record.state()) {
            return Ok(false);
        }
        match self {
            Change::Retry => requests::retry(store, job).await?,
            Change::Cancel if record.is_compensation() => return Ok(false),
            Change::Cancel => requests::cancel(store, job).await?,
        }
        Ok(true)
    }

    fn applies_in(self, state: JobState) -> bool {
        match state {
            JobState::Scheduled | JobState::Suspended | JobState::Blocked => true,
            JobState::Ready | JobState::Running => self == Change::Cancel,
            JobState::Failed | JobState::Cancelled => self == Change::Retry,
            JobState::Compensating | JobState::Succeeded => false,
        }
    }
}
