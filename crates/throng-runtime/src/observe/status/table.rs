//! A status table with its sources, and the list of all tables.
//!
//! Tables are statics because some sources, such as breakers, belong to no node. A table has weak references
//! to its sources, so a source needs no process, and no call when it ends.

use std::{
    fmt,
    sync::{Arc, Weak},
};

use super::{Column, ROWS_MAX, Row, RowSnapshot, column::check_names, row};
use crate::{observe::panics, sync::Mutex};

/// The tables that have had a source.
static TABLES: Mutex<Vec<&'static dyn AnyTable>> = Mutex::new(Vec::new());

/// Length below which the list of sources is not searched for dropped ones.
const CLEANUP_MIN: usize = 64;

/// A table with `L` labels and `V` columns of values, whose rows come from sources of type `S`.
///
/// See the [module](super) for an example.
pub struct StatusTable<S, const L: usize, const V: usize> {
    name: &'static str,
    title: &'static str,
    labels: [&'static str; L],
    columns: [Column; V],
    rows: fn(&S) -> Vec<Row<L, V>>,
    sources: Mutex<Sources<S>>,
}

struct Sources<S> {
    list: Vec<Weak<S>>,
    /// At this length, dropped sources are removed, so the list is at most twice as long as there were
    /// sources at a time. It is zero before the first source.
    cleanup_at: usize,
}

/// The contents of a table when it was [read].
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct TableSnapshot {
    /// Its name in metrics: `breaker`.
    pub name: &'static str,
    /// Its heading: `Circuit breakers`.
    pub title: &'static str,
    /// The names of the texts that identify a row.
    pub labels: &'static [&'static str],
    /// Its columns of values.
    pub columns: &'static [Column],
    /// Its rows, in the order in which their sources registered.
    pub rows: Vec<RowSnapshot>,
    /// The number of rows beyond [`ROWS_MAX`].
    pub omitted: usize,
}

/// Reads all tables of the program that have rows, sorted by name.
pub fn read() -> Vec<TableSnapshot> {
    let tables = TABLES.lock().clone();
    let mut tables: Vec<_> = tables.into_iter().map(AnyTable::read).collect();
    tables.retain(|table| !table.rows.is_empty());
    tables.sort_by_key(|table| table.name);
    tables
}

impl<S: Send + Sync + 'static, const L: usize, const V: usize> StatusTable<S, L, V> {
    /// Makes a table. Its `name` becomes part of the names of metrics, and its `title` is a heading.
    ///
    /// `rows` runs in the thread that reads the table, and must not block. If it panics, that is logged, and
    /// the rows of this source are missing.
    ///
    /// # Panics
    ///
    /// If a name is invalid; for a static, that is a compile error. Names have lowercase letters, digits and
    /// `_`, and begin with a letter. Those of labels and columns differ, are not `warning`, and lack the
    /// suffixes of metrics: `_total`, `_bytes`, `_seconds`, `_ratio`.
    pub const fn new(
        name: &'static str,
        title: &'static str,
        labels: [&'static str; L],
        columns: [Column; V],
        rows: fn(&S) -> Vec<Row<L, V>>,
    ) -> Self {
        check_names(name, &labels, &columns);
        let sources = Mutex::new(Sources { list: Vec::new(), cleanup_at: 0 });
        StatusTable { name, title, labels, columns, rows, sources }
    }

    /// Adds a source, until it is dropped. The table does not keep it alive. Register each source once.
    pub fn register(&'static self, source: &Arc<S>) {
        let mut sources = self.sources.lock();
        if sources.cleanup_at == 0 {
            TABLES.lock().push(self);
        }
        if sources.list.len() == sources.cleanup_at {
            sources.list.retain(|source| source.strong_count() > 0);
            sources.cleanup_at = (2 * sources.list.len()).max(CLEANUP_MIN);
        }
        sources.list.push(Arc::downgrade(source));
    }

    /// Returns the sources that exist, in the order in which they registered.
    pub fn sources(&self) -> Vec<Arc<S>> {
        self.sources.lock().list.iter().filter_map(Weak::upgrade).collect()
    }
}

impl<S, const L: usize, const V: usize> fmt::Debug for StatusTable<S, L, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StatusTable").field("name", &self.name).finish_non_exhaustive()
    }
}

trait AnyTable: Sync {
    fn read(&'static self) -> TableSnapshot;
}

impl<S: Send + Sync + 'static, const L: usize, const V: usize> AnyTable for StatusTable<S, L, V> {
    fn read(&'static self) -> TableSnapshot {
        let mut rows = Vec::new();
        for source in self.sources() {
            panics::contain("the source of a status table", || {
                rows.extend((self.rows)(&source).into_iter().map(Row::into_snapshot));
            });
            // This may be the last handle.
            panics::contain("the destructor of a status table's source", || drop(source));
        }
        let mut rows = row::combine(rows, &self.columns);
        let omitted = row::limit(&mut rows, ROWS_MAX);
        let StatusTable { name, title, labels, columns, .. } = self;
        TableSnapshot { name, title, labels, columns, rows, omitted }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn table(name: &'static str, rows: fn(&u32) -> Vec<Row<1, 0>>) -> StatusTable<u32, 1, 0> {
        StatusTable::new(name, "Numbers", ["number"], [], rows)
    }

    fn row(number: &u32) -> Vec<Row<1, 0>> {
        vec![Row::new([number], [])]
    }

    fn labels(name: &str) -> Option<Vec<String>> {
        let table = read().into_iter().find(|table| table.name == name)?;
        Some(table.rows.into_iter().flat_map(|row| row.labels).collect())
    }

    #[test]
    fn a_table_has_the_rows_of_the_sources_that_exist() {
        static TABLE: StatusTable<u32, 1, 0> = table("existing", row);
        let [first, second] = [9, 2].map(Arc::new);
        TABLE.register(&first);
        TABLE.register(&second);
        assert_eq!(labels("existing").unwrap(), ["9", "2"]);
        assert_eq!(read().iter().filter(|table| table.name == "existing").count(), 1);
        drop(first);
        assert_eq!(labels("existing").unwrap(), ["2"]);
    }

    #[test]
    fn dropped_sources_leave_neither_a_table_nor_a_growing_list() {
        static TABLE: StatusTable<u32, 1, 0> = table("dropped", row);
        for number in 0..10_000 {
            TABLE.register(&Arc::new(number));
        }
        assert!(TABLE.sources.lock().list.len() <= CLEANUP_MIN);
        assert_eq!(labels("dropped"), None);
    }

    #[test]
    fn a_source_that_panics_hides_no_other() {
        static TABLE: StatusTable<u32, 1, 0> = table("panicking", |number| row(&(12 / number)));
        let sources = [4, 0, 6].map(Arc::new);
        for source in sources.iter() {
            TABLE.register(source);
        }
        assert_eq!(labels("panicking").unwrap(), ["3", "2"]);
    }

    #[test]
    fn a_source_may_use_its_table_while_it_is_read() {
        static TABLE: StatusTable<u32, 1, 0> = table("reentrant", |number| {
            TABLE.register(&Arc::new(0));
            row(number)
        });
        let source = Arc::new(1);
        TABLE.register(&source);
        assert!(labels("reentrant").unwrap().contains(&"1".to_owned()));
    }
}
