//! Runs the user's schema in a scratch database, and describes or refuses its tables (U83).

use std::error::Error;

use rusqlite::{Connection, config::DbConfig, params_from_iter};

use crate::search::{SCOPE, add_functions};

type Checked<T> = Result<T, Box<dyn Error>>;

pub(crate) struct Schema {
    pub(crate) sql: String,
    /// They are sorted by name. Files refer to them by index.
    pub(crate) tables: Vec<Table>,
    pub(crate) views: Vec<String>,
}

pub(crate) struct Table {
    pub(crate) name: String,
    pub(crate) columns: Vec<Column>,
    pub(crate) insert: String,
    pub(crate) delete: String,
    /// Whether FTS5 keeps only the stems of its words.
    pub(crate) has_stems: bool,
}

pub(crate) struct Column {
    pub(crate) name: String,
    pub(crate) kind: ColumnKind,
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum ColumnKind {
    Any,
    Integer,
    Real,
    Text,
    /// An indexed column of FTS5.
    Words,
    Scope,
}

impl Schema {
    pub(crate) fn check(sql: &str) -> Checked<Schema> {
        let scratch = Connection::open_in_memory()?;
        configure(&scratch)?;
        scratch.execute_batch("BEGIN")?;
        scratch.execute_batch(sql).map_err(|error| describe(&error))?;
        if let Some(trigger) =
            texts(&scratch, "SELECT name FROM sqlite_schema WHERE type = ?", "trigger")?.pop()
        {
            return Err(
                format!("remove the trigger `{trigger}`, and insert its rows in a row function").into()
            );
        }
        let names = |kind| {
            let sql = "SELECT name FROM pragma_table_list WHERE type = ? AND name NOT GLOB 'sqlite_*'";
            texts(&scratch, sql, kind)
        };
        let mut tables = Vec::new();
        for name in names("table")? {
            tables.push(Table::plain(&scratch, &name).map_err(|error| format!("table `{name}`: {error}"))?);
        }
        for name in names("virtual")? {
            tables
                .push(Table::of_words(&scratch, &name).map_err(|error| format!("table `{name}`: {error}"))?);
        }
        tables.sort_by(|one, other| one.name.cmp(&other.name));
        if tables.is_empty() {
            return Err("its schema has no `CREATE TABLE`".into());
        }
        Ok(Schema { sql: sql.to_owned(), tables, views: names("view")? })
    }

    pub(crate) fn index_of(&self, table: &str) -> Option<usize> {
        self.tables.iter().position(|known| known.name.eq_ignore_ascii_case(table))
    }
}

impl Table {
    pub(crate) fn has_words(&self) -> bool {
        self.columns.iter().any(|column| column.kind == ColumnKind::Words)
    }

    fn new(scratch: &Connection, name: &str) -> Checked<Table> {
        let is_plain = name.chars().all(|letter| letter.is_alphanumeric() || letter == '_');
        if !is_plain || name.starts_with("throng_") {
            return Err(
                "use only letters, digits and `_` in its name, and do not begin it with `throng_`".into()
            );
        }
        let mut columns = Vec::new();
        let types = texts(scratch, "SELECT upper(type) FROM pragma_table_info(?)", name)?;
        for (name, declared) in
            texts(scratch, "SELECT name FROM pragma_table_info(?)", name)?.into_iter().zip(types)
        {
            if name.eq_ignore_ascii_case("rowid") {
                return Err("rename the column `rowid`, because Throng chooses the rowids".into());
            }
            let kind = ColumnKind::of(&declared).ok_or_else(|| {
                format!("the column `{name}` has the type {declared}; use TEXT, INTEGER, REAL or BOOLEAN")
            })?;
            columns.push(Column { name, kind });
        }
        Ok(Table {
            has_stems: false,
            name: name.to_owned(),
            insert: format!(
                "INSERT OR ABORT INTO \"{name}\" VALUES ({})",
                vec!["?"; columns.len()].join(", ")
            ),
            delete: format!("DELETE FROM \"{name}\" WHERE rowid = ?"),
            columns,
        })
    }

    fn plain(scratch: &Connection, name: &str) -> Checked<Table> {
        let unique = "SELECT name FROM pragma_table_info(?1) WHERE pk
            UNION ALL SELECT coalesce(part.name, '…') FROM pragma_index_list(?1) list, pragma_index_info(list.name) part
            WHERE list.\"unique\"";
        if let Some(column) = texts(scratch, unique, name)?.first() {
            return Err(format!(
                "replace PRIMARY KEY and UNIQUE by `CREATE INDEX {name}_{column} ON {name} ({column})`: rows \
                 arrive in any order, so a mirror cannot enforce them"
            )
            .into());
        }
        if let Some(other) = texts(scratch, "SELECT \"table\" FROM pragma_foreign_key_list(?)", name)?.first()
        {
            return Err(format!("remove `REFERENCES {other}`: rows arrive in any order").into());
        }
        Table::new(scratch, name)
    }

    /// No pragma tells the options of FTS5, so it tries them on one row.
    fn of_words(scratch: &Connection, name: &str) -> Checked<Table> {
        const UNSUPPORTED: &str = "a virtual table has to use fts5, with an indexed column, and without \
            `content`, `detail` and `trigram`";
        let mut table = Table::new(scratch, name)?;
        let words = Vec::from_iter((0..table.columns.len()).map(|index| format!("w{index} w cats")));
        scratch.execute(&table.insert, params_from_iter(&words)).map_err(|_| UNSUPPORTED)?;
        let first_columns = texts(scratch, &format!("SELECT * FROM \"{name}\"(?) ORDER BY rank"), "w");
        if !first_columns.is_ok_and(|found| found == words[..1]) {
            return Err(UNSUPPORTED.into());
        }
        for (column, words) in table.columns.iter_mut().zip(words) {
            let found = texts(scratch, &format!("SELECT '' FROM \"{name}\"(?)"), &format!("\"{words}\""));
            let is_indexed = !found.map_err(|_| UNSUPPORTED)?.is_empty();
            column.kind = match (is_indexed, column.name.eq_ignore_ascii_case(SCOPE)) {
                (true, true) => ColumnKind::Scope,
                (true, false) => ColumnKind::Words,
                (false, true) => return Err("remove UNINDEXED from the column `scope`".into()),
                (false, false) => ColumnKind::Any,
            };
        }
        table.has_stems = !texts(scratch, &format!("SELECT '' FROM \"{name}\"(?)"), "cat")?.is_empty();
        if table.has_words() { Ok(table) } else { Err(UNSUPPORTED.into()) }
    }
}

impl AsRef<str> for Column {
    fn as_ref(&self) -> &str {
        &self.name
    }
}

impl ColumnKind {
    /// Under other names, such as STRING or UUID, SQLite would turn the text "007" into the number 7.
    fn of(declared: &str) -> Option<ColumnKind> {
        let has = |parts: &[&str]| parts.iter().any(|part| declared.contains(part));
        match declared {
            "" => Some(ColumnKind::Any),
            _ if has(&["INT", "BOOL"]) => Some(ColumnKind::Integer),
            _ if has(&["TEXT", "CHAR"]) => Some(ColumnKind::Text),
            _ if has(&["REAL", "FLOA", "DOUB"]) => Some(ColumnKind::Real),
            _ => None,
        }
    }
}

/// Prepares any connection. By default, SQLite takes a misspelled name in double quotes for a text.
pub(crate) fn configure(connection: &Connection) -> rusqlite::Result<()> {
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_DQS_DML, false)?;
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_DQS_DDL, false)?;
    // Otherwise each new parameter would compile its statement again.
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true)?;
    connection.set_prepared_statement_cache_capacity(256);
    add_functions(connection)
}

/// The message of an error, without the SQL.
pub(crate) fn describe(error: &rusqlite::Error) -> String {
    match error {
        rusqlite::Error::SqlInputError { msg, .. } => msg.clone(),
        error => error.to_string(),
    }
}

fn texts(connection: &Connection, sql: &str, parameter: &str) -> rusqlite::Result<Vec<String>> {
    connection.prepare(sql)?.query_map([parameter], |row| row.get(0))?.collect()
}
