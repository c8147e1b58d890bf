//! `Jobs`: enqueues and finds jobs.

mod doubt;
mod enqueue;
pub(crate) mod finishes;
mod handle;
pub(crate) mod in_commit;
#[cfg(feature = "sql")]
pub(crate) mod in_transaction;
pub(crate) mod requests;
pub(crate) mod signals;
pub(crate) mod submission;
pub(crate) mod untyped;
mod watcher;

use std::{slice, time::SystemTime};

use futures_util::future::BoxFuture;
use throng_durable::Store;

use self::submission::Submission;
pub use self::{handle::JobHandle, in_commit::EnqueueCtx};
use crate::{Job, JobsError, format::JobRef};

/// Enqueues and finds the jobs of a store. It needs no worker and no process, and cloning is cheap.
///
/// The [crate's documentation](crate) has an example. In a durable handler, use [`EnqueueCtx`].
#[derive(Clone, Debug)]
pub struct Jobs {
    store: Store,
}

impl Jobs {
    /// Makes a handle for the jobs of a store.
    pub fn new(store: &Store) -> Jobs {
        Jobs { store: store.clone() }
    }

    /// Stores a job, and returns when it is committed. If its [id](crate::JobOptions::id) is taken, it
    /// returns the handle of the existing job.
    ///
    /// # Errors
    ///
    /// The job is [too large](JobsError::TooLarge) or [invalid](JobsError::Invalid), or the
    /// [store](JobsError::Store) fails. An unconfirmed commit is repeated for 5 s first.
    ///
    /// # Cancel safety
    ///
    /// The job of a dropped future may be stored. With an id, the enqueue can be repeated safely.
    pub async fn enqueue<J: Job>(&self, job: J) -> Result<JobHandle<J>, JobsError> {
        let submission = Submission::new(&self.store, &job, None)?;
        self.submit(submission).await
    }

    /// As [`enqueue`](Jobs::enqueue), for a job that does not start before this time.
    ///
    /// # Errors
    ///
    /// As [`enqueue`](Jobs::enqueue).
    ///
    /// # Cancel safety
    ///
    /// As [`enqueue`](Jobs::enqueue).
    pub async fn enqueue_at<J: Job>(&self, at: SystemTime, job: J) -> Result<JobHandle<J>, JobsError> {
        let submission = Submission::new(&self.store, &job, Some(at))?;
        self.submit(submission).await
    }

    /// Enqueues many jobs in their order, and returns their handles. A commit has up to 500 jobs.
    ///
    /// # Errors
    ///
    /// As [`enqueue`](Jobs::enqueue). If any job is invalid, none is stored.
    /// [`Incomplete`](JobsError::Incomplete) says how many are stored if a later commit fails.
    ///
    /// # Cancel safety
    ///
    /// The first jobs of a dropped future may be stored. With ids, the call can be repeated safely.
    pub fn enqueue_all<J: Job>(
        &self,
        jobs: impl IntoIterator<Item = J>,
    ) -> BoxFuture<'_, Result<Vec<JobHandle<J>>, JobsError>> {
        let submissions = Result::<Vec<_>, _>::from_iter(
            jobs.into_iter().map(|job| Submission::new(&self.store, &job, None)),
        );
        Box::pin(async move { self.submit_all(&submissions?).await })
    }

    /// The handle of the job with this id, whether it exists or not.
    pub fn get<J: Job>(&self, id: impl ToString) -> JobHandle<J> {
        JobHandle::new(&self.store, JobRef::of::<J>(id.to_string()), false)
    }

    async fn submit<J: Job>(&self, submission: Submission) -> Result<JobHandle<J>, JobsError> {
        let is_new = enqueue::enqueue(&self.store, slice::from_ref(&submission)).await?[0];
        Ok(JobHandle::new(&self.store, submission.job, is_new))
    }

    async fn submit_all<J: Job>(&self, submissions: &[Submission]) -> Result<Vec<JobHandle<J>>, JobsError> {
        let mut handles = Vec::with_capacity(submissions.len());
        while handles.len() < submissions.len() {
            let batch = enqueue::first_batch(&submissions[handles.len()..]);
            let are_new =
                enqueue::enqueue(&self.store, batch).await.map_err(|cause| match handles.len() {
                    0 => cause,
                    enqueued => JobsError::Incomplete { enqueued, cause: Box::new(cause) },
                })?;
            for (submission, is_new) in batch.iter().zip(are_new) {
                handles.push(JobHandle::new(&self.store, submission.job.clone(), is_new));
            }
        }
        Ok(handles)
    }
}
