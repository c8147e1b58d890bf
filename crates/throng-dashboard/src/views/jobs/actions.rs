//! The buttons of jobs, queues and schedules, and the form of signals. Each asks first.

use maud::{Markup, html};
use serde_json::{Value, json};
use throng_jobs::{
    JobState,
    inspect::{JobDetails, JobRef, QueueStatus, ScheduleStatus, StepKind},
};

use super::{JobsContext, id_text};
use crate::{
    jobs::{JobsAction, JobsChange},
    views::{button, stored::quoted},
};

const EVENT: &str = "jobs";

pub(super) fn pause_or_resume(context: &JobsContext, status: &QueueStatus) -> Markup {
    let queue = status.name.clone();
    let (label, change, effect) = match status.is_paused {
        true => ("Resume", JobsChange::Resume { queue }, "Its waiting jobs start."),
        false => ("Pause", JobsChange::Pause { queue }, "No node starts its jobs. Running attempts finish."),
    };
    let question = format!("{label} the queue {}? {effect}", quoted(&status.name));
    button(label, EVENT, &payload(context, change), &question)
}

pub(super) fn of_schedule(context: &JobsContext, status: &ScheduleStatus) -> Markup {
    let schedule = status.name.clone();
    let name = quoted(&status.name);
    let run = payload(context, JobsChange::RunSchedule { schedule: schedule.clone() });
    let (label, change, effect) = match status.is_paused {
        true => ("Resume ticks", JobsChange::ResumeSchedule { schedule }, "The skipped ticks do not run."),
        false => ("Pause ticks", JobsChange::PauseSchedule { schedule }, "They are skipped."),
    };
    html! {
        (button("Run now", EVENT, &run, &format!("Enqueue the job of the schedule {name} now?")))
        (button(label, EVENT, &payload(context, change), &format!("{label} of {name}? {effect}")))
    }
}

pub(super) fn retry_and_cancel(context: &JobsContext, details: &JobDetails) -> Markup {
    let job = &details.summary.job;
    let (retry_effect, cancel_effect) = match details.summary.state {
        // Of finished jobs, only a failed compensation can be cancelled.
        state if state.is_finished() => ("It gets new attempts.", "Its workflow skips this compensation."),
        _ => (
            "A delay or a backoff ends now.",
            "A running attempt is killed, its children are cancelled, and its compensations run.",
        ),
    };
    let retry = payload(context, JobsChange::Retry { job: job.clone() });
    let cancel = payload(context, JobsChange::Cancel { job: job.clone() });
    html! {
        // The keys keep an update from turning one button into the other.
        @if retry_has_effect(details) {
            span data-key="retry" {
                (button("Retry now", EVENT, &retry, &format!("Retry {}? {retry_effect}", called(job))))
            }
        }
        @if details.can_cancel {
            span.removes data-key="cancel" {
                (button("Cancel job", EVENT, &cancel, &format!("Cancel {}? {cancel_effect}", called(job))))
            }
        }
    }
}

pub(super) fn signal_form(context: &JobsContext, details: &JobDetails) -> Markup {
    let job = &details.summary.job;
    // A signal that blocks its job has completed its step.
    let is_blocked = details.summary.state == JobState::Blocked;
    let mut waits =
        details.steps.iter().rev().filter(|step| is_blocked || details.waits.contains(&step.name));
    let awaited = waits.find_map(|step| step.signal.as_deref());
    let change = JobsChange::Signal { job: job.clone(), signal: String::new(), value: Default::default() };
    let question = format!("Send this signal to {}? It cannot be taken back.", called(job));
    html! {
        // With this method, the browser never puts the value into a URL.
        form.fields method="dialog" autocomplete="off" autocapitalize="none" spellcheck="false"
            data-key="signal" data-event=(EVENT) data-payload=(payload(context, change))
            data-warning=(question) {
            label { "Signal" input name="signal" value=[awaited] required; }
            label { "Value as JSON" input name="value" placeholder="true, \"text\"" required; }
            button { "Send signal" }
        }
    }
}

/// A retry ends the backoff of a step, but no sleep, and no wait for a signal or a child.
fn retry_has_effect(details: &JobDetails) -> bool {
    let has_backoff = details.steps.iter().any(|step| step.kind == StepKind::Step && step.deadline.is_some());
    details.can_retry && (details.summary.state != JobState::Suspended || has_backoff)
}

fn payload(context: &JobsContext, change: JobsChange) -> Value {
    json!(JobsAction { store: context.store.clone(), change })
}

fn called(job: &JobRef) -> String {
    format!("the {} job {}", quoted(&job.name), quoted(&id_text(job)))
}
