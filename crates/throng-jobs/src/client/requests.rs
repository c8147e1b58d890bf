//! Commits the requests of callers and operators (H1, H3, H6, H7, H23).

use std::time::Duration;

use throng_durable::{Store, StoreError, Transaction};
use tokio::time::{Instant, timeout_at};

use super::submission::Submission;
use crate::{
    JobsError,
    format::{
        Blob, IdRule, JobRef, QUEUES, QueueRecord, RECORDS, Received, Request, Status, Timestamp, Uid, decode,
    },
    lifecycle::{Transition, retry_refusal},
    limits::check_name,
    lookup::Lookup,
    reading::now,
    wakeups::{Hint, Retries},
};

/// How long an unconfirmed commit is repeated.
const CONFIRM_TIME: Duration = Duration::from_secs(5);
/// A retry is refused this long before a job expires, to allow for its commit and for clock differences.
const EXPIRY_MARGIN: Duration = Duration::from_secs(3);

/// Paces the repeats of an unconfirmed commit. It holds the first such error with its time, and the backoff.
#[derive(Default)]
struct Doubt(Option<(StoreError, Instant)>, Retries);

/// Commits an enqueue request, unless the id is taken. Returns whether the job is new.
pub(super) async fn enqueue(store: &Store, submission: &Submission) -> Result<bool, StoreError> {
    let Submission { job, spec } = submission;
    let mut found = match spec.id_rule {
        IdRule::Generated => Lookup::default(),
        _ => Lookup::read(store, job).await?,
    };
    let earlier = found.uid();
    let mut doubt = Doubt::default();
    // If another job takes the id meanwhile, that concurrent enqueue wins, even if its job has finished.
    while (found.uid() == earlier || found.record.is_none()) && is_accepted(submission, &found) {
        // Callers that have read the same requests choose the same key, so that only one caller succeeds.
        let position = Uid(found.next_request().0, 0);
        let mut transaction = Transaction::new();
        if spec.id_rule != IdRule::Generated || doubt.0.is_some() {
            transaction = transaction.require(&RECORDS, job.record(), found.revision);
            transaction = transaction.require(&RECORDS, job.record().uid(position), None);
        }
        transaction.writes.extend(Request::Enqueue(spec.clone()).writes(job, position));
        match store.commit(transaction).await {
            Ok(_) => {
                Hint::Inbox(job.queue.clone()).send(store);
                return Ok(true);
            }
            Err(StoreError::Conflict) => {}
            Err(error) => doubt.pause(store, error).await?,
        }
        found = loop {
            match Lookup::read(store, job).await {
                Ok(found) => break found,
                Err(error) => doubt.pause(store, error).await?,
            }
        };
    }
    Ok(found.uid() == Some(spec.uid))
}

pub(crate) async fn cancel(store: &Store, job: &JobRef) -> Result<(), JobsError> {
    job.check()?;
    let mut found = Lookup::find(store, job).await?;
    loop {
        let record = found.record.as_ref().ok_or_else(|| job.not_found())?;
        if record.state().is_finished() && !record.is_halted() {
            return Ok(());
        }
        let uid = record.spec.uid;
        send(store, job, &Request::Cancel(uid), found.next_request()).await?;
        if record.spec.id_rule == IdRule::Generated {
            return Ok(());
        }
        // A job that enqueues its own next runs may have got several runs further during that commit.
        found = Lookup::read(store, job).await?;
        if found.record.as_ref().is_none_or(|record| record.spec.uid == uid || record.spec.follows.is_none())
        {
            return Ok(());
        }
    }
}

/// Commits a retry request. An unconfirmed commit is not repeated, because that could retry the job twice.
pub(crate) async fn retry(store: &Store, job: &JobRef) -> Result<(), JobsError> {
    job.check()?;
    loop {
        let found = Lookup::find(store, job).await?;
        let record = found.record.as_ref().ok_or_else(|| job.not_found())?;
        if let Some(reason) = retry_refusal(record) {
            return Err(JobsError::NotRetryable(reason));
        }
        if matches!(record.status, Status::Ready | Status::Running(_)) {
            return Ok(());
        }
        if record.state().is_finished() && is_expiring(store, &job.queue, record.time).await? {
            return Err(JobsError::NotRetryable("its retention time is over"));
        }
        let mut transaction = Transaction::new().require(&RECORDS, job.record(), found.revision);
        let position = Uid::new(now(store).max(found.next_request()));
        transaction.writes.extend(Request::Retry(record.spec.uid).writes(job, position));
        match store.commit(transaction).await {
            Ok(_) => break,
            Err(StoreError::Conflict) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Hint::Inbox(job.queue.clone()).send(store);
    Ok(())
}

pub(crate) async fn signal(store: &Store, job: &JobRef, name: &str, value: Blob) -> Result<(), JobsError> {
    let request = signal_request(store, job, name, value)?;
    let found = Lookup::read(store, job).await?;
    send(store, job, &request, found.next_request()).await
}

pub(super) fn signal_request(
    store: &Store,
    job: &JobRef,
    name: &str,
    value: Blob,
) -> Result<Request, JobsError> {
    job.check()?;
    check_name("signal", name)?;
    Ok(Request::Signal { name: name.to_owned(), value: Received { at: now(store), result: Ok(value) } })
}

/// Whether the dispatcher may remove a failed job before it reads a request that is sent now.
async fn is_expiring(store: &Store, queue: &str, finished_at: Timestamp) -> Result<bool, StoreError> {
    let Some(entry) = store.get(&QUEUES, queue.as_bytes()).await? else { return Ok(false) };
    let retention = decode::<QueueRecord>(&entry.value)?.limits.keep_failed;
    Ok(finished_at.plus(retention) <= now(store).plus(EXPIRY_MARGIN))
}

/// Whether the dispatcher would give the id to this job, at once or after the current job.
fn is_accepted(Submission { job, spec }: &Submission, found: &Lookup) -> bool {
    let Some(record) = &found.record else { return true };
    let mut record = Some(record.clone());
    Transition::new(job, spec.enqueued_at, 0).request(&mut record, Request::Enqueue(spec.clone()));
    record.is_some_and(|record| {
        let is_next_run = record.next_run.as_ref().is_some_and(|next_run| next_run.uid == spec.uid);
        is_next_run || record.successor.as_deref().unwrap_or(&record.spec).uid == spec.uid
    })
}

/// Commits a request at `earliest` or later, so that it follows the waiting requests even on a slow clock.
async fn send(store: &Store, job: &JobRef, request: &Request, earliest: Timestamp) -> Result<(), JobsError> {
    let writes = request.writes(job, Uid::new(now(store).max(earliest)));
    let transaction = Transaction { writes: writes.into(), ..Transaction::new() };
    let mut doubt = Doubt::default();
    loop {
        let committed = match request {
            Request::Cancel(_) => store.commit_from_reserve(transaction.clone()).await,
            _ => store.commit(transaction.clone()).await,
        };
        match committed {
            Ok(_) => break,
            Err(error) => doubt.pause(store, error).await?,
        }
    }
    Hint::Inbox(job.queue.clone()).send(store);
    Ok(())
}

impl Doubt {
    /// Waits before the next attempt, or returns the error for the caller.
    async fn pause(&mut self, store: &Store, error: StoreError) -> Result<(), StoreError> {
        if self.0.is_none() && !matches!(error, StoreError::Unconfirmed(_)) {
            return Err(error);
        }
        let (first, since) = self.0.get_or_insert((error, Instant::now()));
        let _ = timeout_at(*since + CONFIRM_TIME, self.1.pause(store)).await;
        if since.elapsed() < CONFIRM_TIME { Ok(()) } else { Err(first.clone()) }
    }
}
