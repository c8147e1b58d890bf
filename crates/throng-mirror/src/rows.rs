//! The rows of one state or item (U83), or the gap that it leaves (U91).

use std::{
    collections::BTreeSet,
    fmt,
    sync::{Arc, atomic::Ordering::Relaxed},
};

use serde::Serialize;
use throng_durable::__private::{Followed, FollowedValue};
use throng_runtime::__private::{catch, warn_limited};
use xxhash_rust::xxh3::xxh3_64;

use crate::{
    cell::Cell,
    column::{ColumnKind, Misfit},
    datum::Datum,
    schema::{Column, Schema, Table},
    search::{indexed, scope_token},
};

type RowFunction = Box<dyn Fn(&FollowedValue, &mut Rows) -> Result<(), String> + Send + Sync>;

/// Collects the rows of one state or item, in a function of [`MirrorBuilder`](crate::MirrorBuilder).
pub struct Rows {
    schema: Arc<Schema>,
    rows: Vec<Row>,
    gap: Option<Gap>,
}

pub(crate) struct Row {
    /// An index into the tables of the schema.
    pub(crate) table: usize,
    pub(crate) cells: Vec<Cell>,
}

/// Why a state or an item has no rows, and where they are missing.
pub(crate) struct Gap {
    pub(crate) cause: String,
    /// Whether the function cannot give rows to any such value.
    pub(crate) is_mistake: bool,
    pub(crate) extents: BTreeSet<Extent>,
}

/// The rows of one tenant in one table. What is not known stands for all.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Extent {
    pub(crate) table: Option<usize>,
    /// The tenant's token.
    pub(crate) tenant: Option<String>,
}

/// What a mirror follows, with the function that gives its rows.
pub(crate) struct Source {
    pub(crate) followed: Followed,
    pub(crate) function: RowFunction,
    /// The names of its tables, if they are derived. A handwritten function may insert into any table.
    pub(crate) tables: Option<Vec<String>>,
}

impl Rows {
    /// Adds a row: a tuple in the order of the columns, or a struct with a field for each column.
    ///
    /// Booleans become 0 and 1, plain variants their names, and lists and structs JSON. If the row does not
    /// fit its table, the state or item has no rows, and is a [gap](crate::SqlQuery::allow_gaps).
    pub fn insert(&mut self, table: &str, values: impl Serialize) {
        self.insert_datum(table, Datum::of(&values));
    }

    pub(crate) fn insert_datum(&mut self, name: &str, values: Result<Datum, String>) {
        let mut extent = Extent { table: self.schema.index_of(name), tenant: None };
        let row = match (extent.table, values) {
            (None, _) => Err(Misfit::Type("the schema has no such table".to_owned())),
            (_, Err(cause)) => Err(Misfit::Value(cause)),
            (Some(table), Ok(values)) => {
                cells_of(&self.schema, table, values, &mut extent.tenant).map(|cells| Row { table, cells })
            }
        };
        match row {
            Ok(row) => self.rows.push(row),
            Err(misfit) => {
                let is_mistake = matches!(misfit, Misfit::Type(_));
                self.add_gap(format!("cannot insert into `{name}`: {misfit}"), is_mistake, extent);
            }
        }
    }

    /// The first cause stays.
    fn add_gap(&mut self, cause: String, is_mistake: bool, extent: Extent) {
        self.gap.get_or_insert(Gap { cause, is_mistake, extents: BTreeSet::new() }).extents.insert(extent);
    }
}

impl fmt::Debug for Rows {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Rows").finish_non_exhaustive()
    }
}

impl Source {
    pub(crate) fn rows(&self, schema: &Arc<Schema>, value: &FollowedValue) -> Result<Vec<Row>, Gap> {
        let mut rows = Rows { schema: schema.clone(), rows: Vec::new(), gap: None };
        let outcome =
            catch(|| (self.function)(value, &mut rows)).unwrap_or_else(|panic| Err(panic.to_string()));
        if let Err(cause) = outcome {
            rows.add_gap(cause, false, Extent::default());
        }
        let Some(mut gap) = rows.gap else { return Ok(rows.rows) };
        gap.extents.extend(rows.rows.iter().map(|row| row.extent(schema)));
        Err(gap)
    }

    /// Names a value and the cause of its gap.
    pub(crate) fn problem(&self, value: &FollowedValue, gap: &Gap) -> String {
        format!("{} {}: {:.500}", self.followed, value.owner(), gap.cause)
    }
}

impl Gap {
    /// SQLite has refused one of these rows.
    pub(crate) fn of_refused(rows: &[Row], schema: &Schema, cause: String) -> Gap {
        Gap { cause, is_mistake: false, extents: rows.iter().map(|row| row.extent(schema)).collect() }
    }
}

impl Row {
    pub(crate) fn hash(&self) -> u64 {
        xxh3_64(&serde_json::to_vec(&self.cells).expect("cells can be written as JSON"))
    }

    pub(crate) fn extent(&self, schema: &Schema) -> Extent {
        let table = &schema.tables[self.table];
        Extent {
            table: Some(self.table),
            tenant: table.tenant.map(|index| table.tenant_token(&self.cells[index])),
        }
    }
}

/// After a misfit, `tenant` has the row's tenant, if that fits.
fn cells_of(
    schema: &Schema,
    table: usize,
    values: Datum,
    tenant: &mut Option<String>,
) -> Result<Vec<Cell>, Misfit> {
    let table = &schema.tables[table];
    let values = values.spread(&table.columns).map_err(Misfit::Type)?;
    let cells = Vec::from_iter(values.into_iter().zip(&table.columns).map(|(value, column)| {
        warn_of_type(table, column, &value);
        cell_for(schema, column, value).map_err(|misfit| match misfit {
            Misfit::Type(cause) => Misfit::Type(format!("the value for `{}` {cause}", column.name)),
            Misfit::Value(cause) => Misfit::Value(format!("the value for `{}` {cause}", column.name)),
        })
    }));
    if cells.iter().any(Result::is_err) {
        *tenant =
            table.tenant.and_then(|index| cells[index].as_ref().ok()).map(|cell| table.tenant_token(cell));
    }
    cells.into_iter().collect()
}

fn warn_of_type(table: &Table, column: &Column, value: &Datum) {
    if let Some(advice) = column.kind.advice(value)
        && !column.has_warned.swap(true, Relaxed)
    {
        let name = format!("{}.{}", table.name, column.name);
        warn_limited(&name, advice, &"declare the column with its digits, as in DECIMAL(12, 2)");
    }
}

fn cell_for(schema: &Schema, column: &Column, value: Datum) -> Result<Cell, Misfit> {
    match column.kind {
        ColumnKind::Words => Ok(Cell::Text(words_of(value))),
        ColumnKind::Scope => Ok(Cell::Text(scope_token(&schema.tenant_cell(value)?.into_text()))),
        _ => column.kind.store(value),
    }
}

fn words_of(value: Datum) -> String {
    let join = |values: Vec<String>| values.join(" ");
    match value {
        Datum::Null | Datum::Unit => String::new(),
        Datum::Bool(flag) => flag.to_string(),
        Datum::Integer(number) => indexed(&number.to_string()),
        Datum::Float(number) => indexed(&Cell::Real(number).into_text()),
        Datum::Text(text) => indexed(&text),
        Datum::Foreign(foreign) => indexed(&foreign.to_text()),
        Datum::List(values) | Datum::Tuple(values) => join(values.into_iter().map(words_of).collect()),
        Datum::Map(mut fields) => {
            // The order of a `HashMap` would make the function impure.
            fields.sort_by(|one, other| one.0.cmp(&other.0));
            join(fields.into_iter().map(|(_, value)| words_of(value)).collect())
        }
    }
}
