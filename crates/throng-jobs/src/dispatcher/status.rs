//! The status table of queues (H31). Only a queue's dispatcher has its row, so sums over nodes are right.

use std::sync::Arc;

use parking_lot::Mutex;
use throng_durable::StoreError;
use throng_runtime::status::{Column, Row, StatusTable};

use super::{Dispatcher, round::Round};
use crate::{JobState, format::Key, queue_status::QueueStatus};

static QUEUES: StatusTable<QueueRow, 1, 11> = StatusTable::new(
    "job_queue",
    "Job queues",
    ["queue"],
    [
        Column::gauge("scheduled", "Jobs that wait for a delay or a backoff."),
        Column::gauge("ready", "Jobs that wait for the queue's limits."),
        Column::gauge("running", "Jobs that are assigned to a worker."),
        Column::gauge("suspended", "Workflows that wait for a time, a signal or a child."),
        Column::gauge("blocked", "Jobs that no live worker can run."),
        Column::gauge("compensating", "Workflows that wait for their compensations."),
        Column::gauge("succeeded", "Stored jobs that have succeeded."),
        Column::gauge("failed", "Stored jobs that have failed."),
        Column::gauge("cancelled", "Stored jobs that were cancelled."),
        Column::gauge("halted", "Failed compensations, which wait for an operator."),
        Column::seconds("longest_wait", "How long the oldest ready job has been due."),
    ],
    QueueRow::rows,
);

pub(super) struct QueueRow(Mutex<Option<QueueStatus>>);

impl QueueRow {
    pub(super) fn register() -> Arc<QueueRow> {
        let row = Arc::new(QueueRow(Mutex::default()));
        QUEUES.register(&row);
        row
    }

    pub(super) async fn update(&self, dispatcher: &mut Dispatcher, round: &Round) -> Result<(), StoreError> {
        let Dispatcher { queue, index, record, members, .. } = dispatcher;
        let oldest = index.first_time(&Key::state(queue, JobState::Ready).0).await?;
        let mut status = QueueStatus::new(queue, record, members);
        status.is_paused = round.is_paused;
        status.longest_wait = oldest.map(|due| round.now.since(due));
        *self.0.lock() = Some(status);
        Ok(())
    }

    fn rows(&self) -> Vec<Row<1, 11>> {
        let Some(status) = &*self.0.lock() else { return Vec::new() };
        let mut values = Vec::from_iter(JobState::ALL.iter().map(|state| status.count(*state) as f64));
        values.extend([status.halted as f64, status.longest_wait.unwrap_or_default().as_secs_f64()]);
        let row = Row::new([&status.name], values.try_into().expect("each column has a value"));
        vec![match status.warning() {
            Some(warning) => row.warn(warning),
            None => row,
        }]
    }
}
