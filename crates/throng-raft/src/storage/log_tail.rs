//! Decides whether changes go to the tail of a voter's log or to its file, and moves them on (U123).
//!
//! Most syncs add a few small entries, which cost less in a [`TailFile`]. Any other change, and an entry
//! that does not fit, is a commit of the log's file. That commit also takes over the entries of the tail, and
//! notes its next round. So the order of all changes stays, and a start reads at most one round.
//!
//! A record of the tail is a list of [`EntryRecord`]s. The methods block.

use std::{fmt::Display, io, mem};

use openraft::EntryPayload;
use throng_runtime::__private::warn_limited;
use throng_store::__private::{Connection, Folder, TailFile, VOTER_TAIL_NAME};

use super::{
    database::Database,
    log,
    log_file::{self, Change},
};
use crate::{
    OpenRaftError,
    format::{self, EntryRecord},
    types::Entry,
};

/// Entries pass both files. From about this size on, that writes more than a commit of redb alone.
const APPEND_BYTES_MAX: usize = 24 << 10;

pub(super) struct Tail {
    folder: Folder,
    state: State,
}

enum State {
    /// The log's file is complete.
    Absent,
    Open {
        file: TailFile,
        /// Those that the log's file lacks.
        entries: Vec<Entry>,
    },
    /// As `Absent`, and no tail begins until the files are opened again.
    Failed,
    /// The log's file may be incomplete, so nothing can be written.
    Released,
}

/// Where changes were synced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Place {
    Tail,
    /// With all earlier changes.
    File,
}

impl Tail {
    /// Moves the entries of a tail that a crash has left into the log's file.
    ///
    /// That tail stays in the folder, because a start writes its held removals before its held commits.
    pub(super) fn recover(database: &Database) -> Result<Tail, OpenRaftError> {
        let folder = database.folder.clone();
        let damaged = |error| OpenRaftError::damaged(database.path.clone(), error);
        if let Some(round) = database.block_on(log_file::read_tail_round).map_err(damaged)? {
            let mut changes = Vec::new();
            for record in TailFile::read(&folder, VOTER_TAIL_NAME, round)? {
                let entries: Vec<EntryRecord> = format::decode(&record)
                    .map_err(|error| OpenRaftError::damaged(folder.path_of(VOTER_TAIL_NAME), error))?;
                changes.push(Change::Append(entries.into_iter().map(Entry::from).collect()));
            }
            database.block_on(|connection| log_file::write(connection, changes, None)).map_err(damaged)?;
        }
        Ok(Tail { folder, state: State::Absent })
    }

    /// Syncs the changes in their order.
    pub(super) fn write(
        &mut self,
        connection: &Connection,
        changes: Vec<Change>,
        may_begin: bool,
    ) -> Result<Place, redb::Error> {
        match (&mut self.state, small_append(&changes)) {
            // The commit below notes the first round.
            (State::Absent, Some(_)) if may_begin => match TailFile::create(&self.folder, VOTER_TAIL_NAME) {
                Ok(file) => self.state = State::Open { file, entries: Vec::new() },
                Err(error) => self.fail(connection, &error)?,
            },
            (State::Open { file, entries }, Some(added)) => {
                let record = format::encode(&Vec::from_iter(added.iter().cloned().map(EntryRecord::from)));
                if file.has_room(&record) {
                    let Err(error) = file.append(&record) else {
                        entries.extend(added);
                        return Ok(Place::Tail);
                    };
                    self.fail(connection, &error)?;
                }
            }
            _ => {}
        }
        self.write_to_file(connection, changes)?;
        Ok(Place::File)
    }

    /// Syncs the seal of the last record, and notices a tail that was deleted or replaced.
    pub(super) fn scrub(&mut self, connection: &Connection) -> Result<(), redb::Error> {
        let State::Open { file, .. } = &mut self.state else { return Ok(()) };
        file.sync_seal().or_else(|error| self.fail(connection, &error))
    }

    /// Completes the log's file, and removes the tail. The next small append may begin another.
    pub(super) fn end(&mut self, connection: &Connection) -> Result<(), redb::Error> {
        self.merge(connection)?;
        if self.folder.has(VOTER_TAIL_NAME) {
            self.folder.remove(VOTER_TAIL_NAME).map_err(io::Error::other)?;
        }
        Ok(())
    }

    /// Leaves the files as a crash does.
    pub(super) fn release(&mut self) {
        self.state = State::Released;
    }

    pub(super) fn is_released(&self) -> bool {
        matches!(self.state, State::Released)
    }

    fn write_to_file(
        &mut self,
        connection: &Connection,
        mut changes: Vec<Change>,
    ) -> Result<(), redb::Error> {
        match mem::replace(&mut self.state, State::Released) {
            State::Open { mut file, entries } => {
                let has_records = !entries.is_empty();
                changes.insert(0, Change::Append(entries));
                log_file::write(connection, changes, Some(file.round() + u64::from(has_records)))?;
                let begun = if has_records { file.begin_next_round() } else { Ok(()) };
                self.state = State::Open { file, entries: Vec::new() };
                begun.or_else(|error| self.fail(connection, &error))
            }
            State::Released => Err(redb::Error::DatabaseClosed),
            without_file => {
                self.state = without_file;
                log_file::write(connection, changes, None)
            }
        }
    }

    fn merge(&mut self, connection: &Connection) -> Result<(), redb::Error> {
        self.state = match mem::replace(&mut self.state, State::Released) {
            State::Open { entries, .. } => {
                log_file::write(connection, vec![Change::Append(entries)], None)?;
                State::Absent
            }
            State::Released => return Err(redb::Error::DatabaseClosed),
            without_file => without_file,
        };
        Ok(())
    }

    /// Memory has the entries of the tail, so its failure loses nothing.
    fn fail(&mut self, connection: &Connection, error: &dyn Display) -> Result<(), redb::Error> {
        self.merge(connection)?;
        self.state = State::Failed;
        // The log's file no longer refers to it, and the stop tries again.
        let _ = self.folder.remove(VOTER_TAIL_NAME);
        let problem = "failed to write the tail of the Raft log; commits are slower until the next start";
        warn_limited(&self.folder.path().display().to_string(), problem, error);
        Ok(())
    }
}

/// The entries of changes that only add a few commits.
fn small_append(changes: &[Change]) -> Option<Vec<Entry>> {
    let mut added = Vec::new();
    for change in changes {
        let Change::Append(entries) = change else { return None };
        added.extend(entries);
    }
    // A start reads the first membership, and the version for shards, from the log's file.
    let is_commit = |entry: &&Entry| {
        matches!(entry.payload, EntryPayload::Normal(_)) && !log_file::requires_shards(entry)
    };
    let is_small = added.iter().copied().map(log::size).sum::<usize>() <= APPEND_BYTES_MAX;
    (!added.is_empty() && is_small && added.iter().all(is_commit))
        .then(|| added.into_iter().cloned().collect())
}
