//! Carries out the leader's changes of the membership, one at a time (U30).

use std::{collections::BTreeMap, convert::Infallible, time::Duration};

use openraft::{ChangeMembers, Precondition};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};

use super::{Voter, confirmed, serve::Served};
use crate::{
    decide::{Change, Plan, list, plan},
    format::{Members, Reply},
    options::Names,
    types::{LogId, Metrics, VoterId},
};

const INTERVAL: Duration = Duration::from_millis(100);
/// Under steady writes, a node with a slower disk or link always lags by a few intervals.
const MARKS: usize = 4;
/// A change cannot end without a majority. The next plan goes on from where it has stopped.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(5);
/// An operator's request is forgotten if it is not repeated for this long.
const WANTED_TIME: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(super) struct WantedVoters {
    /// The voters that an operator has asked for, and when.
    names: Mutex<Option<(Names, Instant)>>,
    /// The numbers of entries that the leader had applied at its last looks. A node with as many as the
    /// oldest has caught up.
    marks: Mutex<[u64; MARKS]>,
}

impl Voter {
    pub(super) async fn change_membership(&self) -> Infallible {
        let mut has_offered_lead = false;
        *self.wanted.marks.lock() = [u64::MAX; MARKS];
        loop {
            self.add_mark();
            sleep(INTERVAL).await;
            let wanted = self.wanted_names();
            // A leader that removes itself would cause an election.
            let successors = wanted.as_ref().filter(|names| !names.contains(self.member.name()));
            if let Some(names) = successors.filter(|_| !has_offered_lead) {
                let mut ready = self.answering();
                ready.retain(|name, id| {
                    names.contains(name) && self.with_metrics(|metrics| self.has_caught_up(metrics, *id))
                });
                self.transfer_leadership_among(|id| ready.values().any(|ready| ready == id)).await;
            }
            has_offered_lead = successors.is_some();
            if self.leads()
                && let (Plan::Change(change), members, id) = self.plan(wanted.as_ref())
            {
                self.carry_out(change, &members, id).await;
            }
        }
    }

    pub(super) fn want_voters(&self, names: Names) -> Served {
        if let Some(other) = self.wanted_names().filter(|other| *other != names) {
            return Ok(Reply::Invalid(format!(
                "the voters are already being changed to {}; wait for that change to finish",
                list(other)
            )));
        }
        let plan = self.plan(Some(&names)).0;
        let is_running = matches!(plan, Plan::Change(_) | Plan::Wait);
        *self.wanted.names.lock() = is_running.then(|| (names, Instant::now()));
        match plan {
            Plan::Done => Ok(Reply::Done),
            Plan::Blocked(reason) => Ok(Reply::Blocked(reason)),
            Plan::Change(_) | Plan::Wait => Ok(Reply::Pending),
        }
    }

    /// Whether neither the committed nor the latest membership has this name.
    pub(super) fn has_removed(&self, name: &str) -> bool {
        self.with_metrics(|metrics| {
            let mut members =
                metrics.membership_config.nodes().chain(metrics.committed_membership_config.nodes());
            members.all(|(_, member)| member != name)
        })
    }

    /// The ids of the nodes that run in this store, by name.
    pub(super) fn answering(&self) -> BTreeMap<String, VoterId> {
        let view = self.member.view.borrow();
        let running =
            view.running().filter(|(_, standing, _)| standing.founding.as_ref() == Some(&self.founding));
        running.map(|(name, standing, _)| (name.clone(), standing.id)).collect()
    }

    fn add_mark(&self) {
        let mut marks = self.wanted.marks.lock();
        marks[0] = self.replica.progress().count();
        marks.rotate_left(1);
    }

    fn has_caught_up(&self, metrics: &Metrics, id: VoterId) -> bool {
        id == self.id
            || confirmed(metrics, id).is_some_and(|confirmed| confirmed >= self.wanted.marks.lock()[0])
    }

    fn wanted_names(&self) -> Option<Names> {
        self.wanted.names.lock().clone().filter(|(_, at)| at.elapsed() < WANTED_TIME).map(|(names, _)| names)
    }

    /// Also returns the membership on which the plan rests, and the id of its entry.
    fn plan(&self, wanted: Option<&Names>) -> (Plan, Members, Option<LogId>) {
        let answering = self.answering();
        self.with_metrics(|metrics| {
            let members = metrics.membership_config.membership().into();
            let id = *metrics.membership_config.log_id();
            let has_caught_up = |id| self.has_caught_up(metrics, id);
            match id == *metrics.committed_membership_config.log_id() {
                true => (plan(&members, wanted, &answering, has_caught_up), members, id),
                false => (Plan::Wait, members, id),
            }
        })
    }

    async fn carry_out(&self, change: Change, members: &Members, id: Option<LogId>) {
        if matches!(change, Change::SetVoters(_)) && !self.withdraw_protections() {
            return;
        }
        let request = match &change {
            Change::AddLearner(id, name) => ChangeMembers::AddNodes([(*id, name.clone())].into()),
            Change::RemoveLearner(id) => ChangeMembers::RemoveNodes([*id].into()),
            Change::SetVoters(ids) => ChangeMembers::ReplaceAllVoters(ids.clone()),
        };
        let unchanged = [Precondition::LastMembershipLogId { last_membership_log_id: id }];
        let changed = timeout(
            CHANGE_TIMEOUT,
            self.scope.enter(self.raft.change_membership_if(request, false, unchanged)),
        );
        if let Ok(Ok(_)) = changed.await {
            self.report_change(&change, members);
        }
    }

    fn report_change(&self, change: &Change, before: &Members) {
        let voters = match change {
            Change::AddLearner(_, name) => {
                return self.member.report(
                    name,
                    "added",
                    "is copying the data of the store to become a voter",
                );
            }
            Change::RemoveLearner(_) => return,
            Change::SetVoters(voters) => voters,
        };
        let was_voter = |id| before.configs.first().is_some_and(|old| old.contains(id));
        let stays = |name| voters.iter().any(|id| before.nodes.get(id) == Some(name));
        for (id, name) in &before.nodes {
            if voters.contains(id) && !was_voter(id) {
                self.member.report(name, "promoted", "has caught up and is now a voter");
            } else if was_voter(id) && !stays(name) {
                self.member.report(name, "removed", "is no longer a voter");
            }
        }
    }
}
