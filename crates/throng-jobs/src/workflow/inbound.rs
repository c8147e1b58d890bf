//! The signals and replies that a workflow has read. Pure.

use std::collections::BTreeMap;

use throng_durable::__private::Timestamp;

use crate::format::{Received, Section, StepKind, StepRecord};

/// What others have sent to the job.
#[derive(Default)]
pub(super) struct Inbound {
    pub(super) signals: BTreeMap<String, Received>,
    replies: BTreeMap<String, Received>,
    pub(super) bytes: usize,
    /// The time up to which `signals` is complete. A wait times out only if its deadline is not later.
    pub(super) complete_until: Timestamp,
    /// Why an entry of the same read could not be decoded.
    pub(super) damage: Option<String>,
}

impl Inbound {
    pub(super) fn add(&mut self, section: Section, name: String, value: Received) {
        self.bytes += value.result.as_ref().map_or(0, |value| value.len());
        let values = if section == Section::Signals { &mut self.signals } else { &mut self.replies };
        values.insert(name, value);
    }

    pub(super) fn has_signal(&self, name: &str) -> bool {
        self.signals.contains_key(name)
    }

    pub(super) fn by(&self, step: &StepRecord) -> Option<&Received> {
        let values = if step.kind == StepKind::WaitFor { &self.signals } else { &self.replies };
        values.get(step.awaits.as_ref()?)
    }
}
