//! Replaces the rows of states and items, within one transaction (U83). Equal rows stay.

use std::{collections::BTreeSet, mem, ops::Bound};

use rusqlite::{Connection, ErrorCode, params_from_iter};
use throng_durable::__private::{FollowedRange, FollowedValue};
use throng_runtime::__private::warn_limited;
use xxhash_rust::xxh3::xxh3_64;

use super::{Counts, FileError};
use crate::{builder::Definition, rows::Row, value::to_sql};

const KNOWN: &str =
    "SELECT key, hash, rows, problem FROM throng_values WHERE source = ? AND key >= ? AND key < ?
    ORDER BY key LIMIT 1000";
const OBSOLETE_ROWS_MAX: usize = 100_000;

pub(super) struct Update<'a> {
    definition: &'a Definition,
    connection: &'a Connection,
    counts: &'a mut Counts,
    /// They are deleted together and in order, because FTS5 writes a segment whenever the rowids descend.
    obsolete: Vec<RowId>,
    pub(super) changed_tables: Vec<bool>,
    pub(super) differing_source: Option<usize>,
}

/// What the file has of one state or item.
#[derive(Default, PartialEq)]
struct Known {
    hash: i64,
    rows: BTreeSet<RowId>,
    problem: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct RowId {
    table: usize,
    hash: u64,
    rowid: i64,
}

impl<'a> Update<'a> {
    pub(super) fn new(
        definition: &'a Definition,
        connection: &'a Connection,
        counts: &'a mut Counts,
    ) -> Update<'a> {
        let changed_tables = vec![false; counts.tables.len()];
        Update {
            definition,
            connection,
            counts,
            obsolete: Vec::new(),
            changed_tables,
            differing_source: None,
        }
    }

    /// Merges the values with what the file has in their range.
    pub(super) fn replace_range(&mut self, source: usize, range: &FollowedRange) -> Result<(), FileError> {
        let mut values = range.values.iter().peekable();
        let (mut start, end) = half_open(range);
        while start < end {
            let page = self.read_known(source, &start, &end)?;
            start = page.last().map_or_else(|| end.clone(), |(key, _)| successor(key));
            for (key, known) in page {
                while let Some(new) = values.next_if(|value| value.key < key) {
                    self.replace(source, new, None)?;
                }
                match values.next_if(|value| value.key == key) {
                    Some(value) => self.replace(source, value, Some(known))?,
                    None => self.remove(source, &key, known)?,
                }
            }
            if self.obsolete.len() > OBSOLETE_ROWS_MAX {
                self.delete_obsolete_rows()?;
            }
        }
        for new in values {
            self.replace(source, new, None)?;
        }
        Ok(())
    }

    pub(super) fn delete_obsolete_rows(&mut self) -> Result<(), FileError> {
        self.obsolete.sort_unstable_by_key(|row| (row.table, row.rowid));
        for RowId { table, rowid, .. } in mem::take(&mut self.obsolete) {
            let missing = || FileError::Damaged("a row is missing".to_owned());
            let sql = &self.definition.schema.tables.get(table).ok_or_else(missing)?.delete;
            if self.connection.prepare_cached(sql)?.execute([rowid])? != 1 {
                return Err(missing());
            }
            self.count_row(table, -1);
        }
        Ok(())
    }

    fn read_known(&self, source: usize, start: &[u8], end: &[u8]) -> rusqlite::Result<Vec<(Vec<u8>, Known)>> {
        let read = |row: &rusqlite::Row<'_>| {
            let rows = RowId::decode_all(row.get_ref(2)?.as_blob()?);
            Ok((row.get(0)?, Known { hash: row.get(1)?, rows, problem: row.get(3)? }))
        };
        self.connection.prepare_cached(KNOWN)?.query_map((source as i64, start, end), read)?.collect()
    }

    fn replace(
        &mut self,
        source: usize,
        value: &FollowedValue,
        before: Option<Known>,
    ) -> Result<(), FileError> {
        let Definition { name, schema, sources, .. } = self.definition;
        let mut unused = before.as_ref().map(|known| known.rows.clone()).unwrap_or_default();
        let mut after = Known { hash: xxh3_64(value.bytes()).cast_signed(), ..Known::default() };
        let refusal = match sources[source].rows(schema, value) {
            Ok(rows) => self.keep_or_insert(&rows, &mut unused, &mut after.rows)?,
            Err(cause) => Some(cause),
        };
        if let Some(cause) = refusal {
            unused.append(&mut after.rows);
            let problem = format!("{} {}: {cause:.500}", sources[source].followed, value.owner());
            warn_limited(name, "a state or an item has no rows in the mirror", &problem);
            after.problem = Some(problem);
        }
        self.obsolete.extend(unused);
        match before {
            Some(before) if before == after => return Ok(()),
            Some(before) => {
                if before.hash == after.hash && before.rows != after.rows {
                    self.differing_source = Some(source);
                }
                self.count_value(source, &before, -1);
            }
            None => {}
        }
        self.count_value(source, &after, 1);
        let mut save = self.connection.prepare_cached("REPLACE INTO throng_values VALUES (?, ?, ?, ?, ?)")?;
        save.execute((source as i64, &value.key, after.hash, RowId::encode_all(&after.rows), after.problem))?;
        Ok(())
    }

    /// Returns why a table has refused a row.
    fn keep_or_insert(
        &mut self,
        rows: &[Row],
        unused: &mut BTreeSet<RowId>,
        used: &mut BTreeSet<RowId>,
    ) -> Result<Option<String>, FileError> {
        for row in rows {
            let lowest = RowId { table: row.table, hash: row.hash(), rowid: i64::MIN };
            if let Some(&equal) = unused.range(lowest..=RowId { rowid: i64::MAX, ..lowest }).next() {
                unused.remove(&equal);
                used.insert(equal);
                continue;
            }
            let mut insert =
                self.connection.prepare_cached(&self.definition.schema.tables[row.table].insert)?;
            match insert.insert(params_from_iter(row.cells.iter().map(to_sql))) {
                Ok(rowid) => used.insert(RowId { rowid, ..lowest }),
                Err(error) if is_refusal(&error) && !self.connection.is_autocommit() => {
                    return Ok(Some(error.to_string()));
                }
                Err(error) => return Err(error.into()),
            };
            self.count_row(row.table, 1);
        }
        Ok(None)
    }

    fn remove(&mut self, source: usize, key: &[u8], known: Known) -> Result<(), FileError> {
        self.connection
            .prepare_cached("DELETE FROM throng_values WHERE source = ? AND key = ?")?
            .execute((source as i64, key))?;
        self.count_value(source, &known, -1);
        self.obsolete.extend(known.rows);
        Ok(())
    }

    fn count_row(&mut self, table: usize, step: i64) {
        self.counts.tables[table].rows += step;
        self.counts.tables[table].changes += 1;
        self.changed_tables[table] = true;
    }

    fn count_value(&mut self, source: usize, known: &Known, step: i64) {
        if known.problem.is_some() {
            self.counts.sources[source].unreadable += step;
            // The results of all watches have that count.
            self.changed_tables.fill(true);
        } else {
            self.counts.sources[source].readable += step;
        }
    }
}

impl RowId {
    fn encode_all(rows: &BTreeSet<RowId>) -> Vec<u8> {
        rows.iter()
            .flat_map(|row| [row.table as u64, row.hash, row.rowid.cast_unsigned()])
            .flat_map(u64::to_le_bytes)
            .collect()
    }

    fn decode_all(bytes: &[u8]) -> BTreeSet<RowId> {
        let rows = bytes.as_chunks::<8>().0.as_chunks::<3>().0.iter().map(|row| row.map(u64::from_le_bytes));
        rows.map(|[table, hash, rowid]| RowId { table: table as usize, hash, rowid: rowid.cast_signed() })
            .collect()
    }
}

/// A constraint, or an expression of the schema, has failed.
fn is_refusal(error: &rusqlite::Error) -> bool {
    matches!(
        error.sqlite_error_code(),
        Some(ErrorCode::ConstraintViolation | ErrorCode::TooBig | ErrorCode::Unknown)
    )
}

fn half_open(FollowedRange { keys, .. }: &FollowedRange) -> (Vec<u8>, Vec<u8>) {
    let start = match &keys.start {
        Bound::Included(key) => key.clone(),
        Bound::Excluded(key) => successor(key),
        Bound::Unbounded => Vec::new(),
    };
    let end = match &keys.end {
        Bound::Included(key) => successor(key),
        Bound::Excluded(key) => key.clone(),
        Bound::Unbounded => unreachable!("a followed range ends within its `Durable`"),
    };
    (start, end)
}

fn successor(key: &[u8]) -> Vec<u8> {
    [key, &[0]].concat()
}
