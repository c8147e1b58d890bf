//! Handoff: a process gives its state to the winner of a conflict, or to its successor on another node, and
//! ends.
//!
//! ```text
//!   1  its entry says that it is leaving      senders turn to the winner, or keep their messages
//!   2  barrier                                all messages for it are in its mailbox
//!   3  it handles them, and pauses
//!   4  the other node merges its state        barrier: all nodes know the other process
//!   5  it ends                                after any failure it goes on, and its entry is as before
//! ```
//!
//! A move and a conflict use the same protocol, so a server needs only one callback for both. As a result,
//! only servers that implement `Merge` can move.
//!
//! A barrier waits for a reply from each reachable node, up to a timeout. A sender holds the read lock of its
//! table while it queues a message, so its node's reply is queued behind that message. Later messages wait at
//! their senders. No message is forwarded, because forwarding could lose or reorder it.
//!
//! The process pauses from the moment its state is taken until the other node acknowledges the merge. Without
//! an acknowledgement it continues, so two duplicates never both end. The cost is that a state can be merged
//! twice.

use std::{sync::Arc, time::Duration};

use throng_runtime::{__private::planted, Exit, ProcessId};
use tokio::{sync::oneshot, time::timeout};

use super::{
    key::Key,
    merge::PauseChannels,
    namespace::Namespace,
    protocol::{EncodedState, Failure, Handoff, Request},
    reporting::ProcessChange,
    table::{Holder, Phase, ProcessEntry},
};

/// How long a process may take to reach the end of its mailbox, and to pause.
pub(super) const STEP_TIMEOUT: Duration = Duration::from_secs(5);
/// The same, to merge a state.
const MERGE_TIMEOUT: Duration = Duration::from_secs(20);
/// How long the other node may take to start a process and merge.
const HANDOFF_TIMEOUT: Duration = Duration::from_secs(30);
/// Longer than all steps of a move.
pub(super) const MOVE_TIMEOUT: Duration = Duration::from_secs(45);
/// The slowest transfer of a state that a handoff waits for.
const BYTES_PER_SECOND_MIN: usize = 1 << 20;

/// How long the steps of a handoff may take.
#[derive(Clone, Copy)]
pub(super) struct TimeLimits {
    /// For the process to handle the messages in its mailbox.
    pub(super) mailbox: Duration,
    /// For the other node to start a process and merge, besides the time for the transfer.
    pub(super) target: Duration,
}

impl TimeLimits {
    pub(super) const USUAL: TimeLimits = TimeLimits { mailbox: STEP_TIMEOUT, target: HANDOFF_TIMEOUT };
}

/// How a handoff has ended, unless it has failed in a way that another attempt may not.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    /// The other node has the state, which had this number of bytes.
    Done(usize),
    NotMovable,
    /// The process has not handled its messages in time. Another attempt may succeed, also with the same
    /// node.
    Busy,
    /// The state has this number of bytes, more than a message may have.
    TooLarge(usize),
}

/// An own entry that is marked as leaving, until this is dropped.
pub(super) struct LeavingEntry<'a> {
    namespace: &'a Arc<Namespace>,
    key: &'a Key,
    pub(super) entry: ProcessEntry,
}

/// A process that handles no messages, until this is dropped.
pub(super) struct PauseGuard {
    state: Option<EncodedState>,
    exit: oneshot::Sender<Exit>,
}

impl Namespace {
    /// Hands the own process of a key to the winner, if it has lost.
    pub(super) fn resolve_conflict(self: &Arc<Self>, key: Key) {
        let namespace = self.clone();
        self.conflicts.spawn(self.runtime(), key, async move |key| {
            while let Some(winner) = namespace.reachable_winner(&key) {
                let failure =
                    match namespace.hand_off(&key, &winner.node, Some(&winner), TimeLimits::USUAL).await {
                        Ok(Outcome::TooLarge(bytes)) => namespace.too_large(bytes),
                        Ok(_) => return,
                        Err(failure) => failure,
                    };
                namespace.state.write().failed_handoffs.insert(key.clone(), winner.entry.process);
                if !matches!(failure, Failure::Moving | Failure::NoConnection(_)) {
                    namespace.warn(
                        &key,
                        &failure,
                        "a duplicate of a distributed process failed to hand over its state; retrying",
                    );
                }
            }
        });
    }

    /// Retries the handoffs that have failed.
    pub(super) fn retry_handoffs(self: &Arc<Self>) {
        if self.conflicts.has_backlog() {
            return;
        }
        self.state.write().failed_handoffs.clear();
        let unsettled = self.state.read().table.unsettled().clone();
        unsettled
            .into_iter()
            .filter(|key| self.reachable_winner(key).is_some())
            .for_each(|key| self.resolve_conflict(key));
    }

    /// The winner against the own process, unless a handoff to it has just failed.
    fn reachable_winner(&self, key: &Key) -> Option<Holder> {
        let state = self.state.read();
        let winner = state.table.winner_against(key, self.node())?;
        let has_failed = state.failed_handoffs.get(key) == Some(&winner.entry.process);
        (!has_failed && self.is_reachable(&winner.node) && self.registry().is_some()).then(|| winner.clone())
    }

    /// Handles [`Request::Move`]. A process that is not movable stays.
    pub(super) async fn move_to(self: &Arc<Self>, key: &Key, to: &Arc<str>) -> Result<(), Failure> {
        let failure = match self.move_if_movable(key, to).await {
            Ok(Outcome::TooLarge(bytes)) => self.too_large(bytes),
            Ok(Outcome::Busy) => Failure::Timeout,
            Ok(_) => return Ok(()),
            Err(failure) => failure,
        };
        if matches!(failure, Failure::Invalid(_) | Failure::Timeout) {
            self.warn(key, &failure, "failed to move a distributed process; it stays on its current node");
        }
        Err(failure)
    }

    /// Asks first, so that the senders of a process that stays are not held up.
    async fn move_if_movable(self: &Arc<Self>, key: &Key, to: &Arc<str>) -> Result<Outcome, Failure> {
        let own = self.own(key).ok_or(Failure::NoProcess)?;
        let process = self.running(&own).ok_or(Failure::NoProcess)?;
        if own.phase != Phase::Running {
            return Err(Failure::Moving);
        }
        if let Some(outcome) = self.reason_to_stay(process, STEP_TIMEOUT).await {
            return Ok(outcome);
        }
        if !self.is_reachable(to) {
            return Err(Failure::NoConnection(to.clone()));
        }
        self.hand_off(key, to, None, TimeLimits::USUAL).await
    }

    /// Asks a process, after its other messages, whether it may move.
    async fn reason_to_stay(&self, process: ProcessId, limit: Duration) -> Option<Outcome> {
        let (reply, is_movable) = oneshot::channel();
        self.server().ask_is_movable(&self.remoting, process, reply);
        match timeout(limit, is_movable).await {
            Ok(Ok(true)) => None,
            Ok(_) => Some(Outcome::NotMovable),
            Err(_) => Some(Outcome::Busy),
        }
    }

    pub(super) fn too_large(&self, bytes: usize) -> Failure {
        let bytes_max = self.remoting.links.options.queue_bytes_max;
        Failure::Invalid(format!(
            "the process state of {bytes} bytes is too large: `queue_bytes_max` is {bytes_max}"
        ))
    }

    /// Hands off to `winner`, or to a new process on `to`.
    pub(super) async fn hand_off(
        self: &Arc<Self>,
        key: &Key,
        to: &Arc<str>,
        winner: Option<&Holder>,
        limits: TimeLimits,
    ) -> Result<Outcome, Failure> {
        let is_move = winner.is_none();
        let leaving = self.begin_leaving(key, if is_move { Phase::Moving } else { Phase::Losing }).await?;
        let mut paused = match self.running(&leaving.entry) {
            Some(process) if is_move => match self.reason_to_stay(process, limits.mailbox).await {
                Some(outcome) => return Ok(outcome),
                None => Some(self.pause(process, None).await?),
            },
            Some(process) => Some(self.pause(process, winner).await?),
            // An empty successor would be no move.
            None if is_move => return Err(Failure::NoProcess),
            None => None,
        };
        let state = paused.as_mut().and_then(|paused| paused.state.take());
        let change = match (is_move, &state) {
            (true, _) => ProcessChange::Moved,
            (false, Some(_)) => ProcessChange::Merged,
            (false, None) => ProcessChange::Dropped,
        };
        let bytes = state.as_ref().map_or(0, |state| state.0.len());
        if bytes > self.state_bytes_max() {
            return Ok(Outcome::TooLarge(bytes));
        }
        let is_permanent = self.own(key).ok_or(Failure::NoProcess)?.is_permanent;
        let handoff = Handoff { key: key.clone(), state, is_permanent, is_move };
        let limit = limits.target + Duration::from_secs((bytes / BYTES_PER_SECOND_MIN) as u64);
        self.ask_when_free(to, Request::Handoff(handoff), bytes, HANDOFF_TIMEOUT, limit).await?;
        // First, so that its end is no reason for a restart.
        self.remove_own(key, &leaving.entry);
        if let Some(paused) = paused {
            paused.end(Exit::Shutdown);
        }
        self.report(key, change);
        if change == ProcessChange::Dropped && !self.server().merges() {
            self.warn(
                key,
                &"`.merging()` is not enabled",
                "a duplicate of a distributed process was stopped, and its state was dropped",
            );
        }
        if is_permanent && planted!(&self.remoting.links.network, LoserIsRestarted) {
            self.start_running(key, true).await?;
        }
        Ok(Outcome::Done(bytes))
    }

    /// Marks the own entry of a key as leaving, and waits until no node sends to its process.
    pub(super) async fn begin_leaving<'a>(
        self: &'a Arc<Self>,
        key: &'a Key,
        phase: Phase,
    ) -> Result<LeavingEntry<'a>, Failure> {
        let may_leave = |own: &ProcessEntry| match phase {
            Phase::Losing => matches!(own.phase, Phase::Running | Phase::Restarting),
            Phase::Passivating => own.phase == Phase::Running && !own.is_permanent,
            _ => own.phase == Phase::Running,
        };
        let entry = self.update_own(key, |own| may_leave(&own).then_some(ProcessEntry { phase, ..own }));
        let leaving = LeavingEntry { namespace: self, key, entry: entry.ok_or(Failure::Moving)? };
        self.barrier().await;
        Ok(leaving)
    }

    pub(super) async fn pause(
        &self,
        process: ProcessId,
        winner: Option<&Holder>,
    ) -> Result<PauseGuard, Failure> {
        let ((send_state, state), (exit, receive_exit)) = (oneshot::channel(), oneshot::channel());
        self.server().pause(
            &self.remoting,
            process,
            winner,
            PauseChannels { state: send_state, exit: receive_exit },
        );
        let state = timeout(STEP_TIMEOUT, state)
            .await
            .map_err(|_| Failure::Timeout)?
            .map_err(|_| Failure::NoProcess)?;
        Ok(PauseGuard {
            state: state
                .map_err(|error| Failure::Invalid(format!("cannot hand over the process state: {error}")))?,
            exit,
        })
    }

    /// Handles [`Request::Handoff`].
    pub(super) async fn take_over(self: &Arc<Self>, handoff: Handoff) -> Result<(), Failure> {
        let Handoff { key, state, is_permanent, is_move } = handoff;
        // The state is safer where it is: this node may find no other to pass it on to.
        let accepts = || if self.is_stopping() { Err(self.stopping()) } else { Ok(()) };
        accepts()?;
        let (send_merged, merged) = oneshot::channel();
        let merge = state.map(|state| self.server().decode_state(&self.remoting, &state, send_merged));
        let merge = merge.transpose().map_err(Failure::Invalid)?;
        let (process, phase) = match self.own(&key) {
            None if is_move => (self.start_process(&key, false).await?, Phase::Starting),
            // One that is leaving may have sent its state already.
            Some(own) if own.phase == Phase::Running => {
                (self.running(&own).ok_or(Failure::Moving)?, Phase::Running)
            }
            _ => return Err(Failure::Moving),
        };
        if let Some(merge) = merge {
            merge(process);
            if let Err(failure) = wait_for_merge(merged).await.and_then(|()| accepts()) {
                if phase == Phase::Starting {
                    self.runtime().exit(process, Exit::Kill);
                }
                return Err(failure);
            }
        }
        // If it has begun to leave since, its state may be without this one.
        let is_unchanged =
            |own: &ProcessEntry| own.process == self.remoting.global_id(process) && own.phase == phase;
        let running = |own: ProcessEntry| ProcessEntry {
            phase: Phase::Running,
            is_permanent: own.is_permanent || is_permanent,
            ..own
        };
        self.update_own(&key, |own| is_unchanged(&own).then(|| running(own))).ok_or(Failure::Moving)?;
        self.barrier().await;
        Ok(())
    }
}

async fn wait_for_merge(merged: oneshot::Receiver<()>) -> Result<(), Failure> {
    let ended =
        |_| Failure::Invalid("the receiving process exited before it had merged the state".to_owned());
    let late = |_| {
        Failure::Invalid(format!(
            "merging the state into the receiving process timed out after {MERGE_TIMEOUT:?}"
        ))
    };
    timeout(MERGE_TIMEOUT, merged).await.map_err(late)?.map_err(ended)
}

impl PauseGuard {
    pub(super) fn end(self, reason: Exit) {
        // An error means that it has ended.
        let _ = self.exit.send(reason);
    }
}

impl Drop for LeavingEntry<'_> {
    fn drop(&mut self) {
        self.namespace.update_own(self.key, |own| {
            let phase =
                if self.namespace.running(&own).is_some() { Phase::Running } else { Phase::Restarting };
            (own.process == self.entry.process).then_some(ProcessEntry { phase, ..own })
        });
    }
}
