//! One job with its values, errors and steps (H30).

use std::{collections::BTreeMap, time::SystemTime};

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use throng_durable::{__private::to_json, KeyRange, Store, StoreError};

use super::JobSummary;
use crate::{
    JobsError,
    format::{
        DATA, Ending, Errors, JobRef, Phase, RECORDS, Received, Record, Request, Section, Status, StepKind,
        StepRecord, Timestamp, decode, is_repeating_value, signal_of,
    },
    lifecycle::retry_refusal,
    limits::{STEPS_BYTES_MAX, STEPS_MAX},
    lookup::Lookup,
    members::Members,
    reading::{first_page, scan},
};

/// All that is stored of a job.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct JobDetails {
    /// What a list shows of it.
    pub summary: JobSummary,
    /// What it waits for, or why it is blocked, as a sentence.
    pub explanation: Option<String>,
    /// Its arguments.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    pub arguments: Option<Value>,
    /// Its result, if it has succeeded.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    pub result: Option<Value>,
    /// The limit of its attempts at the enqueue.
    pub attempts: u32,
    /// Its idempotency key.
    pub idempotency_key: String,
    /// Its latest errors, the oldest first.
    pub errors: Vec<RecordedError>,
    /// Its steps, in the order in which they began. A step is missing until its first attempt has ended.
    pub steps: Vec<StepDetails>,
    /// The names of the first steps that a suspended workflow awaits.
    pub waits: Vec<String>,
    /// Its signals, by name. A repeating signal has the values that this run has received, and the first that
    /// wait.
    pub signals: Vec<SignalDetails>,
    /// The workflow whose child or compensation it is.
    pub parent: Option<JobRef>,
    /// The compensation that it waits for.
    pub compensation: Option<JobRef>,
    /// Whether [`retry`](super::retry) would change it.
    pub can_retry: bool,
    /// Whether [`cancel`](super::cancel) would change it.
    pub can_cancel: bool,
}

/// One step of a workflow.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct StepDetails {
    /// Its name.
    pub name: String,
    /// Its kind.
    pub kind: StepKind,
    /// When it was first reached.
    #[serde(with = "crate::milliseconds")]
    pub started_at: SystemTime,
    /// When it was completed.
    #[serde(with = "crate::milliseconds")]
    pub finished_at: Option<SystemTime>,
    /// The end of its wait, or the time of its next attempt.
    #[serde(with = "crate::milliseconds")]
    pub deadline: Option<SystemTime>,
    /// Its value. A completed wait for a signal without a value has timed out.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    pub result: Option<Value>,
    /// The error that it has returned to the workflow.
    pub error: Option<String>,
    /// The number of its failed attempts.
    pub failures: u32,
    /// Their latest errors, the oldest first.
    pub errors: Vec<RecordedError>,
    /// The name of the signal that it waits for.
    pub signal: Option<String>,
    /// The job that it starts. A compensation exists only after a failure.
    pub job: Option<JobRef>,
}

/// A signal that is set.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SignalDetails {
    /// Its name.
    pub name: String,
    /// When it was set.
    #[serde(with = "crate::milliseconds")]
    pub at: SystemTime,
    /// Its value.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    pub value: Option<Value>,
}

/// The error of one attempt.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RecordedError {
    /// When it happened.
    #[serde(with = "crate::milliseconds")]
    pub at: SystemTime,
    /// Its text.
    pub text: String,
}

#[derive(Default)]
struct Data {
    steps: Vec<(String, StepRecord)>,
    signals: BTreeMap<String, Received>,
    replies: BTreeMap<String, Received>,
}

/// Finds the queue of the job with this type and id.
///
/// # Errors
///
/// The job is [not stored](JobsError::NotFound), or the store fails.
///
/// # Cancel safety
///
/// It changes no job.
pub async fn find(store: &Store, name: &str, id: &str) -> Result<JobRef, JobsError> {
    let mut job = JobRef { queue: String::new(), name: name.to_owned(), id: id.to_owned() };
    for queue in Members::read(store).await?.queues {
        job.queue = queue;
        job.check()?;
        if Lookup::read(store, &job).await?.record.is_some() {
            return Ok(job);
        }
    }
    Err(job.not_found())
}

/// Reads all that is stored of a job.
///
/// # Errors
///
/// The job is [not stored](JobsError::NotFound), or the store fails.
///
/// # Cancel safety
///
/// It changes no job.
pub async fn show(store: &Store, job: &JobRef) -> Result<JobDetails, JobsError> {
    job.check()?;
    let found = Lookup::read(store, job).await?;
    let record = found.record.as_ref().ok_or_else(|| job.not_found())?;
    // The requests are read first, so that a signal on its way is not missed.
    let signals =
        if found.signals.is_empty() { BTreeMap::new() } else { requested_signals(store, job).await? };
    let mut data = Data { signals, ..Data::default() };
    data.read_backlog(store, job, record.backlog_generation()).await?;
    data.read(store, job, record.generation).await?;
    let is_ending = matches!(record.status, Status::Closing(..) | Status::Finished(_));
    Ok(JobDetails {
        summary: JobSummary::read(store, job.clone(), record).await?,
        explanation: explain(job, record),
        arguments: found.arguments(store, job).await?.as_deref().and_then(to_json),
        result: match &record.status {
            Status::Finished(Ending::Succeeded(output)) => to_json(output),
            _ => None,
        },
        attempts: record.spec.attempts,
        idempotency_key: record.spec.uid.to_string(),
        errors: recorded(&record.errors),
        steps: data.steps.iter().map(|(name, step)| data.step(name, step)).collect(),
        waits: match &record.status {
            Status::Suspended(waits) => waits.clone(),
            _ => Vec::new(),
        },
        signals: data.signals.iter().map(|(name, received)| signal(name, received)).collect(),
        parent: record.spec.parent.as_ref().map(|parent| parent.job.clone()),
        compensation: match &record.status {
            Status::Closing(_, Phase::Compensating(compensation)) => Some(compensation.clone()),
            _ => None,
        },
        can_retry: retry_refusal(record).is_none()
            && !matches!(record.status, Status::Ready | Status::Running(_)),
        can_cancel: !is_ending || record.is_being_replaced() || record.is_halted(),
    })
}

impl Data {
    async fn read_backlog(&mut self, store: &Store, job: &JobRef, backlog: u64) -> Result<(), StoreError> {
        let prefix = job.entry(backlog, Section::Signals, "");
        for entry in first_page(store, &DATA, KeyRange::prefix(&*prefix)).await?.0 {
            self.signals.insert(
                String::from_utf8_lossy(&entry.key[prefix.len()..]).into_owned(),
                decode(&entry.value)?,
            );
        }
        Ok(())
    }

    /// Reads a job's replies, signals and steps. It stops at about twice the limits of a job.
    async fn read(&mut self, store: &Store, job: &JobRef, generation: u64) -> Result<(), StoreError> {
        let start = job.entry(generation, Section::Replies, "");
        let range =
            KeyRange::prefix([]).after(&*start).before(job.entry(generation, Section::Compensations, ""));
        let mut pages = scan(store, &DATA, range);
        let mut bytes = 0;
        while bytes < 2 * STEPS_BYTES_MAX
            && self.signals.len() <= 2 * STEPS_MAX
            && let Some(page) = pages.next_page().await?
        {
            for entry in page {
                bytes += entry.bytes();
                let name = String::from_utf8_lossy(&entry.key[start.len()..]).into_owned();
                match Section::of_byte(entry.key[start.len() - 1]) {
                    Some(Section::Steps) => self.steps.push((name, decode(&entry.value)?)),
                    Some(Section::Signals) => drop(self.signals.insert(name, decode(&entry.value)?)),
                    Some(Section::Replies) => drop(self.replies.insert(name, decode(&entry.value)?)),
                    _ => {}
                }
            }
        }
        self.steps.sort_by_key(|(_, step)| {
            (step.started_at, step.completion.as_ref().map_or(u64::MAX, |end| end.number))
        });
        Ok(())
    }

    fn step(&self, name: &str, step: &StepRecord) -> StepDetails {
        let is_wait = step.kind == StepKind::WaitFor;
        let received = if is_wait { &self.signals } else { &self.replies };
        let result = step.completion.as_ref().and_then(|completion| match completion.has_received {
            true => Some(&received.get(step.awaits.as_ref()?)?.result),
            false => completion.result.as_ref(),
        });
        StepDetails {
            name: name.to_owned(),
            kind: step.kind,
            started_at: step.started_at.to_system_time(),
            finished_at: step.completion.as_ref().map(|completion| completion.at.to_system_time()),
            deadline: step.deadline.map(Timestamp::to_system_time),
            result: result.and_then(|result| to_json(result.as_ref().ok()?)),
            error: result.and_then(|result| result.clone().err()),
            failures: step.failures,
            errors: recorded(&step.errors),
            signal: if is_wait {
                step.awaits.as_deref().map(|name| signal_of(name).to_owned())
            } else {
                None
            },
            job: step.job.clone(),
        }
    }
}

/// The signals that the dispatcher has not read yet.
async fn requested_signals(store: &Store, job: &JobRef) -> Result<BTreeMap<String, Received>, StoreError> {
    let key = job.record().0;
    let mut pages = scan(store, &RECORDS, KeyRange::prefix(&*key).after(&*key));
    let mut signals = BTreeMap::new();
    let mut bytes = 0;
    while bytes < STEPS_BYTES_MAX
        && let Some(page) = pages.next_page().await?
    {
        for entry in page {
            bytes += entry.bytes();
            if let Request::Signal { name, value } = decode(&entry.value)? {
                signals.entry(name).or_insert(value);
            }
        }
    }
    Ok(signals)
}

pub(super) fn explain(job: &JobRef, record: &Record) -> Option<String> {
    Some(match &record.status {
        Status::Blocked if record.unreadable_signal.is_some() => {
            let repeats = is_repeating_value(record.unreadable_signal.as_ref()?);
            let how = if repeats { ", by `throng jobs signal`" } else { "" };
            format!("{}; send the signal again with a value of its type{how}", record.problem.as_ref()?)
        }
        Status::Blocked => record.problem.clone().unwrap_or_else(|| {
            let JobRef { queue, name, .. } = job;
            let version = record.needs.version;
            format!(
                "no live worker has the job type {name:?} in the queue {queue:?} with version {version} \
                 or later"
            )
        }),
        Status::Scheduled if record.failures > 0 => "it waits for its next attempt".to_owned(),
        Status::Scheduled => "it waits for its time".to_owned(),
        Status::Ready => "it waits for its turn in its queue".to_owned(),
        Status::Running(grant) if grant.is_cancelled => {
            "it is cancelled, and its attempt is being killed".to_owned()
        }
        Status::Suspended(waits) => {
            format!(
                "it waits for {}",
                Vec::from_iter(waits.iter().map(|name| format!("{name:?}"))).join(", ")
            )
        }
        Status::Closing(_, Phase::Compensating(compensation)) => {
            format!("it waits for its compensation {compensation}")
        }
        Status::Closing(..) => "it waits for the end of its children".to_owned(),
        Status::Finished(_) if record.is_halted() => {
            "this compensation has failed, and holds up its workflow; retry it, or cancel it to skip it"
                .to_owned()
        }
        Status::Running(_) | Status::Finished(_) => return None,
    })
}

fn signal(name: &str, received: &Received) -> SignalDetails {
    let value = received.result.as_deref().ok().and_then(to_json);
    SignalDetails { name: signal_of(name).to_owned(), at: received.at.to_system_time(), value }
}

fn recorded(errors: &Errors) -> Vec<RecordedError> {
    errors.0.iter().map(|(at, text)| RecordedError { at: at.to_system_time(), text: text.clone() }).collect()
}

/// Keeps the value `null` apart from a missing value.
fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(deserializer).map(Some)
}
