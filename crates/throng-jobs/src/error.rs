//! The error that a job returns, and the errors of those who use jobs.

use std::{error::Error, fmt, time::Duration};

use throng_durable::StoreError;

use crate::limits::{NAME_BYTES_MAX, cut_error};

pub(crate) const CODE_TIMEOUT: &str = "timeout";
pub(crate) const CODE_CANCELLED: &str = "cancelled";
pub(crate) const CODE_INTERRUPTED: &str = "interrupted";

/// The result of a job or a step.
pub type JobResult<T> = Result<T, JobError>;

/// Why an attempt of a job or a step did not succeed.
///
/// `?` and `into` convert any error or text to an error that is retried. For that reason this type does not
/// implement [`Error`] itself.
///
/// ```
/// # use throng_jobs::{JobError, JobResult};
/// fn check(status: u16) -> JobResult<()> {
///     match status {
///         200 => Ok(()),
///         429 => Err(JobError::snooze(std::time::Duration::from_secs(30))),
///         400..500 => Err(JobError::permanent("the provider refuses the address")),
///         _ => Err(format!("the provider answered {status}").into()),
///     }
/// }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobError {
    pub(crate) text: String,
    pub(crate) kind: ErrorKind,
    pub(crate) code: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ErrorKind {
    Transient,
    Permanent,
    Snooze(Duration),
    /// The recorded error of the step with this name. Another attempt of the job would get it again.
    OfStep(String),
}

impl JobError {
    /// Fails the job or the step without further attempts.
    pub fn permanent(cause: impl ToString) -> JobError {
        JobError { text: cut_error(cause.to_string()), kind: ErrorKind::Permanent, code: None }
    }

    /// Runs the job or the step again after a delay. This attempt does not count.
    pub fn snooze(delay: Duration) -> JobError {
        JobError { text: format!("snoozed for {delay:?}"), kind: ErrorKind::Snooze(delay), code: None }
    }

    /// Adds a code of at most 128 bytes, which a workflow can match. It is recorded with the error of a step
    /// or a child.
    ///
    /// ```
    /// # use throng_jobs::JobError;
    /// let error = JobError::permanent("the card has expired").with_code("declined");
    /// assert_eq!(error.code(), Some("declined"));
    /// ```
    #[must_use]
    pub fn with_code(self, code: &str) -> JobError {
        JobError { code: Some(code[..code.floor_char_boundary(NAME_BYTES_MAX)].to_owned()), ..self }
    }

    /// Its [code](JobError::with_code). Throng sets `timeout`, `cancelled` for a child, and `interrupted` for
    /// a last attempt that was lost.
    pub fn code(&self) -> Option<&str> {
        self.code.as_deref()
    }

    /// Whether its text was made from the error of this step, with `{}` or `{:?}`.
    pub(crate) fn quotes_error_of(&self, step: &str) -> bool {
        let error = JobError { text: String::new(), kind: ErrorKind::OfStep(step.to_owned()), code: None };
        self.text.contains(&error.to_string()) || self.text.contains(&format!("{:?}", error.kind))
    }
}

impl<E: Into<Box<dyn Error + Send + Sync>>> From<E> for JobError {
    fn from(error: E) -> JobError {
        let error = error.into();
        let mut text = error.to_string();
        for cause in std::iter::successors(error.source(), |&cause| cause.source()).take(16) {
            let cause = cause.to_string();
            if !text.contains(&cause) {
                text = format!("{text}: {cause}");
            }
        }
        JobError { text: cut_error(text), kind: ErrorKind::Transient, code: None }
    }
}

impl fmt::Display for JobError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.kind {
            ErrorKind::OfStep(step) => write!(f, "the step {step:?} failed: {}", self.text),
            _ => f.write_str(&self.text),
        }
    }
}

/// Why an operation on jobs failed, or why a job has no result.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum JobsError {
    /// The store failed. Only after [`Unconfirmed`](StoreError::Unconfirmed) may the request take effect.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// Something exceeds a [limit](crate::limits).
    #[error("the size of {what} is {bytes} bytes, which exceeds the limit of {limit}")]
    TooLarge {
        /// What is too large, such as `the arguments`.
        what: &'static str,
        /// Its size.
        bytes: usize,
        /// The limit.
        limit: usize,
    },
    /// A name, an option, a schedule or a value can never be used.
    #[error("{0}")]
    Invalid(String),
    /// A stored value does not fit its type.
    #[error("{what} cannot be decoded: {cause}")]
    Unreadable {
        /// What was read, such as `the result`.
        what: &'static str,
        /// The error of the decoder.
        cause: String,
    },
    /// No such job is stored.
    #[error("the job {name:?} with the id {id:?} was not found; it was never enqueued, or has expired")]
    NotFound {
        /// The name of its type.
        name: String,
        /// Its id.
        id: String,
    },
    /// The job has failed, with this last error.
    #[error("the job failed: {0}")]
    Failed(String),
    /// The job was cancelled.
    #[error("the job was cancelled")]
    Cancelled,
    /// The job cannot be retried, for this reason.
    #[error("the job cannot be retried: {0}")]
    NotRetryable(&'static str),
    /// The job takes no more values of a [repeating](crate::Signal::repeating) signal. It has this outcome.
    #[error("the job has ended as `{0}`, and receives no more signals")]
    Ended(&'static str),
    /// [`enqueue_all`](crate::Jobs::enqueue_all) has failed after its first commit.
    #[error("only the first {enqueued} jobs were enqueued: {cause}")]
    Incomplete {
        /// The number of jobs that are stored, or whose ids were taken.
        enqueued: usize,
        /// Why the next commit has failed.
        cause: Box<JobsError>,
    },
}

impl JobsError {
    pub(crate) fn check_size(what: &'static str, bytes: usize, limit: usize) -> Result<(), JobsError> {
        if bytes > limit { Err(JobsError::TooLarge { what, bytes, limit }) } else { Ok(()) }
    }
}
