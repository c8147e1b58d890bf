//! Ends the attempts of workers that have died or left (H13, H14).

use throng_durable::{Condition, KeyRange, StoreError};

use super::{
    Dispatcher,
    round::{DUE_BYTES_MAX, Event, INBOX_BYTES_MAX},
};
use crate::{
    format::{DATA, Grant, JobRef, LostWorker, Note, Outcome, Record, Section, WorkerId, decode},
    limits::STEPS_MAX,
};

impl Dispatcher {
    pub(super) async fn recover_lost(&mut self) -> Result<(), StoreError> {
        assert!(self.round.has_all_reports, "an attempt is lost only if the inbox has no report of it");
        if self.slots.workers().all(|worker| self.members.workers.contains_key(&worker)) {
            return Ok(());
        }
        for (job, record) in self.running_on(|worker| !self.members.workers.contains_key(&worker)) {
            if self.has_room(DUE_BYTES_MAX) {
                self.recover(job, record).await?;
            }
        }
        Ok(())
    }

    /// Takes back the assignments that a stopped worker never read. Returns whether all fit in this round.
    pub(super) async fn take_back(&mut self, worker: WorkerId) -> Result<bool, StoreError> {
        tracing::debug!(queue = self.queue, worker, "a worker has left");
        self.left.insert(worker);
        for (job, record) in self.running_on(|other| other == worker) {
            if !self.has_room(INBOX_BYTES_MAX) {
                return Ok(false);
            }
            self.update(&job, record, |transition, record| transition.conclude(record, Outcome::Returned))
                .await?;
        }
        Ok(true)
    }

    async fn recover(&mut self, job: JobRef, record: Record) -> Result<(), StoreError> {
        let Grant { worker, node, number, .. } = record.grant().expect("the job is running").clone();
        let earlier = self.record.last_loss.take().filter(|loss| loss.worker == worker);
        let attempts = earlier.map_or(1, |loss| loss.attempts + 1);
        self.record.last_loss = Some(LostWorker { worker, node: node.clone(), at: self.round.now, attempts });
        if record.marks_start() && !self.has_begun(&job, record.generation, number).await? {
            return self
                .update(&job, record, |transition, record| transition.conclude(record, Outcome::Returned))
                .await;
        }
        let steps = KeyRange::prefix(job.entry(record.generation, Section::Steps, ""));
        let steps = self.store.count(&DATA, steps, STEPS_MAX).await?;
        self.update(&job, record, |transition, record| transition.lose(record, steps)).await?;
        self.round.events.push((job, Event::Lost { node }));
        Ok(())
    }

    /// Whether the worker has marked the start of an attempt. The round commits only if that stays so.
    ///
    /// A dead worker gets jobs until its lease is revoked. They must not fail without having run.
    async fn has_begun(&mut self, job: &JobRef, generation: u64, grant: u64) -> Result<bool, StoreError> {
        let key = job.note(generation, Note::Begun);
        let mark = self.store.get(&DATA, &key).await?;
        self.round.bytes += DATA.name().len() + key.len();
        let revision = mark.as_ref().map(|mark| mark.revision);
        self.round.conditions.push(Condition::Key { space: DATA.clone(), key, revision });
        Ok(mark.is_some_and(|mark| decode(&mark.value) == Ok(grant)))
    }

    /// The jobs that run on some workers, in the order of their grants.
    fn running_on(&self, is_chosen: impl Fn(WorkerId) -> bool) -> Vec<(JobRef, Record)> {
        let chosen = self
            .running
            .iter()
            .filter(|(_, record)| record.grant().is_some_and(|grant| is_chosen(grant.worker)));
        let mut jobs = Vec::from_iter(chosen.map(|(job, record)| (job.clone(), record.clone())));
        jobs.sort_by_key(|(_, record)| record.grant().map(|grant| grant.number));
        jobs
    }
}
