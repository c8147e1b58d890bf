//! The carrier: sends the attempts of one route, and answers its callers after the route's lock is released.

use std::sync::{Arc, atomic::Ordering::Relaxed};

use futures_util::future::abortable;
use throng_runtime::{__private::contain, CallError, Exit};

use super::{
    Host,
    hosts::LinkError,
    outgoing::{InFlight, Obstacle, Outgoing},
    route::{Carrier, Heading},
    routes::{Event, stream_of},
    wire::{Attempt, CallAttempt, Message},
};
use crate::process::CallOutcome;

pub(super) struct HostCarrier<'a> {
    host: Host<'a>,
    key: Arc<str>,
    pub(super) stream: u64,
    finished: Vec<(Outgoing, CallOutcome)>,
}

impl<'a> HostCarrier<'a> {
    pub(super) fn new(host: Host<'a>, key: Arc<str>) -> HostCarrier<'a> {
        HostCarrier { host, stream: stream_of(&key), key, finished: Vec::new() }
    }

    /// Answers the callers, and counts the lost casts. It decodes replies, so no lock may be held.
    pub(super) fn report(self) {
        for (Outgoing { caller, target, .. }, outcome) in self.finished {
            match (caller, outcome) {
                (Some(caller), outcome) => {
                    contain("decoding the reply of a durable process", || caller.answer(outcome, target))
                }
                (None, Ok(_)) => {}
                (None, Err(CallError::Exited { reason, .. })) => {
                    self.host.namespace.report_lost(&self.key, 1, &reason)
                }
                (None, Err(error)) => self.host.namespace.report_lost(&self.key, 1, &Exit::from(error)),
            }
        }
    }

    fn attempt(&self, node: &str, heading: Heading, message: &Outgoing) -> Attempt {
        let Heading { number, lowest, round, version_min, is_forced } = heading;
        let call = message.caller.as_ref().map(|_| CallAttempt {
            number,
            attempt: message.attempts,
            lowest,
            confirmed: message.confirmed.clone(),
            rank: message.rank,
            is_retry: message.is_retry,
            remaining_micros: message.deadline.saturating_duration_since(self.host.now()).as_micros() as u64,
            deadline: self.host.state.view.read().clock_of(node, message.deadline),
            idempotency: message.idempotency.clone(),
            trace: message.trace.as_ref().and_then(|trace| trace.context()).map(Into::into),
        });
        let key = self.key.clone();
        let caller = self.host.namespace.incarnation;
        let name = message.payload.name.into();
        let body = message.payload.body.clone();
        Attempt { key, name, body, caller, round, version_min, is_forced, call }
    }
}

impl Carrier for HostCarrier<'_> {
    fn owner(&self, version_min: u32) -> Option<Arc<str>> {
        self.host.owner(&self.key, version_min)
    }

    fn has_version(&self, version_min: u32) -> bool {
        self.host.state.view.read().has_version(version_min)
    }

    fn can_commit(&self, node: &str) -> bool {
        self.host.state.view.read().can_commit(node, &self.key)
    }

    fn is_link_bypassed(&self, node: &str) -> bool {
        self.host.state.view.read().is_link_bypassed(node)
    }

    fn may_be_forgotten(&self, message: &Outgoing) -> bool {
        let may_be_applied = message.is_in_doubt && !message.payload.is_read_only;
        may_be_applied && message.safe_until < self.host.namespace.elapsed()
    }

    fn obstacle(&self) -> Option<Obstacle> {
        let outage = self.host.namespace.outage_of(&self.key);
        let name = &self.host.namespace.name;
        if outage.is_some() || self.owner(0).is_some() {
            return outage.map(Obstacle::Store);
        }
        let view = self.host.state.view.read();
        let why = match view.is_settled() {
            true => format!(
                "no node hosts the Durable {name:?}: every node has stopped it, drained it, or has weight 0"
            ),
            false => "the cluster has not formed yet: this node has found no other nodes, or fewer than \
                 `nodes_min`"
                .into(),
        };
        Some(view.outage(&self.key).map_or_else(|| Obstacle::NoHost(why.into()), Obstacle::Store))
    }

    fn is_stopping(&self) -> bool {
        self.host.state.is_stopping.load(Relaxed)
    }

    fn next_number(&self) -> u64 {
        self.host.namespace.next_number()
    }

    fn send(&mut self, node: &Arc<str>, heading: Heading, message: &Outgoing) -> Result<InFlight, LinkError> {
        let attempt = self.attempt(node, heading, message);
        // The deadline is missing if the node has just left the view.
        let has_deadline = attempt.call.as_ref().is_none_or(|call| call.deadline.is_some());
        let (answer, handle) = abortable(match *node == self.host.state.me {
            true => self.host.admit_local(attempt, message.trace.clone()),
            false if has_deadline => {
                if let Some(trace) = &message.trace {
                    trace.enter_remote(node);
                }
                self.host.request(node, Some(self.stream), &Message::Attempt(attempt))?
            }
            false => return Err(LinkError::NotDelivered),
        });
        self.host.namespace.statistics.count_retries(usize::from(message.is_retry));
        let key = self.key.clone();
        let node = node.clone();
        let attempt = (heading.number, message.attempts);
        let task = async move { Some(Event::Answered { answer: answer.await.ok()?, key, node, attempt }) };
        self.host.state.router.spawn(task);
        Ok(InFlight(handle))
    }

    fn finish(&mut self, message: Outgoing, outcome: CallOutcome) {
        self.finished.push((message, outcome));
    }
}
