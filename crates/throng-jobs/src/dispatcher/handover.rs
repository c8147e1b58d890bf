//! Gives the signals that a closing run has not received to its next run, or warns of them (H35).

use throng_durable::{KeyRange, StoreError};

use super::{Dispatcher, round::INBOX_BYTES_MAX};
use crate::{
    format::{DATA, Ending, Handover, JobRef, Record, Section, signal_of},
    reading::first_page,
    signal::SIGNAL_NOT_RECEIVED,
};

impl Dispatcher {
    /// Copies a page of signals. Returns what is left for the next round.
    pub(super) async fn hand_over(
        &mut self,
        job: &JobRef,
        record: &Record,
    ) -> Result<Option<Handover>, StoreError> {
        let (Some(handover), Some(_), None) = (&record.handover, &record.next_run, &record.successor) else {
            return Ok(None);
        };
        let mut handover = Handover::clone(handover);
        let prefix = job.entry(record.generation, Section::Signals, "");
        let rest = KeyRange::prefix(&*prefix).after(job.entry(
            record.generation,
            Section::Signals,
            &handover.position,
        ));
        let (signals, has_more) = first_page(&self.store, &DATA, rest).await?;
        for entry in signals {
            if !self.has_room(INBOX_BYTES_MAX) {
                return Ok(Some(handover));
            }
            let name = String::from_utf8_lossy(&entry.key[prefix.len()..]).into_owned();
            if !handover.received.remove(&name) {
                self.round.put(&DATA, job.entry(record.generation + 1, Section::Signals, &name), entry.value);
            }
            handover.position = name;
        }
        Ok(has_more.then_some(handover))
    }

    pub(super) async fn warn_of_backlog(
        &mut self,
        job: &JobRef,
        record: &Record,
        ending: &Ending,
    ) -> Result<(), StoreError> {
        if record.next_run.is_some() && *ending != Ending::Cancelled {
            return Ok(());
        }
        let prefix = job.entry(record.backlog_generation(), Section::Signals, "");
        if let Some(first) = self.store.scan(&DATA, KeyRange::prefix(&*prefix), 1).await?.pop() {
            let name = String::from_utf8_lossy(&first.key[prefix.len()..]);
            let detail = format!("the job has ended, and values of {:?} still wait", signal_of(&name));
            self.round.warn(job, SIGNAL_NOT_RECEIVED, detail);
        }
        Ok(())
    }
}
