//! Freezes the node of a singleton again and again (U21, U22).

use throng_test_support::{Postgres, variable};
use tokio::sync::mpsc;

use super::{action::Action, bank::until_all_progress, fleet::Fleet, plan::Plan, programs::RealNodes};

#[tokio::test]
#[ignore = "needs a minute, /proc and the address 127.0.0.2"]
async fn u22_with_voters_no_write_of_a_frozen_singleton_is_accepted_late() {
    freeze_repeatedly(Plan::calm().of_programs(false), None).await;
}

#[tokio::test]
#[ignore = "needs a minute, PostgreSQL, /proc and the address 127.0.0.2"]
async fn u22_with_postgres_no_write_of_a_frozen_singleton_is_accepted_late() {
    freeze_repeatedly(Plan::calm().of_programs(true), Some(Postgres::start().await)).await;
}

/// The negative control is part of it: a system that checked no tokens would have accepted the late writes.
async fn freeze_repeatedly(plan: Plan, database: Option<Postgres>) {
    let ((actions, acted), (reports, events)) = (mpsc::unbounded_channel(), mpsc::unbounded_channel());
    let (fleet, nodes) = (Fleet::new(&plan, actions), RealNodes::new(&plan, "freezes", database, reports));
    let (folder, freezes) = (nodes.folder.clone(), variable("THRONG_FREEZES").unwrap_or(10));
    let result = tokio::select! {
        biased;
        () = nodes.serve(acted) => unreachable!("the cluster runs until it is dropped"),
        failure = fleet.receive(events) => Err(failure),
        never = fleet.poll_statuses() => match never {},
        result = freeze(&fleet, freezes) => result,
    };
    let (counts, violations) = (fleet.counts.take(), fleet.bank.take().violations);
    assert!(
        result.is_ok() && violations.is_empty(),
        "{result:?} {violations:?}\nThe logs are in {}",
        folder.display()
    );
    println!("{freezes} freezes with {} voters:\n{counts}", plan.settings.voters.len());
    assert!(counts.of("bank", "late writes refused") > 0);
    std::fs::remove_dir_all(folder).unwrap();
}

async fn freeze(fleet: &Fleet<'_>, times: u64) -> Result<(), String> {
    (0..fleet.plan.nodes).for_each(|node| fleet.start(node));
    let last_write = || fleet.bank.borrow().last_write;
    for _ in 0..times {
        fleet.until_healthy().await?;
        until_all_progress(fleet).await?;
        let frozen = last_write().expect("the singleton has written").node;
        fleet.act(frozen, Action::Pause);
        fleet
            .until("another node runs the singleton", || {
                last_write().is_some_and(|write| write.node != frozen)
            })
            .await?;
        fleet.act(frozen, Action::Resume);
    }
    until_all_progress(fleet).await
}
