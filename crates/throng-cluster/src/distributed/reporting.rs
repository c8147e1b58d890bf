//! Reports what a namespace does: to telemetry, to the log, and to tools.

use std::{fmt::Display, sync::Arc, time::Duration};

use throng_runtime::{
    Distribution, MovingProcess, NodeProcesses,
    telemetry::events::{DISTRIBUTED_CHANGED, DISTRIBUTED_COUNTED},
};
use tokio::time::Instant;

use super::{
    key::Key,
    namespace::Namespace,
    resolved_conflicts::LISTED_MAX,
    table::{Holder, Phase, Table},
};

/// A partition can cause the same warning for each key.
const WARNING_PERIOD: Duration = Duration::from_secs(10);

/// What happened to a process of this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ProcessChange {
    Started,
    Restarted,
    Relocated,
    Moved,
    Merged,
    Dropped,
    Passivated,
}

impl ProcessChange {
    fn tag(self) -> &'static str {
        match self {
            ProcessChange::Started => "started",
            ProcessChange::Restarted => "restarted",
            ProcessChange::Relocated => "relocated",
            ProcessChange::Moved => "moved",
            ProcessChange::Merged => "merged",
            ProcessChange::Dropped => "dropped",
            ProcessChange::Passivated => "passivated",
        }
    }
}

impl Namespace {
    pub(super) fn report(&self, key: &Key, change: ProcessChange) {
        tracing::debug!(
            name = &*self.name,
            key = key.text(),
            change = change.tag(),
            "a distributed process has changed"
        );
        DISTRIBUTED_CHANGED.emit([], [&self.name, key, &change.tag()]);
    }

    pub(super) fn report_counts(&self) {
        if DISTRIBUTED_COUNTED.is_heard() {
            let state = self.state.read();
            let counts = [state.own_keys.len(), moving(&state.table).count()];
            drop(state);
            DISTRIBUTED_COUNTED.emit(counts.map(|count| count as f64), [&self.name]);
        }
    }

    /// Logs a warning, or at the level `debug` if there has just been one.
    pub(super) fn warn(&self, key: &Key, cause: &dyn Display, message: &str) {
        let is_due = {
            let mut warned_at = self.warned_at.lock();
            warned_at.take_if(|at| at.elapsed() >= WARNING_PERIOD);
            let is_due = warned_at.is_none();
            warned_at.get_or_insert_with(Instant::now);
            is_due
        };
        let (name, key, cause) = (&*self.name, key.text(), cause.to_string());
        if is_due {
            tracing::warn!(name, key, cause, "{message}");
        } else {
            tracing::debug!(name, key, cause, "{message}");
        }
    }

    /// Shows the namespace on the dashboard and in `throng distributed`, while its registry runs.
    pub(super) fn list_for_tools(self: &Arc<Self>) {
        let namespace = Arc::downgrade(self);
        self.runtime().list_distribution_with(&self.wire_name, move || {
            namespace
                .upgrade()
                .filter(|namespace| namespace.registry().is_some())
                .map(|namespace| namespace.describe())
        });
    }

    fn describe(&self) -> Distribution {
        let state = self.state.read();
        let mut distribution = Distribution::default();
        distribution.name = self.name.to_string();
        let members = state.table.members();
        distribution.nodes = members
            .map(|member| NodeProcesses { node: member.node.to_string(), processes: member.processes })
            .collect();
        let listed = moving(&state.table).take(LISTED_MAX);
        distribution.moving = listed
            .map(|(key, holder)| MovingProcess { key: key.to_string(), from: holder.node.to_string() })
            .collect();
        distribution.moving_count = moving(&state.table).count();
        distribution.relocating_count = state.table.orphans().len();
        distribution.merged = state.merges.latest.iter().cloned().collect();
        distribution.merged_count = state.merges.count;
        distribution
    }
}

/// The processes that hand their state to another node.
fn moving(table: &Table) -> impl Iterator<Item = (&Key, &Holder)> {
    let holders =
        table.unsettled().iter().flat_map(|key| table.holders(key).iter().map(move |holder| (key, holder)));
    holders.filter(|(_, holder)| matches!(holder.entry.phase, Phase::Moving | Phase::Losing))
}
