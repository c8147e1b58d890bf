//! Turns stored jobs into the rows of `throng store export` (U80). Pure.

use throng_durable::{
    __private::{ExportRow, Lookup},
    Entry, Space, StoreError,
};

use crate::{
    format::{
        Compensation, DATA, Ending, JobRef, RECEIPTS, RECORDS, Received, Record, Request, Section, Spec,
        Status, StepRecord, StepResult, decode,
    },
    schema::{malformed_key, split_data_key},
};

/// Whether [`export_rows`] is responsible for a space.
pub fn is_exported(space: &Space) -> bool {
    *space == *RECORDS || *space == *DATA
}

/// Returns the rows of an entry.
///
/// # Errors
///
/// The entry is damaged or has a later format, or the lookup fails.
pub fn export_rows(space: &Space, entry: &Entry, lookup: Lookup<'_>) -> Result<Vec<ExportRow>, StoreError> {
    if *space == *DATA {
        return Ok(Vec::from_iter(data_row(entry)?));
    }
    let (job, request) = JobRef::split(&entry.key).ok_or_else(malformed_key)?;
    if request.is_empty() {
        return record_rows(&job, decode(&entry.value)?, lookup);
    }
    Ok(match decode(&entry.value)? {
        Request::Enqueue(spec) => vec![job_row(&job, spec, "enqueued")],
        Request::Signal { name, value } => vec![received_row(&job, "signal", &name, value)],
        Request::Reply { name, value, .. } => vec![received_row(&job, "reply", &name, value)],
        _ => Vec::new(),
    })
}

fn record_rows(job: &JobRef, mut record: Record, lookup: Lookup<'_>) -> Result<Vec<ExportRow>, StoreError> {
    let state = record.state().to_string();
    let runs = [Some(&mut record.spec), record.next_run.as_deref_mut()];
    for (spec, generation) in runs.into_iter().flatten().zip(record.generation..) {
        if spec.arguments.is_none() {
            let stored = lookup(&DATA, &job.entry(generation, Section::Arguments, ""))?;
            spec.arguments = stored.map(|entry| decode(&entry.value)).transpose()?;
        }
    }
    let result = match record.status {
        _ if record.continues => None,
        Status::Closing(Ending::Succeeded(result), _) | Status::Finished(Ending::Succeeded(result)) => {
            Some(result)
        }
        _ => None,
    };
    let errors = Vec::from_iter(record.errors.0.into_iter().map(|(_, error)| error));
    let row = job_row(job, record.spec, &state).time("time", record.time);
    let mut rows = vec![row.stored("result", result).plain("errors", errors)];
    for spec in [record.next_run, record.successor].into_iter().flatten() {
        rows.push(job_row(job, *spec, "enqueued"));
    }
    Ok(rows)
}

fn job_row(job: &JobRef, spec: Spec, state: &str) -> ExportRow {
    row_of("jobs", job)
        .plain("state", state)
        .plain("version", spec.version)
        .plain("key", spec.key)
        .plain("priority", spec.priority)
        .time("enqueued_at", spec.enqueued_at)
        .time("due", spec.due.unwrap_or(spec.enqueued_at))
        .stored("arguments", spec.arguments)
}

fn data_row(entry: &Entry) -> Result<Option<ExportRow>, StoreError> {
    let (job, section, name) = split_data_key(&entry.key).ok_or_else(malformed_key)?;
    let generation =
        JobRef::split(&entry.key).and_then(|(_, rest)| rest.first_chunk().copied()).map(u64::from_be_bytes);
    let row = match section {
        _ if generation == Some(RECEIPTS) => None,
        Section::Signals => Some(received_row(&job, "signal", name, decode(&entry.value)?)),
        Section::Replies => Some(received_row(&job, "reply", name, decode(&entry.value)?)),
        Section::Steps => {
            let StepRecord { kind, started_at, completion, errors, .. } = decode(&entry.value)?;
            let result = completion.and_then(|completion| completion.result);
            let errors = Vec::from_iter(errors.0.into_iter().map(|(_, error)| error));
            Some(
                step_row(&job, &kind.to_string(), name, result)
                    .time("time", started_at)
                    .plain("errors", errors),
            )
        }
        Section::Compensations => {
            let Compensation { job: other, spec } = decode(&entry.value)?;
            Some(
                step_row(&job, "compensation", &other.name, spec.arguments.map(Ok))
                    .time("time", spec.enqueued_at),
            )
        }
        Section::Arguments | Section::Notes | Section::Children => None,
    };
    // The values of repeating signals belong to no run.
    Ok(row.map(|row| row.plain("run", generation.filter(|generation| *generation < RECEIPTS))))
}

fn received_row(job: &JobRef, kind: &str, name: &str, received: Received) -> ExportRow {
    step_row(job, kind, name, Some(received.result)).time("time", received.at)
}

fn step_row(job: &JobRef, kind: &str, name: &str, result: Option<StepResult>) -> ExportRow {
    let row = row_of("steps", job).plain("kind", kind).plain("name", name);
    row.stored("value", result.clone().and_then(Result::ok)).plain("error", result.and_then(Result::err))
}

fn row_of(folder: &str, job: &JobRef) -> ExportRow {
    ExportRow::new(&[folder, &job.name]).plain("id", &*job.id).plain("queue", &*job.queue)
}
