//! The route of one key: this node's messages for it, in their order, until a host has answered them (U13,
//! U20).
//!
//! All attempts in flight go to one node. After a change of the owner, later messages wait here until those
//! attempts are answered. The route decides, and its [`Carrier`] sends.

use std::{collections::BTreeMap, mem, sync::Arc, time::Duration};

use throng_runtime::{CallError, Exit};
use tokio::time::Instant;

use super::{
    hosts::LinkError,
    outgoing::{InFlight, Obstacle, Outgoing},
    wire::Answer,
    wire_error::WireStoreError,
};
use crate::{
    process::{CallOutcome, DurableError, DurableOptions, Step, cause_of},
    store::StoreError,
};

/// After this many refused rounds, the host has to serve the key even if it sees another owner.
const REFUSALS_MAX: u32 = 3;
const PAUSE_MIN: Duration = Duration::from_millis(10);
const PAUSE_MAX: Duration = Duration::from_millis(200);
/// How long the route waits for the next answer of a previous owner.
const ANSWER_WAIT: Duration = Duration::from_secs(2);
/// The same for a previous owner that is down, or cannot reach the store.
const LAST_ANSWER_WAIT: Duration = Duration::from_millis(50);
/// How long an empty route remembers that its key needs force or a higher version.
const MEMORY_TIME: Duration = Duration::from_secs(10);

/// What an attempt gets from its route.
#[derive(Clone, Copy)]
pub(super) struct Heading {
    pub(super) number: u64,
    pub(super) lowest: u64,
    pub(super) round: u64,
    pub(super) version_min: u32,
    pub(super) is_forced: bool,
}

/// What a route needs of its node: the view of the hosts, and a way to send and to answer.
pub(super) trait Carrier {
    fn owner(&self, version_min: u32) -> Option<Arc<str>>;

    fn has_version(&self, version_min: u32) -> bool;

    fn can_commit(&self, node: &str) -> bool;

    fn is_link_bypassed(&self, node: &str) -> bool;

    /// Whether the record may have dropped the stored reply of an earlier attempt of this call (U55).
    fn may_be_forgotten(&self, message: &Outgoing) -> bool;

    fn obstacle(&self) -> Option<Obstacle>;

    /// Whether this node is stopping, so that it must not wait for a host to appear.
    fn is_stopping(&self) -> bool;

    /// A number that is higher than all before.
    fn next_number(&self) -> u64;

    fn send(&mut self, node: &Arc<str>, heading: Heading, message: &Outgoing) -> Result<InFlight, LinkError>;

    fn finish(&mut self, message: Outgoing, outcome: CallOutcome);
}

#[derive(Default)]
pub(super) struct Route {
    unsent: BTreeMap<u64, Box<Outgoing>>,
    sent: BTreeMap<u64, Box<Outgoing>>,
    bytes: usize,
    /// The node of the attempts in flight.
    node: Option<Arc<str>>,
    /// Whether the link to that node was bypassed when the route last looked.
    is_link_bypassed: bool,
    /// The attempts since the last setback.
    round: Option<u64>,
    setbacks: u32,
    refusals: u32,
    version_min: u32,
    /// The calls that the next call confirms.
    confirmed: Vec<u64>,
    paused_until: Option<Instant>,
    /// Since when it waits for the attempts in flight.
    blocked_since: Option<Instant>,
    resume_at: Option<Instant>,
    /// No message has to be checked earlier.
    check_at: Option<Instant>,
    kept_until: Option<Instant>,
}

impl Route {
    pub(super) fn has_room(&self, message: &Outgoing, options: &DurableOptions) -> bool {
        self.unsent.len() + self.sent.len() < options.queue_max
            && self.bytes + message.payload.body.len() <= options.queue_bytes_max
    }

    pub(super) fn push(&mut self, mut message: Outgoing, carrier: &impl Carrier) {
        if message.caller.is_some() {
            let lowest = self.lowest().unwrap_or(u64::MAX);
            message.confirmed = self.confirmed.drain(..).filter(|number| *number > lowest).collect();
        }
        self.bytes += message.payload.body.len();
        self.check_at = earliest([self.check_at, Some(message.check_at)]);
        self.unsent.insert(carrier.next_number(), Box::new(message));
    }

    /// Fails the messages whose time is over, and sends those that may go.
    pub(super) fn advance(&mut self, carrier: &mut impl Carrier, now: Instant) {
        if self.check_at.is_some_and(|at| at <= now) {
            let obstacle = carrier.obstacle();
            self.fail(carrier, |message| message.expire(obstacle.as_ref(), now));
        }
        self.resume_at = None;
        let is_bypassed = self.node.as_ref().is_some_and(|node| carrier.is_link_bypassed(node));
        if !mem::replace(&mut self.is_link_bypassed, is_bypassed) && is_bypassed {
            self.give_up_attempts(carrier, now);
        }
        match carrier.owner(self.version_min) {
            Some(owner) => {
                self.resume_at = self.wait_until(&owner, carrier, now);
                if self.resume_at.is_none() {
                    self.send_all(owner, carrier, now);
                }
            }
            None if carrier.is_stopping() && !self.unsent.is_empty() => {
                let obstacle = carrier.obstacle();
                self.fail(carrier, |message| {
                    message.error_for(obstacle.as_ref()).filter(|_| message.in_flight.is_none())
                });
            }
            None => {}
        }
    }

    /// Takes the answer to an attempt. The answer to an attempt that was repeated is ignored.
    pub(super) fn settle(
        &mut self,
        (number, attempt): (u64, u32),
        answer: Result<Answer, LinkError>,
        carrier: &mut impl Carrier,
        now: Instant,
    ) {
        let answered = self.sent.extract_if(number..=number, |_, message| message.attempts == attempt).next();
        if let Some((_, mut message)) = answered {
            message.in_flight = None;
            self.blocked_since = None;
            self.conclude(number, message, answer, carrier, now);
        }
    }

    /// Fails the messages for which there is an error.
    pub(super) fn fail(
        &mut self,
        carrier: &mut impl Carrier,
        mut error_for: impl FnMut(&mut Outgoing) -> Option<CallError>,
    ) {
        let all = self.sent.iter_mut().chain(&mut self.unsent);
        let failed = Vec::from_iter(all.filter_map(|(number, message)| Some((*number, error_for(message)?))));
        for (number, error) in failed {
            if let Some(message) = self.sent.remove(&number).or_else(|| self.unsent.remove(&number)) {
                self.finish(*message, Err(error), carrier);
            }
        }
        self.check_at = self.sent.values().chain(self.unsent.values()).map(|message| message.check_at).min();
    }

    /// When it has to [advance](Self::advance) without another cause.
    pub(super) fn wake_at(&self) -> Option<Instant> {
        if self.lowest().is_none() { self.kept_until } else { earliest([self.resume_at, self.check_at]) }
    }

    pub(super) fn is_finished(&self, now: Instant) -> bool {
        self.lowest().is_none() && self.kept_until.is_none_or(|until| until <= now)
    }

    /// Whether the end of this node would lose a message, or fail a caller.
    pub(super) fn is_needed(&self) -> bool {
        let is_awaited =
            |message: &Outgoing| message.caller.as_ref().is_none_or(|caller| caller.is_waiting());
        !self.unsent.is_empty() || self.sent.values().any(|message| is_awaited(message))
    }

    fn lowest(&self) -> Option<u64> {
        self.sent.keys().next().into_iter().chain(self.unsent.keys().next()).min().copied()
    }

    /// Until when nothing may be sent: for a pause, or because it would overtake an attempt in flight.
    fn wait_until(&mut self, owner: &Arc<str>, carrier: &impl Carrier, now: Instant) -> Option<Instant> {
        let node = self.node.as_ref()?;
        let pause = self.paused_until.filter(|until| now < *until && node == owner);
        let Some(last_sent) = self.sent.keys().next_back().filter(|_| pause.is_none()) else { return pause };
        if node == owner && self.unsent.keys().next().is_none_or(|first| first > last_sent) {
            return None;
        }
        let wait = if carrier.can_commit(node) { ANSWER_WAIT } else { LAST_ANSWER_WAIT };
        Some(*self.blocked_since.get_or_insert(now) + wait).filter(|until| now < *until)
    }

    fn send_all(&mut self, owner: Arc<str>, carrier: &mut impl Carrier, now: Instant) {
        if self.node.as_ref() != Some(&owner) {
            self.give_up_attempts(carrier, now);
            self.is_link_bypassed = carrier.is_link_bypassed(&owner);
            self.node = Some(owner.clone());
            self.round = None;
            self.setbacks = 0;
            self.refusals = 0;
        }
        self.paused_until = None;
        self.blocked_since = None;
        while let Some((number, mut message)) = self.unsent.pop_first() {
            if carrier.may_be_forgotten(&message) {
                let error = message.timeout_error();
                self.finish(*message, Err(error), carrier);
                continue;
            }
            message.attempts += 1;
            match carrier.send(&owner, self.heading(number, carrier), &message) {
                Ok(in_flight) => {
                    message.in_flight = Some(in_flight);
                    self.sent.insert(number, message);
                }
                Err(error) => self.conclude(number, message, Err(error), carrier, now),
            }
            if self.paused_until.is_some() {
                self.resume_at = self.paused_until;
                return;
            }
        }
    }

    /// Stops waiting for the answers to the attempts in flight.
    fn give_up_attempts(&mut self, carrier: &mut impl Carrier, now: Instant) {
        for (number, mut message) in mem::take(&mut self.sent) {
            message.in_flight = None;
            self.conclude(number, message, Err(LinkError::Lost), carrier, now);
        }
    }

    fn heading(&mut self, number: u64, carrier: &impl Carrier) -> Heading {
        Heading {
            number,
            lowest: self.lowest().map_or(number, |lowest| lowest.min(number)),
            round: *self.round.get_or_insert_with(|| carrier.next_number()),
            version_min: self.version_min,
            is_forced: self.refusals >= REFUSALS_MAX,
        }
    }

    /// Finishes a message after an attempt, or puts it back for the next.
    fn conclude(
        &mut self,
        number: u64,
        mut message: Box<Outgoing>,
        answer: Result<Answer, LinkError>,
        carrier: &mut impl Carrier,
        now: Instant,
    ) {
        match self.outcome(&mut message, answer, carrier, now) {
            Some(outcome) => {
                if message.caller.is_some() && !message.is_retry && !message.payload.is_read_only {
                    self.confirmed.push(number);
                }
                let outcome = outcome.map_err(|error| message.admit_doubt(error));
                self.setbacks = 0;
                self.finish(*message, outcome, carrier);
            }
            None => {
                if let Some(trace) = &message.trace {
                    trace.enter(Step::Route);
                }
                self.unsent.insert(number, message);
                self.setbacks += u32::from(self.round.take().is_some());
                let pause = PAUSE_MIN.saturating_mul(1 << self.setbacks.saturating_sub(1).min(8));
                self.paused_until = Some(now + pause.min(PAUSE_MAX));
            }
        }
    }

    /// Returns `None` if the message needs another attempt.
    fn outcome(
        &mut self,
        message: &mut Outgoing,
        answer: Result<Answer, LinkError>,
        carrier: &impl Carrier,
        now: Instant,
    ) -> Option<CallOutcome> {
        let target = || message.target.clone();
        match answer {
            Ok(Answer::Done(reply)) => return Some(Ok(reply)),
            Ok(Answer::Failed(error)) => {
                match newer_version(&error).filter(|version| carrier.has_version(*version)) {
                    Some(version) => {
                        self.version_min = version;
                        self.kept_until = Some(now + MEMORY_TIME);
                    }
                    None => return Some(Err(error)),
                }
            }
            Ok(Answer::Refused(_)) => {
                self.refusals += u32::from(self.round.is_some());
                self.kept_until =
                    self.kept_until.max((self.refusals >= REFUSALS_MAX).then(|| now + MEMORY_TIME));
            }
            Ok(Answer::HandedBack { error, was_taken }) => {
                let error = error.map(|WireStoreError(error)| error);
                message.is_retry |= was_taken;
                message.is_in_doubt |= matches!(error, Some(StoreError::Unconfirmed(_)));
                message.store_error = error;
            }
            Err(LinkError::NotDelivered) => {}
            Err(error @ LinkError::TooLarge) => {
                return Some(Err(CallError::NotAccepted {
                    target: target(),
                    reason: error.to_string().into(),
                }));
            }
            // A cast is never sent twice.
            _ if message.caller.is_none() => {
                return Some(Err(CallError::Exited { target: target(), reason: Exit::NoConnection }));
            }
            _ => {
                message.is_retry = true;
                message.is_in_doubt = true;
            }
        }
        None
    }

    fn finish(&mut self, message: Outgoing, outcome: CallOutcome, carrier: &mut impl Carrier) {
        self.bytes -= message.payload.body.len();
        carrier.finish(message, outcome);
    }
}

/// The version of the state, if it was too new for the host.
fn newer_version(error: &CallError) -> Option<u32> {
    let CallError::Exited { reason, .. } = error else { return None };
    match cause_of(reason)? {
        DurableError::NewerState { stored, .. } => Some(*stored),
        _ => None,
    }
}

pub(super) fn earliest(instants: [Option<Instant>; 2]) -> Option<Instant> {
    instants.into_iter().flatten().min()
}
