//! The state of a table that does not depend on its types, and its status table.

use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
};

use throng_runtime::status::{Column, Row, StatusTable};

use crate::{disk::Writer, error::WriteError, options::TableOptions, usage::Usage};

/// From this share of a limit on, a table has a warning.
const NEARLY_FULL: f64 = 0.9;

static TABLES: StatusTable<TableState, 1, 6> = StatusTable::new(
    "table",
    "Tables",
    ["table"],
    [
        Column::gauge("entries", "Entries in memory."),
        Column::bytes("size", "Encoded size of all keys and values."),
        Column::ratio("full", "Used share of `entries_max` or `bytes_max`, whichever share is higher."),
        Column::gauge("pending", "Changed keys that wait for the disk."),
        Column::counter("refused", "Writes that were refused."),
        Column::counter("expired", "Expired entries that were removed."),
    ],
    TableState::rows,
);

pub(crate) struct TableState {
    pub(crate) name: Arc<str>,
    pub(crate) entries: Usage,
    pub(crate) bytes: Usage,
    pub(crate) refused: AtomicU64,
    pub(crate) expired: AtomicU64,
    pub(crate) is_closed: AtomicBool,
    pub(crate) writer: Option<Writer>,
}

impl TableState {
    pub(crate) fn register(
        name: Arc<str>,
        options: &TableOptions,
        entries: usize,
        bytes: usize,
        writer: Option<Writer>,
    ) -> Arc<Self> {
        let state = Arc::new(Self {
            name,
            entries: Usage::new("entries_max", options.entries_max, entries),
            bytes: Usage::new("bytes_max", options.bytes_max, bytes),
            refused: AtomicU64::new(0),
            expired: AtomicU64::new(0),
            is_closed: AtomicBool::new(false),
            writer,
        });
        TABLES.register(&state);
        state
    }

    /// Refuses further writes, and blocks until the file is closed.
    pub(crate) fn close(&self) -> Result<(), WriteError> {
        self.is_closed.store(true, Relaxed);
        self.writer.as_ref().map_or(Ok(()), Writer::close)
    }

    fn rows(&self) -> Vec<Row<1, 6>> {
        if self.is_closed.load(Relaxed) {
            return Vec::new();
        }
        let fill = self.entries.fill().max(self.bytes.fill());
        let disk = self.writer.as_ref().map(Writer::status);
        let pending = disk.as_ref().map_or(f64::NAN, |(pending, _)| *pending as f64);
        let [refused, expired] = [&self.refused, &self.expired].map(|count| count.load(Relaxed) as f64);
        let row = Row::new(
            [&self.name],
            [self.entries.used() as f64, self.bytes.used() as f64, fill, pending, refused, expired],
        );
        vec![match disk {
            Some((_, Some(failure))) => row.warn(failure),
            _ if fill >= NEARLY_FULL => row.warn("nearly full"),
            _ => row,
        }]
    }
}
