//! The steps, signals and replies of one job, and what is not committed of them. Pure.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use throng_durable::{Revision, Write};

use super::inbound::Inbound;
use crate::{
    format::{Completion, Received, Record, StepKind, StepRecord, StepResult, Timestamp, is_repeating_value},
    limits::{STEPS_BYTES_MAX, STEPS_MAX},
};

const LIMIT_ADVICE: &str = "let it `continue_as_new`, or `enqueue` a job for the rest of its work";

/// About what a step or a signal takes in memory, besides its value.
const ENTRY_BYTES: usize = 1 << 10;

#[derive(Default)]
pub(super) struct Journal {
    pub(super) steps: BTreeMap<String, StepRecord>,
    /// The revisions that the steps had when the attempt began.
    pub(super) revisions: BTreeMap<String, Revision>,
    pub(super) received: Inbound,
    /// The size of the steps' results.
    bytes: usize,
    /// The number of the last completion, and of the last that is committed.
    pub(super) last_number: u64,
    pub(super) committed_number: u64,
    /// The number of the last completion of earlier attempts.
    pub(super) loaded_number: u64,
    pub(super) unsaved: VecDeque<Change>,
}

/// A new record of a step, and what takes effect with it.
pub(super) struct Change {
    pub(super) name: String,
    pub(super) step: StepRecord,
    pub(super) effects: Effects,
}

#[derive(Default)]
pub(super) struct Effects {
    pub(super) writes: Vec<Write>,
    pub(super) after_commit: Option<Box<dyn FnOnce() + Send>>,
    /// The value that the step moves from the backlog to its run. Repeating that does no harm.
    pub(super) moved: Option<(String, Received)>,
}

impl Journal {
    /// Adds a stored step, and resets its error or its backoff if a later `retry` requires that (H7).
    pub(super) fn load(&mut self, job: &Record, name: String, mut step: StepRecord, revision: Revision) {
        let number = step.completion.as_ref().map_or(0, |completion| completion.number);
        self.last_number = self.last_number.max(number);
        self.committed_number = self.last_number;
        self.loaded_number = self.last_number;
        let is_retried = matches!(step.kind, StepKind::Step | StepKind::Call);
        let is_restarted = is_retried && step.retries.restarts < job.retries.restarts;
        if is_restarted && !matches!(self.result(&step), Some(Ok(_))) {
            let is_cause = job.failed_step.as_ref() == Some(&name);
            if is_cause || step.completion.is_none() {
                step = StepRecord { completion: None, awaits: None, deadline: None, failures: 0, ..step };
            }
            if is_cause {
                // The reset is committed, because the job's next failure overwrites `failed_step`.
                self.rewrite(&name, step.clone());
            }
        }
        if is_retried && step.retries.all < job.retries.all {
            step.deadline = None;
        }
        self.bytes += result_bytes(&step);
        self.revisions.insert(name.clone(), revision);
        self.steps.insert(name, step);
    }

    pub(super) fn save(&mut self, name: &str, step: StepRecord, effects: Effects) {
        self.bytes += result_bytes(&step);
        let earlier = self.steps.insert(name.to_owned(), step.clone());
        assert!(earlier.is_none_or(|step| step.completion.is_none()), "a recorded step never changes");
        self.unsaved.push_back(Change { name: name.to_owned(), step, effects });
    }

    /// Makes a step that has failed unfinished again.
    pub(super) fn withdraw_error(&mut self, name: &str) {
        if let Some(Err(_)) = self.result_of(name) {
            self.rewrite(name, StepRecord { completion: None, ..self.steps[name].clone() });
        }
    }

    /// Makes the next numbered completion. The caller saves it at once, so that completions commit in order.
    pub(super) fn next_completion(&mut self, at: Timestamp, result: Option<StepResult>) -> Completion {
        self.last_number += 1;
        Completion { number: self.last_number, at, result, has_received: false }
    }

    /// The number of a step's completion, committed or not.
    pub(super) fn number_of(&self, name: &str) -> Option<u64> {
        Some(self.steps.get(name)?.completion.as_ref()?.number)
    }

    pub(super) fn result_of(&self, name: &str) -> Option<StepResult> {
        let step = self.steps.get(name)?;
        match step.completion.as_ref()? {
            Completion { has_received: true, .. } => self.result(step).cloned(),
            Completion { result, .. } => result.clone(),
        }
    }

    /// The code of a step's error, or of its child's error.
    pub(super) fn code_of(&self, name: &str) -> Option<String> {
        let step = self.steps.get(name)?;
        self.received.by(step).map_or(&step.code, |reply| &reply.code).clone()
    }

    /// The `on_failure` steps before a recorded step whose compensations had not succeeded by then, by their
    /// numbers.
    pub(super) fn compensations_before(&self, name: &str) -> BTreeMap<u64, String> {
        let end = self.number_of(name).expect("the step is recorded");
        let completed =
            self.steps.iter().filter_map(|(name, step)| Some((step.completion.as_ref()?.number, name, step)));
        let earlier = completed.filter(|(number, ..)| *number < end);
        let undone = BTreeSet::from_iter(earlier.clone().filter_map(|(.., step)| self.undone_by(step)));
        let due =
            earlier.filter(|(number, _, step)| step.kind == StepKind::OnFailure && !undone.contains(number));
        due.map(|(number, name, _)| (number, name.clone())).collect()
    }

    /// The number of the `on_failure` step whose compensation this step has run with success.
    pub(super) fn undone_by(&self, step: &StepRecord) -> Option<u64> {
        step.undoes.filter(|_| step.completion.is_some() && matches!(self.result(step), Some(Ok(_))))
    }

    /// Why the job cannot even replay. The room beyond its limits lets it enqueue its next run.
    pub(super) fn problem(&self) -> Option<String> {
        if let Some(damage) = &self.received.damage {
            return Some(damage.clone());
        }
        (self.entries() > 2 * STEPS_MAX || self.total_bytes() > 2 * STEPS_BYTES_MAX).then(|| {
            format!(
                "the job has more than twice the limit of {STEPS_MAX} steps and signals, or of \
                 {STEPS_BYTES_MAX} bytes; cancel it, and split its work"
            )
        })
    }

    /// Why the job cannot start this number of further steps.
    pub(super) fn exceeded_limit(&self, new_steps: usize) -> Option<String> {
        // Values that an earlier dispatcher has put into the run must not keep it from receiving them.
        let waiting = self.received.unclaimed.iter().filter(|name| is_repeating_value(name)).count();
        if self.entries().saturating_sub(waiting) + new_steps > STEPS_MAX {
            return Some(format!(
                "the job exceeds the limit of {STEPS_MAX} steps and signals; {LIMIT_ADVICE}"
            ));
        }
        (self.total_bytes() > STEPS_BYTES_MAX).then(|| {
            format!("the job's steps and signals exceed the limit of {STEPS_BYTES_MAX} bytes; {LIMIT_ADVICE}")
        })
    }

    /// Describes the size of a job that has used more than half of a limit.
    pub(super) fn size_warning(&self) -> Option<String> {
        let entries = self.entries();
        let bytes = self.total_bytes();
        (entries > STEPS_MAX / 2 || bytes > STEPS_BYTES_MAX / 2).then(|| {
            format!("{entries} of {STEPS_MAX} steps, {bytes} of {STEPS_BYTES_MAX} bytes; {LIMIT_ADVICE}")
        })
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.entries() * ENTRY_BYTES + self.total_bytes()
    }

    fn entries(&self) -> usize {
        self.steps.len() + self.received.signals.len()
    }

    fn total_bytes(&self) -> usize {
        self.bytes + self.received.bytes
    }

    fn rewrite(&mut self, name: &str, step: StepRecord) {
        self.unsaved.push_back(Change { name: name.to_owned(), step, effects: Effects::default() });
    }

    /// What a step has recorded, or else what it has received.
    fn result<'a>(&'a self, step: &'a StepRecord) -> Option<&'a StepResult> {
        let recorded = step.completion.as_ref().and_then(|completion| completion.result.as_ref());
        recorded.or_else(|| Some(&self.received.by(step)?.result))
    }
}

fn result_bytes(step: &StepRecord) -> usize {
    match &step.completion {
        Some(Completion { result: Some(Ok(value)), .. }) => value.len(),
        _ => 0,
    }
}
