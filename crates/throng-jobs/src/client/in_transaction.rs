//! Enqueues in the application's own SQL transaction (H33).

use std::time::SystemTime;

use futures_util::future::BoxFuture;
use throng_durable::Store;
use throng_sql::sqlx::{self, PgConnection};

use super::{JobHandle, Jobs, submission::Submission};
use crate::{Job, JobsError, wakeups::Hint};

/// Why [`Jobs::enqueue_in`] failed. Roll the transaction back after any of these errors.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum EnqueueInError {
    /// The job is [too large](JobsError::TooLarge) or [invalid](JobsError::Invalid).
    #[error(transparent)]
    Job(#[from] JobsError),
    /// The transaction's database has another store, or its `search_path` finds none.
    #[error(
        "the job cannot join this SQL transaction, which does not find the jobs' store ({location}); begin \
         the transaction in the database and with the search_path that `open_store` has used, or call \
         `enqueue` after the commit"
    )]
    OtherStore {
        /// The [location](Store::location) of the jobs' store.
        location: String,
    },
    /// The statement has failed. The error keeps its code, for callers that repeat their transactions.
    #[error(transparent)]
    Sql(#[from] sqlx::Error),
}

impl Jobs {
    /// Enqueues a job in an SQL transaction on the store's database. It needs the feature `sql`.
    ///
    /// The job exists if and only if the transaction commits, and only then does the handle find it. A job
    /// whose [id](crate::JobOptions::id) is taken by then changes nothing. It also takes the connection of an
    /// [SQL projection](throng_sql::SqlProjection).
    ///
    /// ```
    /// # use throng_jobs::{Job, Jobs};
    /// # use throng_sql::{Database, sqlx};
    /// # async fn f(db: Database, jobs: Jobs, mail: impl Job) -> Result<(), Box<dyn std::error::Error>> {
    /// let mut connection = db.write().await?;
    /// let mut transaction = connection.begin().await?;
    /// sqlx::query("INSERT INTO users VALUES ('alice')").execute(&mut *transaction).await?;
    /// jobs.enqueue_in(&mut transaction, mail).await?;
    /// transaction.commit().await?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    ///
    /// The job is invalid, the store is [elsewhere](EnqueueInError::OtherStore), or the statement fails.
    ///
    /// # Cancel safety
    ///
    /// The job of a dropped future may be part of the transaction.
    pub async fn enqueue_in<J: Job>(
        &self,
        transaction: &mut PgConnection,
        job: J,
    ) -> Result<JobHandle<J>, EnqueueInError> {
        let submission = Submission::new(&self.store, &job, None)?;
        insert(&self.store, transaction, &submission).await?;
        Ok(self.get(submission.job.id))
    }

    /// As [`enqueue_in`](Jobs::enqueue_in), for a job that does not start before this time.
    ///
    /// # Errors
    ///
    /// As [`enqueue_in`](Jobs::enqueue_in).
    ///
    /// # Cancel safety
    ///
    /// As [`enqueue_in`](Jobs::enqueue_in).
    pub async fn enqueue_at_in<J: Job>(
        &self,
        transaction: &mut PgConnection,
        at: SystemTime,
        job: J,
    ) -> Result<JobHandle<J>, EnqueueInError> {
        let submission = Submission::new(&self.store, &job, Some(at))?;
        insert(&self.store, transaction, &submission).await?;
        Ok(self.get(submission.job.id))
    }
}

fn insert<'a>(
    store: &'a Store,
    transaction: &'a mut PgConnection,
    submission: &Submission,
) -> BoxFuture<'a, Result<(), EnqueueInError>> {
    let writes = submission.writes();
    let hint = Hint::Inbox(submission.job.queue.clone()).name();
    Box::pin(async move {
        if throng_sql::__private::insert_entries(transaction, store.id(), &writes, &hint).await? {
            Ok(())
        } else {
            Err(EnqueueInError::OtherStore { location: store.location().to_owned() })
        }
    })
}
