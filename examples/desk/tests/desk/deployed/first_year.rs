//! A company's first year, on real programs with default settings, by the recipes of the manual.

use std::time::Duration;

use futures_util::future::join_all;
use jiff::Timestamp;
use throng_test_support::variable;
use tokio::time::{Instant, sleep};

use super::machines::{BAD_RELEASE, Machines, RELEASE, recipe, until};
use super::tenant::Tenant;
use super::{BACKUPS, OLD_ASSIGNEE, audit, begin_import, finish_import, grow};

/// The default interval between restore points, and the time in which one is written.
const LOSS_MAX: Duration = Duration::from_secs(10 + 2);
const SPIKE_CLIENTS: u64 = 800;
const SPIKE_TIME: Duration = Duration::from_secs(20);
const OLD_AND_OPEN: &str = "status = 'Open' AND opened_at < '2021-01-01'";

#[tokio::test]
#[ignore = "needs Mailpit, and an optimised build"]
async fn the_ledger_is_whole_after_the_first_year() {
    let old_tickets = variable("THRONG_TICKETS").unwrap_or(200_000);
    let machines = Machines::set_up(3).await;
    machines.start(0, RELEASE).await;
    let company = Tenant::sign_up(&machines, "company").await;
    let leaver = Tenant::sign_up(&machines, "leaver").await;
    import(&leaver, old_tickets / 100).await;

    let repeats = step("the import", &company, company.work_during(import(&company, old_tickets))).await;
    assert_eq!(repeats, 0, "the import has disturbed the agents");
    step("the lost disk", &company, lose_disk_and_restore(&machines, &company)).await;
    step("the growth", &company, company.work_during(grow(&machines, 1..3, RELEASE))).await;
    step("the spike", &company, spike(&company)).await;
    step("the bad migration", &company, migrate_and_undo(&machines, &company)).await;
    step("the erasure", &company, company.work_during(erase(&machines, &leaver))).await;
    audit(&machines, &company, old_tickets).await;
}

/// Reports a step, and returns the number of requests that had to be repeated.
async fn step(name: &str, company: &Tenant<'_>, work: impl Future<Output = ()>) -> u64 {
    let began = Instant::now();
    work.await;
    let repeats = company.repeats.take();
    let tickets = company.ledger.borrow().len();
    println!("{name}: {:.0?}, {repeats} requests repeated, {tickets} new tickets so far", began.elapsed());
    repeats
}

async fn import(tenant: &Tenant<'_>, count: u64) {
    begin_import(tenant, 0..count).await;
    finish_import(tenant, count).await;
}

async fn lose_disk_and_restore(machines: &Machines, company: &Tenant<'_>) {
    company.work_during(sleep(2 * LOSS_MAX)).await;
    let lost_at = Instant::now();
    machines.lose_disk();
    machines.run(&recipe(BACKUPS, "throng store points")).await;
    machines.run(&recipe(BACKUPS, "throng store restore").replace("--at \"yesterday 14:05\"", "")).await;
    machines.start(0, RELEASE).await;
    // A restore ends all sessions (AC20).
    company.log_in().await;

    let mut lost = 0;
    for entry in company.ledger.take() {
        let path = format!("/api/tickets/{}", entry.number);
        let ticket = company.get(&path).await;
        if ticket.status != 200 || ticket.json()["comments"] != 1 {
            assert!(lost_at - entry.acknowledged_at <= LOSS_MAX, "{entry:?} is lost: {ticket:?}");
            lost += 1;
            if ticket.status == 404 {
                continue;
            }
            company.post(&format!("{path}/comments"), "again", r#"{"text": "Again", "is_note": true}"#).await;
        }
        company.ledger.borrow_mut().push(entry);
    }
    println!("{lost} tickets of the last restore interval are lost");
}

async fn spike(company: &Tenant<'_>) {
    let end = Instant::now() + SPIKE_TIME;
    let client = async |_| {
        while Instant::now() < end {
            company.handle_ticket().await;
        }
    };
    join_all((0..variable("THRONG_CLIENTS").unwrap_or(SPIKE_CLIENTS)).map(client)).await;
}

/// Agents work throughout. So the undo selects the old tickets, and keeps their new tickets.
async fn migrate_and_undo(machines: &Machines, company: &Tenant<'_>) {
    let open = machines.count(OLD_AND_OPEN).await;
    assert!(open > 0);
    let work = async {
        let since = Timestamp::now();
        machines.deploy(BAD_RELEASE).await;
        until("the migration ends", async || machines.count(OLD_AND_OPEN).await == 0).await;
        let end = Timestamp::now();
        machines.deploy(RELEASE).await;
        let undo =
            recipe(BACKUPS, "throng store undo").replace("tenant=acme", &format!("assignee={OLD_ASSIGNEE}"));
        let period = format!("--since {since} --until {end} --yes");
        machines.run(&undo.replace("--since 14:05 --until 14:20", &period)).await;
    };
    company.work_during(work).await;
    assert_eq!(machines.count(OLD_AND_OPEN).await, open);
}

async fn erase(machines: &Machines, leaver: &Tenant<'_>) {
    leaver.log_in().await;
    leaver.post_form(&format!("/o/{}/erase", leaver.id), "confirmation=leaver").await;
    assert_eq!(leaver.get("").await.status, 404);
    until("the erasure ends", async || machines.count(&format!("organisation = '{}'", leaver.id)).await == 0)
        .await;
}
