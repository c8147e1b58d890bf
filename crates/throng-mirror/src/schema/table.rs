//! Describes or refuses one table of a scratch database (U83).

use std::sync::atomic::AtomicBool;

use rusqlite::{Connection, params_from_iter};

use super::{Checked, dialect::kind_of, texts};
use crate::{
    cell::Cell,
    column::ColumnKind,
    connection::Extensions,
    lexer::quoted,
    search::{SCOPE, scope_token},
};

const TYPES: &str =
    "TEXT, INTEGER, REAL, BOOLEAN, DECIMAL(12, 2), TIMESTAMP, DATE, UUID, JSON or ENUM('A', 'B')";

pub(crate) struct Table {
    pub(crate) name: String,
    pub(crate) columns: Vec<Column>,
    /// The names of its generated columns, which no row function fills.
    pub(crate) generated: Vec<String>,
    /// The index of the column that has the tenant. In a text index, it is `scope`.
    pub(crate) tenant: Option<usize>,
    pub(crate) insert: String,
    pub(crate) delete: String,
    /// Reads the columns of the row with a rowid.
    pub(crate) select: String,
    /// Whether FTS5 keeps only the stems of its words.
    pub(crate) has_stems: bool,
}

pub(crate) struct Column {
    pub(crate) name: String,
    pub(crate) kind: ColumnKind,
    /// Whether the log has said that its values need another type.
    pub(crate) has_warned: AtomicBool,
}

impl Table {
    pub(super) fn plain(scratch: &Connection, name: &str, extensions: &Extensions) -> Checked<Table> {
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
        Table::new(scratch, name, extensions)
    }

    /// No pragma tells the options of FTS5, so it tries them on one row.
    pub(super) fn of_words(scratch: &Connection, name: &str, extensions: &Extensions) -> Checked<Table> {
        const UNSUPPORTED: &str = "a virtual table has to use fts5, with an indexed column, and without \
            `content`, `detail` and `trigram`";
        let mut table = Table::new(scratch, name, extensions)?;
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
        table.tenant = table.columns.iter().position(|column| column.kind == ColumnKind::Scope);
        table.has_stems = !texts(scratch, &format!("SELECT '' FROM \"{name}\"(?)"), "cat")?.is_empty();
        if table.has_words() { Ok(table) } else { Err(UNSUPPORTED.into()) }
    }

    fn new(scratch: &Connection, name: &str, extensions: &Extensions) -> Checked<Table> {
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
            let kind = kind_of(&declared, extensions)
                .ok_or_else(|| format!("the column `{name}` has the type {declared}; use {TYPES}"))?;
            columns.push(Column { name, kind, has_warned: AtomicBool::new(false) });
        }
        let names = Vec::from_iter(columns.iter().map(|column| quoted(&column.name))).join(", ");
        Ok(Table {
            has_stems: false,
            name: name.to_owned(),
            generated: texts(scratch, "SELECT name FROM pragma_table_xinfo(?) WHERE hidden > 1", name)?,
            tenant: None,
            insert: format!(
                "INSERT OR ABORT INTO \"{name}\" VALUES ({})",
                vec!["?"; columns.len()].join(", ")
            ),
            delete: format!("DELETE FROM \"{name}\" WHERE rowid = ?"),
            select: format!("SELECT {names} FROM \"{name}\" WHERE rowid = ?"),
            columns,
        })
    }

    /// Sets some columns of a row. Its last parameter is the rowid.
    pub(crate) fn update(&self, columns: &[usize]) -> String {
        let assign = |column: &usize| format!("{} = ?", quoted(&self.columns[*column].name));
        let assignments = Vec::from_iter(columns.iter().map(assign)).join(", ");
        format!("UPDATE OR ABORT \"{}\" SET {assignments} WHERE rowid = ?", self.name)
    }

    pub(crate) fn has_words(&self) -> bool {
        self.columns.iter().any(|column| column.kind == ColumnKind::Words)
    }

    pub(crate) fn column_index(&self, name: &str) -> Option<usize> {
        self.columns.iter().position(|column| column.name.eq_ignore_ascii_case(name))
    }

    pub(crate) fn has_generated(&self, name: &str) -> bool {
        self.generated.iter().any(|column| column.eq_ignore_ascii_case(name))
    }

    /// The token for a cell of its tenant's column. One tenant has the same token in all tables.
    pub(crate) fn tenant_token(&self, cell: &Cell) -> String {
        let text = cell.clone().into_text();
        if self.has_words() { text } else { scope_token(&text) }
    }
}

impl AsRef<str> for Column {
    fn as_ref(&self) -> &str {
        &self.name
    }
}
