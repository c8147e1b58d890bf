//! Limits a connection to the rows of one tenant at a time (U113).
//!
//! A temporary view hides each table that has tenants, because SQLite looks for a name among those first. It
//! merges the view into the query, so the indexes apply. The names that lead around the views are refused
//! before.

use std::sync::Arc;

use parking_lot::Mutex;
use rusqlite::{Connection, Error};

use crate::{
    cell::Cell,
    column::ColumnKind,
    connection::deterministic,
    lexer::quoted,
    schema::{Schema, Table},
    search::scope_expression,
};

/// The tenant of the running query.
#[derive(Clone, Default)]
pub(super) struct CurrentTenant(Arc<Mutex<Option<Cell>>>);

impl CurrentTenant {
    pub(super) fn limit(connection: &Connection, schema: &Schema) -> rusqlite::Result<CurrentTenant> {
        let current = CurrentTenant::default();
        let [for_tables, for_words] = [current.clone(), current.clone()];
        connection.create_scalar_function("throng_tenant", 0, deterministic(), move |_| for_tables.get())?;
        connection.create_scalar_function("throng_scope", 0, deterministic(), move |_| {
            Ok(scope_expression(&for_words.get()?.into_text()))
        })?;
        for view in schema.tables.iter().filter_map(view_of) {
            connection.execute_batch(&view)?;
        }
        // The original of a view would read the tables themselves. SQLite stores its first words like this.
        for view in schema.views() {
            assert!(view.sql.starts_with("CREATE VIEW "), "SQLite normalizes a view's SQL");
            connection.execute_batch(&view.sql.replacen("CREATE", "CREATE TEMP", 1))?;
        }
        Ok(current)
    }

    pub(super) fn set(&self, tenant: Option<Cell>) {
        *self.0.lock() = tenant;
    }

    fn get(&self) -> rusqlite::Result<Cell> {
        let missing = || Error::UserFunctionError("the query has no tenant; add `.tenant(…)`".into());
        self.0.lock().clone().ok_or_else(missing)
    }
}

/// FTS5 requires each `MATCH` on its own, so no expression of a search can widen that of the view.
fn view_of(table: &Table) -> Option<String> {
    let name = quoted(&table.name);
    let tenant = quoted(&table.columns[table.tenant?].name);
    if !table.has_words() {
        return Some(format!(
            "CREATE TEMP VIEW {name} AS SELECT * FROM main.{name} WHERE {tenant} = throng_tenant()"
        ));
    }
    let stored = table.columns.iter().filter(|column| column.kind == ColumnKind::Any);
    let stored = String::from_iter(stored.map(|column| quoted(&column.name) + ", "));
    Some(format!(
        "CREATE TEMP VIEW {name} AS SELECT {stored} rowid AS rowid, rank, {name} FROM main.{name}
         WHERE {name} MATCH throng_scope()"
    ))
}
