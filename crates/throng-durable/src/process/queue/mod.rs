//! The queue of one key.
//!
//! Requests wait here, and the mailbox of the key's process gets one *ticket* for each. A ticket takes the
//! next request. So a process that ends takes no unhandled request with it, and the next process gets them in
//! the same order.

mod admission;
mod overdue_timers;

use std::{collections::VecDeque, mem, sync::Arc};

use parking_lot::Mutex;
use throng_runtime::{__private::current_process, ProcessId};
use tokio::sync::{Notify, futures::Notified};

pub(crate) use self::admission::{Next, Standing};
use self::{admission::KeyPermit, overdue_timers::TriedTimers};
use super::{DurableOptions, namespace::Namespace, request::Request, request::UNDO_NAME, trace::step::Step};
use crate::store::{Backlog, StoreError};

/// A new process gets this many tickets at first, and two more for each that it uses. So a process that ends
/// early has cost little, however long its queue is.
const FIRST_TICKETS: usize = 16;

/// Only this many calls learn each step of their process's start, so that a start stays cheap. The others
/// count as queued.
const TRACED_AT_START_MAX: usize = 16;

pub(crate) struct KeyQueue {
    /// The key as JSON.
    pub(crate) key: Arc<str>,
    state: Mutex<QueueState>,
    changed: Notify,
}

#[derive(Default)]
struct QueueState {
    requests: VecDeque<Request>,
    bytes: usize,
    /// The process that gets tickets.
    process: Option<ProcessId>,
    /// The number of requests, from the first, for which that process has a ticket.
    tickets: usize,
    permit: Option<Box<KeyPermit>>,
    backlog: Option<Box<Backlog>>,
    tried_timers: Option<Box<TriedTimers>>,
    /// Whether the process runs without requests too.
    is_permanent: bool,
    /// What the first calls wait for.
    step: Step,
    is_stopping: bool,
    departure: Option<Box<Departure>>,
    is_closed: bool,
}

/// Why a key leaves this node.
#[derive(Clone)]
pub(crate) enum Departure {
    /// It has another owner. Its process first handles the queued requests.
    Move,
    /// This node cannot reach the store. The queued requests go back to their senders.
    Outage(StoreError),
}

/// Why a request was not queued.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Refusal {
    NotRunning,
    Overloaded,
    CallingSelf,
    /// The key is leaving this node.
    Departing,
}

impl KeyQueue {
    pub(crate) fn new(key: Arc<str>) -> KeyQueue {
        KeyQueue { key, state: Mutex::default(), changed: Notify::new() }
    }

    /// Queues a request. A call gets its number.
    pub(crate) fn push(
        &self,
        mut request: Request,
        options: &DurableOptions,
        namespace: &Namespace,
    ) -> Result<(), (Refusal, Request)> {
        let mut state = self.state.lock();
        if state.is_closed {
            return Err((Refusal::NotRunning, request));
        }
        if state.departure.is_some() {
            return Err((Refusal::Departing, request));
        }
        if state.requests.len() >= options.queue_max
            || state.bytes + request.bytes() > options.queue_bytes_max
            || matches!(&request, Request::Call(call) if !state.admits(call))
        {
            let bottleneck = state.bottleneck(self);
            drop(state);
            namespace.report_refusal(&request, bottleneck);
            return Err((Refusal::Overloaded, request));
        }
        if let Request::Call(call) = &mut request {
            // A route has checked its calls, and sends them from any process.
            if call.origin.is_none() && state.process.is_some() && state.process == current_process() {
                return Err((Refusal::CallingSelf, request));
            }
            call.number = namespace.next_number();
            call.trace.enter(if state.requests.len() < TRACED_AT_START_MAX {
                state.step
            } else {
                Step::Queue
            });
        }
        self.note_arrival(&mut state, &request, namespace);
        state.bytes += request.bytes();
        state.requests.push_back(request);
        state.send_tickets(1);
        if state.is_permanent && state.process.is_none() || state.is_next_for_keeper() {
            self.changed.notify_waiters();
        }
        Ok(())
    }

    pub(super) fn pop_if(&self, is_taken: impl Fn(&Request) -> bool) -> Option<Request> {
        self.pop_from(&mut self.state.lock(), is_taken)
    }

    fn pop_from(&self, state: &mut QueueState, is_taken: impl Fn(&Request) -> bool) -> Option<Request> {
        let request = state.requests.pop_front_if(|request| is_taken(request))?;
        state.bytes -= request.bytes();
        state.tickets = state.tickets.saturating_sub(1);
        state.send_tickets(2);
        if state.is_stopping && state.requests.is_empty() || state.is_next_for_keeper() {
            self.changed.notify_waiters();
        }
        Some(request)
    }

    /// Puts requests back, before those that wait.
    pub(crate) fn retry(&self, requests: impl DoubleEndedIterator<Item = Request>) {
        let mut state = self.state.lock();
        for request in requests.rev() {
            if let Request::Call(call) = &request {
                call.trace.enter(Step::Queue);
            }
            state.bytes += request.bytes();
            state.requests.push_front(request);
        }
    }

    /// Removes the requests that `is_removed` selects.
    pub(crate) fn remove(&self, is_removed: impl Fn(&Request) -> bool) -> VecDeque<Request> {
        let mut state = self.state.lock();
        let (removed, kept) = mem::take(&mut state.requests).into_iter().partition(is_removed);
        state.requests = kept;
        state.tickets = state.tickets.min(state.requests.len());
        state.bytes = state.requests.iter().map(Request::bytes).sum();
        removed
    }

    /// Gives the stored messages back to the deliverer: a dropped delivery reports itself as postponed.
    pub(crate) fn postpone_deliveries(&self) {
        drop(self.remove(|request| matches!(request, Request::Delivery(_))));
    }

    /// Notes which step of its process's start the queue waits for.
    pub(crate) fn wait_for(&self, step: Step) {
        let mut state = self.state.lock();
        state.step = step;
        for request in state.requests.iter().take(TRACED_AT_START_MAX) {
            if let Request::Call(call) = request {
                call.trace.enter(step);
            }
        }
    }

    /// Gives a process a ticket for each request, from now on.
    pub(super) fn attach(&self, process: ProcessId) {
        let mut state = self.state.lock();
        state.process = Some(process);
        state.tickets = 0;
        state.send_tickets(FIRST_TICKETS);
    }

    pub(super) fn detach(&self) {
        self.state.lock().process = None;
    }

    /// The queue of a permanent process counts as empty only when it is stopping.
    pub(super) fn detach_if_empty(&self) -> bool {
        let mut state = self.state.lock();
        let is_empty = !state.needs_process();
        state.process = state.process.filter(|_| !is_empty);
        is_empty
    }

    /// Asks the process to end when the queue is empty.
    pub(crate) fn stop(&self) {
        self.state.lock().is_stopping = true;
        self.changed.notify_waiters();
    }

    /// Refuses further requests, and asks the process to end.
    pub(crate) fn depart(&self, departure: Departure) {
        let mut state = self.state.lock();
        if state.departure.is_none() || matches!(departure, Departure::Outage(_)) {
            state.departure = Some(Box::new(departure));
        }
        drop(state);
        self.stop();
    }

    /// Refuses further requests.
    pub(crate) fn close(&self) {
        self.state.lock().is_closed = true;
        self.changed.notify_waiters();
    }

    pub(super) fn close_if_empty(&self) -> bool {
        let mut state = self.state.lock();
        state.is_closed |= !state.needs_process();
        if state.is_closed && state.departure.is_some() {
            self.changed.notify_waiters();
        }
        !state.needs_process()
    }

    pub(crate) fn set_permanent(&self, is_permanent: bool) {
        self.state.lock().is_permanent = is_permanent;
    }

    /// Whether only its permanence asks for a process.
    pub(super) fn is_idle_and_permanent(&self) -> bool {
        let state = self.state.lock();
        state.requests.is_empty() && state.needs_process()
    }

    /// Wakes the callers of [`until`](Self::until).
    pub(crate) fn notify(&self) {
        self.changed.notify_waiters();
    }

    /// Resolves at the next change.
    pub(crate) fn changed(&self) -> Notified<'_> {
        self.changed.notified()
    }

    /// Whether the process has requests, or is permanent.
    pub(super) fn needs_process(&self) -> bool {
        self.state.lock().needs_process()
    }

    /// Waits until `find` returns a value. It is asked after each change.
    pub(crate) async fn until<T>(&self, find: impl Fn() -> Option<T>) -> T {
        loop {
            let changed = self.changed.notified();
            if let Some(found) = find() {
                return found;
            }
            changed.await;
        }
    }

    pub(crate) fn process(&self) -> Option<ProcessId> {
        self.state.lock().process
    }

    pub(super) fn is_undo_next(&self) -> bool {
        matches!(self.state.lock().requests.front(), Some(Request::Call(call)) if call.payload.name == UNDO_NAME)
    }

    pub(super) fn is_next_for_keeper(&self) -> bool {
        self.state.lock().is_next_for_keeper()
    }

    pub(crate) fn is_stopping(&self) -> bool {
        self.state.lock().is_stopping
    }

    pub(super) fn is_departing(&self) -> bool {
        self.state.lock().departure.is_some()
    }

    /// The outage for which the key leaves this node.
    pub(crate) fn outage(&self) -> Option<StoreError> {
        match self.state.lock().departure.as_deref()? {
            Departure::Outage(error) => Some(error.clone()),
            Departure::Move => None,
        }
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.state.lock().is_closed
    }
}

impl QueueState {
    fn is_next_for_keeper(&self) -> bool {
        self.requests.front().is_some_and(Request::is_for_keeper)
    }

    fn needs_process(&self) -> bool {
        !self.requests.is_empty() || (self.is_permanent && !self.is_stopping)
    }

    /// Runs under the lock, so that tickets have the order of their requests.
    fn send_tickets(&mut self, limit: usize) {
        if self.is_waiting() {
            return;
        }
        let Some(process) = self.process else { return };
        for request in self.requests.range(self.tickets..).take(limit) {
            request.send_ticket()(process);
            self.tickets += 1;
        }
    }
}
