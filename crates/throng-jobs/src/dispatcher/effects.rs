//! Adds the effects of a transition to the round.

use std::time::Duration;

use throng_durable::{
    __private::{decode, encode},
    StoreError,
};

use super::{Dispatcher, round::Event};
use crate::{
    format::{DATA, Expiry, JobRef, Note, RECEIPTS, Received, Section, backlog_name, signal_of},
    lifecycle::Effect,
    signal::SIGNAL_NOT_RECEIVED,
    wakeups::Hint,
};

/// How long the repeat of an unconfirmed value is recognised.
const RECEIPT_TIME: Duration = Duration::from_secs(3_600);

impl Dispatcher {
    pub(super) async fn perform(&mut self, job: &JobRef, effect: Effect) -> Result<(), StoreError> {
        match effect {
            Effect::Send(to, request) => self.send(&to, &request, self.round.now),
            Effect::StoreArguments { generation, arguments } => {
                self.round.put(&DATA, job.entry(generation, Section::Arguments, ""), encode(&arguments));
            }
            Effect::Receive { generation, section, name, value, is_noted } => {
                let is_new = self.receive(job, generation, section, &name, &value).await?;
                if is_new && is_noted {
                    let note = job.note(generation, Note::Arrival(value.number));
                    self.round.put(&DATA, note, encode(&(section as u8, name)));
                }
            }
            Effect::Append { backlog, name, value } => self.append(job, backlog, name, &value).await?,
            Effect::AddCaller { generation, call, caller } => {
                self.round.put(&DATA, job.note(generation, Note::Caller(call)), encode(&caller));
            }
            Effect::RemoveCaller { generation, call, reply } => {
                let key = job.note(generation, Note::Caller(call));
                if let Some(caller) = self.read_data(&key).await? {
                    self.answer_caller(job, key, &decode(&caller)?, reply);
                }
            }
            Effect::Warn(problem, detail) => self.round.warn(job, problem, detail),
            Effect::CorrectSignal { generation, name, value } => {
                self.round.put(&DATA, job.entry(generation, Section::Signals, &name), encode(&value));
            }
            Effect::Expire(time, expiry) => self.expire_at(time, &expiry),
            Effect::Revisit => self.revisit(job),
            Effect::Finished { state, enqueued_at } => {
                self.round.events.push((job.clone(), Event::Finished { state, enqueued_at }));
                self.round.hints.insert(Hint::Finished(job.queue.clone()));
            }
        }
        Ok(())
    }

    /// An entry of a job's data, as this round has left it so far.
    pub(super) async fn read_data(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        match self.round.written(&DATA, key) {
            Some(value) => Ok(value.clone()),
            None => Ok(self.store.get(&DATA, key).await?.map(|entry| entry.value)),
        }
    }

    /// Stores a signal or a reply, unless its name has a value. Returns whether it is new.
    async fn receive(
        &mut self,
        job: &JobRef,
        generation: u64,
        section: Section,
        name: &str,
        value: &Received,
    ) -> Result<bool, StoreError> {
        if section == Section::Replies {
            self.round.remove(&DATA, job.entry(generation, Section::Children, name));
        }
        let key = job.entry(generation, section, name);
        let Some(first) = self.read_data(&key).await? else {
            self.round.put(&DATA, key, encode(value));
            return Ok(true);
        };
        if section == Section::Signals
            && decode::<Received>(&first).is_ok_and(|first| first.result != value.result)
        {
            let detail = format!("{name:?} is set once, and keeps its first value; use `Signal::repeating`");
            self.round.warn(job, SIGNAL_NOT_RECEIVED, detail);
        }
        Ok(false)
    }

    async fn append(
        &mut self,
        job: &JobRef,
        backlog: u64,
        name: String,
        value: &Received,
    ) -> Result<(), StoreError> {
        let receipt = job.entry(RECEIPTS, Section::Signals, &name);
        if self.read_data(&receipt).await?.is_some() {
            return Ok(());
        }
        let key = job.entry(backlog, Section::Signals, &backlog_name(signal_of(&name), value.number));
        self.round.put(&DATA, key, encode(value));
        self.round.put(&DATA, receipt, encode(&Received::new(value.at, Err(String::new()))));
        let expiry = Expiry::Signal { job: job.clone(), generation: RECEIPTS, name, at: value.at };
        self.expire_at(self.round.now.plus(RECEIPT_TIME), &expiry);
        Ok(())
    }
}
