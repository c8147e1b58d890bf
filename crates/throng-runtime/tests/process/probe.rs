//! The probe of these tests, and the messages that it reports.

use throng_runtime::{Down, Exited, Message, MonitorRef, ProcessId};
pub(crate) use throng_test_support::probe::{end, sync, within};

pub(crate) type Probe = throng_test_support::probe::Probe<Saw>;
/// What a probe saw, in order.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Saw {
    Note(u64),
    Down(MonitorRef, ProcessId, String),
    Exited(Option<ProcessId>, String),
}

pub(crate) struct Note(pub(crate) u64);

impl Message for Note {
    type Reply = ();
}

impl From<Note> for Saw {
    fn from(Note(number): Note) -> Self {
        Self::Note(number)
    }
}

impl From<Down> for Saw {
    fn from(down: Down) -> Self {
        Self::Down(down.monitor, down.pid, down.reason.to_string())
    }
}

impl From<Exited> for Saw {
    fn from(exited: Exited) -> Self {
        Self::Exited(exited.pid, exited.reason.to_string())
    }
}
