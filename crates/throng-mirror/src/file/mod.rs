//! The file of a mirror, version 2: the user's tables, and ours.
//!
//! Rows and [`Progress`] change in one transaction (U82). So the file needs no sync: after a power loss it is
//! only older. A file of version 1 is migrated, and one of a later version is replaced.

mod counts;
mod gaps;
mod known;
mod layout;
mod place;
mod slack;
mod update;
mod upkeep;

use std::{collections::BTreeSet, io, sync::Arc};

use rusqlite::{Connection, ErrorCode, OpenFlags};
use serde::{Deserialize, Serialize};
use throng_durable::__private::{FollowedRange, JournalPositions};

use self::{
    counts::Counts,
    layout::{Contents, Slots},
    update::Update,
    upkeep::Upkeep,
};
pub(crate) use self::{
    counts::Summary,
    gaps::{FoundGap, find_gap},
    place::{Location, Place},
};
use crate::{definition::Definition, rows::Extent};

/// `rows` has the table, the hash and the rowid of each row of a state or an item.
const OWN_TABLES: &str = "
    CREATE TABLE throng_progress (progress TEXT, counts TEXT);
    CREATE TABLE throng_layout (layout TEXT);
    CREATE TABLE throng_values (
        source INTEGER, key BLOB, hash INTEGER, rows BLOB, problem TEXT, PRIMARY KEY (source, key)
    ) WITHOUT ROWID;
    CREATE INDEX throng_problems ON throng_values (source, problem) WHERE problem IS NOT NULL;
    INSERT INTO throng_progress VALUES (NULL, NULL);
    INSERT INTO throng_layout VALUES (NULL);";

/// The cache keeps 4 MiB between transactions, because the operating system has the pages too. A transaction
/// may keep 64 MiB of changed pages, so that it writes each page once.
const SETTINGS: &str = "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA secure_delete = ON;
    PRAGMA cache_size = -4096; PRAGMA cache_spill = 16000;
    PRAGMA wal_autocheckpoint = 8000; PRAGMA journal_size_limit = 67108864;";

/// The only writer of a mirror's database. Its methods block. After an error it has to be opened again.
pub(crate) struct MirrorFile {
    definition: Arc<Definition>,
    connection: Connection,
    place: Arc<Place>,
    slots: Slots,
    counts: Counts,
    upkeep: Upkeep,
    _location: Location,
}

/// What may happen to an existing file.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Opening {
    Keep,
    KeepOrReplace,
    Replace,
}

/// How far the follower has got.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Progress {
    pub(crate) positions: JournalPositions,
    pub(crate) versions: Vec<u32>,
    /// The program whose functions have given the rows, or do so in the running comparison.
    #[serde(default)]
    pub(crate) program: Option<u64>,
    pub(crate) comparison: Option<Comparison>,
    pub(crate) is_built: bool,
    /// Whether the file may still have bytes of erased rows.
    pub(crate) has_erased: bool,
    /// Whether the running comparison may delete the rows of erasures that the journal has not reported.
    #[serde(default)]
    pub(crate) has_missed_erasures: bool,
}

/// A scan of all sources that corrects their rows (U84).
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Comparison {
    pub(crate) kind: ComparisonKind,
    /// For each source that is not finished, the last key that was read.
    pub(crate) cursors: Vec<Option<Vec<u8>>>,
    pub(crate) compared: u64,
}

#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(crate) enum ComparisonKind {
    /// Fresh queries wait for it.
    Required,
    /// Version 1 also compared after each start.
    #[serde(alias = "AfterStart")]
    Routine,
}

/// What a transaction has done.
pub(crate) struct Written {
    pub(crate) changed: BTreeSet<Extent>,
    /// A source whose function has given other rows for an unchanged value.
    pub(crate) differing_source: Option<usize>,
    pub(crate) summary: Summary,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum FileError {
    #[error("the file is damaged ({0})")]
    Damaged(String),
    #[error("the disk is nearly full, so the file grows no further; enlarge the disk")]
    Full,
    #[error("{0}")]
    Other(String),
}

impl MirrorFile {
    /// Changes the file to the definition's layout. It replaces one that is missing or damaged (U85).
    pub(crate) fn open(
        definition: Arc<Definition>,
        location: Location,
        place: Arc<Place>,
        opening: Opening,
    ) -> Result<(MirrorFile, Progress), FileError> {
        let is_lost = opening == Opening::Replace || place.is_missing();
        let existing = if is_lost { None } else { adopt(&place, &definition)? };
        let (connection, Contents { slots, counts, progress }) = match existing {
            Some(existing) => existing,
            None if opening == Opening::Keep => {
                return Err(FileError::Damaged("it cannot be opened again".to_owned()));
            }
            None => create(&place, &definition)?,
        };
        let upkeep = Upkeep::default();
        let file = MirrorFile { definition, connection, place, slots, counts, upkeep, _location: location };
        Ok((file, progress))
    }

    /// Gives each range the rows of its values. The number with a range is the index of its source.
    pub(crate) fn write(
        &mut self,
        ranges: Vec<(usize, FollowedRange)>,
        progress: &Progress,
    ) -> Result<Written, FileError> {
        if self.place.is_missing() {
            return Err(FileError::Damaged("it was deleted".to_owned()));
        }
        self.limit_growth()?;
        self.execute("BEGIN IMMEDIATE")?;
        let mut update = Update::new(&self.definition, &self.connection, &self.slots, &mut self.counts);
        for (source, range) in ranges {
            update.replace_range(source, &range)?;
        }
        let (changed, differing_source) = update.finish()?;
        if progress.is_built {
            self.update_statistics()?;
        }
        save_progress(&self.connection, progress, &self.counts)?;
        self.execute("COMMIT")?;
        self.limit_log()?;
        Ok(Written { changed, differing_source, summary: self.summary()? })
    }

    fn execute(&self, sql: &str) -> rusqlite::Result<()> {
        self.connection.prepare_cached(sql)?.execute([]).map(drop)
    }

    fn number(&self, sql: &str) -> rusqlite::Result<i64> {
        self.connection.query_row(sql, [], |row| row.get(0))
    }
}

impl From<rusqlite::Error> for FileError {
    fn from(error: rusqlite::Error) -> FileError {
        match error.sqlite_error_code() {
            // Without a code, one of our tables lacks a row or has a wrong type.
            None | Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase | ErrorCode::Unknown) => {
                FileError::Damaged(error.to_string())
            }
            Some(ErrorCode::DiskFull) => FileError::Full,
            _ => FileError::Other(error.to_string()),
        }
    }
}

impl From<serde_json::Error> for FileError {
    fn from(error: serde_json::Error) -> FileError {
        FileError::Damaged(error.to_string())
    }
}

impl From<io::Error> for FileError {
    fn from(error: io::Error) -> FileError {
        FileError::Other(error.to_string())
    }
}

fn connect(place: &Place, definition: &Definition) -> Result<Connection, FileError> {
    let flags = OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_CREATE;
    let connection = place.connect(flags, &definition.schema)?;
    connection.execute_batch(SETTINGS)?;
    Ok(connection)
}

fn adopt(place: &Place, definition: &Definition) -> Result<Option<(Connection, Contents)>, FileError> {
    let adopt = || {
        let mut connection = connect(place, definition)?;
        let transaction = connection.transaction()?;
        let contents = layout::adopt(&transaction, definition)?;
        transaction.commit()?;
        Ok((connection, contents))
    };
    match adopt() {
        Err(FileError::Damaged(cause)) => {
            tracing::debug!(mirror = &*definition.name, cause, "replacing the mirror's file");
            Ok(None)
        }
        result => result.map(Some),
    }
}

fn create(place: &Place, definition: &Definition) -> Result<(Connection, Contents), FileError> {
    place.clear()?;
    let mut connection = connect(place, definition)?;
    let transaction = connection.transaction()?;
    transaction.execute_batch(OWN_TABLES)?;
    transaction.execute_batch(gaps::TABLE)?;
    let contents = layout::create(&transaction, definition)?;
    transaction.commit()?;
    Ok((connection, contents))
}

fn save_progress(connection: &Connection, progress: &Progress, counts: &Counts) -> Result<(), FileError> {
    let saved = [serde_json::to_string(progress)?, serde_json::to_string(counts)?];
    connection.prepare_cached("UPDATE throng_progress SET progress = ?, counts = ?")?.execute(saved)?;
    Ok(())
}
