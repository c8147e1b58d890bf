//! Brings a file to the schema and the sources of its program, and keeps what has not changed (U85).
//!
//! Stored rows name their table and their source by a *slot*, which is never used for another. So nothing
//! has to be rewritten when a table comes or goes.

use std::iter::successors;

use rusqlite::Connection;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{FileError, Progress, counts::Counts, gaps, known::RowId};
use crate::{
    definition::Definition,
    lexer::{Token, Tokens, quoted},
    schema::{Object, Schema},
};

const VERSION: u32 = 2;

/// The name at each slot. The slot of what was dropped is empty.
#[derive(Default, Serialize, Deserialize)]
struct Layout {
    sources: Vec<Option<String>>,
    tables: Vec<Option<String>>,
    /// The whole schema, if it does more than create empty objects. Any change then replaces the file.
    script: Option<String>,
}

/// The slot of each source and of each table of a definition.
#[derive(Clone)]
pub(super) struct Slots {
    pub(super) sources: Vec<usize>,
    pub(super) tables: Vec<usize>,
}

/// What a file has besides its rows.
pub(super) struct Contents {
    pub(super) slots: Slots,
    pub(super) counts: Counts,
    pub(super) progress: Progress,
}

/// Creates the user's objects in an empty file.
pub(super) fn create(connection: &Connection, definition: &Definition) -> Result<Contents, FileError> {
    connection.execute_batch(&definition.schema.translated)?;
    let mut layout = Layout { script: script_of(&definition.schema.sql), ..Layout::default() };
    let contents = Contents {
        slots: layout.assign(definition),
        counts: Counts::default(),
        progress: Progress::default(),
    };
    save(connection, &layout, contents, definition)
}

/// A file that cannot be changed in place is reported as damaged. The caller has begun a transaction.
pub(super) fn adopt(connection: &Connection, definition: &Definition) -> Result<Contents, FileError> {
    let sql = "SELECT layout, progress, counts FROM throng_layout, throng_progress";
    let (layout, progress, counts): (String, String, String) =
        connection.query_row(sql, [], |row| row.try_into())?;
    let mut layout = Layout::read(connection, &layout)?;
    let mut progress: Progress = serde_json::from_str(&progress)?;
    let mut counts: Counts = serde_json::from_str(&counts)?;
    let schema = &definition.schema;
    if layout.script != script_of(&schema.sql) {
        return Err(FileError::Damaged("its schema has changed".to_owned()));
    }
    let before = (layout.sources.clone(), layout.tables.clone());
    if (counts.sources.len(), counts.tables.len()) != (layout.sources.len(), layout.tables.len()) {
        return Err(FileError::Damaged("its counts do not match its layout".to_owned()));
    }
    change_objects(connection, schema, &mut layout, &mut counts)?;
    let slots = layout.assign(definition);
    for slot in (0..layout.sources.len()).filter(|slot| !slots.sources.contains(slot)) {
        if layout.sources[slot].take().is_some() {
            remove_source(connection, slot, &slots, schema, &mut counts)?;
        }
    }
    if before != (layout.sources.clone(), layout.tables.clone()) {
        progress.program = None;
        progress.comparison = None;
        progress.is_built &= (before.0.len(), before.1.len()) == (layout.sources.len(), layout.tables.len());
    }
    save(connection, &layout, Contents { slots, counts, progress }, definition)
}

impl Layout {
    fn read(connection: &Connection, stored: &str) -> Result<Layout, FileError> {
        match serde_json::from_str::<(u32, Value)>(stored)? {
            (VERSION, layout) => Ok(serde_json::from_value(layout)?),
            (1, parts) => Layout::of_version_1(connection, serde_json::from_value(parts)?),
            (version, _) => Err(FileError::Damaged(format!("it has the unknown version {version}"))),
        }
    }

    /// It has the sources, and then the schema. Its tables are in the order of their names.
    fn of_version_1(connection: &Connection, mut parts: Vec<String>) -> Result<Layout, FileError> {
        connection.execute_batch(gaps::TABLE)?;
        let script = script_of(&parts.pop().unwrap_or_default());
        let tables = Object::all(connection)?.into_iter().filter(|object| object.kind == "table");
        let mut tables = Vec::from_iter(tables.map(|table| Some(table.name)));
        tables.sort();
        Ok(Layout { sources: parts.into_iter().map(Some).collect(), tables, script })
    }

    fn assign(&mut self, definition: &Definition) -> Slots {
        Slots {
            sources: assign(
                &mut self.sources,
                definition.sources.iter().map(|source| source.followed.to_string()),
            ),
            tables: assign(&mut self.tables, definition.schema.tables.iter().map(|table| table.name.clone())),
        }
    }
}

/// Two sources of one name keep their order.
fn assign(slots: &mut Vec<Option<String>>, names: impl Iterator<Item = String>) -> Vec<usize> {
    let mut assigned = Vec::new();
    for name in names {
        let known =
            (0..slots.len()).find(|slot| slots[*slot].as_ref() == Some(&name) && !assigned.contains(slot));
        assigned.push(known.unwrap_or_else(|| {
            slots.push(Some(name));
            slots.len() - 1
        }));
    }
    assigned
}

fn change_objects(
    connection: &Connection,
    schema: &Schema,
    layout: &mut Layout,
    counts: &mut Counts,
) -> Result<(), FileError> {
    for old in Object::all(connection)? {
        if !schema.objects.iter().any(|new| new.equals(&old)) {
            // A table takes its indexes with it.
            connection.execute_batch(&format!("DROP {} IF EXISTS {}", old.kind, quoted(&old.name)))?;
            connection.execute("DELETE FROM throng_gaps WHERE name = ?", [&old.name])?;
            if let Some(slot) = layout.tables.iter().position(|name| name.as_ref() == Some(&old.name)) {
                layout.tables[slot] = None;
                counts.tables[slot] = Default::default();
            }
        }
    }
    let kept = Object::all(connection)?;
    for new in schema.objects.iter().filter(|new| !kept.iter().any(|old| old.name == new.name)) {
        tracing::info!(name = new.name, "adding the {} to the mirror", new.kind);
        connection.execute_batch(&new.sql)?;
        if new.kind == "index" {
            counts.outdate_statistics();
        }
    }
    Ok(())
}

fn remove_source(
    connection: &Connection,
    slot: usize,
    slots: &Slots,
    schema: &Schema,
    counts: &mut Counts,
) -> Result<(), FileError> {
    let mut select = connection.prepare("SELECT rows FROM throng_values WHERE source = ?")?;
    let mut values = select.query([slot as i64])?;
    while let Some(value) = values.next()? {
        for RowId { table, rowid, .. } in RowId::decode_all(&value.get::<_, Vec<u8>>(0)?, slots) {
            connection.prepare_cached(&schema.tables[table].delete)?.execute([rowid])?;
            counts.tables[slots.tables[table]].rows -= 1;
        }
    }
    for table in ["throng_values", "throng_gaps"] {
        connection.execute(&format!("DELETE FROM {table} WHERE source = ?"), [slot as i64])?;
    }
    counts.sources[slot] = Default::default();
    Ok(())
}

fn save(
    connection: &Connection,
    layout: &Layout,
    mut contents: Contents,
    definition: &Definition,
) -> Result<Contents, FileError> {
    let Contents { slots, counts, progress } = &mut contents;
    assert_eq!(slots.tables.len(), definition.schema.tables.len(), "each table has a slot");
    counts.sources.resize(layout.sources.len(), Default::default());
    counts.tables.resize(layout.tables.len(), Default::default());
    connection
        .execute("UPDATE throng_layout SET layout = ?", [serde_json::to_string(&(VERSION, layout))?])?;
    super::save_progress(connection, progress, counts)?;
    Ok(contents)
}

fn script_of(sql: &str) -> Option<String> {
    let tokens = Tokens::new(sql).ok()?;
    let has_rows = |first: Token<'_>| {
        let mut head = successors(Some(first), |token| Some(token.next()));
        first.next().is("TABLE")
            && head.find(|token| token.is_any(&["(", "AS", ""])).is_some_and(|token| token.is("AS"))
    };
    let is_script = tokens.statements().any(|first| !first.is("CREATE") || has_rows(first));
    is_script.then(|| tokens.normalized())
}
