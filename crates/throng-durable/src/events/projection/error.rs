//! The errors of projectors.

use std::{error::Error, time::Duration};

use super::stop::ProjectionStop;
use crate::store::StoreError;

/// What a projection or an event handler returns for an event. After an error or a panic, the event has no
/// effect.
pub type ProjectionResult = Result<(), Box<dyn Error + Send + Sync>>;

/// Why a wait for a [`Projector`](super::Projector), or a request to it, has failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ProjectionError {
    /// The store has failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The projector has stopped, and waits for an operator.
    #[error("the projector {name:?} has stopped: {}; {}", stop.reason, stop.advice(name))]
    Stopped {
        /// The name of the projector.
        name: String,
        /// Where and why.
        stop: ProjectionStop,
    },
    /// The projector has not got far enough in time. The events are saved, and it continues.
    #[error("timed out after {timeout:?} waiting for the projector {name:?} to catch up: {detail}")]
    Timeout {
        /// The name of the projector.
        name: String,
        /// The timeout of the wait.
        timeout: Duration,
        /// How far it is, or what hinders it.
        detail: String,
    },
    /// The aggregate has no event of this version.
    #[error("the stream {stream} has no event {version}")]
    NoEvent {
        /// The aggregate, such as `account[alice]`.
        stream: String,
        /// The version that was waited for.
        version: u64,
    },
    /// No projector of this name has run on the store.
    #[error(
        "projector {name:?} not found: it has never run on this store; `throng store projections` lists the \
         projectors"
    )]
    Unknown {
        /// The name that was given.
        name: String,
    },
    /// Only the event that has stopped a projector can be skipped.
    #[error(
        "cannot skip the event: the projector {name:?} is not stopped at position {position}; `throng store \
         projections` shows its position"
    )]
    NotStoppedAt {
        /// The name of the projector.
        name: String,
        /// The position that was given.
        position: u64,
    },
    /// An event handler cannot be rebuilt.
    #[error(
        "cannot rebuild {name:?}: it is an event handler, and a rebuild would send all its commands again"
    )]
    IsHandler {
        /// The name of the event handler.
        name: String,
    },
}
