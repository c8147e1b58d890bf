//! Follows calls: their spans, their debug lines, and the warning of a call that times out (U64).
//!
//! Each call notes its step, which costs a lock. Times are recorded only while someone listens. A handler or
//! a commit may never end, so the tracer itself ends each trace at the call's deadline.

mod report;
pub(crate) mod step;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use throng_runtime::{CallError, Target, telemetry::TraceContext};
use tokio::{
    sync::Notify,
    time::{Instant, timeout},
};

use self::{
    report::{Ending, Reporter, Side},
    step::CallTrace,
};
use super::{
    directory::Directory,
    request::{Call, CallOutcome, Caller},
};
use crate::store::{Store, StoreError};

/// How often the tracer looks whether the store has a leader, while calls are recorded.
const LEADER_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The deadline of a call, and a number.
type TraceKey = (Instant, u64);

/// Follows the calls of one `Durable` on one node.
pub(crate) struct Tracer {
    reporter: Reporter,
    state: Mutex<TracerState>,
    wake: Notify,
}

#[derive(Default)]
struct TracerState {
    /// The unreported traces. The answer or the deadline of a call removes its trace, so it is reported once.
    open: BTreeMap<TraceKey, (Arc<CallTrace>, Side)>,
    last_number: u64,
    wake_at: Option<Instant>,
    lacks_leader: bool,
}

/// A caller whose answer ends a trace.
struct TracedCaller {
    caller: Box<dyn Caller>,
    trace: OpenTrace,
}

struct OpenTrace {
    tracer: Arc<Tracer>,
    key: TraceKey,
    ending: Ending,
}

impl Tracer {
    pub(crate) fn new(name: &str, store: &Store, directory: &Arc<Directory>) -> Tracer {
        Tracer {
            reporter: Reporter::new(name, store, directory),
            state: Mutex::default(),
            wake: Notify::new(),
        }
    }

    /// Follows a call of this node until its answer.
    pub(crate) fn follow_call(self: &Arc<Self>, call: Call) -> Call {
        self.follow(call, Side::Caller, None)
    }

    /// Follows an attempt that has come from another node.
    pub(crate) fn follow_attempt(self: &Arc<Self>, call: Call, parent: Option<TraceContext>) -> Call {
        self.follow(call, Side::Host, parent)
    }

    /// Reports the calls that time out, and never returns.
    pub(crate) async fn run(&self) {
        loop {
            let now = self.reporter.now();
            while let Some((trace, side)) = self.pop_overdue(now) {
                self.reporter.end(&trace, side, Ending::Timeout);
            }
            let polls_leader = self.reporter.records_leader();
            self.set_lacks_leader(polls_leader && self.reporter.lacks_leader());
            let wake_at = {
                let mut state = self.state.lock();
                let deadline = state.open.keys().next().map(|(deadline, _)| *deadline);
                // A call that has ended keeps its alarm, so that the next calls need not wake this loop.
                let alarm = state.wake_at.filter(|alarm| now < *alarm);
                state.wake_at = alarm.or(deadline.map(|deadline| self.next_look(deadline, polls_leader)));
                state.wake_at
            };
            match wake_at {
                Some(at) => drop(timeout(at.saturating_duration_since(now), self.wake.notified()).await),
                None => self.wake.notified().await,
            }
        }
    }

    fn follow(self: &Arc<Self>, call: Call, side: Side, parent: Option<TraceContext>) -> Call {
        let is_recorded = self.reporter.begin(&call.trace, side, parent);
        let look_at = self.next_look(call.deadline, is_recorded && self.reporter.records_leader());
        let mut state = self.state.lock();
        state.last_number += 1;
        let key = (call.deadline, state.last_number);
        state.open.insert(key, (call.trace.clone(), side));
        if state.lacks_leader {
            call.trace.progress.lock().set_lacks_leader(true);
        }
        if state.wake_at.is_none_or(|at| look_at < at) {
            state.wake_at = Some(look_at);
            self.wake.notify_one();
        }
        let trace = OpenTrace { tracer: self.clone(), key, ending: Ending::Retry };
        Call { caller: Box::new(TracedCaller { caller: call.caller, trace }), ..call }
    }

    fn next_look(&self, deadline: Instant, polls_leader: bool) -> Instant {
        if polls_leader { deadline.min(self.reporter.now() + LEADER_POLL_INTERVAL) } else { deadline }
    }

    fn pop_overdue(&self, now: Instant) -> Option<(Arc<CallTrace>, Side)> {
        let mut state = self.state.lock();
        let first = state.open.first_entry()?;
        (first.key().0 <= now).then(|| first.remove())
    }

    fn set_lacks_leader(&self, lacks_leader: bool) {
        let mut state = self.state.lock();
        if state.lacks_leader != lacks_leader {
            state.lacks_leader = lacks_leader;
            for (trace, _) in state.open.values() {
                trace.progress.lock().set_lacks_leader(lacks_leader);
            }
        }
    }
}

impl OpenTrace {
    fn end(mut self, ending: Ending) {
        self.ending = ending;
    }
}

impl Drop for OpenTrace {
    fn drop(&mut self) {
        let open = self.tracer.state.lock().open.remove(&self.key);
        if let Some((trace, side)) = open {
            self.tracer.reporter.end(&trace, side, self.ending);
        }
    }
}

impl Caller for TracedCaller {
    fn is_waiting(&self) -> bool {
        self.caller.is_waiting()
    }

    fn answer(self: Box<Self>, outcome: CallOutcome, target: Target) {
        self.trace.end(match &outcome {
            Ok(_) => Ending::Ok,
            Err(CallError::Timeout { .. }) => Ending::Timeout,
            Err(_) => Ending::Failed,
        });
        self.caller.answer(outcome, target);
    }

    fn hand_back(self: Box<Self>, error: Option<StoreError>, was_taken: bool) {
        self.trace.end(Ending::Retry);
        self.caller.hand_back(error, was_taken);
    }
}
