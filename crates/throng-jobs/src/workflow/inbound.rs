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
    /// It has all values up to this number.
    pub(super) last_arrival: u64,
}

impl Inbound {
    pub(super) fn add(&mut self, section: Section, name: String, value: Received) {
        let values = if section == Section::Signals { &mut self.signals } else { &mut self.replies };
        if values.contains_key(&name) {
            return;
        }
        self.bytes += value.result.as_ref().map_or(0, |value| value.len());
        values.insert(name, value);
    }

    /// Adds the result of a later read.
    pub(super) fn merge(&mut self, news: Inbound) {
        for (name, value) in news.signals {
            self.add(Section::Signals, name, value);
        }
        for (name, value) in news.replies {
            self.add(Section::Replies, name, value);
        }
        self.last_arrival = news.last_arrival;
        self.complete_until = news.complete_until;
        self.damage = news.damage;
    }

    pub(super) fn by(&self, step: &StepRecord) -> Option<&Received> {
        let values = if step.kind == StepKind::WaitFor { &self.signals } else { &self.replies };
        values.get(step.awaits.as_ref()?)
    }
}
