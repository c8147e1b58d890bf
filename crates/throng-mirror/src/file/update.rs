//! Replaces the rows of states and items, within one transaction (U83). Equal rows stay.

use std::{collections::BTreeSet, mem};

use rusqlite::{Connection, ErrorCode, params_from_iter};
use throng_durable::__private::{FollowedRange, FollowedValue};
use throng_runtime::__private::warn_limited;
use xxhash_rust::xxh3::xxh3_64;

use super::{
    FileError,
    counts::Counts,
    gaps,
    known::{Known, RowId},
    layout::Slots,
};
use crate::{
    cell::{Cell, Forms},
    column::ColumnKind,
    definition::Definition,
    lexer::quoted,
    rows::{Extent, Gap, Row},
};

const KNOWN: &str =
    "SELECT key, hash, rows, problem FROM throng_values WHERE source = ? AND key >= ? AND key < ?
    ORDER BY key LIMIT 1000";
const OBSOLETE_ROWS_MAX: usize = 100_000;

pub(super) struct Update<'a> {
    definition: &'a Definition,
    connection: &'a Connection,
    slots: &'a Slots,
    counts: &'a mut Counts,
    /// They are deleted together and in order, because FTS5 writes a segment whenever the rowids descend.
    obsolete: Vec<RowId>,
    changed: BTreeSet<Extent>,
    differing_source: Option<usize>,
}

/// A stored row that can become a new row.
struct Predecessor {
    id: RowId,
    differing_columns: Vec<usize>,
}

impl<'a> Update<'a> {
    pub(super) fn new(
        definition: &'a Definition,
        connection: &'a Connection,
        slots: &'a Slots,
        counts: &'a mut Counts,
    ) -> Update<'a> {
        assert!(!connection.is_autocommit(), "rows and progress change in one transaction");
        let changed = BTreeSet::new();
        Update {
            definition,
            connection,
            slots,
            counts,
            obsolete: Vec::new(),
            changed,
            differing_source: None,
        }
    }

    /// Merges the values with what the file has in their range.
    pub(super) fn replace_range(&mut self, source: usize, range: &FollowedRange) -> Result<(), FileError> {
        let mut values = range.values.iter().peekable();
        let (mut start, end) = range.half_open();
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

    /// Returns what has changed, and a source whose function has given other rows for an unchanged value.
    pub(super) fn finish(mut self) -> Result<(BTreeSet<Extent>, Option<usize>), FileError> {
        self.delete_obsolete_rows()?;
        Ok((self.changed, self.differing_source))
    }

    fn delete_obsolete_rows(&mut self) -> Result<(), FileError> {
        self.obsolete.sort_unstable_by_key(|row| (row.table, row.rowid));
        for row in mem::take(&mut self.obsolete) {
            let extent = Extent { table: Some(row.table), tenant: self.tenant_of(row)? };
            let sql = &self.definition.schema.tables[row.table].delete;
            if self.connection.prepare_cached(sql)?.execute([row.rowid])? != 1 {
                return Err(FileError::Damaged("a row is missing".to_owned()));
            }
            self.count_row(row.table, -1);
            self.changed.insert(extent);
        }
        Ok(())
    }

    fn tenant_of(&self, RowId { table, rowid, .. }: RowId) -> rusqlite::Result<Option<String>> {
        let table = &self.definition.schema.tables[table];
        let Some(column) = table.tenant else { return Ok(None) };
        let sql =
            format!("SELECT {} FROM \"{}\" WHERE rowid = ?", quoted(&table.columns[column].name), table.name);
        let cell =
            self.connection.prepare_cached(&sql)?.query_row([rowid], |row| row.get_ref(0).map(Cell::from))?;
        Ok(Some(table.tenant_token(&cell)))
    }

    fn read_known(&self, source: usize, start: &[u8], end: &[u8]) -> rusqlite::Result<Vec<(Vec<u8>, Known)>> {
        let read = |row: &rusqlite::Row<'_>| {
            let rows = RowId::decode_all(row.get_ref(2)?.as_blob()?, self.slots);
            Ok((row.get(0)?, Known { hash: row.get(1)?, rows, problem: row.get(3)? }))
        };
        let slot = self.slots.sources[source] as i64;
        self.connection.prepare_cached(KNOWN)?.query_map((slot, start, end), read)?.collect()
    }

    fn replace(
        &mut self,
        source: usize,
        value: &FollowedValue,
        before: Option<Known>,
    ) -> Result<(), FileError> {
        let Definition { name, schema, sources, .. } = self.definition;
        let slot = self.slots.sources[source];
        let mut unused = before.as_ref().map(|known| known.rows.clone()).unwrap_or_default();
        let mut after = Known { hash: xxh3_64(value.bytes()).cast_signed(), ..Known::default() };
        let gap = match sources[source].rows(schema, value) {
            Ok(rows) => self.keep_or_write(slot, &rows, &mut unused, &mut after.rows)?,
            Err(gap) => Some(gap),
        };
        if let Some(gap) = gap {
            unused.append(&mut after.rows);
            let problem = sources[source].problem(value, &gap);
            warn_limited(name, "a state or an item has no rows in the mirror", &problem);
            after.problem = Some(problem);
            self.record_gap(slot, &value.key, &gap, &unused)?;
        } else if before.as_ref().is_some_and(|known| known.problem.is_some()) {
            gaps::remove(self.connection, slot, &value.key)?;
        }
        self.obsolete.extend(unused);
        match before {
            Some(before) if before == after => return Ok(()),
            Some(before) => {
                if before.hash == after.hash && before.rows != after.rows {
                    self.differing_source = Some(source);
                }
                self.count_value(slot, &before, -1);
            }
            None => {}
        }
        self.count_value(slot, &after, 1);
        let rows = RowId::encode_all(&after.rows, self.slots);
        let mut save = self.connection.prepare_cached("REPLACE INTO throng_values VALUES (?, ?, ?, ?, ?)")?;
        save.execute((slot as i64, &value.key, after.hash, rows, after.problem))?;
        Ok(())
    }

    fn record_gap(
        &mut self,
        slot: usize,
        key: &[u8],
        gap: &Gap,
        rows: &BTreeSet<RowId>,
    ) -> rusqlite::Result<()> {
        let mut tenants = gaps::tenants(self.connection, slot, key)?;
        for row in rows {
            tenants.extend(self.tenant_of(*row)?);
        }
        let tables = gap.extents.iter().filter_map(|extent| extent.table);
        self.counts.sources[slot].tables.extend(tables.map(|table| self.slots.tables[table]));
        gaps::remove(self.connection, slot, key)?;
        gaps::insert(self.connection, &self.definition.schema, (slot, key), gap, tenants)
    }

    /// Returns the gap, if a table has refused a row.
    fn keep_or_write(
        &mut self,
        slot: usize,
        rows: &[Row],
        unused: &mut BTreeSet<RowId>,
        used: &mut BTreeSet<RowId>,
    ) -> Result<Option<Gap>, FileError> {
        let schema = &self.definition.schema;
        let mut missing = Vec::new();
        for row in rows {
            self.learn_from(slot, row);
            let lowest = RowId { table: row.table, hash: row.hash(), rowid: i64::MIN };
            match unused.range(lowest..=RowId { rowid: i64::MAX, ..lowest }).next().copied() {
                Some(equal) => used.extend(unused.take(&equal)),
                None => missing.push((row, lowest)),
            }
        }
        for (row, id) in missing {
            let written = match self.find_predecessor(row, unused)? {
                Some(predecessor) => self.overwrite(&predecessor, row, unused),
                None => self.insert(row),
            };
            match written {
                Ok(rowid) => used.insert(RowId { rowid, ..id }),
                Err(error) => {
                    return Ok(Some(Gap::of_refused(rows, schema, refusal_of(error, self.connection)?)));
                }
            };
            self.changed.insert(row.extent(schema));
        }
        Ok(None)
    }

    /// An unused row of the same table and tenant. FTS5 gains nothing from an update.
    fn find_predecessor(&self, row: &Row, unused: &BTreeSet<RowId>) -> rusqlite::Result<Option<Predecessor>> {
        let table = &self.definition.schema.tables[row.table];
        let first = unused.range(RowId { table: row.table, hash: 0, rowid: i64::MIN }..).next();
        let Some(&id) = first.filter(|id| id.table == row.table && !table.has_words()) else {
            return Ok(None);
        };
        let mut differing_columns = Vec::new();
        self.connection.prepare_cached(&table.select)?.query_row([id.rowid], |stored| {
            for (column, cell) in row.cells.iter().enumerate() {
                if !cell.is_same(&stored.get_ref(column)?.into()) {
                    differing_columns.push(column);
                }
            }
            Ok(())
        })?;
        let keeps_tenant = table.tenant.is_none_or(|column| !differing_columns.contains(&column));
        Ok(keeps_tenant.then_some(Predecessor { id, differing_columns }))
    }

    /// Sets only the columns that differ, so that SQLite writes only their indexes. Returns the rowid.
    fn overwrite(
        &mut self,
        Predecessor { id, differing_columns }: &Predecessor,
        row: &Row,
        unused: &mut BTreeSet<RowId>,
    ) -> rusqlite::Result<i64> {
        if !differing_columns.is_empty() {
            let sql = self.definition.schema.tables[row.table].update(differing_columns);
            let cells = differing_columns.iter().map(|column| &row.cells[*column]);
            let rowid = Cell::Integer(id.rowid);
            self.connection.prepare_cached(&sql)?.execute(params_from_iter(cells.chain([&rowid])))?;
        }
        unused.remove(id);
        self.count_row(row.table, 0);
        Ok(id.rowid)
    }

    /// Returns the rowid.
    fn insert(&mut self, row: &Row) -> rusqlite::Result<i64> {
        let sql = &self.definition.schema.tables[row.table].insert;
        let rowid = self.connection.prepare_cached(sql)?.insert(params_from_iter(&row.cells))?;
        self.count_row(row.table, 1);
        Ok(rowid)
    }

    /// Records what only rows tell: the tables of a source, and the forms of a column.
    fn learn_from(&mut self, slot: usize, row: &Row) {
        let table = self.slots.tables[row.table];
        self.counts.sources[slot].tables.insert(table);
        let columns = &self.definition.schema.tables[row.table].columns;
        let forms = &mut self.counts.tables[table].forms;
        forms.resize(columns.len(), Forms::default());
        for ((column, cell), forms) in columns.iter().zip(&row.cells).zip(forms) {
            if matches!(column.kind, ColumnKind::Any | ColumnKind::Text) {
                forms.add(Forms::of(cell));
            }
        }
    }

    fn remove(&mut self, source: usize, key: &[u8], known: Known) -> Result<(), FileError> {
        let slot = self.slots.sources[source];
        self.connection
            .prepare_cached("DELETE FROM throng_values WHERE source = ? AND key = ?")?
            .execute((slot as i64, key))?;
        if known.problem.is_some() {
            gaps::remove(self.connection, slot, key)?;
        }
        self.count_value(slot, &known, -1);
        self.obsolete.extend(known.rows);
        Ok(())
    }

    fn count_row(&mut self, table: usize, step: i64) {
        let count = &mut self.counts.tables[self.slots.tables[table]];
        count.rows += step;
        count.changes += 1;
    }

    fn count_value(&mut self, slot: usize, known: &Known, step: i64) {
        if known.problem.is_some() {
            self.counts.sources[slot].unreadable += step;
            // The results of all watches have that count.
            self.changed.insert(Extent::default());
        } else {
            self.counts.sources[slot].readable += step;
        }
    }
}

/// The cause, if a constraint or an expression of the schema has failed. Any other error stays one.
fn refusal_of(error: rusqlite::Error, connection: &Connection) -> rusqlite::Result<String> {
    let is_refusal = matches!(
        error.sqlite_error_code(),
        Some(ErrorCode::ConstraintViolation | ErrorCode::TooBig | ErrorCode::Unknown)
    );
    if is_refusal && !connection.is_autocommit() { Ok(error.to_string()) } else { Err(error) }
}

fn successor(key: &[u8]) -> Vec<u8> {
    [key, &[0]].concat()
}
