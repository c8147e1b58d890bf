//! Cancels the children of a job that ends, and starts its compensations (H24, H25).
//!
//! It runs none of the application's code, so it also works for a job that is blocked.

use throng_durable::{KeyRange, StoreError};

use super::Dispatcher;
use crate::{
    format::{
        Child, Compensation, DATA, Ending, JobRef, Phase, Record, Request, Section, Status, Timestamp, decode,
    },
    reading::first_page,
};

impl Dispatcher {
    /// Takes the next step of a job, if it is closing.
    pub(super) async fn close(&mut self, job: &JobRef, record: Record) -> Result<(), StoreError> {
        let Status::Closing(ending, phase) = record.status.clone() else { return Ok(()) };
        if self.round.records.contains_key(job)
            || self.round.has_written_under(&DATA, &job.data(record.generation).0)
        {
            // The reads below would not see this round's writes.
            self.revisit(job);
            return Ok(());
        }
        if let Some(rest) = self.hand_over(job, &record).await? {
            self.revisit(job);
            return self.update(job, record, |_, record| record.handover = Some(Box::new(rest))).await;
        }
        let next = match phase {
            Phase::CancelChildren(after) => self.cancel_children(job, &record, &ending, &after).await?,
            Phase::NextCompensation => self.compensate(job, &record).await?,
            Phase::Compensating(_) => return Ok(()),
        };
        if next.is_none() {
            if !self.answer_callers(job, &record, &ending).await? {
                self.revisit(job);
                return self.update(job, record, |_, record| record.handover = None).await;
            }
            self.warn_of_backlog(job, &record, &ending).await?;
        }
        self.update(job, record, |transition, record| {
            record.handover = None;
            let Some(phase) = next else { return transition.finish(record, ending) };
            record.has_compensated |= matches!(phase, Phase::Compensating(_));
            record.status = Status::Closing(ending, phase);
        })
        .await
    }

    /// Cancels a page of children. Returns the next phase, if there is one.
    async fn cancel_children(
        &mut self,
        job: &JobRef,
        record: &Record,
        ending: &Ending,
        after: &str,
    ) -> Result<Option<Phase>, StoreError> {
        let prefix = job.entry(record.generation, Section::Children, "");
        let rest = KeyRange::prefix(&*prefix).after(job.entry(record.generation, Section::Children, after));
        let (children, has_more) = first_page(&self.store, &DATA, rest).await?;
        for entry in &children {
            let child: Child = decode(&entry.value)?;
            self.send(
                &child.job,
                &Request::Cancel(child.uid),
                self.round.now.max(Timestamp(child.sent_at.0 + 1)),
            );
        }
        // A shared job may stay in this phase, and must not cancel a child twice.
        if let Some(last) = children.last()
            && (has_more || record.is_shared)
        {
            self.revisit(job);
            return Ok(Some(Phase::CancelChildren(
                String::from_utf8_lossy(&last.key[prefix.len()..]).into(),
            )));
        }
        match ending {
            Ending::Succeeded(_) => Ok(None),
            Ending::Failed | Ending::Cancelled => self.compensate(job, record).await,
        }
    }

    /// Starts the last remaining compensation once all children have ended. `None` means the job can finish.
    async fn compensate(&mut self, job: &JobRef, record: &Record) -> Result<Option<Phase>, StoreError> {
        let all = |section| KeyRange::prefix(job.entry(record.generation, section, ""));
        if self.store.count(&DATA, all(Section::Children), 1).await? > 0 {
            return Ok(Some(Phase::NextCompensation));
        }
        let Some(entry) = self.store.scan_reverse(&DATA, all(Section::Compensations), 1).await?.pop() else {
            return Ok(None);
        };
        let Compensation { job: compensation, mut spec } = decode(&entry.value)?;
        spec.enqueued_at = self.round.now;
        self.send(&compensation, &Request::Enqueue(spec), self.round.now);
        self.round.remove(&DATA, entry.key);
        Ok(Some(Phase::Compensating(compensation)))
    }
}
