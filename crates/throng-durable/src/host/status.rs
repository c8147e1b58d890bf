//! The status tables of durable processes.

use std::{sync::atomic::Ordering::Relaxed, time::Duration};

use throng_codec::key::text;
use throng_runtime::status::{Column, Row, StatusTable};

use crate::{
    format::{MessageKey, MessageRecord},
    process::{Namespace, Statistics},
};

/// From this delay of a due message on, its `Durable` has a warning.
const OVERDUE_WARNING: Duration = Duration::from_secs(10);

pub(super) static DURABLES: StatusTable<Namespace, 1, 8> = StatusTable::new(
    "durable",
    "Durable processes",
    ["name"],
    [
        Column::gauge("processes", "Processes that run on this node."),
        Column::counter("retries", "Calls that were retried because their process exited before replying."),
        Column::counter("lost", "Casts and other messages without a reply whose changes may be lost."),
        Column::counter("delivered", "Timers and posted messages that were handled."),
        Column::seconds("overdue", "How long the oldest timer or posted message has been due."),
        Column::gauge("failing", "Timers and posted messages whose handlers have failed, up to 100."),
        Column::counter("incompatible", "Messages and replies that do not match this program's types."),
        Column::counter("evicted", "Processes that were passivated early to keep the memory budget."),
    ],
    Namespace::rows,
);

pub(super) static FAILING_MESSAGES: StatusTable<Namespace, 4, 1> = StatusTable::new(
    "durable_message",
    "Failing durable messages",
    ["name", "key", "message", "id"],
    [Column::gauge("attempts", "Deliveries that have failed.")],
    Namespace::failing_rows,
);

impl Namespace {
    fn rows(&self) -> Vec<Row<1, 8>> {
        if !self.directory.is_open() {
            return Vec::new();
        }
        let Statistics { retries, lost, delivered, incompatible, evicted, overdue, failing } =
            &self.statistics;
        let [retries, lost, delivered, incompatible, evicted] =
            [retries, lost, delivered, incompatible, evicted].map(|count| count.load(Relaxed) as f64);
        let overdue = *overdue.lock();
        let failing = failing.lock().len();
        let processes = self.directory.len();
        let values = [
            processes as f64,
            retries,
            lost,
            delivered,
            overdue.as_secs_f64(),
            failing as f64,
            incompatible,
            evicted,
        ];
        let row = Row::new([&self.name], values);
        if let Some(problem) = self.clock_problem().or_else(|| self.registration().obstacle.lock().clone()) {
            return vec![row.warn(problem)];
        }
        vec![match () {
            () if failing > 0 => row.warn("messages are failing"),
            () if overdue >= OVERDUE_WARNING => row.warn("messages are overdue: see `throng store waiting`"),
            () => row,
        }]
    }

    fn failing_rows(&self) -> Vec<Row<4, 1>> {
        if !self.directory.is_open() {
            return Vec::new();
        }
        let row = |(MessageKey { key, id, .. }, record): &(MessageKey, MessageRecord)| {
            let (attempts, reason) = record.failure.clone().unwrap_or_default();
            Row::new([&self.name, &text(key), &record.name, id], [attempts.into()]).warn(reason)
        };
        self.statistics.failing.lock().iter().map(row).collect()
    }
}
