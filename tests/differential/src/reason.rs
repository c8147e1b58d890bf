//! Exit reasons that exist on both sides, and their text in journals.

use std::fmt;

use serde::{Deserialize, Serialize};
use throng_runtime::{CallError, Exit, StartError};

/// An exit reason in a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Reason {
    Normal,
    Shutdown,
    ShutdownWith,
    Boom,
    Kill,
}

impl Reason {
    pub(crate) fn exit(self) -> Exit {
        match self {
            Self::Normal => Exit::Normal,
            Self::Shutdown => Exit::Shutdown,
            Self::ShutdownWith => Exit::shutdown_with("x"),
            Self::Boom => Exit::other("boom"),
            Self::Kill => Exit::Kill,
        }
    }
}

/// Writes the Erlang term.
impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Normal => "normal",
            Self::Shutdown => "shutdown",
            Self::ShutdownWith => "{shutdown,x}",
            Self::Boom => "boom",
            Self::Kill => "kill",
        })
    }
}

/// The text of an exit reason, as in `words:reason/1`.
pub(crate) fn reason(exit: &Exit) -> String {
    match exit {
        Exit::ShutdownWith(why) => format!("shutdown({why})"),
        Exit::NoProcess => "noproc".to_owned(),
        Exit::Panic(_) => "panic".to_owned(),
        other => other.to_string(),
    }
}

/// The text of a start error, as in `words:failure/1`.
pub(crate) fn failure(error: &StartError) -> String {
    match error {
        StartError::Exited(exit) => reason(exit),
        StartError::Timeout(_) => "timeout".to_owned(),
        StartError::Child { id, reason } => format!("failed({id}, {})", failure(reason)),
        StartError::Invalid(_) => "invalid".to_owned(),
        StartError::AlreadyStarted { .. } => "already_started".to_owned(),
        other => other.to_string(),
    }
}

/// The text of a call error, as in `words:call_failure/1`.
pub(crate) fn call_failure(error: &CallError) -> String {
    match error {
        CallError::NoProcess { .. } => "noproc".to_owned(),
        CallError::Timeout { .. } => "timeout".to_owned(),
        CallError::Exited { reason: exit, .. } => reason(exit),
        CallError::CallingSelf { .. } => "calling_self".to_owned(),
        other => other.to_string(),
    }
}
