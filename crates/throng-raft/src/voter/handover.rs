//! Lets a voter leave without an outage: it hands over the lead, and stays while others depend on it (U33).

use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::{Voter, confirmed};
use crate::{decide::is_majority, types::VoterId};

/// Voters that stop together have heard of each other after this time.
const NOTICE_TIME: Duration = Duration::from_millis(50);
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(2);
/// A voter that the majority needs stays until no commit has come for `QUIET_TIME`, but at most this long.
const STAY_TIME_MAX: Duration = Duration::from_secs(5);
const QUIET_TIME: Duration = Duration::from_millis(300);

impl Voter {
    pub(super) async fn hand_over(&self) {
        self.member.change_own(|own| own.is_stopping = true);
        if self.member.cluster.nodes().is_empty() {
            return;
        }
        sleep(NOTICE_TIME).await;
        // When all nodes stop, the last still has to commit for its processes.
        let _ = timeout(STAY_TIME_MAX, self.stay_while_needed()).await;
        if self.has_majority_without_it() && self.transfer_leadership().await {
            let has_successor =
                self.member.view.until(|view| view.leader().filter(|leader| leader.id != self.id).map(drop));
            // Otherwise the others elect a leader as after a crash.
            let _ = timeout(TRANSFER_TIMEOUT, has_successor).await;
        }
    }

    /// Asks the healthy voter with the longest log to take over, if this voter leads. Returns whether it has
    /// asked.
    pub(super) async fn transfer_leadership(&self) -> bool {
        self.transfer_leadership_among(|_| true).await
    }

    pub(super) async fn transfer_leadership_among(&self, may_lead: impl Fn(&VoterId) -> bool) -> bool {
        let mut healthy = self.healthy_others();
        healthy.retain(may_lead);
        let successor =
            self.with_metrics(|metrics| healthy.into_iter().max_by_key(|id| confirmed(metrics, *id)));
        match successor.filter(|_| self.leads()) {
            Some(successor) => self.scope.enter(self.raft.trigger().transfer_leader(successor)).await.is_ok(),
            None => false,
        }
    }

    async fn stay_while_needed(&self) {
        let mut applied = None;
        while !self.has_majority_without_it() && self.serves_others() {
            let count = self.replica.progress().count();
            if applied == Some(count) {
                return;
            }
            applied = Some(count);
            sleep(QUIET_TIME).await;
        }
    }

    fn has_majority_without_it(&self) -> bool {
        is_majority(
            self.healthy_others().len(),
            self.with_metrics(|metrics| metrics.membership_config.voter_ids().count()),
        )
    }

    /// Whether a node that is not stopping may use the store.
    fn serves_others(&self) -> bool {
        let nodes = self.member.cluster.nodes();
        let view = self.member.view.borrow();
        nodes.iter().any(|node| view.standings.get(&node.name).is_none_or(|standing| !standing.is_stopping))
    }

    /// The other voters that answer, and are neither stopping nor stalled.
    fn healthy_others(&self) -> Vec<VoterId> {
        let voters = self.with_metrics(|metrics| Vec::from_iter(metrics.membership_config.voter_ids()));
        let view = self.member.view.borrow();
        let healthy =
            view.running().filter(|(_, standing, running)| !standing.is_stopping && !running.is_disk_stalled);
        healthy
            .map(|(_, standing, _)| standing.id)
            .filter(|id| *id != self.id && voters.contains(id))
            .collect()
    }
}
