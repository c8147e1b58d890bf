//! The signals and replies that a workflow has read. Pure.
//!
//! A wait *claims* a signal with its completion. If the wait is dropped before it returns, as the loser of a
//! `select!` is, it releases the claim, and the next wait or the next run gets the value (H34).

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    mem,
};

use throng_durable::__private::Timestamp;

use crate::format::{Received, Section, StepKind, StepRecord, signal_of};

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
    /// The oldest values in the backlog of each repeating signal that was read.
    pub(super) backlogs: BTreeMap<String, Backlog>,
    /// The number of claims on each of `signals` that has any.
    claims: BTreeMap<String, u32>,
    /// The other `signals`.
    pub(super) unclaimed: BTreeSet<String>,
}

pub(super) struct Backlog {
    pub(super) values: VecDeque<(String, Received)>,
    pub(super) may_have_more: bool,
}

impl Inbound {
    pub(super) fn add(&mut self, section: Section, name: String, value: Received) {
        let values = if section == Section::Signals { &mut self.signals } else { &mut self.replies };
        if values.contains_key(&name) {
            return;
        }
        self.bytes += value.result.as_ref().map_or(0, |value| value.len());
        if section == Section::Signals {
            self.unclaimed.insert(name.clone());
        }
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
        for backlog in self.backlogs.values_mut() {
            backlog.may_have_more = true;
        }
        self.backlogs.extend(news.backlogs);
        self.last_arrival = news.last_arrival;
        self.complete_until = news.complete_until;
        self.damage = news.damage;
    }

    /// Claims a value. Returns it if it was in the backlog, and has to be moved to the signals of this run.
    pub(super) fn claim(&mut self, name: &str) -> Option<Received> {
        let backlog = self.backlogs.get_mut(signal_of(name));
        let backlog =
            backlog.filter(|backlog| backlog.values.front().is_some_and(|(first, _)| first == name));
        let moved = backlog.and_then(|backlog| backlog.values.pop_front()).map(|(_, value)| value);
        if let Some(value) = &moved {
            self.add(Section::Signals, name.to_owned(), value.clone());
        }
        *self.claims.entry(name.to_owned()).or_default() += 1;
        self.unclaimed.remove(name);
        moved
    }

    pub(super) fn release(&mut self, name: &str) {
        match self.claims.get_mut(name) {
            Some(claims @ 2..) => *claims -= 1,
            _ => {
                self.claims.remove(name);
                self.unclaimed.insert(name.to_owned());
            }
        }
    }

    pub(super) fn release_all(&mut self) {
        self.unclaimed.extend(mem::take(&mut self.claims).into_keys());
    }

    pub(super) fn claimed(&self) -> BTreeSet<String> {
        self.claims.keys().cloned().collect()
    }

    /// Whether the oldest value in the backlog of a repeating signal has to be read.
    pub(super) fn is_unread(&self, signal: &str) -> bool {
        self.backlogs.get(signal).is_none_or(|backlog| backlog.values.is_empty() && backlog.may_have_more)
    }

    pub(super) fn first_in_backlog(&self, signal: &str) -> Option<(&String, &Received)> {
        self.backlogs.get(signal)?.values.front().map(|(name, value)| (name, value))
    }

    /// The oldest unclaimed value of a repeating signal. A sender that sets the signal once adds one value.
    pub(super) fn next_value(&self, signal: &str) -> Option<(&String, &Received)> {
        let names = self.unclaimed.range(signal.to_owned()..).take_while(|name| signal_of(name) == signal);
        let values =
            names.filter_map(|name| self.signals.get_key_value(name)).chain(self.first_in_backlog(signal));
        // Release 0.1.3 numbers no values.
        values.min_by(
            |(_, a), (_, b)| {
                if a.number == 0 || b.number == 0 { a.at.cmp(&b.at) } else { a.number.cmp(&b.number) }
            },
        )
    }

    pub(super) fn by(&self, step: &StepRecord) -> Option<&Received> {
        let values = if step.kind == StepKind::WaitFor { &self.signals } else { &self.replies };
        values.get(step.awaits.as_ref()?)
    }
}
