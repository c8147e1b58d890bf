//! Three nodes of release 0.1.3 or later are upgraded in turn, rolled back, and upgraded again.
//!
//! Each run has one workload, because the node of 0.1.3 cannot combine them.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use throng_chaos::durable::jobs::JobSettings;
use throng_test_support::{Postgres, released_program, released_version};
use tokio::time::sleep;

use crate::durable::{
    action::Action,
    all_workloads::{self, Run, Workload},
    jobs::{deliveries, trips},
    plan::{Fault, FaultKind, Plan},
    programs::PROGRAM,
    scenario::Outcome,
    shards,
};

/// How long each mix of versions carries the load.
const LOAD_TIME: Duration = Duration::from_secs(3);

#[tokio::test]
#[ignore = "needs PostgreSQL, the released programs, /proc and the address 127.0.0.2"]
async fn indexes_and_collections_agree_with_the_states() {
    run_on_each_store("journals", None, |run| Box::pin(all_workloads::journals(run))).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL, the released programs, /proc and the address 127.0.0.2"]
async fn jobs_have_one_outcome_and_keep_their_limits() {
    let jobs = Some(JobSettings::Deliveries);
    run_on_each_store("jobs", jobs, |run| Box::pin(deliveries::run_until_calm(run))).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL, the released programs, /proc and the address 127.0.0.2"]
async fn each_trip_is_booked_or_refunded_in_full() {
    run_on_each_store("trips", Some(JobSettings::Trips), |run| Box::pin(trips::run_until_calm(run))).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL, the released programs, /proc and the address 127.0.0.2"]
async fn moves_between_shards_lose_and_double_nothing() {
    let mut plan = shards::runs::plan(0, 3, 1, &[FaultKind::Stop]);
    plan.overlapping.clear();
    plan.settings.log_bytes_max = Plan::calm().settings.log_bytes_max;
    plan.settings.shards.as_mut().unwrap().urls.remove("four");
    let database = Postgres::start().await;
    database.execute("CREATE DATABASE three").await;
    run("shards", &plan, Some(database), |run| Box::pin(shards::workload::run_until_calm(run))).await;
}

async fn run_on_each_store(name: &str, jobs: Option<JobSettings>, workload: Workload) {
    let mut plan = Plan::calm();
    plan.settings.jobs = jobs;
    run(name, &plan, None, workload).await;
    plan.settings.voters.clear();
    run(name, &plan, Some(Postgres::start().await), workload).await;
}

async fn run(name: &str, plan: &Plan, database: Option<Postgres>, workload: Workload) {
    let workloads: [(_, Workload); 2] = [(name, workload), ("deploys", |run| Box::pin(deploy(run)))];
    all_workloads::run(plan, &format!("released-{name}"), database, &released(), &workloads).await;
}

async fn deploy(run: &Run<'_>) -> Result<Outcome, String> {
    let stop = Fault { kind: FaultKind::Stop, strikes_leader: false, time: Duration::ZERO, seed: 0 };
    for program in [Path::new(PROGRAM), &released(), Path::new(PROGRAM)] {
        for node in 0..run.fleet.plan.nodes {
            sleep(LOAD_TIME).await;
            run.fleet.act(node, Action::Install(program.to_owned()));
            run.faults.carry_out(&stop, node).await?;
            run.fleet.until_healthy().await?;
        }
    }
    run.until_calm().await?;
    Ok(Outcome::default())
}

fn released() -> PathBuf {
    released_program(&released_version(), "durable-chaos-node")
}
