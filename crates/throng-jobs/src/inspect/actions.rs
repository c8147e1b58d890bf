//! What an operator can do with one job (H30).

use serde_json::Value;
use throng_durable::{
    __private::{Rank, decode},
    KeyRange, Store,
};

use crate::{
    JobsError,
    client::{requests, signals::Outgoing, untyped},
    format::{DATA, JobRef, Record, Section, StepRecord, signal_of},
    limits::check_name,
    lookup::Lookup,
    reading::scan,
    signal::Signal,
};

/// Enqueues a job of the type with this name. A [`Worker`](crate::Worker) of this node has to have the type.
///
/// # Errors
///
/// The type is unknown, the arguments do not fit it, the job's id is taken, or the store fails.
///
/// # Cancel safety
///
/// The request of a dropped future may take effect.
pub async fn enqueue(store: &Store, name: &str, arguments: &Value) -> Result<JobRef, JobsError> {
    let job = Rank::Urgent.scope(untyped::enqueue(store, name, arguments)).await?;
    log("enqueued", &job, None);
    Ok(job)
}

/// As [`JobHandle::cancel`](crate::JobHandle::cancel). Cancelling a failed compensation lets the others go
/// on.
///
/// # Errors
///
/// The job is not stored, or the store fails.
///
/// # Cancel safety
///
/// The request of a dropped future may take effect.
pub async fn cancel(store: &Store, job: &JobRef) -> Result<(), JobsError> {
    Rank::Urgent.scope(requests::cancel(store, job)).await?;
    log("cancelled", job, None);
    Ok(())
}

/// As [`JobHandle::retry`](crate::JobHandle::retry).
///
/// # Errors
///
/// The job is not stored or cannot be retried, or the store fails.
///
/// # Cancel safety
///
/// The request of a dropped future may take effect.
pub async fn retry(store: &Store, job: &JobRef) -> Result<(), JobsError> {
    Rank::Urgent.scope(requests::retry(store, job)).await?;
    log("retried", job, None);
    Ok(())
}

/// As [`JobHandle::signal`](crate::JobHandle::signal). A value that does not fit the signal's type blocks the
/// job, and can then be replaced.
///
/// # Errors
///
/// The value is too large, a name is invalid, or the store fails.
///
/// # Cancel safety
///
/// The request of a dropped future may take effect.
pub async fn signal(store: &Store, job: &JobRef, name: &str, value: &Value) -> Result<(), JobsError> {
    job.check()?;
    check_name("signal", name)?;
    let mut signal = Signal::named(name);
    if let Some(record) = Lookup::read(store, job).await?.record
        && record.unreadable_value(name).is_none()
    {
        signal.repeats = is_repeating(store, job, &record, name).await?;
    }
    Rank::Urgent.scope(Outgoing::new(store, job, &signal, value)?.send(store, job)).await?;
    // The value may have secrets.
    log("set a signal of", job, Some(name));
    Ok(())
}

/// Whether a [`signal`] repeats, is not set yet, or has a value that blocks the job.
///
/// # Errors
///
/// The job is not stored, a name is invalid, or the store fails.
///
/// # Cancel safety
///
/// It changes no job.
pub async fn can_set_signal(store: &Store, job: &JobRef, name: &str) -> Result<bool, JobsError> {
    job.check()?;
    check_name("signal", name)?;
    let found = Lookup::read(store, job).await?;
    let record = found.record.ok_or_else(|| job.not_found())?;
    if record.unreadable_value(name).is_some() || is_repeating(store, job, &record, name).await? {
        return Ok(true);
    }
    let stored = store.get(&DATA, &job.entry(record.generation, Section::Signals, name)).await?;
    Ok(stored.is_none() && !found.signals.contains_key(name))
}

/// Whether this run has waited for a repeating signal of this name. Before that, a signal that is set once
/// counts as one value.
async fn is_repeating(store: &Store, job: &JobRef, record: &Record, signal: &str) -> Result<bool, JobsError> {
    let waits = KeyRange::prefix(job.entry(record.generation, Section::Steps, &format!("signal:{signal}")));
    let mut pages = scan(store, &DATA, waits);
    while let Some(page) = pages.next_page().await? {
        for entry in page {
            let step: StepRecord = decode(&entry.value)?;
            if step.repeats && step.awaits.as_deref().map(signal_of) == Some(signal) {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

fn log(verb: &str, JobRef { queue, name, id }: &JobRef, signal: Option<&str>) {
    tracing::warn!(queue, name, id, signal, "an operator {verb} a job");
}
