//! What a file counts of its sources and tables, and the summary that queries get of that.

use std::collections::BTreeSet;

use rusqlite::OptionalExtension;
use serde::{Deserialize, Serialize};

use super::{FileError, MirrorFile};
use crate::cell::Forms;

/// Both lists are by slot.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Counts {
    pub(super) sources: Vec<SourceCount>,
    pub(super) tables: Vec<TableCount>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct SourceCount {
    pub(super) readable: i64,
    pub(super) unreadable: i64,
    /// The slots of the tables into which its function has inserted.
    #[serde(default)]
    pub(super) tables: BTreeSet<usize>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct TableCount {
    pub(super) rows: i64,
    /// The inserts, updates and deletes since its statistics were computed.
    pub(super) changes: i64,
    /// The forms in which this program has stored each column whose type leaves them open.
    #[serde(default)]
    pub(super) forms: Vec<Forms>,
}

#[derive(Default)]
pub(crate) struct Summary {
    pub(crate) rows: u64,
    pub(crate) bytes: u64,
    pub(crate) unreadable: u64,
    /// The cause of one unreadable value.
    pub(crate) problem: Option<String>,
    /// Readers load the statistics only when they connect.
    pub(crate) statistics_version: u64,
    /// For each table and column.
    pub(crate) forms: Vec<Vec<Forms>>,
    pub(super) sources: Vec<SourceSummary>,
}

pub(super) struct SourceSummary {
    pub(super) slot: usize,
    /// Whether most of its values are unreadable.
    pub(super) is_broken: bool,
    /// The indexes of the tables into which its function has inserted.
    pub(super) tables: BTreeSet<usize>,
}

impl Counts {
    /// A new index has no statistics yet.
    pub(super) fn outdate_statistics(&mut self) {
        for table in &mut self.tables {
            table.changes = table.changes.max(table.rows);
        }
    }
}

impl MirrorFile {
    pub(crate) fn summary(&self) -> Result<Summary, FileError> {
        let Counts { sources, tables } = &self.counts;
        let unreadable = sources.iter().map(|count| count.unreadable).sum::<i64>();
        let sql = "SELECT problem FROM throng_values INDEXED BY throng_problems WHERE problem NOT NULL";
        let problem = self.connection.prepare_cached(sql)?.query_row([], |row| row.get(0)).optional()?;
        let summarize = |&slot: &usize| SourceSummary {
            slot,
            is_broken: sources[slot].unreadable > sources[slot].readable,
            tables: (0..self.slots.tables.len())
                .filter(|table| sources[slot].tables.contains(&self.slots.tables[*table]))
                .collect(),
        };
        Ok(Summary {
            rows: tables.iter().map(|count| count.rows.cast_unsigned()).sum(),
            bytes: (self.number("PRAGMA page_count")? * self.number("PRAGMA page_size")?).cast_unsigned()
                + self.place.log_bytes(),
            unreadable: unreadable.cast_unsigned(),
            problem,
            statistics_version: self.upkeep.statistics_version,
            forms: self.slots.tables.iter().map(|slot| tables[*slot].forms.clone()).collect(),
            sources: self.slots.sources.iter().map(summarize).collect(),
        })
    }

    /// A comparison for another program learns them again.
    pub(crate) fn forget_forms(&mut self) {
        for table in &mut self.counts.tables {
            table.forms.clear();
        }
    }
}
