//! The rows of one state or item (U83). Pure.

use std::{fmt, sync::Arc};

use serde::Serialize;
use serde_json::Value;
use throng_durable::__private::{Followed, FollowedValue};
use throng_runtime::__private::catch;
use xxhash_rust::xxh3::xxh3_64;

use crate::{
    schema::{Column, ColumnKind, Schema},
    search::{fold, scope_token},
    value::{spread, to_cell, to_json, to_text, type_name},
};

type RowFunction = Box<dyn Fn(&FollowedValue, &mut Rows) -> Result<(), String> + Send + Sync>;

/// Collects the rows of one state or item, in a function of [`MirrorBuilder`](crate::MirrorBuilder).
pub struct Rows {
    schema: Arc<Schema>,
    rows: Result<Vec<Row>, String>,
}

pub(crate) struct Row {
    /// An index into the tables of the schema.
    pub(crate) table: usize,
    pub(crate) cells: Vec<Value>,
}

/// What a mirror follows, with the function that gives its rows.
pub(crate) struct Source {
    pub(crate) followed: Followed,
    pub(crate) function: RowFunction,
}

impl Rows {
    /// Adds a row: a tuple in the order of the columns, or a struct with a field for each column.
    ///
    /// Booleans become 0 and 1, plain variants their names, and lists and structs JSON. If the row does not
    /// fit its table, the state or item has no rows, and counts as [unreadable](crate::SqlRows::unreadable).
    pub fn insert(&mut self, table: &str, values: impl Serialize) {
        self.insert_json(table, to_json(values));
    }

    fn insert_json(&mut self, table: &str, values: Result<Value, String>) {
        let Ok(rows) = &mut self.rows else { return };
        match values.and_then(|values| Row::new(&self.schema, table, values)) {
            Ok(row) => rows.push(row),
            Err(cause) => self.rows = Err(format!("cannot insert into `{table}`: {cause}")),
        }
    }
}

impl fmt::Debug for Rows {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Rows").finish_non_exhaustive()
    }
}

impl Source {
    pub(crate) fn rows(&self, schema: &Arc<Schema>, value: &FollowedValue) -> Result<Vec<Row>, String> {
        let mut rows = Rows { schema: schema.clone(), rows: Ok(Vec::new()) };
        catch(|| (self.function)(value, &mut rows)).map_err(|panic| panic.to_string())??;
        rows.rows
    }
}

impl Row {
    fn new(schema: &Schema, table: &str, values: Value) -> Result<Row, String> {
        let table = schema.index_of(table).ok_or("the schema has no such table")?;
        let columns = &schema.tables[table].columns;
        let cells = spread(values, columns)?.into_iter().zip(columns).map(|(value, column)| {
            cell_for(column, value).map_err(|cause| format!("the value for `{}` {cause}", column.name))
        });
        Ok(Row { table, cells: cells.collect::<Result<_, _>>()? })
    }

    pub(crate) fn hash(&self) -> u64 {
        xxh3_64(&serde_json::to_vec(&self.cells).expect("JSON values can be written as JSON"))
    }
}

/// SQLite itself would store any value in any column.
fn cell_for(column: &Column, value: Value) -> Result<Value, String> {
    if column.kind == ColumnKind::Words {
        return Ok(words_of(value).into());
    }
    let cell = to_cell(value)?;
    let (fits, declared) = match column.kind {
        ColumnKind::Any | ColumnKind::Words => return Ok(cell),
        ColumnKind::Scope => return Ok(scope_token(&to_text(cell)).into()),
        ColumnKind::Integer => (cell.is_i64(), "INTEGER"),
        // The decimals of further crates serialize as text.
        ColumnKind::Real => (cell.as_str().is_none_or(|text| text.parse().is_ok_and(f64::is_finite)), "REAL"),
        ColumnKind::Text => (cell.is_string(), "TEXT"),
    };
    if fits || cell.is_null() {
        Ok(cell)
    } else {
        Err(format!("is {}, but the column is {declared}", type_name(&cell)))
    }
}

fn words_of(value: Value) -> String {
    match value {
        Value::Array(values) => Vec::from_iter(values.into_iter().map(words_of)).join(" "),
        Value::Object(fields) => words_of(fields.into_values().collect()),
        single => fold(&to_text(single)),
    }
}
