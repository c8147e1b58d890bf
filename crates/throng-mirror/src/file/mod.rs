//! The file of a mirror, version 1: the user's tables, and ours.
//!
//! Rows and [`Progress`] change in one transaction (U82). So the file needs no sync: after a power loss it is
//! only older. A file of another version is replaced.

mod place;
mod update;
mod upkeep;

use std::{io, mem, sync::Arc};

use rusqlite::{Connection, ErrorCode, OpenFlags, OptionalExtension};
use serde::{Deserialize, Serialize};
use throng_durable::__private::{FollowedRange, JournalPositions};

pub(crate) use self::place::{Location, Place};
use self::{update::Update, upkeep::Upkeep};
use crate::builder::Definition;

const VERSION: u32 = 1;

/// `rows` has the table, the hash and the rowid of each row of a state or an item.
const OWN_TABLES: &str = "
    CREATE TABLE throng_progress (progress TEXT, counts TEXT);
    CREATE TABLE throng_layout (layout TEXT);
    CREATE TABLE throng_values (
        source INTEGER, key BLOB, hash INTEGER, rows BLOB, problem TEXT, PRIMARY KEY (source, key)
    ) WITHOUT ROWID;
    CREATE INDEX throng_problems ON throng_values (source, problem) WHERE problem IS NOT NULL;
    INSERT INTO throng_progress VALUES (NULL, NULL);";

const SETTINGS: &str = "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA secure_delete = ON;
    PRAGMA cache_size = -65536; PRAGMA wal_autocheckpoint = 8000; PRAGMA journal_size_limit = 67108864;";

/// The only writer of a mirror's database. Its methods block. After an error it has to be opened again.
pub(crate) struct MirrorFile {
    definition: Arc<Definition>,
    connection: Connection,
    place: Arc<Place>,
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
    /// It becomes required if the program gives other rows than its predecessor.
    AfterStart,
    Routine,
}

#[derive(Serialize, Deserialize)]
struct Counts {
    sources: Vec<SourceCount>,
    tables: Vec<TableCount>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
struct SourceCount {
    readable: i64,
    unreadable: i64,
}

#[derive(Clone, Default, Serialize, Deserialize)]
struct TableCount {
    rows: i64,
    /// The inserts and deletes since its statistics were computed.
    changes: i64,
}

#[derive(Clone, Default)]
pub(crate) struct Summary {
    pub(crate) rows: u64,
    pub(crate) bytes: u64,
    pub(crate) unreadable: u64,
    /// The cause of one unreadable value.
    pub(crate) problem: Option<String>,
    /// Whether most values of that value's source are unreadable, which fails all queries (U91).
    pub(crate) is_broken: bool,
    /// Readers load the statistics only when they connect.
    pub(crate) statistics_version: u64,
}

/// What a transaction has done.
pub(crate) struct Written {
    pub(crate) changed_tables: Vec<bool>,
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
    /// Replaces a file that is missing, damaged or of another layout (U85).
    pub(crate) fn open(
        definition: Arc<Definition>,
        location: Location,
        place: Arc<Place>,
        opening: Opening,
    ) -> Result<(MirrorFile, Progress), FileError> {
        let layout = serde_json::to_string(&(VERSION, definition.layout()))?;
        let existing =
            if opening == Opening::Replace || place.is_missing() { None } else { read(&place, &layout)? };
        let (connection, progress, counts) = match existing {
            Some(existing) => existing,
            None if opening == Opening::Keep => {
                return Err(FileError::Damaged("it cannot be opened again".to_owned()));
            }
            None => (create(&place, &definition, &layout)?, Progress::default(), Counts::new(&definition)),
        };
        let file = MirrorFile {
            definition,
            connection,
            place,
            counts,
            upkeep: Upkeep::default(),
            _location: location,
        };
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
        let mut update = Update::new(&self.definition, &self.connection, &mut self.counts);
        for (source, range) in ranges {
            update.replace_range(source, &range)?;
        }
        update.delete_obsolete_rows()?;
        let changed_tables = mem::take(&mut update.changed_tables);
        let differing_source = update.differing_source;
        if progress.is_built {
            self.update_statistics()?;
        }
        let saved = [serde_json::to_string(progress)?, serde_json::to_string(&self.counts)?];
        self.connection
            .prepare_cached("UPDATE throng_progress SET progress = ?, counts = ?")?
            .execute(saved)?;
        self.execute("COMMIT")?;
        self.limit_log()?;
        Ok(Written { changed_tables, differing_source, summary: self.summary()? })
    }

    pub(crate) fn summary(&self) -> Result<Summary, FileError> {
        let Counts { sources, tables } = &self.counts;
        let broken = sources.iter().position(|count| count.unreadable > count.readable);
        let mut problem = None;
        if let Some(source) = broken.or_else(|| sources.iter().position(|count| count.unreadable > 0)) {
            let sql = "SELECT problem FROM throng_values INDEXED BY throng_problems WHERE source = ? \
                AND problem NOT NULL";
            problem = self
                .connection
                .prepare_cached(sql)?
                .query_row([source as i64], |row| row.get(0))
                .optional()?;
        }
        Ok(Summary {
            rows: tables.iter().map(|count| count.rows.cast_unsigned()).sum(),
            bytes: (self.number("PRAGMA page_count")? * self.number("PRAGMA page_size")?).cast_unsigned()
                + self.place.log_bytes(),
            unreadable: sources.iter().map(|count| count.unreadable.cast_unsigned()).sum(),
            problem,
            is_broken: broken.is_some(),
            statistics_version: self.upkeep.statistics_version,
        })
    }

    fn execute(&self, sql: &str) -> rusqlite::Result<()> {
        self.connection.prepare_cached(sql)?.execute([]).map(drop)
    }

    fn number(&self, sql: &str) -> rusqlite::Result<i64> {
        self.connection.query_row(sql, [], |row| row.get(0))
    }
}

impl Counts {
    fn new(definition: &Definition) -> Counts {
        Counts {
            sources: vec![SourceCount::default(); definition.sources.len()],
            tables: vec![TableCount::default(); definition.schema.tables.len()],
        }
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

fn connect(place: &Place) -> Result<Connection, FileError> {
    let connection = place.connect(OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_CREATE)?;
    connection.execute_batch(SETTINGS)?;
    Ok(connection)
}

fn read(place: &Place, layout: &str) -> Result<Option<(Connection, Progress, Counts)>, FileError> {
    let read = || {
        let connection = connect(place)?;
        let sql = "SELECT progress, counts FROM throng_progress, throng_layout WHERE layout = ?";
        let (progress, counts): (String, String) =
            connection.query_row(sql, [layout], |row| row.try_into())?;
        Ok((connection, serde_json::from_str(&progress)?, serde_json::from_str(&counts)?))
    };
    match read() {
        Err(FileError::Damaged(_)) => Ok(None),
        result => result.map(Some),
    }
}

fn create(place: &Place, definition: &Definition, layout: &str) -> Result<Connection, FileError> {
    place.clear()?;
    let mut connection = connect(place)?;
    let transaction = connection.transaction()?;
    transaction.execute_batch(OWN_TABLES)?;
    transaction.execute("INSERT INTO throng_layout VALUES (?)", [layout])?;
    transaction.execute_batch(&definition.schema.sql)?;
    transaction.commit()?;
    Ok(connection)
}
