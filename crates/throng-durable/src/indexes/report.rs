//! The status table and the log lines of indexes (U41).

use std::sync::Arc;

use throng_codec::key;
use throng_runtime::{
    __private::warn_limited,
    status::{Column, Row, StatusTable},
};

use super::readiness::DeclaredIndex;
use crate::{
    format::{IndexId, IndexRecord},
    process::Namespace,
};

static INDEXES: StatusTable<Namespace, 2, 4> = StatusTable::new(
    "durable_index",
    "Indexes",
    ["name", "index"],
    [
        Column::gauge("ready", "1 if queries can use the index, and 0 while it is building."),
        Column::gauge("checked", "Keys that the running or the last repair has checked."),
        Column::gauge("skipped", "Keys whose entries that repair could not compute."),
        Column::gauge("duplicates", "Keys that have the unique value of another key."),
    ],
    Namespace::index_rows,
);

pub(crate) fn register(namespace: &Arc<Namespace>) {
    if !namespace.indexes().declared.is_empty() {
        INDEXES.register(namespace);
    }
}

impl Namespace {
    pub(super) fn report_status(&self, index: &IndexId, record: &IndexRecord) {
        let IndexRecord { is_ready, is_repairing, is_on_all_hosts, checked, .. } = *record;
        tracing::debug!(
            name = &*self.name,
            index = &*index.name,
            is_ready,
            is_repairing,
            is_on_all_hosts,
            checked,
            "the status of an index has changed"
        );
    }

    pub(super) fn report_repaired(&self, index: &IndexId, record: &IndexRecord) {
        let IndexRecord { checked, is_ready, .. } = *record;
        if checked > 0 {
            tracing::info!(name = &*self.name, index = &*index.name, checked, is_ready, "repaired an index");
        }
        if let Some(problem) = problem(record)
            && record.is_on_all_hosts
        {
            warn_limited(&format!("{}.{}", self.name, index.name), "an index is incomplete", &problem);
        }
    }

    fn index_rows(&self) -> Vec<Row<2, 4>> {
        if !self.directory.is_open() {
            return Vec::new();
        }
        let row = |index: &DeclaredIndex| {
            let is_ready = index.is_ready();
            let record = IndexRecord { is_ready, ..index.known.lock().record.clone() };
            let values = [is_ready.into(), record.checked, record.skipped.count, record.duplicates.count];
            let row = Row::new([&self.name, &index.declaration.id.name], values.map(|value| value as f64));
            match problem(&record) {
                Some(problem) => row.warn(problem),
                None => row,
            }
        };
        self.indexes().declared.iter().map(row).collect()
    }
}

fn problem(record: &IndexRecord) -> Option<String> {
    if !record.is_ready {
        return Some(format!("building: {}", record.obstacle()));
    }
    if record.drift.is_some() {
        return Some(
            "outdated: it is repaired once all hosts compute the same entries; finish the deploy".to_owned(),
        );
    }
    // The cause is left out, because it may quote the state.
    let (first, _) = record.skipped.first.first()?;
    let count = record.skipped.count;
    Some(format!(
        "{count} key(s) were skipped, such as {:?}; `throng store reindex` says why",
        key::text(first)
    ))
}
