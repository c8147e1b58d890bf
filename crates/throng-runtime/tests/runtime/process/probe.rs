//! The probe of these tests, and the messages that it reports.

use throng_runtime::{Down, Exited, Message, MonitorRef, ProcessId};
pub(crate) use throng_test_support::probe::{end, sync, within};

pub(crate) type Probe = throng_test_support::probe::Probe<ProbeEvent>;
/// A message that a probe received.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum ProbeEvent {
    Note(u64),
    Down(MonitorRef, ProcessId, String),
    Exited(Option<ProcessId>, String),
}

pub(crate) struct Note(pub(crate) u64);

impl Message for Note {
    type Reply = ();
}

impl From<Note> for ProbeEvent {
    fn from(Note(number): Note) -> Self {
        Self::Note(number)
    }
}

impl From<Down> for ProbeEvent {
    fn from(down: Down) -> Self {
        Self::Down(down.monitor, down.pid, down.reason.to_string())
    }
}

impl From<Exited> for ProbeEvent {
    fn from(exited: Exited) -> Self {
        Self::Exited(exited.pid, exited.reason.to_string())
    }
}
