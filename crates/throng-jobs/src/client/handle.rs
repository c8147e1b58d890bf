//! The handle of one job.

use std::{fmt, marker::PhantomData};

use futures_util::Stream;
use throng_durable::Store;

use super::{finishes, requests, signals::Outgoing, watcher};
use crate::{
    Job, JobState, JobValue, JobsError, Signal, format::JobRef, job::decode_value, lookup::Lookup,
    state::JobProgress,
};

/// The job of one type and id. It works on any node, and dropping it does not affect the job.
///
/// If a job [replaces](crate::JobOptions::id_until_finished) another, all handles refer to the new job.
pub struct JobHandle<J> {
    pub(super) store: Store,
    pub(super) job: JobRef,
    is_new: bool,
    job_type: PhantomData<fn() -> J>,
}

impl<J: Job> JobHandle<J> {
    pub(super) fn new(store: &Store, job: JobRef, is_new: bool) -> JobHandle<J> {
        JobHandle { store: store.clone(), job, is_new, job_type: PhantomData }
    }

    /// Its id, for [`Jobs::get`](crate::Jobs::get).
    pub fn id(&self) -> &str {
        &self.job.id
    }

    /// Whether [`Jobs::enqueue`](crate::Jobs::enqueue) has made this handle, and has found the id free.
    pub fn is_new(&self) -> bool {
        self.is_new
    }

    /// Its state, or `None` if it is not stored.
    ///
    /// # Errors
    ///
    /// The id is invalid, or the store fails.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    pub async fn state(&self) -> Result<Option<JobState>, JobsError> {
        self.job.check()?;
        Ok(Lookup::find(&self.store, &self.job).await?.record.map(|record| record.state()))
    }

    /// Waits for its outcome for as long as it takes, also through outages of the store.
    ///
    /// # Errors
    ///
    /// The job has [failed](JobsError::Failed), was [cancelled](JobsError::Cancelled) or is
    /// [not stored](JobsError::NotFound), or its result is [unreadable](JobsError::Unreadable).
    ///
    /// # Cancel safety
    ///
    /// Dropping the future only stops waiting.
    pub async fn result(&self) -> Result<J::Output, JobsError> {
        self.job.check()?;
        decode_value("the result", &finishes::result(&self.store, &self.job).await?)
    }

    /// Its state and its [progress](crate::JobCtx::progress) now, and within about a second of each change.
    /// The stream ends with the job, and waits through outages of the store. A live view can `watch` it.
    ///
    /// ```
    /// # use {futures_util::StreamExt, throng_jobs::*};
    /// async fn follow(import: JobHandle<impl Job>) -> Result<(), JobsError> {
    ///     let mut updates = import.watch();
    ///     while let Some((state, progress)) = updates.next().await.transpose()? {
    ///         println!("{state}: {progress}");
    ///     }
    ///     Ok(())
    /// }
    /// ```
    ///
    /// # Errors
    ///
    /// The job is [not stored](JobsError::NotFound), or the store is closed. An error is the last item.
    pub fn watch(
        &self,
    ) -> impl Stream<Item = Result<(JobState, JobProgress), JobsError>> + Send + Unpin + use<J> {
        watcher::watch(self.store.clone(), self.job.clone())
    }

    /// Sends a signal. A signal for a job that is not stored is kept for a day.
    ///
    /// Unless it is [repeating](Signal::repeating), it keeps its first value. A worker logs a warning for a
    /// value that the job does not receive.
    ///
    /// # Errors
    ///
    /// The value is too large, a name is invalid, or the store fails. A repeating signal is refused if the
    /// job has [ended](JobsError::Ended).
    ///
    /// # Cancel safety
    ///
    /// The signal of a dropped future may be sent. Another call adds another value to a repeating signal.
    pub async fn signal<T: JobValue>(&self, signal: &Signal<T>, value: T) -> Result<(), JobsError> {
        let outgoing = Outgoing::new(&self.store, &self.job, signal, &value)?;
        outgoing.send(&self.store, &self.job).await
    }

    /// Prevents further attempts, and kills a running attempt at its next `await`. A finished job keeps its
    /// outcome. It returns when the request is committed, and [`result`](JobHandle::result) waits for the
    /// end.
    ///
    /// # Errors
    ///
    /// The job is [not stored](JobsError::NotFound), or the store fails.
    ///
    /// # Cancel safety
    ///
    /// The request of a dropped future may take effect.
    pub async fn cancel(&self) -> Result<(), JobsError> {
        requests::cancel(&self.store, &self.job).await
    }

    /// Ends a delay or a backoff now, or gives a failed, cancelled or blocked job new attempts. A workflow
    /// keeps its steps, except the step whose error has ended it.
    ///
    /// # Errors
    ///
    /// [`NotRetryable`](JobsError::NotRetryable) if the job has succeeded, is ending, or has started a
    /// compensation. The job is [not stored](JobsError::NotFound), or the store fails.
    ///
    /// # Cancel safety
    ///
    /// The request of a dropped future may take effect.
    pub async fn retry(&self) -> Result<(), JobsError> {
        requests::retry(&self.store, &self.job).await
    }
}

impl<J: Job> Clone for JobHandle<J> {
    fn clone(&self) -> JobHandle<J> {
        JobHandle::new(&self.store, self.job.clone(), self.is_new)
    }
}

impl<J> fmt::Debug for JobHandle<J> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("JobHandle").field(&self.job.name).field(&self.job.id).finish()
    }
}
