//! Failures of items and of pipelines.

use std::{error::Error, fmt, panic::Location, path::Path, sync::Arc};

use throng_runtime::{Exit, StartError};

/// Any error of a step or a source. Other errors and strings convert into it with `?` or `into()`.
pub type BoxError = Box<dyn Error + Send + Sync>;

/// Why a pipeline did not finish.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum FlowError {
    /// A setting is invalid. No item was read.
    #[error("the flow is invalid: {0}")]
    Invalid(String),
    /// A step failed for an item of a finite flow.
    #[error(transparent)]
    Item(ItemFailure),
    /// More items failed than [`skip_failures`](crate::Pipeline::skip_failures) allows.
    #[error("more items failed than `skip_failures({})` allows; the first: {}", .failures.len() - 1, .failures[0])]
    #[non_exhaustive]
    TooManyFailures {
        /// One more than the limit.
        failures: Arc<[ItemFailure]>,
    },
    /// The source of a finite flow failed.
    #[error("cannot read `{name}`: {cause}")]
    Source {
        /// The name of the source; for a file, its path.
        name: Arc<str>,
        /// Its error or panic.
        cause: Exit,
    },
    /// A stage of a finite flow was killed or crashed.
    #[error("the stage `{stage}` ended with unfinished items: {reason}")]
    StageEnded {
        /// The label of the stage's process.
        stage: Arc<str>,
        /// Its exit reason.
        reason: Exit,
    },
    /// A stage exceeded its [restart limit](crate::Pipeline::max_restarts).
    #[error("the stage `{stage}` ended more often than `max_restarts` allows, the last time by: {reason}")]
    TooManyRestarts {
        /// The label of the stage's process.
        stage: Arc<str>,
        /// Its last exit reason.
        reason: Exit,
    },
    /// The processes of the pipeline did not start.
    #[error("the pipeline did not start: {0}")]
    Start(Arc<StartError>),
    /// The pipeline was stopped from outside.
    #[error("the pipeline was stopped: {0}")]
    Stopped(Exit),
}

/// An error, panic or timeout of a step, for one item.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ItemFailure {
    /// The step's [label](crate::Flow::label), or the name of its method.
    pub step: Arc<str>,
    /// Where the program added the step.
    pub location: &'static Location<'static>,
    /// Where the item came from. The results of folds have no position.
    pub position: Option<Position>,
    /// How many items failed with it. For a list that is its length, and the position is that of its first item.
    pub items: usize,
    /// [`Exit::Error`] with the error, [`Exit::Panic`] or [`Exit::Timeout`].
    pub cause: Exit,
}

impl fmt::Display for ItemFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the step `{}` ({}:{}) failed", self.step, self.location.file(), self.location.line())?;
        match (&self.position, self.items) {
            (Some(position), 2..) => {
                write!(f, " for a list of {} items that begins at {position}", self.items)?
            }
            (Some(position), _) => write!(f, " at {position}")?,
            (None, _) => {}
        }
        write!(f, ": {}", self.cause)
    }
}

impl Error for ItemFailure {}

/// The place of an item in its source. An item that a step made has the position of its input.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Position {
    /// An item of an iterator or another source.
    Item {
        /// The name of the source.
        source: Arc<str>,
        /// The first item has the number 1.
        number: u64,
    },
    /// A chunk or line of a file.
    Byte {
        /// The file.
        path: Arc<Path>,
        /// The first byte has the offset 0.
        offset: u64,
    },
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Item { source, number } => write!(f, "item {number} of `{source}`"),
            Self::Byte { path, offset } => write!(f, "byte {offset} of {path:?}"),
        }
    }
}
