//! Queries whose tables lack the rows of some values.

use std::path::Path;

use serde::{Deserialize, Serialize};
use throng::{durable::Store, mirror::Mirror, prelude::*, readiness};
use throng_test_support::Log;

use super::desk::*;

/// The tickets as an older release knows them: each title is a number.
#[derive(Default, Serialize, Deserialize)]
struct Payment {
    org: String,
    #[serde(deserialize_with = "parse")]
    title: u32,
}

impl GenServer for Payment {
    type Args = u32;

    async fn init(_: u32, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(ctx.load().await?)
    }
}

impl Persist for Payment {
    type State = Payment;

    fn state(&self) -> &Payment {
        self
    }
}

#[server(durable = "desk.payment")]
impl Payment {
    #[call]
    fn amount(&self) -> u32 {
        self.title
    }
}

fn parse<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<u32, D::Error> {
    String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
}

/// Ten payments of 100, of which four get a title that the mirror cannot decode.
async fn during_a_deploy(desk: &mut Desk) {
    let schema = "CREATE TABLE payments (org TEXT TENANT, amount INTEGER); CREATE TABLE notes (body TEXT)";
    let payments = Durable::<Payment>::new("tickets", &desk.store);
    let mirror = Mirror::builder("desk", schema)
        .states(&payments, |_, payment, rows| rows.insert("payments", (&payment.org, payment.title)))
        .items(&desk.tickets, &COMMENTS, |_, _, (_, body), rows| rows.insert("notes", body));
    desk.replace_mirror(mirror).await;
    for id in 0..11 {
        desk.edit(id, if id < 10 { "acme" } else { "other" }, "100").await;
    }
    desk.comment(0, [0], "note").await;
    desk.mirror.catch_up().await.unwrap();
    for id in 0..4 {
        desk.edit(id, "acme", "a hundred").await;
    }
}

#[tokio::test(start_paused = true)]
async fn u91_a_gap_fails_the_queries_of_its_table_and_its_tenant() {
    let mut desk = Desk::with_new_defaults().await;
    during_a_deploy(&mut desk).await;
    let sum = desk.mirror.query::<u32>("SELECT sum(amount) FROM payments", ());
    assert_fails(sum.clone().tenant("acme").all().await, "`payments` lacks the rows of tickets");
    assert_fails(sum.clone().all_tenants().all().await, "allow_gaps");
    assert_eq!(sum.clone().tenant("other").one().await, Ok(100));
    assert_eq!(desk.select::<String>("SELECT body FROM notes", ()).await, ["note"]);
    let partial = sum.clone().tenant("acme").allow_gaps().all().await.unwrap();
    assert_eq!((partial[0], partial.unreadable), (600, 4));

    // Nothing tells the tenant of a value that was never readable.
    desk.edit(20, "acme", "a hundred").await;
    assert_fails(sum.clone().tenant("other").all().await, "tickets 20");
    desk.tickets.erase(&20).await.unwrap();
    for id in 0..4 {
        desk.edit(id, "acme", "100").await;
    }
    assert_eq!(sum.tenant("acme").one().await, Ok(1_000));
}

#[tokio::test(start_paused = true)]
async fn u91_under_earlier_defaults_a_gap_only_warns() {
    let (log, _guard) = Log::capture();
    let mut desk = Desk::in_memory().await;
    during_a_deploy(&mut desk).await;
    let sum = desk.mirror.query::<u32>("SELECT sum(amount) FROM payments", ()).tenant("acme");
    assert_eq!([sum.one().await, sum.one().await], [Ok(600), Ok(600)]);
    assert_eq!(log.lines_with("a gap in the table `payments`").len(), 1, "{}", log.text());
}

#[tokio::test(start_paused = true)]
async fn u91_the_only_value_of_a_source_fails_only_its_tables_and_leaves_the_node_ready() {
    let mut desk = Desk::in_memory().await;
    desk.edit(1, "acme", "first").await;
    desk.comment(1, [0], "text").await;
    let mirror =
        Mirror::builder("desk", "CREATE TABLE tickets (id INTEGER); CREATE TABLE hashes (hash INTEGER)")
            .states(&desk.tickets, |id, _, rows| rows.insert("tickets", id))
            .items(&desk.tickets, &COMMENTS, |_, _, _, rows| rows.insert("hashes", u64::MAX));
    desk.replace_mirror(mirror).await;
    assert_eq!(desk.select::<u32>("SELECT id FROM tickets", ()).await, [1]);
    assert_fails(desk.mirror.query::<u64>("SELECT hash FROM hashes", ()).all().await, "above 2^63");
    assert!(readiness::failing(desk.store.node()).is_empty());
}

#[tokio::test(start_paused = true)]
async fn u85_a_node_whose_function_lacks_a_column_is_not_ready() {
    let mut desk = Desk::start(&Store::in_memory(&Node::new("desk")), Path::new("unused")).await;
    desk.edit(1, "acme", "first").await;
    desk.replace_mirror(definition(&SCHEMA.replace("id INTEGER", "id INTEGER, due DATE"), &desk.tickets))
        .await;
    assert_fails(desk.mirror.query::<u32>("SELECT id FROM tickets", ()).all().await, "a tuple of 4 values");
    assert_eq!(readiness::failing(desk.store.node()), ["mirror desk"]);
}
