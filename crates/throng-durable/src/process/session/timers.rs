//! The list of timers in a process's record. A stored timer message counts only while it is listed (U15).

use std::collections::BTreeMap;

use super::Session;
use crate::{
    format::{MESSAGES, MessageKey, Timer},
    process::{DurableError, changes::PendingWrite},
    time::Timestamp,
};

const TIMERS_MAX: usize = 1_024;
const TIMER_NAME_BYTES_MAX: usize = 128;

/// Outside of a turn, these methods change nothing.
impl Session {
    /// Lists a timer in place of the timer of its name. Returns the key for its message.
    pub(crate) fn list_timer(&mut self, name: &str, timer: Timer) -> Result<Vec<u8>, DurableError> {
        DurableError::check_limit("the length of a timer's name in bytes", name.len(), TIMER_NAME_BYTES_MAX)?;
        self.cancel_timer(name);
        if let Some(turn) = &mut self.turn {
            let timers = turn.timers.get_or_insert_with(|| self.record.timers.clone());
            timers.insert(name.to_owned(), timer);
            DurableError::check_limit("the number of the process's timers", timers.len(), TIMERS_MAX)?;
        }
        Ok(self.timer_key(timer))
    }

    pub(crate) fn cancel_timer(&mut self, name: &str) -> bool {
        let Some(key) = self.timer(name).map(|timer| self.timer_key(timer)) else { return false };
        let Some(turn) = &mut self.turn else { return false };
        turn.timers.get_or_insert_with(|| self.record.timers.clone()).remove(name);
        turn.writes.push(PendingWrite::new(&MESSAGES, key, None));
        true
    }

    pub(super) fn cancel_timers_if_deleted(&mut self) {
        if self.turn.as_ref().is_some_and(|turn| turn.is_deleted) {
            for name in Vec::from_iter(self.timers().keys().cloned()) {
                self.cancel_timer(&name);
            }
        }
    }

    /// The timer of a name, as the running handler sees it.
    pub(crate) fn timer(&self, name: &str) -> Option<Timer> {
        self.timers().get(name).copied()
    }

    /// The timer of a name if `init` runs, and has neither set nor cancelled it.
    pub(crate) fn stored_timer_in_init(&self, name: &str) -> Option<Timer> {
        self.turn.as_ref().filter(|turn| !turn.is_message)?;
        self.timer(name)
            .filter(|timer| self.record.timers.get(name).is_some_and(|stored| stored.id == timer.id))
    }

    pub(crate) fn has_timers(&self) -> bool {
        !self.record.timers.is_empty()
    }

    /// The timers that are due, the earliest first.
    pub(crate) fn due_timers(&self, now: Timestamp) -> Vec<(String, Timer)> {
        let due = self.record.timers.iter().filter(|(_, timer)| timer.due <= now);
        let mut due = Vec::from_iter(due.map(|(name, timer)| (name.clone(), *timer)));
        due.sort_by_key(|(_, timer)| (timer.due, timer.id));
        due
    }

    fn timers(&self) -> &BTreeMap<String, Timer> {
        self.turn.as_ref().and_then(|turn| turn.timers.as_ref()).unwrap_or(&self.record.timers)
    }

    fn timer_key(&self, Timer { due, id }: Timer) -> Vec<u8> {
        MessageKey { due, id, key: self.owner.key.clone() }.encode(&self.owner.name)
    }
}
