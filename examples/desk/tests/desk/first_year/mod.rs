//! A company's first year, on real programs with default settings, by the recipes of the manual.

mod machines;
mod tenant;

use std::collections::BTreeMap;
use std::{fs, time::Duration};

use futures_util::future::join_all;
use jiff::Timestamp;
use serde_json::Value;
use throng_test_support::variable;
use tokio::time::{Instant, sleep};

use self::machines::{BAD_RELEASE, Machines, RELEASE, recipe, until};
use self::tenant::Tenant;
use crate::CSV_HEADER;

const BACKUPS: &str = "operations/backups.md";
/// The default interval between restore points, and the time in which one is written.
const LOSS_MAX: Duration = Duration::from_secs(10 + 2);
const SPIKE_CLIENTS: u64 = 800;
const SPIKE_TIME: Duration = Duration::from_secs(20);
/// An imported ticket is open if its number is a multiple of this.
const OPEN_EVERY: u64 = 50;
const OLD_ASSIGNEE: &str = "archive@example.com";
const OLD_AND_OPEN: &str = "status = 'Open' AND opened_at < '2021'";

#[tokio::test]
#[ignore = "needs Mailpit, and an optimised build"]
async fn the_ledger_is_whole_after_the_first_year() {
    let old_tickets = variable("THRONG_TICKETS").unwrap_or(200_000);
    let machines = Machines::set_up().await;
    machines.start(0, RELEASE).await;
    let company = Tenant::sign_up(&machines, "company").await;
    let leaver = Tenant::sign_up(&machines, "leaver").await;
    import(&leaver, old_tickets / 100).await;

    let repeats = step("the import", &company, company.work_during(import(&company, old_tickets))).await;
    assert_eq!(repeats, 0, "the import has disturbed the agents");
    step("the lost disk", &company, lose_disk_and_restore(&machines, &company)).await;
    step("the growth", &company, company.work_during(grow(&machines))).await;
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
    let row = |number: u64| {
        let text = format!("Order {} has not arrived, and its tracking page shows no news.", number * 7);
        let opened = format!("{}.{}.2020 10:30", number % 28 + 1, number % 12 + 1);
        format!(
            "old{number},c{}@example.com,{opened},{},{OLD_ASSIGNEE},\"{text}\"\r\n",
            number % 5_000,
            old_status(number)
        )
    };
    tenant
        .post("/api/import", "import", &format!("{CSV_HEADER}{}", String::from_iter((0..count).map(row))))
        .await;
    until("the import ends", async || {
        let stage = tenant.get("/api/import").await.json();
        assert!(stage.get("Refused").is_none(), "{stage}");
        stage["Finished"]["total"] == count
    })
    .await;
}

fn old_status(number: u64) -> &'static str {
    if number.is_multiple_of(OPEN_EVERY) { "Open" } else { "Closed" }
}

async fn lose_disk_and_restore(machines: &Machines, company: &Tenant<'_>) {
    company.work_during(sleep(2 * LOSS_MAX)).await;
    let lost_at = Instant::now();
    machines.lose_first_disk();
    machines.run(&recipe(BACKUPS, "throng store points")).await;
    machines.run(&recipe(BACKUPS, "throng store restore").replace("--at \"yesterday 14:05\"", "")).await;
    machines.start(0, RELEASE).await;

    let mut lost = 0;
    for entry in company.ledger.take() {
        let path = format!("/api/tickets/{}", entry.number);
        let ticket = company.get(&path).await;
        if ticket.status != 200 || ticket.json()["comments"] != 1 {
            assert!(lost_at - entry.acknowledged_at <= LOSS_MAX, "{entry:?} is lost");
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

async fn grow(machines: &Machines) {
    tokio::join!(machines.start(1, RELEASE), machines.start(2, RELEASE));
    let output = machines.run(&recipe("operations/grow.md", "throng store grow")).await;
    assert!(output.contains("the store has grown"), "{output}");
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
    leaver.post_form(&format!("/o/{}/erase", leaver.id), "confirmation=leaver").await;
    assert_eq!(leaver.get("").await.status, 404);
    until("the erasure ends", async || machines.count(&format!("organisation = '{}'", leaver.id)).await == 0)
        .await;
}

/// The store has each ticket once, and no other ticket.
async fn audit(machines: &Machines, company: &Tenant<'_>, old_tickets: u64) {
    let ledger = company.ledger.take();
    let mut expected = BTreeMap::from_iter(ledger.iter().map(|entry| (entry.subject.clone(), ("Open", 1))));
    expected.extend((0..old_tickets).map(|number| (format!("old{number}"), (old_status(number), 0))));
    assert_eq!(machines.count("true").await, expected.len() as u64);

    machines.run(&recipe(BACKUPS, "throng store export")).await;
    for line in fs::read_to_string(machines.path("today/states/tickets.jsonl")).unwrap().lines() {
        let ticket = serde_json::from_str::<Value>(line).unwrap()["state"].take();
        let (status, comments) = expected.remove(ticket["request"]["subject"].as_str().unwrap()).expect(line);
        assert_eq!(ticket["organisation"], company.id, "{line}");
        assert_eq!(ticket["status"], status, "{line}");
        assert_eq!(ticket["comments"], comments, "{line}");
    }
    assert_eq!(expected.first_key_value(), None, "{} tickets are lost", expected.len());
    println!("{old_tickets} old and {} new tickets, none lost or doubled", ledger.len());
}
