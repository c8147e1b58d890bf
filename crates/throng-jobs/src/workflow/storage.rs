//! Commits the journal of an attempt.

use throng_durable::{StoreError, Transaction, Write};

use super::journal::{Change, Journal};
use crate::{
    attempt::Attempt,
    format::{ASSIGNMENTS, DATA, Footprint, Key, Section, StepKind, encode},
    session::pause_after,
    wakeups::Retries,
};

/// A commit takes no further step at this size.
const COMMIT_BYTES_MAX: usize = 1 << 20;

/// The next steps of a journal, on condition of the attempt's assignment.
pub(super) struct Batch {
    transaction: Transaction,
    after_commit: Vec<Box<dyn FnOnce() + Send>>,
    /// The steps that it completes, with their numbers.
    completed: Vec<(u64, String)>,
}

impl Batch {
    pub(super) fn take(attempt: &Attempt, journal: &mut Journal) -> Option<Batch> {
        journal.unsaved.front()?;
        let mut transaction =
            Transaction::new().require(&ASSIGNMENTS, assignment(attempt), Some(attempt.revision));
        let mut after_commit = Vec::new();
        let mut completed = Vec::new();
        let mut findings = attempt.findings.lock();
        findings.has_steps = true;

        let mut bytes = 0;
        while bytes < COMMIT_BYTES_MAX
            && let Some(Change { name, mut step, effects }) = journal.unsaved.pop_front()
        {
            let key = attempt.job.entry(attempt.record.generation, Section::Steps, &name);
            if !effects.writes.is_empty() && transaction.conditions.len() == 1 {
                // A repeated commit must not repeat the effects (H24). One step's revision guards the batch.
                transaction = transaction.require(&DATA, &*key, journal.revisions.get(&name).copied());
            }
            step.retries = attempt.record.retries;
            let earlier_writes = transaction.writes.len();
            transaction = transaction.put(&DATA, key, encode(&step));
            transaction.writes.extend(effects.writes);
            if let Some((name, value)) = effects.moved {
                let key = |generation| attempt.job.entry(generation, Section::Signals, &name);
                transaction = transaction.remove(&DATA, key(attempt.record.backlog_generation()));
                transaction = transaction.put(&DATA, key(attempt.record.generation), encode(&value));
            }

            if let Some(number) = journal.undone_by(&step) {
                transaction =
                    transaction.remove(&DATA, attempt.job.compensation(attempt.record.generation, number));
            }
            bytes += transaction.writes[earlier_writes..].iter().map(write_bytes).sum::<usize>();
            after_commit.extend(effects.after_commit);
            completed.extend(step.completion.map(|completion| (completion.number, name)));
            findings.footprint = findings.footprint.max(match step.kind {
                StepKind::Call | StepKind::OnFailure => Footprint::Dependents,
                _ if step.repeats => Footprint::Dependents,
                _ => Footprint::Data,
            });
        }
        Some(Batch { transaction, after_commit, completed })
    }

    /// Returns the completed steps, or `None` if the attempt has lost its assignment.
    pub(super) async fn commit(self, attempt: &Attempt) -> Option<Vec<(u64, String)>> {
        let store = &attempt.session.store;
        let mut may_be_applied = false;
        let mut retries = Retries::default();
        while let Err(error) = store.commit_from_reserve(self.transaction.clone()).await {
            match error {
                // The assignment is unchanged, so the conflict is with this batch's own unconfirmed commit.
                StoreError::Conflict if may_be_applied && is_assigned(attempt).await => break,
                StoreError::Conflict => return None,
                StoreError::Unconfirmed(_) => may_be_applied = true,
                _ => {}
            }
            pause_after(store, &error, &mut retries).await;
        }
        attempt.findings.lock().has_completed_step |= !self.completed.is_empty();
        for effect in self.after_commit {
            effect();
        }
        Some(self.completed)
    }
}

fn write_bytes(write: &Write) -> usize {
    write.space.name().len() + write.key.len() + write.value.as_ref().map_or(0, Vec::len)
}

fn assignment(attempt: &Attempt) -> Vec<u8> {
    Key::assignments(&attempt.job.queue, attempt.grant.worker).number(attempt.grant.number).0
}

async fn is_assigned(attempt: &Attempt) -> bool {
    let key = assignment(attempt);
    let entry = attempt.session.retry(|| attempt.session.store.get(&ASSIGNMENTS, &key)).await;
    entry.is_some_and(|entry| entry.revision == attempt.revision)
}
