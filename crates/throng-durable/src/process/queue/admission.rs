//! The admission of one key: its permit, and the backlog of its own queue (U67).
//!
//! A key needs one permit for each commit, however many requests share that commit. So a busy key takes no
//! more permits than a quiet key, and the requests of a key keep their order.

use std::{
    mem,
    task::{Context, Poll},
    time::Duration,
};

use tokio::time::Instant;

use super::{FIRST_TICKETS, KeyQueue, QueueState};
use crate::{
    process::{
        namespace::Namespace,
        request::{Call, Request},
    },
    store::{Backlog, Bottleneck, ClassId, Permit},
};

/// A call that still waits is refused at most this long before its deadline, so that its caller hears of it.
const NOTICE_MAX: Duration = Duration::from_millis(250);

/// The permit for the next commit of a key.
pub(super) struct KeyPermit {
    permit: Permit,
    /// Whether the process has taken a request with it.
    is_used: bool,
    /// When the first call has to be refused, while the permit waits.
    refuse_at: Option<Instant>,
}

/// What a ticket finds in the queue.
pub(crate) enum Next {
    Request(Request),
    /// The call could not be answered in time any more.
    TooLate(Box<Call>),
    /// The queue is empty, or waits for a permit or an erasure.
    Nothing,
}

/// Whether a key may go on.
pub(crate) enum Standing {
    Admitted,
    /// It waits for a permit. Some calls have to be refused at this time.
    Waiting(Option<Instant>),
}

impl KeyQueue {
    /// Takes the next request for the process. An erasure stays for the keeper, and holds back the rest.
    pub(crate) fn next(&self, namespace: &Namespace, now: Instant) -> Next {
        let mut state = self.state.lock();
        if state.requests.is_empty() || state.is_next_for_keeper() {
            return Next::Nothing;
        }
        let was_unused = state.has_unused_permit();
        let held = self.permit_in(&mut state, namespace);
        held.is_used = !held.permit.is_waiting();
        if state.has_unused_permit() != was_unused {
            self.changed.notify_waiters();
        }
        if state.is_waiting() {
            state.tickets = state.tickets.saturating_sub(1);
            return Next::Nothing;
        }
        match self.pop_from(&mut state, |_| true) {
            Some(Request::Call(call)) if state.is_too_late(&call, now) => Next::TooLate(call),
            Some(request) => {
                state.note_departure(&request, now);
                Next::Request(request)
            }
            None => Next::Nothing,
        }
    }

    /// Asks for the permit to start the process, if a request needs it.
    pub(in crate::process) fn request_permit(&self, namespace: &Namespace) {
        let mut state = self.state.lock();
        if !state.requests.is_empty() {
            self.permit_in(&mut state, namespace);
        }
    }

    pub(in crate::process) fn standing(&self) -> Standing {
        match &self.state.lock().permit {
            Some(held) if held.permit.is_waiting() => Standing::Waiting(held.refuse_at),
            _ => Standing::Admitted,
        }
    }

    /// Once the permit is granted, returns the calls for which that is too late.
    pub(in crate::process) fn poll_granted(&self, cx: &Context<'_>, now: Instant) -> Poll<Vec<Call>> {
        let mut state = self.state.lock();
        if state.permit.as_mut().is_some_and(|held| held.permit.poll_granted(cx).is_pending()) {
            return Poll::Pending;
        }
        Poll::Ready(self.remove_late_from(&mut state, now))
    }

    /// Removes the calls that have waited for the permit for too long.
    pub(in crate::process) fn remove_late(&self, now: Instant) -> Vec<Call> {
        self.remove_late_from(&mut self.state.lock(), now)
    }

    /// Whether a request of this class would share a commit that has its place already.
    pub(in crate::process) fn has_permit_of(&self, class: ClassId) -> bool {
        self.state.lock().permit.as_ref().is_some_and(|held| held.permit.class().id() == class)
    }

    pub(in crate::process) fn has_unused_permit(&self) -> bool {
        self.state.lock().has_unused_permit()
    }

    pub(in crate::process) fn with_permit(&self, change: impl FnOnce(&mut Permit)) {
        if let Some(held) = self.state.lock().permit.as_mut().filter(|held| !held.permit.is_waiting()) {
            change(&mut held.permit);
        }
    }

    /// Takes the permit with which requests were handled. Further requests need another.
    pub(in crate::process) fn take_used_permit(&self) -> Option<Permit> {
        self.state.lock().permit.take_if(|held| held.is_used).map(|held| held.permit)
    }

    /// Takes back the permit of a commit that has failed. Its process ends.
    pub(in crate::process) fn return_permit(&self, permit: Permit) {
        self.state.lock().permit = Some(Box::new(KeyPermit { permit, is_used: true, refuse_at: None }));
    }

    /// Lets the next process use the permit of the last, which has had a conflict.
    pub(in crate::process) fn reuse_permit(&self) {
        if let Some(held) = &mut self.state.lock().permit {
            held.is_used = false;
            held.permit.note_conflict();
        }
    }

    /// Takes the permit of a process that is blocked.
    pub(in crate::process) fn take_granted_permit(&self) -> Option<Permit> {
        self.state.lock().permit.take_if(|held| !held.permit.is_waiting()).map(|held| held.permit)
    }

    /// Gives up a permit that the last commit of a process does not need.
    pub(in crate::process) fn release_unused_permit(&self) {
        self.state.lock().permit.take_if(|held| !held.is_used);
    }

    /// No process may be attached.
    pub(in crate::process) fn release_permit(&self) {
        self.state.lock().permit = None;
    }

    /// Keeps a waiting permit in step with a request that is about to be queued.
    pub(super) fn note_arrival(&self, state: &mut QueueState, request: &Request, namespace: &Namespace) {
        let Some(held) = state.permit.as_mut().filter(|held| held.permit.is_waiting()) else { return };
        // A call must not wait in the class of the timers or casts before it.
        if request.class(namespace).is_more_urgent_than(&held.permit.class().id()) {
            held.permit = self.new_permit(request, namespace);
            self.changed.notify_waiters();
        }
        if let Some(at) = refusal_time(request).filter(|at| held.refuse_at.is_none_or(|first| *at < first)) {
            held.refuse_at = Some(at);
            self.changed.notify_waiters();
        }
    }

    fn permit_in<'a>(&self, state: &'a mut QueueState, namespace: &Namespace) -> &'a mut KeyPermit {
        let QueueState { permit, requests, .. } = state;
        permit.get_or_insert_with(|| {
            let first = requests.front().expect("only a key with a request asks for a permit");
            let mut permit = self.new_permit(first, namespace);
            let mut refuse_at = None;
            if permit.is_waiting() {
                let most_urgent = requests.iter().min_by_key(|request| request.class(namespace));
                permit = self.new_permit(most_urgent.unwrap_or(first), namespace);
                refuse_at = requests.iter().filter_map(refusal_time).min();
            }
            Box::new(KeyPermit { permit, is_used: false, refuse_at })
        })
    }

    fn new_permit(&self, request: &Request, namespace: &Namespace) -> Permit {
        Permit::request(namespace.store_of(&self.key).class(request.class(namespace)), request.timeout())
    }

    fn remove_late_from(&self, state: &mut QueueState, now: Instant) -> Vec<Call> {
        let mut late = Vec::new();
        let Some(held) = &mut state.permit else { return late };
        let class = held.permit.class();
        let margin = |call: &Call| class.margin(call.timeout).max(notice(call) * 3 / 2);
        for _ in 0..state.requests.len() {
            match state.requests.pop_front() {
                Some(Request::Call(call))
                    if call.may_be_refused() && call.deadline <= now + margin(&call) =>
                {
                    class.note_miss(call.timeout);
                    state.bytes -= call.payload.body.len();
                    late.push(*call);
                }
                kept => state.requests.extend(kept),
            }
        }
        held.refuse_at = state.requests.iter().filter_map(refusal_time).min();
        state.tickets = state.tickets.min(state.requests.len());
        state.send_tickets(FIRST_TICKETS);
        if state.requests.is_empty() {
            state.permit.take_if(|held| !held.is_used);
        }
        if !late.is_empty() {
            self.changed.notify_waiters();
        }
        late
    }
}

impl QueueState {
    pub(super) fn is_waiting(&self) -> bool {
        self.permit.as_ref().is_some_and(|held| held.permit.is_waiting())
    }

    /// Whether the key can handle a new call in time.
    pub(super) fn admits(&mut self, call: &Call) -> bool {
        let margin = self.margin();
        if !call.may_be_shed() {
            return true;
        }
        let Some(backlog) = &mut self.backlog else { return true };
        backlog.admits(self.requests.len(), call.timeout, margin, call.deadline - call.timeout)
    }

    pub(super) fn bottleneck(&self, queue: &KeyQueue) -> Bottleneck {
        if self.is_waiting() { Bottleneck::Node } else { Bottleneck::Key(queue.key.clone()) }
    }

    fn has_unused_permit(&self) -> bool {
        self.permit.as_ref().is_some_and(|held| !held.is_used)
    }

    /// The time that the next call needs. It is zero until the queue has stood long enough to know.
    fn margin(&self) -> Duration {
        let Some(backlog) = &self.backlog else { return Duration::ZERO };
        let Some(interval) = backlog.interval() else { return Duration::ZERO };
        let delay = self.permit.as_ref().map(|held| held.permit.class().delay());
        // In an overload a refusal loses no reply, because another call takes the place.
        let handler = if backlog.is_overloaded() { 2 * interval } else { interval * 5 / 4 };
        handler + delay.unwrap_or_default()
    }

    fn is_too_late(&mut self, call: &Call, now: Instant) -> bool {
        let is_late = call.deadline <= now + self.margin().min(call.timeout * 3 / 4);
        if is_late && let Some(backlog) = &mut self.backlog {
            backlog.note_miss(call.timeout, now);
        }
        is_late && now < call.deadline && call.may_be_refused()
    }

    /// Only a key with a queue has a backlog, so that an idle process stays small.
    fn note_departure(&mut self, request: &Request, now: Instant) {
        let length = self.requests.len();
        if length == 0 && self.backlog.is_none() {
            return;
        }
        let has_expired = matches!(request, Request::Call(call) if call.deadline <= now);
        let mut backlog: Box<Backlog> = mem::take(&mut self.backlog).unwrap_or_default();
        backlog.note_departures(usize::from(!has_expired), length, now);
        self.backlog = (length > 0 || backlog.is_overloaded()).then_some(backlog);
    }
}

fn refusal_time(request: &Request) -> Option<Instant> {
    match request {
        Request::Call(call) if call.may_be_refused() => Some(call.deadline - notice(call)),
        _ => None,
    }
}

fn notice(call: &Call) -> Duration {
    NOTICE_MAX.min(call.timeout / 25)
}
