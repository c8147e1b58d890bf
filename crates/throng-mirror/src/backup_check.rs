//! Runs a mirror's row functions on a backup, for `check-data` (U85).

use std::{error::Error, fmt, path::Path};

use rusqlite::{Connection, params_from_iter};
use throng_durable::__private::Followed;

use crate::{
    definition::Definition,
    rows::{Gap, Row},
    schema::Schema,
};

/// The values of one source that would have no rows.
#[derive(Debug, Default)]
pub struct SourceGaps {
    readable: u64,
    unreadable: u64,
    /// The first of them.
    problem: String,
}

impl SourceGaps {
    /// Whether queries would fail under any defaults.
    pub fn is_broken(&self) -> bool {
        self.unreadable > self.readable
    }
}

impl fmt::Display for SourceGaps {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let SourceGaps { readable, unreadable, problem } = self;
        write!(f, "{unreadable} of {} values would have no rows, such as {problem}", readable + unreadable)
    }
}

/// Returns only the sources that have gaps. It blocks.
pub(crate) fn gaps(
    definition: &Definition,
    path: &Path,
) -> Result<Vec<SourceGaps>, Box<dyn Error + Send + Sync>> {
    let Definition { schema, sources, .. } = definition;
    let scratch = schema.scratch()?;
    let mut all = Vec::from_iter(sources.iter().map(|_| SourceGaps::default()));
    let followed = Vec::from_iter(sources.iter().map(|source| &source.followed));
    Followed::read_backup(&followed, path, |index, value| {
        let counts = &mut all[index];
        match sources[index].rows(schema, &value).and_then(|rows| try_constraints(&scratch, schema, &rows)) {
            Ok(()) => counts.readable += 1,
            Err(gap) => {
                if counts.unreadable == 0 {
                    counts.problem = sources[index].problem(&value, &gap);
                }
                counts.unreadable += 1;
            }
        }
    })?;
    all.retain(|counts| counts.unreadable > 0);
    Ok(all)
}

/// A text index has no constraints.
fn try_constraints(scratch: &Connection, schema: &Schema, rows: &[Row]) -> Result<(), Gap> {
    let insert_and_delete = |row: &Row| {
        let table = &schema.tables[row.table];
        if !table.has_words() {
            let rowid = scratch.prepare_cached(&table.insert)?.insert(params_from_iter(&row.cells))?;
            scratch.prepare_cached(&table.delete)?.execute([rowid])?;
        }
        Ok(())
    };
    let outcome: rusqlite::Result<()> = rows.iter().try_for_each(insert_and_delete);
    outcome.map_err(|error| Gap::of_refused(rows, schema, error.to_string()))
}
