//! Runs the user's schema in a scratch database, and describes or refuses it (U83).

mod dialect;
mod table;

use std::error::Error;

use rusqlite::Connection;

use self::dialect::{Translation, kind_of};
pub(crate) use self::{
    dialect::kind_of_written,
    table::{Column, Table},
};
use crate::{
    cell::Cell,
    column::{ColumnKind, Misfit, plain},
    connection::{Extensions, configure, describe},
    datum::Datum,
    lexer::Tokens,
};

type Checked<T> = Result<T, Box<dyn Error>>;

pub(crate) struct Schema {
    /// As the user wrote it.
    pub(crate) sql: String,
    /// As SQLite runs it.
    pub(crate) translated: String,
    pub(crate) extensions: Extensions,
    /// They are sorted by name.
    pub(crate) tables: Vec<Table>,
    pub(crate) objects: Vec<Object>,
    /// The tables in which FTS5 keeps its data.
    pub(crate) shadow_tables: Vec<String>,
    /// The kind of the columns that are marked as `TENANT`, if any are.
    pub(crate) tenant_kind: Option<ColumnKind>,
}

/// A table, an index or a view.
pub(crate) struct Object {
    /// `table`, `index` or `view`.
    pub(crate) kind: String,
    pub(crate) name: String,
    pub(crate) sql: String,
}

impl Schema {
    pub(crate) fn check(sql: &str) -> Checked<Schema> {
        let Translation { sql: translated, extensions, tenants, .. } = Translation::of(sql)?;
        let scratch = open_scratch(&translated, &extensions).map_err(|error| describe(&error))?;
        let objects = Object::all(&scratch)?;
        if let Some(Object { name, .. }) = objects.iter().find(|object| object.kind == "trigger") {
            return Err(format!("remove the trigger `{name}`, and insert its rows in a row function").into());
        }
        let mut tables = Vec::new();
        for name in table_names(&scratch, "table")? {
            let table = Table::plain(&scratch, &name, &extensions);
            tables.push(table.map_err(|error| format!("table `{name}`: {error}"))?);
        }
        for name in table_names(&scratch, "virtual")? {
            let table = Table::of_words(&scratch, &name, &extensions);
            tables.push(table.map_err(|error| format!("table `{name}`: {error}"))?);
        }
        tables.sort_by(|one, other| one.name.cmp(&other.name));
        if tables.is_empty() {
            return Err("its schema has no `CREATE TABLE`".into());
        }
        let shadow_tables = table_names(&scratch, "shadow")?;
        let sql = sql.to_owned();
        let mut schema =
            Schema { sql, translated, extensions, tables, objects, shadow_tables, tenant_kind: None };
        for (table, column) in &tenants {
            schema.mark_tenant(table, column).map_err(|cause| format!("table `{table}`: {cause}"))?;
        }
        schema.require_marks(&tenants)?;
        Ok(schema)
    }

    /// An empty database in memory that has the schema.
    pub(crate) fn scratch(&self) -> rusqlite::Result<Connection> {
        open_scratch(&self.translated, &self.extensions)
    }

    pub(crate) fn index_of(&self, table: &str) -> Option<usize> {
        self.tables.iter().position(|known| known.name.eq_ignore_ascii_case(table))
    }

    pub(crate) fn views(&self) -> impl Iterator<Item = &Object> {
        self.objects.iter().filter(|object| object.kind == "view")
    }

    /// The kind of a result's column, from the type that SQLite reports.
    pub(crate) fn kind_of(&self, declared: Option<&str>) -> ColumnKind {
        declared.and_then(|declared| kind_of(declared, &self.extensions)).unwrap_or(ColumnKind::Any)
    }

    /// A tenant as its columns have it.
    pub(crate) fn tenant_cell(&self, tenant: Datum) -> Result<Cell, Misfit> {
        match &self.tenant_kind {
            Some(kind) => kind.compare(tenant),
            None => plain(tenant),
        }
    }

    fn mark_tenant(&mut self, table: &str, column: &str) -> Result<(), String> {
        let index = self.index_of(table).ok_or("it has a TENANT, but does not exist at the end")?;
        let table = &mut self.tables[index];
        let index = table.column_index(column).ok_or("a generated column cannot be the TENANT")?;
        let kind = table.columns[index].kind.clone();
        if kind == ColumnKind::Scope {
            return Ok(());
        }
        if table.has_words() {
            return Err(format!("a text index has its tenant in the column `scope`; rename `{column}`"));
        }
        if !matches!(kind, ColumnKind::Text | ColumnKind::Integer | ColumnKind::Uuid) {
            return Err(format!("declare the TENANT `{column}` as TEXT, INTEGER or UUID"));
        }
        if table.tenant.replace(index).is_some() {
            return Err("only one column can be the TENANT".to_owned());
        }
        match self.tenant_kind.get_or_insert(kind.clone()) {
            first if *first == kind => Ok(()),
            first => Err(format!("its TENANT is {kind}, but that of an earlier table is {first}")),
        }
    }

    /// A table whose mark is forgotten would show its rows to all tenants.
    fn require_marks(&self, tenants: &[(String, String)]) -> Result<(), String> {
        for table in self.tables.iter().filter(|table| table.tenant.is_none()) {
            if let Some((other, column)) = tenants
                .iter()
                .find(|(_, column)| table.column_index(column).is_some() || table.has_generated(column))
            {
                let advice = if table.has_words() { "name it `scope`" } else { "mark it as TENANT here too" };
                return Err(format!(
                    "table `{}`: `{column}` is the tenant in `{other}`; {advice}, or rename it if all tenants \
                     share these rows; a derive has `#[table(tenant = {column})]`",
                    table.name
                ));
            }
        }
        Ok(())
    }
}

impl Object {
    /// The user's objects in a database, in the order of their creation.
    pub(crate) fn all(connection: &Connection) -> rusqlite::Result<Vec<Object>> {
        let sql = "SELECT type, name, sql FROM main.sqlite_schema
            WHERE sql NOT NULL AND name NOT GLOB 'sqlite_*' AND NOT (tbl_name GLOB 'throng_*' AND type <> 'view')
                AND name NOT IN (SELECT name FROM pragma_table_list WHERE type = 'shadow')
            ORDER BY rowid";
        let read =
            |row: &rusqlite::Row<'_>| Ok(Object { kind: row.get(0)?, name: row.get(1)?, sql: row.get(2)? });
        connection.prepare(sql)?.query_map([], read)?.collect()
    }

    /// Whether both have the same SQL, apart from spaces and comments.
    pub(crate) fn equals(&self, other: &Object) -> bool {
        let normalized = |object: &Object| Tokens::new(&object.sql).map(|tokens| tokens.normalized());
        self.name == other.name && normalized(self) == normalized(other)
    }
}

fn open_scratch(sql: &str, extensions: &Extensions) -> rusqlite::Result<Connection> {
    let scratch = Connection::open_in_memory()?;
    configure(&scratch, extensions)?;
    // A file is created in a transaction too.
    scratch.execute_batch("BEGIN")?;
    scratch.execute_batch(sql)?;
    Ok(scratch)
}

fn table_names(connection: &Connection, kind: &str) -> rusqlite::Result<Vec<String>> {
    texts(connection, "SELECT name FROM pragma_table_list WHERE type = ? AND name NOT GLOB 'sqlite_*'", kind)
}

fn texts(connection: &Connection, sql: &str, parameter: &str) -> rusqlite::Result<Vec<String>> {
    connection.prepare(sql)?.query_map([parameter], |row| row.get(0))?.collect()
}
