//! Adds the effects of a transition to the round.

use throng_durable::{__private::encode, StoreError};

use super::{Dispatcher, round::Event};
use crate::{
    format::{DATA, JobRef, Note, Section},
    lifecycle::Effect,
    wakeups::Hint,
};

impl Dispatcher {
    pub(super) async fn perform(&mut self, job: &JobRef, effect: Effect) -> Result<(), StoreError> {
        match effect {
            Effect::Send(to, request) => self.send(&to, &request, self.round.now),
            Effect::StoreArguments { generation, arguments } => {
                self.round.put(&DATA, job.entry(generation, Section::Arguments, ""), encode(&arguments));
            }
            Effect::Receive { generation, section, name, value, is_noted } => {
                let key = job.entry(generation, section, &name);
                if !self.round.has_written(&DATA, &key) && self.store.get(&DATA, &key).await?.is_none() {
                    self.round.put(&DATA, key, encode(&value));
                    if is_noted {
                        self.round.put(
                            &DATA,
                            job.note(generation, Note::Arrival(value.number)),
                            encode(&(section as u8, &name)),
                        );
                    }
                }
                if section == Section::Replies {
                    self.round.remove(&DATA, job.entry(generation, Section::Children, &name));
                }
            }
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
}
