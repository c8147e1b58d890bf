//! The client of a store, which every node has: sends operations to the leader, and repeats them until one
//! answers.
//!
//! Reads go to the leader too. A linearizable read on a follower would need the same round trip, and nodes
//! without a replica need this path anyway.

mod compaction;
mod export;
mod journal;
mod lock_out;
mod proposer;

use std::{sync::Arc, time::Duration};

use throng_cluster::__private::{Lane, PortError};
use throng_durable::StoreError;
use throng_runtime::Backoff;
use tokio::{
    sync::oneshot,
    time::{Instant, sleep, timeout},
};

pub(crate) use self::{
    compaction::compact_all,
    export::RemoteExport,
    journal::read_journal,
    lock_out::require_shards,
    proposer::{Proposer, split},
};
use crate::{
    decide::{Leader, Route, View},
    format::{self, Message, Operation, Reply},
    member::Member,
    requester::Requester,
};

/// An operation fails after this time, even if a leader answers heartbeats.
const OPERATION_TIMEOUT: Duration = Duration::from_secs(20);
const PAUSE_MIN: Duration = Duration::from_millis(2);
const PAUSE_MAX: Duration = Duration::from_millis(100);
/// These attempts outlast an election. A leader that still refuses is overloaded, or its disk has stalled.
const QUICK_ATTEMPTS: u32 = 24;
const SLOW_PAUSE_MAX: Duration = Duration::from_secs(1);

/// The streams of a link for a store's messages. Large messages of one kind delay no others.
pub(crate) mod lanes {
    use super::Lane;

    pub(crate) const PROPOSALS: Lane = Lane::Stream(u64::MAX);
    pub(crate) const READS: Lane = Lane::Stream(u64::MAX - 1);
    pub(crate) const ENTRIES: Lane = Lane::Stream(u64::MAX - 2);
    pub(crate) const PAGES: Lane = Lane::Stream(u64::MAX - 3);
}

/// One operation, in all its attempts.
pub(crate) struct Request<'a> {
    member: &'a Arc<Member>,
    operation: Operation,
    /// Only the operations that fill a new store do not wait until it is open, and have no timeout.
    needs_open: bool,
    may_be_applied: bool,
    /// Why the last attempt has no result.
    obstacle: String,
}

impl<'a> Request<'a> {
    pub(crate) fn new(member: &'a Arc<Member>, operation: Operation, needs_open: bool) -> Request<'a> {
        Request { member, operation, needs_open, may_be_applied: false, obstacle: String::new() }
    }

    /// Returns the reply, and the leader that gave it.
    pub(crate) async fn send(mut self) -> Result<(Leader, Reply), StoreError> {
        let limit = if self.needs_open { OPERATION_TIMEOUT } else { Duration::MAX };
        let reason = match timeout(limit, self.repeat()).await {
            Ok(Some((_, Reply::Invalid(reason)))) if !self.may_be_applied => {
                return Err(StoreError::invalid(reason));
            }
            Ok(Some((_, Reply::Invalid(reason)))) => reason,
            Ok(Some(answered)) => return Ok(answered),
            Ok(None) | Err(_) => self.member.view.borrow().outage().unwrap_or(self.obstacle),
        };
        Err(if self.may_be_applied {
            StoreError::unconfirmed(reason)
        } else {
            StoreError::unavailable(reason)
        })
    }

    /// Returns `None` when the outage has become long.
    async fn repeat(&mut self) -> Option<(Leader, Reply)> {
        let needs_open = self.needs_open;
        let mut attempts = 0;
        loop {
            let routed = self.member.view.until(|view| match view.route(needs_open) {
                Route::To(leader) => Some(Some(leader.clone())),
                Route::Fail => Some(None),
                Route::Wait => None,
            });
            let leader = routed.await?;
            if let Some(reply) = self.attempt(&leader).await {
                tracing::debug!(
                    target: "throng_raft::client",
                    node = self.member.name(),
                    leader = leader.name,
                    is_proposal = matches!(self.operation, Operation::Propose(_)),
                    "the leader has answered",
                );
                return Some((leader, reply));
            }
            tracing::debug!(
                target: "throng_raft::client",
                node = self.member.name(),
                obstacle = self.obstacle,
                may_be_applied = self.may_be_applied,
                "retrying a request to the leader",
            );
            attempts += 1;
            if attempts <= QUICK_ATTEMPTS {
                sleep(Backoff::new(PAUSE_MIN, PAUSE_MAX).delay(attempts)).await;
            } else {
                self.back_off(&leader, attempts - QUICK_ATTEMPTS).await;
            }
        }
    }

    /// Waits for a growing time with jitter, or until the leader changes.
    async fn back_off(&self, leader: &Leader, failures: u32) {
        let backoff = Backoff::new(2 * PAUSE_MAX, SLOW_PAUSE_MAX).jitter(0.5);
        let pause = backoff.seeded_delay(failures, self.member.port.random());
        let changed =
            self.member.view.until(|view| (view.route(self.needs_open) != Route::To(leader)).then_some(()));
        let _ = timeout(pause, changed).await;
    }

    async fn attempt(&mut self, leader: &Leader) -> Option<Reply> {
        let needs_open = self.needs_open;
        let was_in_doubt = self.may_be_applied;
        let is_proposal = matches!(self.operation, Operation::Propose(_));
        self.may_be_applied = is_proposal;
        self.obstacle = format!("the leader {} is not responding", leader.name);
        let is_replaced = |view: &View| ![Route::To(leader), Route::Wait].contains(&view.route(needs_open));
        self.member.polls.lock().note_operation(Instant::now());
        let answer = tokio::select! {
            biased;
            answer = send_once(self.member, leader, self.operation.clone()) => answer,
            () = self.member.view.until(|view| is_replaced(view).then_some(())) => return None,
        };
        match Attempt::of(answer, leader) {
            Attempt::Answered(reply) => {
                self.member.polls.lock().note_answer();
                self.may_be_applied = was_in_doubt;
                return Some(reply);
            }
            Attempt::NotApplied(reason) => {
                self.may_be_applied = was_in_doubt;
                self.obstacle = reason;
            }
            Attempt::Unknown(reason) => self.obstacle = reason,
        }
        None
    }
}

/// The outcome of one request to a leader. A failure has its reason.
enum Attempt {
    Answered(Reply),
    NotApplied(String),
    Unknown(String),
}

impl Attempt {
    fn of(answer: Result<Reply, PortError>, leader: &Leader) -> Attempt {
        let failed = |error: PortError| format!("the request to the leader {} failed: {error}", leader.name);
        match answer {
            Ok(Reply::Unconfirmed(reason)) => Attempt::Unknown(reason),
            Ok(Reply::Unavailable(reason)) => Attempt::NotApplied(reason),
            Ok(reply) => Attempt::Answered(reply),
            Err(error @ PortError::TooLarge) => Attempt::Answered(Reply::Invalid(error.to_string())),
            Err(error) if error.may_be_delivered() => Attempt::Unknown(failed(error)),
            Err(error) => Attempt::NotApplied(failed(error)),
        }
    }
}

async fn send_once(member: &Member, to: &Leader, request: Operation) -> Result<Reply, PortError> {
    let lane = match request {
        Operation::Propose(_) => lanes::PROPOSALS,
        Operation::NextPage { .. } => lanes::PAGES,
        _ => lanes::READS,
    };
    let knows_shards = member.role.knows_shards();
    let message = Message::Operation { store: to.store, to: to.id, request, knows_shards };
    if to.name == member.name() {
        let (client, reply) = oneshot::channel();
        member.serve_as(to.store, to.id, message, Requester::Local(client));
        return reply.await.map_err(|_| PortError::Lost);
    }
    let response = member.port.request(&to.name, lane, &format::encode_message(&message));
    drop(message);
    Ok(format::decode_message(&response.await?).unwrap_or_else(Reply::Unconfirmed))
}

/// The error for a reply that belongs to another kind of operation.
pub(crate) fn unexpected() -> StoreError {
    StoreError::unconfirmed("unexpected reply from the leader, which may run another release of Throng")
}
