//! The status tables and events. Each test has a name of its own, because both belong to the whole program.

use std::sync::Arc;

use parking_lot::Mutex;
use throng::{
    status::{self, RowSnapshot},
    telemetry::{self, events},
};
use throng_test::advance;

use crate::{
    MINUTE, SECOND,
    account::{Bank, DurableAccountClient, Step::*, post, schedule},
    disk::Fault,
    settle,
};

fn rows(table: &str, label: &str) -> Vec<RowSnapshot> {
    let rows = status::read().into_iter().filter(|found| found.name == table).flat_map(|table| table.rows);
    rows.filter(|row| row.labels[0] == label).collect()
}

pub(crate) fn value(table: &str, label: &str, column: &str) -> f64 {
    let columns = status::read().into_iter().find(|found| found.name == table).unwrap().columns;
    rows(table, label)[0].values[columns.iter().position(|found| found.name == column).unwrap()].unwrap()
}

#[tokio::test(start_paused = true)]
async fn u17_a_failing_message_is_shown_until_it_succeeds_also_after_a_restart() {
    let bank = Bank::with(|site| site.name = "failing").await;
    *bank.site.world.is_broken.lock() = true;
    bank.run([post("bob", [PanicIfBroken])]).await;
    advance(4 * SECOND).await;
    let bank = bank.restart().await;
    settle().await;
    let [row] = &rows("durable_message", "failing")[..] else { panic!("not one row") };
    assert_eq!((&*row.labels[1], &*row.labels[2], row.values[0]), ("bob", "bank.account.perform", Some(3.0)));
    assert!(row.warning.as_ref().unwrap().contains("on purpose"));
    assert_eq!(value("durable", "failing", "failing"), 1.0);
    *bank.site.world.is_broken.lock() = false;
    advance(10 * SECOND).await;
    assert!(rows("durable_message", "failing").is_empty() && rows("durable", "failing")[0].warning.is_none());
}

#[tokio::test(start_paused = true)]
async fn u17_an_overdue_timer_is_shown() {
    let bank = Bank::with(|site| site.name = "overdue").await;
    bank.run([schedule("t", SECOND, [Sleep(3 * MINUTE)])]).await;
    advance(2 * MINUTE + 2 * SECOND).await;
    assert!(value("durable", "overdue", "overdue") >= 60.0);
    assert_eq!(
        rows("durable", "overdue")[0].warning.as_deref(),
        Some("messages are overdue: see `throng store waiting`")
    );
    advance(MINUTE).await;
    assert_eq!(
        [value("durable", "overdue", "overdue"), value("durable", "overdue", "delivered")],
        [0.0, 1.0]
    );
}

#[tokio::test(start_paused = true)]
async fn u15_commits_conflicts_retries_and_lost_casts_are_counted_and_reported() {
    let bank = Bank::with(|site| site.name = "counted").await;
    let (other, seen) = (bank.site.start().await, Arc::new(Mutex::new(Vec::new())));
    let noted = seen.clone();
    telemetry::attach("counted", &[&events::DURABLE_CHANGED, &events::DURABLE_LOST], move |event| {
        if event.text("name", 20).as_deref() == Some("counted") {
            noted.lock().push(event.text("change", 20).unwrap_or_else(|| event.event().to_string()));
        }
    })
    .unwrap();
    bank.alice().deposit(1).await.unwrap();
    other.alice().deposit(1).await.unwrap();
    other.node.finish().await;
    drop((other.store, other.accounts));
    bank.alice().deposit(1).await.unwrap();
    bank.disk().fail_next(Fault::Refused);
    bank.alice().perform(vec![Add(1)]).unwrap();
    settle().await;
    assert_eq!(*seen.lock(), ["loaded", "loaded", "conflict", "loaded", "throng.durable.lost", "failed"]);
    assert_eq!(["retries", "lost"].map(|column| value("durable", "counted", column)), [1.0, 1.0]);
    let store = bank.store.location();
    assert_eq!(
        ["commits", "conflicts", "failures"].map(|column| value("store", store, column)),
        [2.0, 1.0, 1.0]
    );
    assert!(rows("store", store)[0].warning.as_ref().unwrap().contains("no space left"));
}
