//! The help desk on real programs, and the steps that these tests share.

mod first_year;
mod machines;
mod released;
mod tenant;

use std::{collections::BTreeMap, fs, ops::Range};

use serde_json::Value;

use self::machines::{Machines, recipe, until};
use self::tenant::Tenant;
use crate::CSV_HEADER;

const BACKUPS: &str = "operations/backups.md";
/// An imported ticket is open if its number is a multiple of this.
const OPEN_EVERY: u64 = 50;
const OLD_ASSIGNEE: &str = "archive@example.com";

/// Uploads a file with these old tickets. A job then reads the stored file.
async fn begin_import(tenant: &Tenant<'_>, numbers: Range<u64>) {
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
        .post("/api/import", "import", &format!("{CSV_HEADER}{}", String::from_iter(numbers.map(row))))
        .await;
}

async fn finish_import(tenant: &Tenant<'_>, count: u64) {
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

/// Starts further nodes, and gives them a share of the store.
async fn grow(machines: &Machines, nodes: Range<usize>, release: &str) {
    machines.start_all(nodes, release).await;
    let output = machines.run(&recipe("operations/grow.md", "throng store grow")).await;
    assert!(output.contains("the store has grown"), "{output}");
}

/// The store has each ticket once, and no other ticket.
async fn audit(machines: &Machines, company: &Tenant<'_>, old_tickets: u64) {
    let ledger = company.ledger.borrow().clone();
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
    fs::remove_dir_all(machines.path("today")).unwrap();
    assert_eq!(expected.first_key_value(), None, "{} tickets are lost", expected.len());
    println!("{old_tickets} old and {} new tickets, none lost or doubled", ledger.len());
}
