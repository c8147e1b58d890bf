//! Keeps a file's statistics current, its size bounded, and erased rows out of its bytes.

use std::time::{Duration, Instant};

use rusqlite::{Connection, params_from_iter};

use super::{FileError, MirrorFile, slack};
use crate::schema::Table;

/// Queries that overlap keep SQLite from restarting its log. Above this size, the writer waits for them.
const LOG_BYTES_MAX: u64 = 128 << 20;
/// One long wait would go on when a later query takes the place of the awaited query.
const READER_TIMEOUT: Duration = Duration::from_millis(20);
const READER_WAITS_MAX: usize = 50;
/// After a reader has outlasted that wait, the writer does not wait again for this time.
const TRUNCATION_PAUSE: Duration = Duration::from_secs(3);
/// The pages of a text index that one step of a scrub writes.
const MERGE_PAGES: i64 = 1_000;
/// The pages that one step of a scrub reads for their unused bytes.
const CLEARED_PAGES: u64 = 16_000;
/// A smaller table has no statistics, so that a plan is still good when the table has grown.
const ANALYZED_CHANGES_MIN: i64 = 20;

#[derive(Default)]
pub(super) struct Upkeep {
    pub(super) statistics_version: u64,
    is_growth_limited: bool,
    truncation_failed_at: Option<Instant>,
    /// The text indexes that the running scrub has to merge. The last is being merged.
    unmerged: Option<Vec<usize>>,
    has_begun_merge: bool,
    /// The pages whose unused bytes the running scrub has cleared.
    cleared_pages: u64,
}

impl MirrorFile {
    /// Takes a short step to remove the bytes of the rows that were deleted before its first step (U90).
    /// Returns whether it was the last step.
    pub(crate) fn scrub(&mut self) -> Result<bool, FileError> {
        let tables = &self.definition.schema.tables;
        let with_words = (0..tables.len()).filter(|table| tables[*table].has_words());
        let unmerged = self.upkeep.unmerged.get_or_insert_with(|| with_words.collect());
        if let Some(&table) = unmerged.last() {
            let step = if self.upkeep.has_begun_merge { continue_merge } else { begin_merge };
            self.upkeep.has_begun_merge = step(&self.connection, &tables[table])?;
            if !self.upkeep.has_begun_merge {
                unmerged.pop();
            }
            return Ok(false);
        }
        if !self.truncate_log()? || !self.clear_next_pages()? {
            return Ok(false);
        }
        self.upkeep.unmerged = None;
        self.upkeep.cleared_pages = 0;
        Ok(true)
    }

    /// The log has to be empty, so that the file has the current pages. Returns whether those were the last.
    fn clear_next_pages(&mut self) -> Result<bool, FileError> {
        if self.place.is_memory() {
            return Ok(true);
        }
        let count = self.number("PRAGMA page_count")?.cast_unsigned();
        let page_bytes = self.number("PRAGMA page_size")?.cast_unsigned();
        let pages = self.upkeep.cleared_pages..count.min(self.upkeep.cleared_pages + CLEARED_PAGES);
        self.upkeep.cleared_pages = pages.end;
        slack::clear(&*self.place.raw_file()?, pages, page_bytes, count)?;
        // A cached page would bring its old bytes back with its next change.
        self.connection.execute_batch("PRAGMA shrink_memory")?;
        Ok(self.upkeep.cleared_pages >= count)
    }

    /// Without statistics, SQLite may choose an index that is a hundred times as slow.
    pub(super) fn update_statistics(&mut self) -> Result<(), FileError> {
        for (table, slot) in self.definition.schema.tables.iter().zip(&self.slots.tables) {
            let count = &mut self.counts.tables[*slot];
            if !table.has_words() && count.changes >= ANALYZED_CHANGES_MIN.max(count.rows / 2) {
                // The samples would keep erased values.
                self.connection
                    .execute_batch(&format!("ANALYZE main.\"{}\"; DELETE FROM sqlite_stat4", table.name))?;
                count.changes = 0;
                self.upkeep.statistics_version += 1;
            }
        }
        Ok(())
    }

    /// Leaves the rest of a nearly full disk to the store (U91). SQLite raises a limit to the current size.
    pub(super) fn limit_growth(&mut self) -> Result<(), FileError> {
        let is_short = self.place.is_disk_short();
        if is_short != self.upkeep.is_growth_limited {
            self.number(if is_short {
                "PRAGMA max_page_count = 1"
            } else {
                "PRAGMA max_page_count = 4294967294"
            })?;
            self.upkeep.is_growth_limited = is_short;
        }
        Ok(())
    }

    pub(super) fn limit_log(&mut self) -> Result<(), FileError> {
        let is_too_large = self.place.log_bytes() > LOG_BYTES_MAX && !self.truncate_log()?;
        if is_too_large && self.upkeep.is_growth_limited { Err(FileError::Full) } else { Ok(()) }
    }

    /// Returns false if a reader still needs the log.
    fn truncate_log(&mut self) -> Result<bool, FileError> {
        if self.place.is_memory() {
            return Ok(true);
        }
        if self.upkeep.truncation_failed_at.is_some_and(|time| time.elapsed() < TRUNCATION_PAUSE) {
            return Ok(false);
        }
        self.connection.busy_timeout(READER_TIMEOUT)?;
        for _ in 0..READER_WAITS_MAX {
            if self.number("PRAGMA wal_checkpoint(TRUNCATE)")? == 0 {
                return Ok(true);
            }
        }
        self.upkeep.truncation_failed_at = Some(Instant::now());
        Ok(false)
    }
}

/// FTS5 drops deleted words only in a merge into a new top level, which needs segments on two levels. A small
/// index may have only the lowest level, so it is rebuilt. Returns whether work is left.
fn begin_merge(connection: &Connection, table: &Table) -> rusqlite::Result<bool> {
    let sql = format!("SELECT count(*) < ?1 FROM (SELECT id FROM \"{}_data\" LIMIT ?1)", table.name);
    if connection.query_row(&sql, [MERGE_PAGES], |row| row.get(0))? {
        return command(connection, table, "rebuild", None).map(|()| false);
    }
    let transaction = connection.unchecked_transaction()?;
    connection.execute(&table.insert, params_from_iter(vec!["x"; table.columns.len()]))?;
    connection.execute(&table.delete, [connection.last_insert_rowid()])?;
    transaction.commit()?;
    // A negative number begins a merge of all segments.
    command(connection, table, "merge", Some(-MERGE_PAGES)).map(|()| true)
}

/// No write comes between its two merges, so the second has work only if the first has left some.
fn continue_merge(connection: &Connection, table: &Table) -> rusqlite::Result<bool> {
    command(connection, table, "merge", Some(MERGE_PAGES))?;
    let changes = connection.total_changes();
    command(connection, table, "merge", Some(1))?;
    Ok(connection.total_changes() > changes + 1)
}

fn command(
    connection: &Connection,
    Table { name, .. }: &Table,
    command: &str,
    argument: Option<i64>,
) -> rusqlite::Result<()> {
    connection
        .execute(&format!("INSERT INTO \"{name}\" (\"{name}\", rank) VALUES (?, ?)"), (command, argument))
        .map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::Schema;

    #[test]
    fn u90_deleted_words_leave_a_large_index_and_one_that_has_shrunk() {
        let schema = Schema::check("CREATE VIRTUAL TABLE words USING fts5 (text)").unwrap();
        let table = &schema.tables[0];
        let connection = schema.scratch().unwrap();
        connection.execute_batch("COMMIT").unwrap();
        command(&connection, table, "pgsz", Some(64)).unwrap();
        let fill = "INSERT INTO words VALUES ('xsecret'), ('yhidden');
            WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 20000) INSERT INTO words SELECT i FROM n";
        connection.execute_batch(fill).unwrap();
        for (deleted, words_left) in [("= 1", 1), ("> 50", 1), ("= 2", 0)] {
            connection.execute(&format!("DELETE FROM words WHERE rowid {deleted}"), []).unwrap();
            let has_work = begin_merge(&connection, table).unwrap();
            assert!(has_work || deleted != "= 1", "the index is large at first");
            while has_work && continue_merge(&connection, table).unwrap() {}
            let sql =
                "SELECT sum((instr(block, 'secret') > 0) + (instr(block, 'hidden') > 0)) FROM words_data";
            assert_eq!(connection.query_row(sql, [], |row| row.get(0)), Ok(words_left));
        }
    }
}
