//! The stored data of a workflow.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Blob, Errors, JobRef, Retries, Spec, Timestamp, Uid, is_default};

/// A value, or the text of an error.
pub(crate) type StepResult = Result<Blob, String>;

/// Which method of a [`JobCtx`](crate::JobCtx) a step belongs to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum StepKind {
    /// `step`
    #[default]
    Step,
    /// `sleep` or `sleep_until`
    Sleep,
    /// `wait_for`
    WaitFor,
    /// `call`
    Call,
    /// `enqueue`
    Enqueue,
    /// `post`
    Post,
    /// `on_failure`
    OnFailure,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct StepRecord {
    pub(crate) kind: StepKind,
    pub(crate) started_at: Timestamp,
    /// The end of a sleep or of a wait for a signal, or the time of the next attempt.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) deadline: Option<Timestamp>,
    /// The name of the signal or the reply that it waits for.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) awaits: Option<String>,
    /// The job that it starts.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) job: Option<JobRef>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) failures: u32,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) errors: Errors,
    /// The job's retries when this record was written.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) retries: Retries,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) completion: Option<Completion>,
    /// Whether it waits for a repeating signal. Its completion changes `awaits` to the name of its value.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) repeats: bool,
    /// The code of its last error.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) code: Option<String>,
    /// The attempts that were snoozed.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) snoozes: u32,
    /// The number of the `on_failure` step whose compensation it runs.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) undoes: Option<u64>,
    /// The hash of the arguments of the job that it starts.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) arguments_hash: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Completion {
    /// Steps return in the order of these numbers (H20).
    pub(crate) number: u64,
    pub(crate) at: Timestamp,
    /// It is missing if the step has no value, or if its value is what it has received.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) result: Option<StepResult>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) has_received: bool,
}

/// A signal, or the result of a child. The first value of a name stays.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Received {
    pub(crate) at: Timestamp,
    pub(crate) result: StepResult,
    /// Its place in the dispatcher's sequence. It is 0 in a request, and if release 0.1.3 has stored it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) number: u64,
    /// The code of a child's error.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) code: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Child {
    pub(crate) job: JobRef,
    pub(crate) uid: Uid,
    /// The time of its enqueue request, which a cancellation has to follow.
    pub(crate) sent_at: Timestamp,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Compensation {
    pub(crate) job: JobRef,
    pub(crate) spec: Spec,
}

impl Received {
    pub(crate) fn new(at: Timestamp, result: StepResult) -> Received {
        Received { at, result, number: 0, code: None }
    }
}

impl fmt::Display for StepKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            StepKind::Step => "step",
            StepKind::Sleep => "sleep",
            StepKind::WaitFor => "wait_for",
            StepKind::Call => "call",
            StepKind::Enqueue => "enqueue",
            StepKind::Post => "post",
            StepKind::OnFailure => "on_failure",
        })
    }
}
