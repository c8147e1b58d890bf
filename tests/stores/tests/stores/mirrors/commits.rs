//! A query sees each commit of a process whole.

use std::{cell::Cell, time::Duration};

use futures_util::future::join_all;
use throng::{
    durable::{Backend, MemoryBackend, Store},
    mirror::{__private::StartedMirror, Mirror, MirrorBuilder},
    prelude::*,
};
use throng_test_support::{
    HANG, Log,
    backend::{AnswerFuture, Hooks, Request, TestBackend},
};
use tokio::time::sleep;

use super::desk::*;
use crate::site::{Kind, Site};

const AUDIT: &str = "SELECT (SELECT sum(balance) FROM accounts), (SELECT count(*) FROM movements)";

on_back_ends!([folder, one_voter, postgres, memory_shards]: u115_an_audit_finds_each_balance_equal_to_its_movements);

/// A back end whose reads take longer than its commits.
#[derive(Debug, Default)]
struct Distant(MemoryBackend);

impl Hooks for Distant {
    fn inner(&self) -> &dyn Backend {
        &self.0
    }

    fn around<'a>(&'a self, request: Request<'a>, answer: AnswerFuture<'a>) -> AnswerFuture<'a> {
        Box::pin(async move {
            sleep(Duration::from_millis(if request == Request::Commit { 1 } else { 2 })).await;
            answer.await
        })
    }
}

fn ledger(tickets: &Durable<Ticket>) -> MirrorBuilder {
    Mirror::builder(
        "desk",
        "CREATE TABLE accounts (balance INTEGER); CREATE TABLE movements (number INTEGER)",
    )
    .states(tickets, |_, ticket, rows| rows.insert("accounts", ticket.title.len()))
    .items(tickets, &COMMENTS, |_, number, _, rows| rows.insert("movements", number))
}

/// Two writers keep each of two keys busy while `audits` runs. It gets the number of answered calls.
async fn while_busy(desk: &Desk, audits: impl AsyncFnOnce(&Cell<u32>)) {
    let answered = Cell::new(0);
    let write = async |id: u32| loop {
        desk.tickets.via(id % 2).book().timeout(HANG).await.unwrap();
        answered.set(answered.get() + 1);
        tokio::task::yield_now().await;
    };
    tokio::select! {
        () = audits(&answered) => {}
        _ = join_all((0..4).map(write)) => {}
    }
}

async fn audit(desk: &Desk, answered: &Cell<u32>) {
    let before = answered.get();
    let (balance, movements) = desk.select::<(Option<u32>, u32)>(AUDIT, ()).await[0];
    assert_eq!(balance.unwrap_or(0), movements);
    assert!(movements >= before);
}

async fn u115_an_audit_finds_each_balance_equal_to_its_movements(kind: Kind) {
    let site = Site::new(kind).await;
    let mut desk = Desk::start(&site.stores[0], &site.folder.join("mirrors")).await;
    desk.replace_mirror(ledger(&desk.tickets)).await;
    while_busy(&desk, async |answered| {
        while answered.get() < 200 * crate::scale() {
            audit(&desk, answered).await;
        }
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn u115_a_key_that_commits_faster_than_it_is_read_starves_no_query_and_stays_whole_in_a_comparison() {
    let (log, _guard) = Log::capture();
    let store = Store::new(&Node::new("desk"), TestBackend::new(Distant::default()));
    let mut desk = Desk::start(&store, "unused".as_ref()).await;
    desk.replace_mirror(ledger(&desk.tickets)).await;
    let compared = StartedMirror::find(&store, None).unwrap();
    while_busy(&desk, async |answered| {
        let fresh = async {
            for _ in 0..3 {
                audit(&desk, answered).await;
                compared.compare(drop).await.unwrap();
            }
        };
        let stale = async {
            loop {
                let rows =
                    desk.mirror.query::<(Option<u32>, u32)>(AUDIT, ()).allow_stale().all().await.unwrap();
                assert_eq!(rows[0].0.unwrap_or(0), rows[0].1);
                sleep(Duration::from_millis(5)).await;
            }
        };
        tokio::select! { () = fresh => {}, () = stale => {} }
        assert!(answered.get() > 50, "the keys go on between their pauses");
    })
    .await;
    assert!(log.lines_with("WARN").is_empty(), "{}", log.text());
}
