//! A turn: what the running handler has asked for. None of it counts unless the handler succeeds (U12).

use std::collections::BTreeMap;

use super::{Output, Session};
use crate::{
    format::{self, EVENTS, MESSAGES, MessageKey, MessageRecord, Timer},
    process::{
        DurableError,
        request::{CallOutcome, Delivery, Payload},
    },
    store::{Condition, Write},
};

const TIMERS_MAX: usize = 1_024;
const TIMER_NAME_BYTES_MAX: usize = 128;
/// The most bytes of the timers and posted messages of one handler.
const MESSAGE_BYTES_MAX: usize = 1 << 20;

#[derive(Default)]
pub(in crate::process) struct Turn {
    pub(super) work: Work,
    /// Whether it handles a message. `init` does not.
    pub(in crate::process) is_message: bool,
    /// Whether the state cannot have changed.
    pub(super) is_read_only: bool,
    pub(super) is_deleted: bool,
    /// All timers of the process, if the handler has changed any.
    pub(super) timers: Option<BTreeMap<String, Timer>>,
    pub(super) writes: Vec<Write>,
    pub(super) conditions: Vec<Condition>,
    /// The replies to open calls, by their numbers.
    pub(super) replies: Vec<(u64, CallOutcome)>,
    pub(super) outputs: Vec<Output>,
    /// The first request of the handler that cannot be stored. It fails the handler.
    pub(in crate::process) failure: Option<DurableError>,
    message_bytes: usize,
    pub(super) table_bytes: usize,
}

/// What a turn handles.
#[derive(Default)]
pub(super) enum Work {
    /// `init`, or a message to the process's id.
    #[default]
    Unacknowledged,
    Cast(Payload),
    /// The open call with this number.
    Call(u64),
    Delivery(Delivery),
}

impl Turn {
    pub(in crate::process) fn new(is_message: bool) -> Turn {
        Turn { is_message, ..Turn::default() }
    }

    pub(in crate::process) fn needs_encoding(&self) -> bool {
        !self.is_read_only && !self.is_deleted
    }

    /// Adds to the size of its writes to shared tables, and returns that.
    pub(in crate::process) fn count_table_bytes(&mut self, bytes: usize) -> usize {
        self.table_bytes += bytes;
        self.table_bytes
    }

    fn add_message(&mut self, key: Vec<u8>, message: &MessageRecord) -> Result<(), DurableError> {
        let value = format::encode(message);
        self.message_bytes += key.len() + value.len();
        let what = "the size of one handler's timers and posted messages in bytes";
        DurableError::check_limit(what, self.message_bytes, MESSAGE_BYTES_MAX)?;
        self.writes.push(Write { space: MESSAGES.clone(), key, value: Some(value) });
        Ok(())
    }
}

/// The requests of a handler. Outside of a turn they do nothing.
impl Session {
    /// Sets a timer, and replaces the timer of its name.
    pub(in crate::process) fn schedule(
        &mut self,
        name: &str,
        timer: Timer,
        message: &MessageRecord,
    ) -> Result<(), DurableError> {
        DurableError::check_limit("the length of a timer's name in bytes", name.len(), TIMER_NAME_BYTES_MAX)?;
        self.cancel_timer(name);
        let key = self.timer_key(timer);
        let Some(turn) = &mut self.turn else { return Ok(()) };
        let timers = turn.timers.get_or_insert_with(|| self.record.timers.clone());
        timers.insert(name.to_owned(), timer);
        DurableError::check_limit("the number of the process's timers", timers.len(), TIMERS_MAX)?;
        turn.add_message(key, message)
    }

    pub(in crate::process) fn cancel_timer(&mut self, name: &str) -> bool {
        let Some(key) = self.timer(name).map(|timer| self.timer_key(timer)) else { return false };
        let Some(turn) = &mut self.turn else { return false };
        turn.timers.get_or_insert_with(|| self.record.timers.clone()).remove(name);
        turn.writes.push(Write { space: MESSAGES.clone(), key, value: None });
        true
    }

    /// Adds a message for any process, under its complete key.
    pub(in crate::process) fn post(
        &mut self,
        key: Vec<u8>,
        message: &MessageRecord,
    ) -> Result<(), DurableError> {
        self.turn.as_mut().map_or(Ok(()), |turn| turn.add_message(key, message))
    }

    /// Adds an event. The condition on the record ensures that its key is new.
    pub(in crate::process) fn append_event(&mut self, key: Vec<u8>, value: Vec<u8>) {
        if let Some(turn) = &mut self.turn {
            turn.writes.push(Write { space: EVENTS.clone(), key, value: Some(value) });
        }
    }

    /// Removes the state and all timers at the end of the turn.
    pub(in crate::process) fn delete(&mut self) {
        if let Some(turn) = &mut self.turn {
            turn.is_deleted = true;
        }
    }

    pub(super) fn cancel_timers_if_deleted(&mut self) {
        if self.turn.as_ref().is_some_and(|turn| turn.is_deleted) {
            for name in Vec::from_iter(self.timers().keys().cloned()) {
                self.cancel_timer(&name);
            }
        }
    }

    /// The timer of a name, as the running handler sees it.
    pub(in crate::process) fn timer(&self, name: &str) -> Option<Timer> {
        self.timers().get(name).copied()
    }

    fn timers(&self) -> &BTreeMap<String, Timer> {
        self.turn.as_ref().and_then(|turn| turn.timers.as_ref()).unwrap_or(&self.record.timers)
    }

    fn timer_key(&self, Timer { due, id }: Timer) -> Vec<u8> {
        MessageKey { due, id, key: self.owner.key.clone() }.encode(&self.owner.name)
    }
}
