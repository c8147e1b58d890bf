//! Reports a projector on each node: its status table, its readiness check, its logs and its events.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use parking_lot::Mutex;
use throng_runtime::{
    __private::warn_limited,
    Ctx, Exit, GenServer, Init,
    readiness::ReadinessCheck,
    status::{Column, Row, StatusTable},
    telemetry::events::PROJECTION_STOPPED,
};
use tokio::time::{Instant, sleep};

use super::{
    Projection,
    control::{Progress, ProjectionStatus},
    error::ProjectionError,
    stop::ProjectionStop,
};
use crate::{
    event_log::{POLL_INTERVAL, Partition},
    format::Layout,
};

/// A projector that is behind and has not advanced for this time has a warning.
const STALL_WARNING: Duration = Duration::from_secs(10);
/// The status of a sharded kind has a position for each slot, so a ready node reads it less often.
const SLOTS_STATUS_INTERVAL: Duration = Duration::from_secs(10);

pub(super) static PROJECTION_STATUS: StatusTable<Projection, 1, 4> = StatusTable::new(
    "projection",
    "Projections and event handlers",
    ["name"],
    [
        Column::gauge("position", "The position up to which the events have taken effect."),
        Column::gauge("behind", "Events in the store after that position, of all aggregate kinds."),
        Column::gauge("stopped", "1 if the projector has stopped and needs an operator."),
        Column::gauge("skipped", "Events skipped since the projector's first start or last rebuild."),
    ],
    Projection::rows,
);

#[derive(Default)]
pub(super) struct Observations {
    /// Whether the node's readiness depends on the projector.
    pub(super) is_required: AtomicBool,
    /// The last status, and when the projector was last seen to advance or to have nothing to do.
    latest: Mutex<Option<(ProjectionStatus, Instant)>>,
    /// Why the runners on this node cannot continue.
    obstacles: Mutex<BTreeMap<Partition, (String, Instant)>>,
}

/// Its linked process keeps reading the status.
pub(super) struct Monitor(Arc<Projection>);

impl GenServer for Monitor {
    type Args = Arc<Projection>;

    async fn init(projection: Arc<Projection>, ctx: &mut Ctx<Self>) -> Init<Self> {
        let Projection { name, model, observations, .. } = &*projection;
        if let Some(defect) = model.defect() {
            return Err(Exit::other(format!("the projector {name:?} cannot start: {defect}")).into());
        }
        let is_required = observations.is_required.load(Relaxed);
        let check = is_required.then(|| ReadinessCheck::new(ctx.node(), format!("projector {name}")));
        let watched = projection.clone();
        ctx.spawn_link(async move |ctx| {
            ctx.set_label(format!("{} status", watched.name));
            watched.watch(check).await;
        });
        Ok(Monitor(projection))
    }
}

impl Drop for Monitor {
    fn drop(&mut self) {
        *self.0.observations.latest.lock() = None;
    }
}

impl Projection {
    pub(super) fn report_obstacle(&self, partition: Partition, cause: Option<String>) {
        let Some(cause) = cause else {
            self.observations.obstacles.lock().remove(&partition);
            return;
        };
        warn_limited(&self.name, "a projector cannot make progress; retrying", &cause);
        self.observations.obstacles.lock().insert(partition, (cause, Instant::now()));
    }

    pub(super) fn report_retry(&self, reason: &str) {
        warn_limited(&self.name, "a projector failed; retrying", &reason);
    }

    pub(super) fn report_lost_position(&self) {
        warn_limited(
            &self.name,
            "rebuilding a projection from the first event",
            &"the saved position is missing from the projection's database",
        );
    }

    pub(super) fn report_new_table(&self) {
        let tables = self.model.table_names().join(", ");
        warn_limited(&self.name, "a projection has a new shared table; rebuilding it", &tables);
    }

    pub(super) fn report_unwritten_tables(&self, tables: &[String]) {
        warn_limited(
            &self.name,
            "a shared table of a projection has never been written to; if it is new, run `throng store rebuild`",
            &tables.join(", "),
        );
    }

    pub(super) fn report_stop(&self, stop: ProjectionStop) {
        PROJECTION_STOPPED.emit([], [&self.name, &stop.reason]);
        let error = ProjectionError::Stopped { name: self.name.clone(), stop };
        warn_limited(
            &self.name,
            "a projector has stopped; it processes no events until the cause is removed",
            &error,
        );
    }

    /// The last failure of a runner on this node. An old failure is that of a runner that has ended.
    pub(super) fn obstacle(&self) -> Option<String> {
        let obstacles = self.observations.obstacles.lock();
        obstacles
            .values()
            .find(|(_, seen)| seen.elapsed() < 3 * STALL_WARNING)
            .map(|(cause, _)| cause.clone())
    }

    /// The store reports its own failures, and the last status stays meanwhile.
    async fn watch(&self, check: Option<ReadinessCheck>) {
        let mut heads_at_start = None;
        let mut is_confirmed = check.is_none();
        loop {
            let mut pause = POLL_INTERVAL;
            if let Ok(Progress { status, positions, heads }) = self.progress().await {
                let is_filled =
                    heads_at_start.get_or_insert(heads).iter().all(|(feed, head)| positions[feed] >= *head);
                let is_current = is_filled || status.behind == 0;
                is_confirmed = is_confirmed || is_current && self.includes(&positions).await == Ok(true);
                let is_ready = status.stop.is_none() && is_current && is_confirmed;
                if let Some(check) = &check {
                    check.set_ready(is_ready);
                }
                if self.layout == Layout::Slots && (is_ready || check.is_none()) {
                    pause = SLOTS_STATUS_INTERVAL;
                }
                let latest = &mut *self.observations.latest.lock();
                let stalled =
                    latest.take().filter(|(last, _)| last.position == status.position && status.behind > 0);
                *latest = Some((status, stalled.map_or_else(Instant::now, |(_, since)| since)));
            }
            sleep(pause).await;
        }
    }

    fn rows(&self) -> Vec<Row<1, 4>> {
        let Some((status, advanced)) = self.observations.latest.lock().clone() else { return Vec::new() };
        let ProjectionStatus { name, position, behind, skipped, stop, .. } = status;
        let row =
            Row::new([&name], [position, behind, stop.is_some().into(), skipped].map(|value| value as f64));
        vec![match (stop, self.obstacle()) {
            (Some(_), _) => row.warn("stopped: run `throng store projections`"),
            (None, Some(_)) => row.warn("retrying: see the log"),
            (None, None) if behind > 0 && advanced.elapsed() >= STALL_WARNING => row.warn("stalled"),
            (None, None) => row,
        }]
    }
}
