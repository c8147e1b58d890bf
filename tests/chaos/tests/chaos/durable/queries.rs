//! Edits members in bursts, and compares the indexes with the states in the pauses (U35, U38 to U40, U43 to
//! U45).

use std::{
    cell::{Cell, RefCell},
    collections::BTreeSet,
    convert::Infallible,
    time::Duration,
};

use futures_util::{
    StreamExt,
    future::{join, join_all},
    stream::FuturesUnordered,
};
use throng_chaos::{
    WriteId,
    durable::{Change, Edit, IndexName, QueryCall, QueryReply},
};
use throng_test_support::{HANG, Rng};
use tokio::time::{Instant, sleep, timeout};

use super::fleet::Fleet;
use crate::schedule::{NodeId, name};

const MEMBERS: usize = 6;
const SEATS: u8 = 3;
const NOTES: u8 = 3;
const CALLS_PER_BURST: usize = 6;
/// The calls of a burst begin within this time, so they meet each other's commits and repairs.
const BURST_MS: u64 = 60;
const PAUSE: Duration = Duration::from_millis(500);
/// A node that hangs delays the next burst by at most this time.
const ROUND_WAIT: Duration = Duration::from_secs(4);
const REST_MAX: Duration = Duration::from_secs(5);

pub(super) struct Queries<'a> {
    fleet: &'a Fleet<'a>,
    rng: RefCell<Rng>,
    last_write: Cell<WriteId>,
    /// The writes that have failed with `Duplicate`, and the writes whose notes a later call has found.
    refused: RefCell<BTreeSet<WriteId>>,
    found: RefCell<BTreeSet<WriteId>>,
    /// The acknowledged writes of each member.
    acknowledged: RefCell<[BTreeSet<WriteId>; MEMBERS]>,
    /// The writes that were acknowledged before an acknowledged deletion or erasure began.
    removed: RefCell<BTreeSet<WriteId>>,
    violations: RefCell<Vec<String>>,
}

impl<'a> Queries<'a> {
    pub(super) fn new(fleet: &'a Fleet<'a>) -> Queries<'a> {
        Queries {
            fleet,
            rng: RefCell::new(Rng::from(fleet.plan.seed.rotate_left(16) ^ 2)),
            last_write: Cell::default(),
            refused: RefCell::default(),
            found: RefCell::default(),
            acknowledged: RefCell::default(),
            removed: RefCell::default(),
            violations: RefCell::default(),
        }
    }

    /// Sends bursts and compares indexes until `work` is done.
    pub(super) async fn during<T>(&self, work: impl Future<Output = T>) -> T {
        let Some(repair_period) = self.fleet.plan.repair_period else { return work.await };
        tokio::select! {
            biased;
            result = work => result,
            never = self.run(repair_period) => match never {},
        }
    }

    /// As [`during`](Self::during), but it leaves time for other workloads: a slow round has a long rest.
    pub(super) async fn with_rests_during<T>(&self, work: impl Future<Output = T>) -> T {
        let Some(repair_period) = self.fleet.plan.repair_period else { return work.await };
        tokio::select! {
            biased;
            result = work => result,
            never = self.run_with_rests(repair_period) => match never {},
        }
    }

    /// Checks a healthy cluster without writes: all indexes through each node, all items, and uniqueness.
    pub(super) async fn audit(&self) -> Result<(), String> {
        if self.fleet.plan.repair_period.is_none() {
            return Ok(());
        }
        let nodes = self.fleet.plan.nodes;
        for node in 0..nodes {
            for index in IndexName::ALL {
                self.insist(node, QueryCall::Compare(index)).await?;
            }
        }
        for key in 0..MEMBERS {
            self.insist(key % nodes, QueryCall::CheckItems(key)).await?;
        }
        self.contest_seat().await
    }

    /// Has all members take one seat, which exactly one of them has to get.
    async fn contest_seat(&self) -> Result<(), String> {
        let take = |key| {
            let edit = Edit { write: self.next_write(), note: 0, change: Change::TakeSeat(SEATS) };
            self.call(key % self.fleet.plan.nodes, QueryCall::Edit(key, edit))
        };
        let began = Instant::now();
        loop {
            let replies = join_all((0..MEMBERS).map(take)).await;
            let winners = replies.iter().filter(|reply| matches!(reply, QueryReply::Found(_))).count();
            let losers = replies.iter().filter(|reply| **reply == QueryReply::Duplicate).count();
            if (winners, losers) == (1, MEMBERS - 1) {
                return Ok(());
            }
            if winners > 1 || losers == MEMBERS || began.elapsed() > HANG {
                return Err(format!("{winners} members have got one seat: {replies:?}"));
            }
            sleep(PAUSE).await;
        }
    }

    pub(super) fn violations(&self) -> Vec<String> {
        let mut violations = self.violations.borrow().clone();
        for write in self.refused.borrow().intersection(&self.found.borrow()) {
            violations.push(format!("write {write} has failed with `Duplicate`, and has taken effect"));
        }
        violations
    }

    async fn run(&self, repair_period: u64) -> Infallible {
        let mut late_rounds = FuturesUnordered::new();
        loop {
            let mut round = Box::pin(self.round(repair_period));
            let judge_late_replies = async { while late_rounds.next().await.is_some() {} };
            tokio::select! {
                biased;
                () = &mut round => {}
                _ = join(timeout(ROUND_WAIT, judge_late_replies), sleep(ROUND_WAIT)) => late_rounds.push(round),
            }
        }
    }

    async fn run_with_rests(&self, repair_period: u64) -> Infallible {
        loop {
            let began = Instant::now();
            self.round(repair_period).await;
            sleep(REST_MAX.min(began.elapsed())).await;
        }
    }

    async fn round(&self, repair_period: u64) {
        let write = async |_| {
            let delay = Duration::from_millis(self.rng.borrow_mut().below(BURST_MS));
            sleep(delay).await;
            self.call_any_node(self.pick_call()).await;
        };
        // The first node repairs. It begins at once if it gets the request itself.
        let has_repair = self.rng.borrow_mut().one_in(repair_period);
        let repairer = self.fleet.started().first().copied().filter(|_| has_repair);
        let repair = join_all(repairer.map(|node| self.call(node, QueryCall::Reindex)));
        tokio::join!(repair, join_all((0..CALLS_PER_BURST).map(write)));
        let of_journals = self.rng.borrow_mut().one_of([IndexName::Length, IndexName::Chapter]);
        let indexes = [IndexName::Seat, IndexName::Note, of_journals];
        join_all(indexes.map(|index| self.call_any_node(QueryCall::Compare(index)))).await;
        sleep(PAUSE).await;
    }

    /// Begins a repair, and waits until it has corrected the indexes of the journals.
    pub(super) async fn repair(&self) -> Result<(), String> {
        self.insist(0, QueryCall::Reindex).await?;
        let began = Instant::now();
        loop {
            match self.fleet.query(0, QueryCall::Compare(IndexName::Length)).await {
                QueryReply::Equal { .. } => return Ok(()),
                reply if began.elapsed() > HANG => {
                    return Err(format!("timed out waiting for a repair: {reply:?}"));
                }
                _ => sleep(PAUSE).await,
            }
        }
    }

    /// Repeats a call until it has a complete result.
    pub(super) async fn insist(&self, node: NodeId, call: QueryCall) -> Result<QueryReply, String> {
        let began = Instant::now();
        loop {
            match self.call(node, call).await {
                reply @ (QueryReply::Equal { .. }
                | QueryReply::Found(_)
                | QueryReply::Done
                | QueryReply::Wrong(_)) => {
                    return Ok(reply);
                }
                reply if began.elapsed() > HANG => {
                    return Err(format!("timed out waiting for {call:?} through {}: {reply:?}", name(node)));
                }
                _ => sleep(PAUSE).await,
            }
        }
    }

    async fn call_any_node(&self, call: QueryCall) {
        let mut nodes = self.fleet.started();
        nodes.retain(|node| self.fleet.with_run(*node, |run| run.is_paused) == Some(false));
        let Some(&node) = self.rng.borrow_mut().pick(&nodes) else { return };
        self.call(node, call).await;
    }

    async fn call(&self, node: NodeId, call: QueryCall) -> QueryReply {
        let removed_before = self.removed.borrow().clone();
        let removes = match call {
            QueryCall::Erase(key) | QueryCall::Edit(key, Edit { change: Change::Delete, .. }) => {
                self.acknowledged.borrow()[key].clone()
            }
            _ => BTreeSet::new(),
        };
        let reply = match self.fleet.query(node, call).await {
            QueryReply::Found(writes) if writes.iter().any(|write| removed_before.contains(write)) => {
                QueryReply::Wrong(format!("a note of a removed member has returned among {writes:?}"))
            }
            reply => reply,
        };
        if matches!(reply, QueryReply::Found(_) | QueryReply::Done) {
            self.removed.borrow_mut().extend(removes);
        }
        self.record(node, call, &reply);
        reply
    }

    fn record(&self, node: NodeId, call: QueryCall, reply: &QueryReply) {
        if let QueryReply::Found(writes) = reply {
            self.found.borrow_mut().extend(writes);
        }
        let counted = match (call, reply) {
            (QueryCall::Edit(key, edit), QueryReply::Found(_)) => {
                self.acknowledged.borrow_mut()[key].insert(edit.write);
                if matches!(edit.change, Change::Delete) { "deletions" } else { "edits" }
            }
            (QueryCall::Edit(_, Edit { write, change: Change::TakeSeat(_), .. }), QueryReply::Duplicate) => {
                self.refused.borrow_mut().insert(write);
                "duplicates refused"
            }
            (_, QueryReply::Wrong(_) | QueryReply::Duplicate) => {
                let text =
                    format!("at {:.3?}, {call:?} through {}: {reply:?}", self.fleet.elapsed(), name(node));
                self.violations.borrow_mut().push(text);
                "wrong replies"
            }
            (_, QueryReply::Found(_)) => "checks of items",
            (QueryCall::Erase(_), QueryReply::Done) => "erasures",
            (_, QueryReply::Done) => "repairs begun",
            (_, QueryReply::Equal { rows }) => {
                self.fleet.counts.borrow_mut().add("queries", "rows compared in pauses", *rows);
                "comparisons in pauses"
            }
            (_, QueryReply::EqualWhereUnchanged) => "comparisons during writes",
            (_, QueryReply::Building(_)) => "indexes building",
            (_, QueryReply::Failed(_)) => "failures",
        };
        self.fleet.count("queries", counted);
    }

    fn pick_call(&self) -> QueryCall {
        let rng = &mut *self.rng.borrow_mut();
        let key = rng.below(MEMBERS);
        let change = match rng.below(24_u8) {
            0 => return QueryCall::Erase(key),
            1..7 => return QueryCall::CheckItems(key),
            7 => Change::Delete,
            8..11 => Change::LeaveSeat,
            11..16 => Change::RemoveNote(rng.below(NOTES)),
            _ => Change::TakeSeat(rng.below(SEATS)),
        };
        QueryCall::Edit(key, Edit { write: self.next_write(), note: rng.below(NOTES), change })
    }

    fn next_write(&self) -> WriteId {
        self.last_write.set(self.last_write.get() + 1);
        self.last_write.get()
    }
}
