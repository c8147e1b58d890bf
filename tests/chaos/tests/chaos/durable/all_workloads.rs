//! One run on real programs, whose nodes carry all workloads at once.
//!
//! A workload is a function in [`WORKLOADS`]. It loads the nodes, injects the faults that are aimed at it,
//! goes on until the faults of [all workloads have ended](Run::until_calm), and then audits its data.
//!
//! No audit depends on the speed of the machine: any call may fail, and the run ends when its work is done.
//! A workload keeps few calls open, so that only the spikes overload the nodes.

use std::{
    env, fs, mem,
    path::{Path, PathBuf},
    time::Duration,
};

use futures_util::{
    FutureExt,
    future::{LocalBoxFuture, try_join_all},
};
use throng_chaos::durable::{
    BankSettings,
    jobs::JobSettings,
    looks::{LOOKS_LINE, LOOKS_PER_LINE, LOOKS_VARIABLE},
    shards::ShardSettings,
};
use throng_test_support::{HANG, Postgres, Rng};
use tokio::{
    sync::{Barrier, mpsc},
    time::sleep,
};

use super::{
    action::Action,
    bank::until_all_progress,
    clients::Clients,
    faults::Faults,
    fleet::Fleet,
    jobs,
    plan::{Fault, FaultKind::*, Plan},
    programs::{PROGRAM, RealNodes, conclude},
    queries::Queries,
    scenario::{Outcome, judge, read_final_journals, summary},
    shards,
};
use crate::seed_range::seeds;

const WORKLOADS: &[(&str, Workload)] = &[
    ("journals and queries", |run| Box::pin(journals(run))),
    ("tables and singleton", |run| Box::pin(bank(run))),
    ("jobs and schedules", |run| Box::pin(jobs::deliveries::run_until_calm(run))),
    ("trips", |run| Box::pin(jobs::trips::run_until_calm(run))),
    ("sharded accounts", |run| Box::pin(shards::workload::run_until_calm(run))),
];

/// The clients of journals and of accounts begin an operation in one of this number of their ticks.
pub(super) const CLIENT_PERIOD: u64 = 60;
const CALL_TIMEOUT: Duration = Duration::from_secs(20);

/// Returns an error if it cannot go on, which ends the run.
pub(super) type Workload = for<'a> fn(&'a Run<'a>) -> LocalBoxFuture<'a, Result<Outcome, String>>;

/// What the workloads share.
pub(super) struct Run<'a> {
    pub(super) fleet: &'a Fleet<'a>,
    pub(super) faults: Faults<'a>,
    /// The faults use these clients too, to call a node just before it is back.
    pub(super) journals: &'a Clients<'a>,
    pub(super) accounts: &'a Clients<'a>,
    pub(super) folder: PathBuf,
    faults_ended: Barrier,
}

impl Run<'_> {
    /// Waits until the faults of all workloads have ended, and the cluster has recovered.
    ///
    /// Each workload has to call it once, after its own faults.
    pub(super) async fn until_calm(&self) -> Result<(), String> {
        if self.faults_ended.wait().await.is_leader() {
            self.fleet.note("all faults have ended");
        }
        self.fleet.until_healthy().await
    }

    /// Returns the violations of a workload.
    async fn carry(&self, (name, workload): &(&str, Workload)) -> Result<Vec<String>, String> {
        let outcome = workload(self).await.map_err(|failure| format!("{name}: {failure}"))?;
        self.fleet.note(&format!("{name}: {} violations", outcome.violations.len()));
        print!("{}", outcome.counts);
        Ok(outcome.violations.iter().map(|violation| format!("{name}: {violation}")).collect())
    }
}

#[tokio::test]
#[ignore = "needs two minutes, PostgreSQL, /proc and the address 127.0.0.2"]
async fn u34_z5_h9_h25_nothing_is_lost_or_doubled_through_faults_a_deploy_and_a_rebalance() {
    for seed in seeds(1) {
        let database = Postgres::start().await;
        database.execute("CREATE DATABASE two").await;
        run(&plan(seed), "all", Some(database), Path::new(PROGRAM), WORKLOADS).await;
    }
}

/// Starts `program` on all nodes, and fails the test if a workload finds a violation.
pub(super) async fn run(
    plan: &Plan,
    test: &str,
    database: Option<Postgres>,
    program: &Path,
    workloads: &[(&str, Workload)],
) {
    print!("{plan}");
    let (actions, acted) = mpsc::unbounded_channel();
    let (reports, events) = mpsc::unbounded_channel();
    let nodes = RealNodes::new(plan, test, database, reports);
    let fleet = &Fleet::new(plan, actions);
    let journals = &Clients::new(fleet, CALL_TIMEOUT);
    let accounts = &Clients::of_accounts(fleet, CALL_TIMEOUT);
    let run = Run {
        fleet,
        faults: Faults::new(fleet, [journals, accounts]),
        journals,
        accounts,
        folder: nodes.folder.clone(),
        faults_ended: Barrier::new(workloads.len()),
    };
    fleet.act(0, Action::Install(program.to_owned()));
    for node in 0..plan.nodes {
        fleet.start(node);
    }
    let carry_all = async {
        fleet.until_healthy().await?;
        try_join_all(workloads.iter().map(|workload| run.carry(workload))).await
    };
    let result = tokio::select! {
        biased;
        () = nodes.serve(acted) => unreachable!("the nodes run until they are dropped"),
        failure = fleet.receive(events) => Err(failure),
        never = fleet.poll_statuses() => match never {},
        () = sleep(10 * HANG) => Err("timed out waiting until all workloads have ended".to_owned()),
        result = carry_all => result,
    };
    let mut violations = result.map_or_else(|failure| vec![failure], |violations| violations.concat());
    violations.extend(summary("events of the bank are wrong", &fleet.bank.take().violations));
    println!("the cluster:\n{}", fleet.counts.take());
    if env::var_os(LOOKS_VARIABLE).is_some() {
        violations.extend(check_looks(&run.folder).err());
    }
    conclude(plan.seed, &run.folder, &violations);
}

/// Counts the looks at stacks in the logs of the nodes.
fn check_looks(folder: &Path) -> Result<(), String> {
    let files = fs::read_dir(folder).unwrap().map(|file| file.unwrap().path());
    let logs = files.filter(|file| file.extension().is_some_and(|extension| extension == "log"));
    let lines: usize = logs.map(|log| fs::read_to_string(log).unwrap().matches(LOOKS_LINE).count()).sum();
    let looks = lines * LOOKS_PER_LINE;
    println!("{looks} looks at stacks");
    if looks < 1_000 { Err(format!("only {looks} looks at stacks have ended")) } else { Ok(()) }
}

pub(super) async fn journals(run: &Run<'_>) -> Result<Outcome, String> {
    let queries = Queries::new(run.fleet);
    let until_done = async {
        run.until_calm().await?;
        run.journals.stop_after_each_kind().await
    };
    tokio::try_join!(queries.with_rests_during(until_done), run.journals.run(CLIENT_PERIOD).map(Ok))?;
    let journals = read_final_journals(run.fleet, run.journals, HANG).await?;
    let mut outcome = Outcome::default();
    outcome.violations = judge(run.journals, &journals, &mut outcome.counts);
    outcome.violations.extend(queries.audit().await.err());
    outcome.violations.extend(summary("queries are wrong", &queries.violations()));
    Ok(outcome)
}

/// The nodes make its load, and the fleet audits its events until the run ends.
pub(super) async fn bank(run: &Run<'_>) -> Result<Outcome, String> {
    run.until_calm().await?;
    until_all_progress(run.fleet).await?;
    Ok(Outcome::default())
}

/// Three nodes. For odd seeds the home is in PostgreSQL and the second shard is on voters, and for even seeds
/// the reverse. The faults strike the rebalance in pairs.
fn plan(seed: u64) -> Plan {
    let rng = &mut Rng::from(seed);
    let mut plan = Plan { seed, ..Plan::calm() };
    let settings = &mut plan.settings;
    settings.passivate_after = Duration::from_secs(5);
    settings.has_spikes = true;
    settings.jobs = Some(JobSettings::Trips);
    settings.bank = Some(BankSettings {
        transfer_pause: Duration::from_secs(1),
        write_delay: Duration::from_millis(200),
    });
    let shards =
        settings.shards.insert(ShardSettings { salt: rng.below(1_000_000), ..ShardSettings::default() });
    let mut kinds = vec![Kill, Pause, Partition, KillOfAll, DatabaseCrash, KeySpike, StoreSpike];
    if seed.is_multiple_of(2) {
        shards.urls.insert("two".to_owned(), String::new());
        kinds.push(Wipe);
    } else {
        shards.voters.insert("two".to_owned(), mem::take(&mut settings.voters));
        kinds.push(DatabaseCut);
    }
    while !kinds.is_empty() {
        let mut fault = Fault::new(kinds.swap_remove(rng.below(kinds.len())), rng);
        // In this time the other nodes replace the processes of the absent node.
        if matches!(fault.kind, Pause | Partition | DatabaseCut) {
            fault.time = Duration::from_secs(5);
        }
        plan.overlapping.push((Duration::from_millis(rng.below(600)), fault));
    }
    plan
}
