//! Commits the requests of callers and operators (H6, H7).

use std::time::Duration;

use throng_durable::{Store, StoreError, Transaction};

use super::doubt::Doubt;
use crate::{
    JobsError,
    format::{IdRule, JobRef, QUEUES, QueueRecord, RECORDS, Record, Request, Status, Timestamp, Uid, decode},
    lifecycle::retry_refusal,
    lookup::Lookup,
    reading::now,
    wakeups::Hint,
};

/// A retry is refused this long before a job expires, to allow for its commit and for clock differences.
const EXPIRY_MARGIN: Duration = Duration::from_secs(3);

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
        let latest = record.latest().uid;
        let had_parent = record.spec.parent.is_some();
        found = Lookup::read(store, job).await?;
        let Some(Record { spec, is_shared, .. }) = &found.record else { return Ok(()) };
        // A job with next runs may have got several runs further during that commit.
        let has_moved_on = spec.uid != uid && (spec.follows.is_some() || spec.uid == latest);
        let is_only_detached = *is_shared && had_parent;
        if !has_moved_on && !is_only_detached {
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

/// Whether the dispatcher may remove a failed job before it reads a request that is sent now.
async fn is_expiring(store: &Store, queue: &str, finished_at: Timestamp) -> Result<bool, StoreError> {
    let Some(entry) = store.get(&QUEUES, queue.as_bytes()).await? else { return Ok(false) };
    let retention = decode::<QueueRecord>(&entry.value)?.limits.keep_failed;
    Ok(finished_at.plus(retention) <= now(store).plus(EXPIRY_MARGIN))
}

/// Commits a request at `earliest` or later, so that it follows the waiting requests even on a slow clock.
pub(super) async fn send(
    store: &Store,
    job: &JobRef,
    request: &Request,
    earliest: Timestamp,
) -> Result<(), JobsError> {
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
