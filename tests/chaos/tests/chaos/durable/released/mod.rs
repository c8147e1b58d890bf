//! Upgrades from the node of release 0.1.2, rolls back, and upgrades again (U40, U41).
//!
//! That node has the same journals without their indexes, so its writes leave the entries outdated.

mod workloads;

use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use futures_util::future::try_join_all;
use throng_chaos::durable::{Append, IndexName, JournalCall, QueryCall, QueryReply};
use throng_test_support::{HANG, Postgres, released_program};
use tokio::{sync::mpsc, time::sleep};

use super::{
    action::Action,
    clients::{Clients, JOURNALS},
    fleet::Fleet,
    plan::Plan,
    programs::{PROGRAM, RealNodes},
    queries::Queries,
    scenario::{judge, read_final_journals},
};
use crate::schedule::NodeId;

/// The number of idle journals that each run of the release adds.
const IDLE_JOURNALS: usize = 20;
/// The writes of the clients have lower ids.
const IDLE_WRITES: usize = 1_000_000;
const CLIENT_PERIOD: u64 = 10;
/// In a cluster, the release first sweeps a minute after its start. No event reports that.
const FIRST_SWEEP: Duration = Duration::from_secs(65);

#[tokio::test]
#[ignore = "needs the released programs, /proc and the address 127.0.0.2"]
async fn u41_on_voters_the_indexes_equal_the_states_after_an_upgrade_a_rollback_and_an_upgrade() {
    run("voters", Plan::calm(), None, replace_in_turn).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL, the released programs, /proc and the address 127.0.0.2"]
async fn u41_on_postgres_the_indexes_equal_the_states_after_an_upgrade_a_rollback_and_an_upgrade() {
    let mut plan = Plan::calm();
    plan.settings.voters.clear();
    run("postgres", plan, Some(Postgres::start().await), replace_in_turn).await;
}

#[tokio::test]
#[ignore = "needs the released programs, /proc and the address 127.0.0.2"]
async fn u40_the_indexes_equal_the_states_after_the_release_has_run_alone_on_a_folder() {
    let mut plan = Plan { nodes: 1, ..Plan::calm() };
    plan.settings.voters.truncate(1);
    run("alone", plan, None, replace_only_node).await;
}

async fn run(
    test: &str,
    plan: Plan,
    database: Option<Postgres>,
    deploys: impl AsyncFnOnce(&Fleet<'_>, &Queries<'_>) -> Result<(), String>,
) {
    let (actions, acted) = mpsc::unbounded_channel();
    let (reports, events) = mpsc::unbounded_channel();
    let fleet = Fleet::new(&plan, actions);
    let queries = Queries::new(&fleet);
    let nodes = RealNodes::new(&plan, &format!("released-{test}"), database, reports);
    let folder = nodes.folder.clone();
    for node in 0..plan.nodes {
        fleet.act(node, Action::Install(released()));
        fleet.start(node);
    }
    let result = tokio::select! {
        biased;
        () = nodes.serve(acted) => unreachable!("the cluster runs until it is dropped"),
        failure = fleet.receive(events) => Err(failure),
        never = fleet.poll_statuses() => match never {},
        result = deploys(&fleet, &queries) => result,
    };
    let mut violations = queries.violations();
    violations.extend(result.err());
    assert!(violations.is_empty(), "{}\nThe logs are in {}", violations.join("\n"), folder.display());
    println!("upgrades and rollbacks ({test}):\n{}", fleet.counts.take());
    fs::remove_dir_all(folder).unwrap();
}

async fn replace_in_turn(fleet: &Fleet<'_>, queries: &Queries<'_>) -> Result<(), String> {
    let clients = Clients::new(fleet, HANG / 2);
    clients.excused_until.replace((0..fleet.plan.nodes).map(|node| (node, Duration::MAX)).collect());
    fleet.until_healthy().await?;
    for round in 1..=2 {
        if round > 1 {
            deploy(fleet, &clients, &released()).await?;
        }
        write_idle_journals(fleet, round).await?;
        deploy(fleet, &clients, Path::new(PROGRAM)).await?;
        audit(fleet, queries, round * IDLE_JOURNALS).await?;
    }
    let journals = read_final_journals(fleet, &clients, HANG / 2).await?;
    let violations = judge(&clients, &journals, &mut fleet.counts.borrow_mut());
    if violations.is_empty() { Ok(()) } else { Err(violations.join("\n")) }
}

/// No current node sees the release. The next upgrade learns of it only if its sweeper has run.
async fn replace_only_node(fleet: &Fleet<'_>, queries: &Queries<'_>) -> Result<(), String> {
    fleet.until_healthy().await?;
    write_idle_journals(fleet, 1).await?;
    replace(fleet, 0, Path::new(PROGRAM)).await?;
    audit(fleet, queries, IDLE_JOURNALS).await?;

    replace(fleet, 0, &released()).await?;
    sleep(FIRST_SWEEP).await;
    write_idle_journals(fleet, 2).await?;
    replace(fleet, 0, Path::new(PROGRAM)).await?;
    audit(fleet, queries, 2 * IDLE_JOURNALS).await?;

    // A known limit: after a shorter rollback, the indexes are ready but outdated until `reindex`.
    replace(fleet, 0, &released()).await?;
    write_idle_journals(fleet, 3).await?;
    replace(fleet, 0, Path::new(PROGRAM)).await?;
    queries.repair().await?;
    audit(fleet, queries, 3 * IDLE_JOURNALS).await
}

/// Replaces one node after the other, while the clients write.
async fn deploy(fleet: &Fleet<'_>, clients: &Clients<'_>, program: &Path) -> Result<(), String> {
    clients.should_stop.set(false);
    let replace_all = async {
        for node in 0..fleet.plan.nodes {
            clients.rush().await;
            replace(fleet, node, program).await?;
        }
        clients.should_stop.set(true);
        Ok(())
    };
    let load = async {
        clients.run(CLIENT_PERIOD).await;
        Ok(())
    };
    tokio::try_join!(replace_all, load).map(drop)
}

async fn replace(fleet: &Fleet<'_>, node: NodeId, program: &Path) -> Result<(), String> {
    fleet.with_run(node, |run| run.is_stopped = true);
    fleet.act(node, Action::Stop);
    fleet.until("the node ends", || !fleet.is_running(node)).await?;
    fleet.act(node, Action::Install(program.to_owned()));
    fleet.start(node);
    fleet.until_healthy().await
}

/// Adds journals, and changes those of earlier rounds. No current node starts them, so only a repair can
/// correct their entries.
async fn write_idle_journals(fleet: &Fleet<'_>, round: usize) -> Result<(), String> {
    let write = |key| {
        let append = Append { write: round * IDLE_WRITES + key, is_conditional: false, follow_up: None };
        fleet.call(key % fleet.plan.nodes, key, JournalCall::Append(append), HANG / 2)
    };
    let keys = JOURNALS..JOURNALS + round * IDLE_JOURNALS;
    try_join_all(keys.map(write)).await.map(drop).map_err(|failure| failure.text)
}

/// The release has no members. Their seat and their items have to outlast it.
async fn audit(fleet: &Fleet<'_>, queries: &Queries<'_>, journals: usize) -> Result<(), String> {
    queries.audit().await?;
    match queries.insist(0, QueryCall::Compare(IndexName::Length)).await? {
        QueryReply::Equal { rows } if rows >= journals => {
            fleet.note(&format!("the indexes equal the states of {rows} journals"));
            Ok(())
        }
        other => Err(format!("expected at least {journals} journals in the index: {other:?}")),
    }
}

fn released() -> PathBuf {
    released_program("0.1.2", "durable-chaos-node")
}
