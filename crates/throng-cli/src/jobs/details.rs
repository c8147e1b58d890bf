//! Formats one job with its steps, signals and errors (pure).

use std::time::SystemTime;

use throng_jobs::{
    JobState,
    inspect::{JobDetails, JobSummary, RecordedError, SignalDetails, StepDetails, StepKind},
};
use throng_observer::format;

use super::text::{NOTHING, fields, job_name};
use crate::store::{
    pages::{aligned, json},
    text::{date, distance, line},
};

pub(super) fn job(details: &JobDetails, now: SystemTime) -> String {
    let steps = details.steps.iter().map(|step| step_row(step, details.summary.state, now));
    let signals = details.signals.iter().map(|signal| signal_row(signal, now));
    [
        overview(details, now),
        section(["STEP", "BEGAN", "TOOK", "FAILURES", "RESULT"], steps.collect()),
        section(["SIGNAL", "SET", "VALUE"], signals.collect()),
        section(["FAILED", "IN STEP", "ERROR"], error_rows(details, now)),
    ]
    .concat()
}

pub(super) fn state(summary: &JobSummary) -> String {
    let mut text = match &summary.node {
        Some(node) => format!("{} on {}", summary.state, line(node)),
        None => summary.state.to_string(),
    };
    text.extend(summary.progress.map(|progress| format!(", {progress} done")));
    text
}

fn overview(details: &JobDetails, now: SystemTime) -> String {
    let summary = &details.summary;
    let mut heading = format!("{}: {}", job_name(&summary.job), state(summary));
    heading.extend(details.explanation.as_ref().map(|text| format!("; {}", line(text))));
    let time_label = match summary.state {
        JobState::Scheduled | JobState::Ready | JobState::Suspended => "due",
        state if state.is_finished() => "finished",
        _ => "since",
    };
    fields(
        &heading,
        [
            ("queue", Some(format!("{}, priority {}", line(&summary.job.queue), summary.priority))),
            ("key", summary.key.as_deref().map(line)),
            ("version", Some(summary.version.to_string())),
            ("parent", details.parent.as_ref().map(job_name)),
            ("enqueued", Some(date(summary.enqueued_at, now))),
            (time_label, summary.time.map(|time| date(time, now))),
            ("failed attempts", Some(format!("{} of {}", summary.failures, details.attempts))),
            ("idempotency key", Some(line(&details.idempotency_key))),
            ("arguments", details.arguments.as_ref().map(json)),
            ("result", details.result.as_ref().map(json)),
        ],
    )
}

fn step_row(step: &StepDetails, state: JobState, now: SystemTime) -> [String; 5] {
    let took = step.finished_at.map(|end| end.duration_since(step.started_at).unwrap_or_default());
    let result = match step.finished_at {
        Some(_) => outcome(step),
        None if state.is_finished() || state == JobState::Compensating => "not completed".to_owned(),
        None => wait(step, now),
    };
    [
        line(&step.name),
        distance(step.started_at, now),
        took.map_or_else(|| NOTHING.to_owned(), format::time),
        step.failures.to_string(),
        result,
    ]
}

fn outcome(step: &StepDetails) -> String {
    let result = match (&step.error, &step.result) {
        (Some(error), _) => format!("failed: {}", line(error)),
        (None, Some(value)) if value.is_null() => "done".to_owned(),
        (None, Some(value)) => json(value),
        (None, None) if step.kind == StepKind::WaitFor => "timed out".to_owned(),
        (None, None) => "done".to_owned(),
    };
    match (step.kind, &step.job) {
        (StepKind::OnFailure, Some(job)) => format!("on failure: {}", job_name(job)),
        (StepKind::Enqueue, Some(job)) => format!("enqueued {}", job_name(job)),
        (_, Some(job)) => format!("{result} (from {})", job_name(job)),
        (_, None) => result,
    }
}

fn wait(step: &StepDetails, now: SystemTime) -> String {
    let mut text = match (&step.signal, &step.job) {
        (Some(signal), _) => format!("waits for the signal {}", line(signal)),
        (None, Some(job)) => format!("waits for {}", job_name(job)),
        (None, None) if step.kind == StepKind::Sleep => "sleeps".to_owned(),
        (None, None) => "waits for its next attempt".to_owned(),
    };
    text.extend(step.deadline.map(|time| format!(" until {}", date(time, now))));
    text
}

fn signal_row(signal: &SignalDetails, now: SystemTime) -> [String; 3] {
    let value = signal.value.as_ref().map_or_else(|| NOTHING.to_owned(), json);
    [line(&signal.name), distance(signal.at, now), value]
}

/// The errors of the job and of its steps, the oldest first.
fn error_rows(details: &JobDetails, now: SystemTime) -> Vec<[String; 3]> {
    let mut errors: Vec<(&str, &RecordedError)> = Vec::new();
    for step in &details.steps {
        errors.extend(step.errors.iter().map(|error| (step.name.as_str(), error)));
    }
    errors.extend(details.errors.iter().map(|error| (NOTHING, error)));
    errors.sort_by_key(|(_, error)| error.at);
    errors.iter().map(|(step, error)| [date(error.at, now), line(step), line(&error.text)]).collect()
}

fn section<const N: usize>(header: [&str; N], mut rows: Vec<[String; N]>) -> String {
    if rows.is_empty() {
        return String::new();
    }
    rows.insert(0, header.map(str::to_owned));
    format!("\n{}", aligned(rows))
}
