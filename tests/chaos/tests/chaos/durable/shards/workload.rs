//! Runs the clients, the backups and the rebalances of one seed, and judges the result.

use std::{cell::RefCell, path::Path, time::Duration};

use futures_util::{FutureExt, future::try_join_all};
use throng_chaos::durable::{
    Entry, JournalKey, JournalReply,
    shards::{IDLE_ACCOUNTS, Inventory, ShardCall, has_job},
};
use throng_test_support::{HANG, Rng};
use tokio::{
    sync::mpsc,
    time::{Instant, sleep},
};

use super::{
    audit::{self, Acknowledged},
    client::ShardClient,
    families,
    rebalances::Rebalances,
};
use crate::durable::{
    action::{Actions, Reports},
    all_workloads::{CLIENT_PERIOD, Run},
    clients::Clients,
    faults::Faults,
    fleet::Fleet,
    plan::Plan,
    scenario::{Load, Outcome, judge, read_final_journals, summary},
    verdict::Verdict,
};

const SELLERS: usize = 3;
const REST_MAX: Duration = Duration::from_secs(5);
/// The time in which the store has one shard, so that timers and events exist before the first move.
const WARM_UP: Duration = Duration::from_secs(2);

struct Workload<'a> {
    client: &'a ShardClient<'a>,
    journals: &'a Clients<'a>,
    /// Holds the files of backups.
    folder: Option<&'a Path>,
    rng: RefCell<Rng>,
    /// The version of each sale's event, when it is acknowledged.
    sales: RefCell<Vec<Option<usize>>>,
    backups: RefCell<Vec<Inventory>>,
    verdict: RefCell<Verdict>,
}

pub(in crate::durable) async fn run(
    plan: &Plan,
    load: Load,
    folder: Option<&Path>,
    nodes: impl AsyncFnOnce(Actions, Reports),
) -> Outcome {
    print!("{plan}");
    let (actions, acted) = mpsc::unbounded_channel();
    let (reports, events) = mpsc::unbounded_channel();
    let fleet = Fleet::new(plan, actions);
    let client = ShardClient::new(&fleet);
    let journals = Clients::of_accounts(&fleet, load.timeout);
    let workload = Workload::new(&client, &journals, folder);
    let result = tokio::select! {
        biased;
        () = nodes(acted, reports) => unreachable!("the nodes run until they are dropped"),
        failure = fleet.receive(events) => Err(failure),
        never = fleet.poll_statuses() => match never {},
        failure = workload.until_failed() => Err(failure.to_owned()),
        result = workload.run_alone(load.period) => result,
    };
    let mut outcome = workload.verdict.take().into_outcome();
    outcome.violations.extend(result.unwrap_or_else(|failure| vec![failure]));
    if plan.overlapping.is_empty() {
        let failures = workload.journals.unexcused_failures.take();
        outcome.violations.extend(summary("calls have failed without a fault", &failures));
    }
    outcome.counts.merge(fleet.counts.take());
    outcome
}

/// Runs beside other workloads. Its own faults are those of the plan.
pub(in crate::durable) async fn run_until_calm(run: &Run<'_>) -> Result<Outcome, String> {
    let client = ShardClient::new(run.fleet);
    let workload = Workload::new(&client, run.accounts, Some(&run.folder));
    let rebalances = async {
        let rebalances = Rebalances::new(&client, &run.faults);
        rebalances.run().await?;
        rebalances.strike_left_out().await?;
        run.until_calm().await?;
        run.fleet.until("a backup, a sale and a job are acknowledged", || workload.has_each_kind()).await?;
        run.accounts.stop_after_each_kind().await
    };
    let violations = workload.run(CLIENT_PERIOD, rebalances).await?;
    let mut outcome = workload.verdict.take().into_outcome();
    outcome.violations.extend(violations);
    Ok(outcome)
}

impl<'a> Workload<'a> {
    fn new(client: &'a ShardClient<'a>, journals: &'a Clients<'a>, folder: Option<&'a Path>) -> Workload<'a> {
        Workload {
            client,
            journals,
            folder,
            rng: RefCell::new(Rng::from(client.fleet.plan.seed.rotate_left(40) ^ 4)),
            sales: RefCell::default(),
            backups: RefCell::default(),
            verdict: RefCell::default(),
        }
    }

    async fn run_alone(&self, period: u64) -> Result<Vec<String>, String> {
        let fleet = self.client.fleet;
        for node in 0..fleet.plan.nodes {
            fleet.start(node);
        }
        fleet.until_healthy().await?;
        let rebalances = async {
            Rebalances::new(self.client, &Faults::new(fleet, [self.journals])).run().await?;
            fleet.until_healthy().await?;
            self.journals.should_stop.set(true);
            Ok(())
        };
        // These run only here, because the nodes of a release have neither movements nor records.
        let families = families::run(self.client, &self.journals.should_stop);
        let (violations, (), census) =
            tokio::try_join!(self.run(period, rebalances), self.audit_balances().map(Ok), families)?;
        families::audit(self.client, &census).await?;
        Ok(violations)
    }

    /// Returns the violations of the journals. `rebalances` has to stop their clients at its end.
    async fn run(
        &self,
        period: u64,
        rebalances: impl Future<Output = Result<(), String>>,
    ) -> Result<Vec<String>, String> {
        let fleet = self.client.fleet;
        try_join_all(IDLE_ACCOUNTS.map(|key| self.client.call::<()>(ShardCall::Open(key)))).await?;
        tokio::try_join!(
            sleep(WARM_UP).then(|()| rebalances),
            self.journals.run(period).map(Ok),
            try_join_all((0..SELLERS).map(|_| self.sell())),
            self.back_up(),
            self.scan().map(Ok),
            self.query_mirrors().map(Ok),
        )?;
        fleet.note("the audit begins");
        let journals = read_final_journals(fleet, self.journals, HANG).await?;
        let last = self.last_inventory().await?;
        self.compare_mirrors(&last).await?;
        let verdict = &mut *self.verdict.borrow_mut();
        audit::check_moment("the store", &last, &self.acknowledged(), verdict);
        audit::check_end(&last, &self.backups.borrow(), verdict);
        Ok(judge(self.journals, &journals, &mut verdict.counts))
    }

    async fn until_failed(&self) -> &'static str {
        while !self.verdict.borrow().has_violations() {
            if self.client.fleet.elapsed() > 10 * HANG {
                return "timed out waiting until all calls are answered";
            }
            sleep(Duration::from_secs(1)).await;
        }
        "the run was ended early"
    }

    async fn sell(&self) -> Result<(), String> {
        let mut last_turn = Instant::now();
        while self.next_turn(&mut last_turn, 1_500).await {
            let sale = self.sales.borrow().len();
            self.sales.borrow_mut().push(None);
            let version = self.client.call(ShardCall::Sell(sale)).await?;
            self.sales.borrow_mut()[sale] = Some(version);
        }
        Ok(())
    }

    async fn back_up(&self) -> Result<(), String> {
        let fleet = self.client.fleet;
        let mut last_turn = Instant::now();
        while self.next_turn(&mut last_turn, 3_000).await {
            let acknowledged = self.acknowledged();
            let phase = self.client.phase.get();
            let file = self.folder.map(|folder| folder.join(format!("backup-{:?}", fleet.elapsed())));
            let backup = self.client.call_once::<Result<Inventory, String>>(ShardCall::Backup(file));
            match tokio::join!(backup, self.journals.rush()).0 {
                Ok(restored) => {
                    let inventory = restored.map_err(|error| format!("a backup is unreadable: {error}"))?;
                    audit::check_moment(
                        "a backup",
                        &inventory,
                        &acknowledged,
                        &mut self.verdict.borrow_mut(),
                    );
                    self.backups.borrow_mut().push(inventory);
                    fleet.count("backups by the phase of the rebalance", format!("{phase:?}"));
                }
                Err(error) => self.record_failure("backups", error),
            }
        }
        Ok(())
    }

    /// A scan has to find each key once, also while two shards have a copy (U47).
    async fn scan(&self) {
        let fleet = self.client.fleet;
        let mut last_turn = Instant::now();
        while self.next_turn(&mut last_turn, 1_000).await {
            // A paused node begins its scan with an outdated map.
            let nodes = fleet.started();
            let paused = nodes.iter().find(|node| fleet.with_run(**node, |run| run.is_paused) == Some(true));
            let Some(&node) = paused.or(self.rng.borrow_mut().pick(&nodes)) else { continue };
            match self.client.call_node::<Vec<usize>>(node, ShardCall::Scan).await {
                Ok(mut keys) => {
                    keys.retain(|key| IDLE_ACCOUNTS.contains(key));
                    let is_complete = keys.iter().copied().eq(IDLE_ACCOUNTS);
                    self.verdict.borrow_mut().require(
                        is_complete,
                        "scans have missed or repeated keys",
                        keys,
                    );
                    fleet.count("acknowledged", "scans");
                }
                Err(error) => self.record_failure("scans", error),
            }
        }
    }

    /// A fresh query has each write that was acknowledged before it (U86).
    async fn query_mirrors(&self) {
        let fleet = self.client.fleet;
        let knows_mirrors = |node: &usize| {
            fleet.with_run(*node, |run| run.status.as_ref().is_some_and(|status| status.knows_mirrors))
                == Some(true)
        };
        let mut last_turn = Instant::now();
        while self.next_turn(&mut last_turn, 500).await {
            let nodes = Vec::from_iter(fleet.started().into_iter().filter(knows_mirrors));
            let Some(&node) = self.rng.borrow_mut().pick(&nodes) else { continue };
            let acknowledged = self.acknowledged().writes;
            match self.client.call_node::<Vec<(JournalKey, Entry)>>(node, ShardCall::Mirror).await {
                Ok(entries) => {
                    let missed = audit::surplus(acknowledged, entries);
                    self.verdict.borrow_mut().require(
                        missed.is_empty(),
                        "fresh queries have missed writes",
                        missed,
                    );
                    fleet.count("acknowledged", "queries of mirrors");
                }
                Err(error) => self.record_failure("queries of mirrors", error),
            }
        }
    }

    /// A query sees each commit whole (U115).
    async fn audit_balances(&self) {
        let fleet = self.client.fleet;
        let mut last_turn = Instant::now();
        while self.next_turn(&mut last_turn, 300).await {
            let Some(&node) = self.rng.borrow_mut().pick(&fleet.started()) else { continue };
            match self.client.call_node::<Vec<JournalKey>>(node, ShardCall::Unbalanced).await {
                Ok(accounts) => {
                    let violation = "balances have differed from their movements";
                    self.verdict.borrow_mut().require(accounts.is_empty(), violation, accounts);
                    fleet.count("acknowledged", "audits of balances");
                }
                Err(error) => self.record_failure("audits of balances", error),
            }
        }
    }

    /// Once the writes have stopped, each mirror equals the store and a new build (U83).
    async fn compare_mirrors(&self, last: &Inventory) -> Result<(), String> {
        let fleet = self.client.fleet;
        let mut mirrors: Vec<Vec<(JournalKey, Entry)>> = vec![self.client.call(ShardCall::NewMirror).await?];
        for node in fleet.started() {
            mirrors.push(
                self.client
                    .repeat(&ShardCall::Mirror, async |call| self.client.call_node(node, call).await)
                    .await?,
            );
        }
        for entries in mirrors {
            let is_equal = audit::entries(last).eq(entries.iter().copied());
            self.verdict.borrow_mut().require(is_equal, "mirrors differ from the store", entries.len());
            fleet.count("acknowledged", "comparisons of mirrors");
        }
        Ok(())
    }

    fn record_failure(&self, what: &str, error: String) {
        self.client.fleet.note(&format!("one of the {what} has failed: {error}"));
        self.client.fleet.count("failed", what);
        self.journals.unexcused_failures.borrow_mut().push(error);
    }

    /// Waits for a random time, and longer after a slow turn. Returns whether the workload goes on.
    async fn next_turn(&self, last_turn: &mut Instant, milliseconds: u64) -> bool {
        let pause = self.rng.borrow_mut().below(milliseconds);
        sleep(Duration::from_millis(pause) + REST_MAX.min(2 * last_turn.elapsed())).await;
        *last_turn = Instant::now();
        !self.journals.should_stop.get()
    }

    /// Waits until the jobs and the projectors have finished.
    async fn last_inventory(&self) -> Result<Inventory, String> {
        let began = Instant::now();
        let mut previous = Inventory::default();
        loop {
            let inventory = self.client.call(ShardCall::Inventory).await?;
            if inventory == previous && audit::unfinished(&inventory).is_none() || began.elapsed() > HANG {
                return Ok(inventory);
            }
            previous = inventory;
            sleep(Duration::from_secs(1)).await;
        }
    }

    fn has_each_kind(&self) -> bool {
        let Acknowledged { writes, sales } = self.acknowledged();
        !self.backups.borrow().is_empty()
            && sales.iter().any(Option::is_some)
            && writes.iter().any(|(_, entry)| matches!(entry, Entry::Call(write) if has_job(*write)))
    }

    fn acknowledged(&self) -> Acknowledged {
        let history = self.journals.history.borrow();
        let operations = history.operations.iter();
        let writes = operations.filter(|write| matches!(write.reply, Some((_, JournalReply::Appended(_)))));
        Acknowledged {
            writes: writes.filter_map(|write| write.entry()).collect(),
            sales: self.sales.borrow().clone(),
        }
    }
}
