//! Compares the index entries of a backup with those that a program computes, in constant memory (U54).

use std::collections::{BTreeMap, BTreeSet};

use super::{DataReport, types::ProcessTypes};
use crate::format::{EntryId, IndexId, IndexRecord};

#[derive(Default)]
pub(super) struct EntryComparison {
    /// By `Durable` and index. Each stored entry cancels the equal computed entry.
    differences: BTreeMap<(String, IndexId), u64>,
    /// The indexes that need no repair by their stored status.
    settled: BTreeSet<(String, IndexId)>,
    /// The `Durable`s with a state whose entries are unknown.
    pub(super) incomplete: BTreeSet<String>,
}

impl EntryComparison {
    /// Adds the stored or the computed entries of a key.
    pub(super) fn add(
        &mut self,
        name: &str,
        types: &ProcessTypes,
        key: &str,
        entries: &BTreeMap<EntryId, u64>,
    ) {
        for index in &types.indexes {
            *self.differences.entry((name.to_owned(), index.id.clone())).or_default() ^=
                index.id.digest(key, entries);
        }
    }

    pub(super) fn add_status(
        &mut self,
        name: &str,
        types: &ProcessTypes,
        index: IndexId,
        record: &IndexRecord,
    ) {
        if record.is_settled(types.version) {
            self.settled.insert((name.to_owned(), index));
        }
    }

    pub(super) fn finish(self, report: &mut DataReport) {
        for place @ (name, index) in &self.settled {
            if !self.incomplete.contains(name)
                && self.differences.get(place).is_some_and(|digest| *digest != 0)
            {
                let cause =
                    "its function computes other entries than are stored; raise its version".to_owned();
                report.add(name, &format!("index `{}`", index.name), || index.name.to_string(), Err(cause));
            }
        }
    }
}
