//! Decides which step of an idle workflow starts or returns, and when the workflow suspends (H20, H22). Pure.
//!
//! A step's future may exist without being polled, as a pinned sleep does while the body of a `select!` runs.
//! So a turn is an offer. A step that does not take it no longer counts as awaited, until it is polled again.

mod claims;
mod ended;
mod mismatches;
mod survey;
#[cfg(test)]
mod tests;
mod unreached;

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    task::Waker,
};

use tokio::time::Instant;

use self::{mismatches::Mismatches, survey::Survey, unreached::Unreached};
use super::journal::Journal;
use crate::format::{AT_ONCE, NEVER, StepKind, StepRecord, Timestamp};

/// A suspended job's record names this many of the steps that it waits for.
const WAITS_SHOWN: usize = 8;

#[derive(Default)]
pub(super) struct Turns {
    pub(super) journal: Journal,
    /// Whether the journal was read. A job without steps never reads it.
    pub(super) is_loaded: bool,
    /// The names of all steps of this attempt.
    names: BTreeSet<String>,
    /// The steps that were dropped before they returned.
    dropped: Vec<String>,
    /// The steps whose futures exist.
    open: BTreeMap<String, OpenStep>,
    /// The awaited steps whose completions are committed, by their numbers.
    recorded: BTreeMap<u64, String>,
    offered: Vec<String>,
    /// The wakers to call when the lock is released.
    pub(super) woken: Vec<Waker>,
    /// Why the job is blocked.
    pub(super) problem: Option<String>,
    /// Whether the last decision was a `probe`, which finds out which steps are still awaited.
    pub(super) has_probed: bool,
    /// Whether a `probe` has run since the last turn was offered.
    has_probed_since_turn: bool,
    /// The repeating signals that this attempt has waited for.
    pub(super) repeating: BTreeSet<String>,
    /// Whether the function has asked to continue as new.
    pub(super) continues: bool,
    mismatches: Mismatches,
    pub(super) unreached: Unreached,
}

struct OpenStep {
    kind: StepKind,
    state: StepState,
    waker: Waker,
    /// A step starts at most once in an attempt.
    has_started: bool,
    has_returned: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum StepState {
    NotPolled,
    Awaited,
    Offered(Turn),
    /// The step's work runs. It counts only until this time, because work that is not polled cannot time out.
    Working(Instant),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Turn {
    Start,
    Return,
}

/// What a decision depends on, besides the steps.
#[derive(Clone, Copy)]
pub(super) struct Moment {
    pub(super) now: Timestamp,
    pub(super) instant: Instant,
    /// When the last read of the signals began.
    pub(super) signals_read_at: Timestamp,
    /// Whether a read or a commit runs.
    pub(super) uses_store: bool,
    pub(super) is_stopping: bool,
    pub(super) replays_each_step: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Decision {
    /// Steps were woken.
    Poll,
    ReadJournal,
    /// A wait for a signal is past its deadline.
    ReadSignals,
    /// No step is awaited: the function waits for something else.
    Between,
    /// Steps or commits run. An awaited step is due at this time.
    Wait(Timestamp),
    Suspend {
        until: Timestamp,
        waits: Vec<String>,
    },
    Block(String),
    /// A record was not reached. Another branch of the function may still be on its way there.
    Diverged(String),
    /// The next step to return was recorded after one that was not reached.
    Ahead,
    ContinueAsNew,
}

impl Turns {
    /// Registers a step's future. Returns `false` if this attempt has already used the name.
    pub(super) fn open(&mut self, name: &str, kind: StepKind) -> bool {
        if !self.names.insert(name.to_owned()) {
            return false;
        }
        let step = OpenStep {
            kind,
            state: StepState::NotPolled,
            waker: Waker::noop().clone(),
            has_started: false,
            has_returned: false,
        };
        self.open.insert(name.to_owned(), step);
        self.reach(name);
        self.check_kind(name, kind);
        true
    }

    pub(super) fn close(&mut self, name: &str) {
        if let Some((name, OpenStep { has_returned: false, .. })) = self.open.remove_entry(name) {
            self.release_claim(&name);
            self.dropped.push(name);
        }
        if let Some(number) = self.journal.number_of(name) {
            self.recorded.remove(&number);
        }
    }

    /// Takes a step's turn, or notes that the step is awaited.
    pub(super) fn poll(&mut self, name: &str, waker: &Waker) -> Option<Turn> {
        let step = self.open.get_mut(name).expect("the step is open");
        step.waker.clone_from(waker);
        match mem::replace(&mut step.state, StepState::Awaited) {
            StepState::Offered(turn) => {
                step.has_started = true;
                step.has_returned = turn == Turn::Return;
                return Some(turn);
            }
            StepState::Awaited => {}
            StepState::NotPolled | StepState::Working(_) => self.list_if_recorded(name),
        }
        None
    }

    /// Notes that a step's work is polled.
    pub(super) fn poll_work(&mut self, name: &str, waker: &Waker, until: Instant) {
        let step = self.open.get_mut(name).expect("the step is open");
        step.waker.clone_from(waker);
        step.state = StepState::Working(until);
    }

    /// Makes the failed steps unfinished again that were dropped before they returned. The function never saw
    /// their errors, and each error would otherwise need a `retry` of its own (H7).
    pub(super) fn withdraw_unseen_errors(&mut self) {
        for name in self.dropped.drain(..) {
            self.journal.withdraw_error(&name);
        }
    }

    pub(super) fn load(&mut self, journal: Journal) {
        self.journal = journal;
        self.is_loaded = true;
        self.count_claims();
        self.list_unreached();
        for (name, kind) in Vec::from_iter(self.open.iter().map(|(name, step)| (name.clone(), step.kind))) {
            self.check_kind(&name, kind);
            self.list_if_recorded(&name);
        }
    }

    pub(super) fn committed(&mut self, completed: Vec<(u64, String)>) {
        for (number, name) in completed {
            assert_eq!(number, self.journal.committed_number + 1, "completions are committed in their order");
            self.journal.committed_number = number;
            self.list_if_recorded(&name);
        }
    }

    /// Decides what the driver does next. The job's function has to be idle: a poll would change nothing.
    pub(super) fn decide(&mut self, moment: Moment) -> Decision {
        self.withdraw_offers();
        let has_probed = mem::take(&mut self.has_probed);
        if let Some(problem) = self.problem.clone().or_else(|| self.journal.problem()) {
            return Decision::Block(problem);
        }
        if self.continues {
            if let Some(problem) = self.skipped_value() {
                return Decision::Block(problem);
            }
            return self.skipped_record().map_or(Decision::ContinueAsNew, Decision::Diverged);
        }
        if self.open.is_empty() {
            return Decision::Between;
        }
        if !self.is_loaded {
            return Decision::ReadJournal;
        }
        if self.is_ahead() {
            return Decision::Ahead;
        }
        if let Some(problem) = self.skipped_by_next_wait() {
            return Decision::Diverged(problem);
        }
        let Some((number, name)) = self.recorded.pop_first() else {
            return self.decide_unrecorded(moment, has_probed);
        };
        if moment.replays_each_step && number > self.journal.loaded_number && self.survey(moment).working == 0
        {
            return Decision::Suspend { until: AT_ONCE, waits: Vec::new() };
        }
        self.offer(name, Turn::Return);
        Decision::Poll
    }

    pub(super) fn awaited_steps(&self) -> usize {
        self.open.values().filter(|step| step.state == StepState::Awaited).count()
    }

    pub(super) fn awaits_only_sleeps(&self) -> bool {
        self.open.values().all(|step| step.kind == StepKind::Sleep || step.state != StepState::Awaited)
    }

    pub(super) fn awaited_children(&self) -> u32 {
        let calls = self.open.values().filter(|step| step.kind == StepKind::Call);
        calls.filter(|step| step.state == StepState::Awaited).count() as u32
    }

    /// The calls that were dropped before their replies, and that no earlier use of this function has
    /// returned.
    pub(super) fn take_dropped_calls(&mut self) -> Vec<(String, StepRecord)> {
        let steps = &self.journal.steps;
        let is_open = |step: &StepRecord| {
            step.kind == StepKind::Call
                && step.awaits.is_some()
                && step.completion.is_none()
                && step.undoes.is_none()
        };
        let calls = self.dropped.extract_if(.., |name| steps.get(name).is_some_and(is_open));
        calls.map(|name| (name.clone(), steps[&name].clone())).collect()
    }

    pub(super) fn has_open_steps(&self) -> bool {
        !self.open.is_empty()
    }

    pub(super) fn is_recorded(&self, name: &str) -> bool {
        self.journal.number_of(name).is_some_and(|number| number <= self.journal.committed_number)
    }

    fn decide_unrecorded(&mut self, moment: Moment, has_probed: bool) -> Decision {
        let mut survey = self.survey(moment);
        let goes_on = !(survey.startable.is_empty() && survey.ended.is_empty() && survey.waiting.is_empty());
        if goes_on && let Some(problem) = self.skipped_record() {
            return Decision::Diverged(problem);
        }
        if survey.needs_signals {
            return Decision::ReadSignals;
        }
        if survey.has_uncommitted || !survey.ended.is_empty() {
            return self.end_waits(survey, moment.now);
        }
        let has_to_suspend = moment.is_stopping || survey.needs_replay;
        if !survey.startable.is_empty() && !has_to_suspend {
            return self.start(survey);
        }
        // Work that is not polled would delay the suspension until its timeout.
        if has_to_suspend && !self.has_probed_since_turn {
            return self.probe();
        }
        if survey.working == 0 && survey.waiting.is_empty() && survey.startable.is_empty() {
            return Decision::Between;
        }
        if survey.working > 0 || moment.uses_store || !self.journal.unsaved.is_empty() {
            let later = survey.deadlines.into_iter().filter(|deadline| *deadline > moment.now);
            return Decision::Wait(later.min().unwrap_or(NEVER));
        }
        if !has_probed {
            return self.probe();
        }
        let first_deadline = survey.deadlines.into_iter().min().unwrap_or(NEVER);
        let until = if survey.startable.is_empty() { first_deadline } else { AT_ONCE };
        survey.waiting.truncate(WAITS_SHOWN);
        Decision::Suspend { until, waits: survey.waiting }
    }

    fn start(&mut self, survey: Survey) -> Decision {
        if let Some(problem) = self.shifted_wait_problem() {
            return Decision::Block(problem);
        }
        let new_steps = self.open.keys().filter(|name| !self.journal.steps.contains_key(*name)).count();
        let only_enqueues = survey.startable.iter().all(|name| self.open[name].kind == StepKind::Enqueue);
        if !only_enqueues && let Some(problem) = self.journal.exceeded_limit(new_steps) {
            return Decision::Block(problem);
        }
        for name in survey.startable {
            self.offer(name, Turn::Start);
        }
        Decision::Poll
    }

    /// Marks the open steps as not polled, and wakes them. The next poll shows which steps are still awaited.
    fn probe(&mut self) -> Decision {
        for step in self.open.values_mut().filter(|step| step.state != StepState::NotPolled) {
            step.state = StepState::NotPolled;
            self.woken.push(step.waker.clone());
        }
        self.has_probed = true;
        self.has_probed_since_turn = true;
        Decision::Poll
    }

    fn offer(&mut self, name: String, turn: Turn) {
        let step = self.open.get_mut(&name).expect("an awaited step is open");
        step.state = StepState::Offered(turn);
        self.woken.push(step.waker.clone());
        self.offered.push(name);
        self.has_probed_since_turn = false;
    }

    fn withdraw_offers(&mut self) {
        for name in self.offered.drain(..) {
            if let Some(step) =
                self.open.get_mut(&name).filter(|step| matches!(step.state, StepState::Offered(_)))
            {
                step.state = StepState::NotPolled;
            }
        }
    }

    fn list_if_recorded(&mut self, name: &str) {
        let is_awaited = self.open.get(name).is_some_and(|step| step.state == StepState::Awaited);
        if let Some(number) = self.journal.number_of(name)
            && is_awaited
            && self.is_recorded(name)
        {
            self.recorded.insert(number, name.to_owned());
        }
    }

    fn check_kind(&mut self, name: &str, kind: StepKind) {
        if let Some(step) = self.journal.steps.get(name).filter(|step| step.kind != kind) {
            let stored = step.kind;
            self.problem = Some(format!(
                "the step {name:?} was recorded by `{stored}`, and not by `{kind}`; give it a new name"
            ));
        }
    }
}
