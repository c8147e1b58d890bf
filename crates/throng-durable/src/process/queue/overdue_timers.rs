//! Lets the due timers of a process go before its next call or cast (U110).

use super::KeyQueue;
use crate::{
    format::{MessageId, Timer},
    process::request::Request,
};

impl KeyQueue {
    /// Returns the first of these timers that has not gone before a request yet. Each goes first only once,
    /// so a timer that fails holds up no request.
    pub(crate) fn choose_timer(&self, due: &[(String, Timer)]) -> Option<(String, Timer)> {
        let mut state = self.state.lock();
        let TriedTimers(tried) = &mut **state.tried_timers.get_or_insert_default();
        tried.retain(|id| due.iter().any(|(_, timer)| timer.id == *id));
        let (name, timer) = due.iter().find(|(_, timer)| !tried.contains(&timer.id))?;
        tried.push(timer.id);
        Some((name.clone(), *timer))
    }

    /// Makes a request that was just taken the next again, with a new ticket.
    pub(crate) fn put_back(&self, request: Request) {
        let mut state = self.state.lock();
        if let Some(process) = state.process {
            request.send_ticket()(process);
            state.tickets += 1;
        }
        state.bytes += request.bytes();
        state.requests.push_front(request);
    }
}

/// The due timers that have gone before a request.
#[derive(Default)]
pub(super) struct TriedTimers(Vec<MessageId>);
