//! What a keeper does with the requests that its process has not finished: retries them, or fails them.

use std::{cell::Cell, time::Duration};

use throng_runtime::{CallError, Exit, Target};

use super::Keeper;
use crate::{
    process::{
        gate::{OutputGate, abandon},
        namespace::Namespace,
        queue::KeyQueue,
        request::{DeliveryResult, Request, cause_of},
        session::Unfinished,
    },
    store::StoreError,
};

/// A call fails with the store's error when less than this is left for its next attempt, or a quarter of its
/// timeout.
const ATTEMPT_TIME_MIN: Duration = Duration::from_millis(250);

impl Keeper {
    /// Puts the unanswered calls of a process that has ended back into the queue.
    pub(super) fn requeue(&self, gate: &OutputGate, reason: &Exit) {
        let Unfinished { calls, repeats, outputs, lost } =
            gate.lock().session.take_unfinished(self.conflicts > 0);
        abandon(outputs, reason);
        self.namespace.report_lost(&self.queue.key, lost, reason);
        let now = self.namespace.instant();
        let is_ending = self.is_ending(reason);
        let (calls, abandoned): (Vec<_>, Vec<_>) =
            calls.into_iter().partition(|call| !is_ending && now < call.deadline);
        for call in abandoned {
            call.give_up(reason);
        }
        self.namespace.statistics.count_retries(calls.len());
        // A deferred call would be deferred again, and hold the erasure back for ever.
        let has_failed = gate.lock().session.failure().is_some();
        let erasure = self.queue.pop_if(|request| request.is_for_keeper() && !has_failed);
        let calls = calls.into_iter().map(|call| Request::Call(Box::new(call)));
        self.queue.retry(erasure.into_iter().chain(calls).chain(repeats));
    }

    /// Whether the process has ended for a stop. A retry of its deferred calls would only be deferred again.
    pub(super) fn is_ending(&self, reason: &Exit) -> bool {
        self.queue.is_stopping() && matches!(reason, Exit::Shutdown)
    }

    /// Fails the calls that have no time for an attempt after the pause, so that their callers learn the
    /// cause. With a result, stored messages go back to the deliverer.
    pub(super) fn fail_before_retry(
        &self,
        error: StoreError,
        result: Option<DeliveryResult>,
        pause: Duration,
    ) {
        let next_attempt = self.namespace.instant() + pause;
        let is_given_up = |request: &Request| match request {
            Request::Call(call) => call.deadline < next_attempt + ATTEMPT_TIME_MIN.min(call.timeout / 4),
            Request::Cast(..) => false,
            Request::Delivery(_) => result.is_some(),
        };
        self.fail_requests(is_given_up, &error.into(), result.clone().unwrap_or(DeliveryResult::Postponed));
    }

    pub(super) fn refuse_requests(&self, reason: Exit) {
        // An erasure needs no process, and the requests after it get a new state.
        let has_erasure = Cell::new(false);
        let is_refused = |request: &Request| {
            has_erasure.set(has_erasure.get() || request.is_for_keeper());
            !has_erasure.get()
        };
        self.fail_requests(is_refused, &reason, DeliveryResult::Failed(reason.clone()));
    }

    pub(super) fn fail_requests(
        &self,
        is_failed: impl Fn(&Request) -> bool,
        reason: &Exit,
        result: DeliveryResult,
    ) {
        fail_requests(&self.namespace, &self.queue, is_failed, reason, &result);
    }
}

/// Waits until the queue is closed. In an outage it returns the queued requests at once, because a commit may
/// hang.
pub(super) async fn until_closed(namespace: &Namespace, queue: &KeyQueue) {
    let outage = queue.until(|| if queue.is_closed() { Some(None) } else { queue.outage().map(Some) }).await;
    if let Some(error) = outage {
        queue.detach();
        fail_requests(namespace, queue, |_| true, &error.into(), &DeliveryResult::Postponed);
        queue.until(|| queue.is_closed().then_some(())).await;
    }
}

/// Removes requests from a queue. Routes try again, unless the result says that the process has failed.
fn fail_requests(
    namespace: &Namespace,
    queue: &KeyQueue,
    is_failed: impl Fn(&Request) -> bool,
    reason: &Exit,
    result: &DeliveryResult,
) {
    let is_final = matches!(result, DeliveryResult::Failed(_));
    let mut lost = 0;
    for request in queue.remove(is_failed) {
        match request {
            Request::Call(call) if is_final => call.fail(reason),
            Request::Call(call) => call.give_up(reason),
            Request::Cast(_, Some(route)) if is_final => {
                let target = Target::Name(namespace.label(&queue.key).into());
                route.answer(
                    Err(CallError::Exited { target: target.clone(), reason: reason.clone() }),
                    target,
                );
            }
            Request::Cast(_, Some(route)) => route.hand_back(cause_of(reason).cloned(), false),
            Request::Cast(_, None) => lost += 1,
            Request::Delivery(delivery) => delivery.finish(result.clone()),
        }
    }
    namespace.report_lost(&queue.key, lost, reason);
}
