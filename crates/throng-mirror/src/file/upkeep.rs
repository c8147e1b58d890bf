//! Keeps a file's statistics current, its size bounded, and erased rows out of its bytes.

use std::time::{Duration, Instant};

use super::{FileError, MirrorFile};

/// Queries that overlap keep SQLite from restarting its log. Above this size, the writer waits for them.
const LOG_BYTES_MAX: u64 = 128 << 20;
const READER_TIMEOUT: Duration = Duration::from_secs(1);
/// After a reader has outlasted that wait, the writer does not wait again for this time.
const TRUNCATION_PAUSE: Duration = Duration::from_secs(3);
/// The pages of a text index that one step of a scrub writes.
const MERGE_PAGES: i64 = 500;
/// A smaller table has no statistics, so that a plan is still good when the table has grown.
const ANALYZED_CHANGES_MIN: i64 = 20;

#[derive(Default)]
pub(super) struct Upkeep {
    pub(super) statistics_version: u64,
    is_growth_limited: bool,
    truncation_failed_at: Option<Instant>,
    /// The text indexes that the running scrub has to merge. The last is being merged.
    unmerged: Option<Vec<String>>,
    has_begun_merge: bool,
}

impl MirrorFile {
    /// Takes a short step to remove the bytes of the rows that were deleted before its first step (U90).
    /// Returns whether it was the last step.
    pub(crate) fn scrub(&mut self) -> Result<bool, FileError> {
        let tables = self.definition.schema.tables.iter().filter(|table| table.has_words());
        let unmerged =
            self.upkeep.unmerged.get_or_insert_with(|| tables.map(|table| table.name.clone()).collect());
        let Some(table) = unmerged.last() else {
            let is_truncated = self.truncate_log()?;
            if is_truncated {
                self.upkeep.unmerged = None;
            }
            return Ok(is_truncated);
        };
        // A negative number begins a merge of all segments, which drops the deleted words.
        let sql = format!("INSERT INTO \"{table}\" (\"{table}\", rank) VALUES ('merge', ?)");
        self.connection
            .execute(&sql, [if self.upkeep.has_begun_merge { MERGE_PAGES } else { -MERGE_PAGES }])?;
        // No write comes between the two merges, so the second has work only if the first has left some.
        let changes = self.connection.total_changes();
        self.connection.execute(&sql, [MERGE_PAGES])?;
        self.upkeep.has_begun_merge = self.connection.total_changes() > changes + 1;
        if !self.upkeep.has_begun_merge {
            unmerged.pop();
        }
        Ok(false)
    }

    /// Without statistics, SQLite may choose an index that is a hundred times as slow.
    pub(super) fn update_statistics(&mut self) -> Result<(), FileError> {
        for (table, count) in self.definition.schema.tables.iter().zip(&mut self.counts.tables) {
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
        let is_busy = self.number("PRAGMA wal_checkpoint(TRUNCATE)")? != 0;
        self.upkeep.truncation_failed_at = is_busy.then(Instant::now);
        Ok(!is_busy)
    }
}
