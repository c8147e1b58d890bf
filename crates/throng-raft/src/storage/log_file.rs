//! The format of a voter's log file, versions 1 to 3, and the blocking operations on it.
//!
//! | redb table | key | value |
//! |---|---|---|
//! | `voter` | `version` | the version, as a number |
//! | `voter` | `identity` | an [`Identity`] |
//! | `voter` | `vote` | a [`VoteRecord`] |
//! | `voter` | `purged` | the [`LogIdRecord`] of the last entry that was removed from the start |
//! | `voter` | `tail` | in version 3: a [`TailMark`] |
//! | `log` | the index, in eight big-endian bytes | an [`EntryRecord`] |

use std::ops::{Not, Range};

use openraft::EntryPayload;
use redb::{ReadableTable, Table, TableDefinition, WriteTransaction};
use serde::{Deserialize, Serialize};
use throng_store::__private::{Bytes, Connection};

use super::{
    database::{get, put},
    log_sizes::LogSizes,
};
use crate::{
    format::{self, Action, EntryRecord, Founding, LogIdRecord, VoteRecord},
    types::{Entry, LogId, Vote, VoterId},
};

pub(super) const VERSION: u32 = 1;
/// The version from the entry that requires shards on. The replica may get that entry only after a restart.
pub(super) const SHARD_VERSION: u32 = 2;
/// The version while the file is incomplete without its [tail](super::log_tail).
pub(super) const TAIL_VERSION: u32 = 3;

const VOTER: TableDefinition<Bytes, Bytes> = TableDefinition::new("voter");
const LOG: TableDefinition<Bytes, Bytes> = TableDefinition::new("log");

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Identity {
    pub(crate) name: String,
    pub(crate) id: VoterId,
    pub(crate) founding: Option<Founding>,
    /// Whether it has filled the store from its one-node store, and has put that file aside.
    pub(crate) has_given_seed: bool,
    /// The time of its last orderly stop as an only voter, in microseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) stopped_at: Option<u64>,
    /// Whether its log may have a tail, which releases before 0.1.5 cannot read.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub(crate) is_upgraded: bool,
}

#[derive(Serialize, Deserialize)]
struct TailMark {
    /// The round of the tail with the next entries.
    round: u64,
    /// The version of the file without the tail.
    version: u32,
}

impl Identity {
    pub(super) fn new(name: &str, id: VoterId) -> Identity {
        Identity {
            name: name.to_owned(),
            id,
            founding: None,
            has_given_seed: false,
            stopped_at: None,
            is_upgraded: false,
        }
    }
}

/// What a log file has besides its entries.
pub(super) struct Contents {
    pub(super) identity: Identity,
    pub(super) vote: Option<Vote>,
    pub(super) purged: Option<LogId>,
    pub(super) sizes: LogSizes,
}

pub(super) enum Change {
    Identity(Identity),
    Vote(Vote),
    Append(Vec<Entry>),
    /// Removes the entries from this index on.
    Truncate(u64),
    /// Removes the entries up to this one.
    Purge(LogId),
}

pub(super) fn fill_new(transaction: &WriteTransaction, identity: &Identity) -> Result<(), redb::Error> {
    let mut voter = transaction.open_table(VOTER)?;
    put(&mut voter, b"version", &VERSION)?;
    put(&mut voter, b"identity", identity)?;
    transaction.open_table(LOG)?;
    Ok(())
}

pub(super) fn read_version(connection: &Connection) -> Result<u32, redb::Error> {
    get(&connection.begin_read()?.open_table(VOTER)?, b"version")?.ok_or_else(|| missing("the version"))
}

pub(super) fn read_tail_round(connection: &Connection) -> Result<Option<u64>, redb::Error> {
    Ok(get::<TailMark>(&connection.begin_read()?.open_table(VOTER)?, b"tail")?.map(|mark| mark.round))
}

pub(super) fn read_contents(connection: &Connection) -> Result<Contents, redb::Error> {
    let transaction = connection.begin_read()?;
    let voter = transaction.open_table(VOTER)?;
    let mut sizes = LogSizes::default();
    for row in transaction.open_table(LOG)?.iter()? {
        let (index, entry) = row?;
        let index = index.value().try_into().map_err(|_| missing("an index"))?;
        sizes.push(u64::from_be_bytes(index), entry.value().len());
    }
    Ok(Contents {
        identity: get(&voter, b"identity")?.ok_or_else(|| missing("the identity"))?,
        vote: get::<VoteRecord>(&voter, b"vote")?.map(Into::into),
        purged: get::<LogIdRecord>(&voter, b"purged")?.map(Into::into),
        sizes,
    })
}

/// Reads the first entries of a range, until they have `bytes_max`.
pub(super) fn read_entries(
    connection: &Connection,
    range: Range<u64>,
    bytes_max: usize,
) -> Result<Vec<Entry>, redb::Error> {
    let log = connection.begin_read()?.open_table(LOG)?;
    let mut entries = Vec::new();
    let mut bytes = 0;
    for row in log.range(&range.start.to_be_bytes()[..]..&range.end.to_be_bytes()[..])? {
        let (_, entry) = row?;
        entries.push(format::decode::<EntryRecord>(entry.value())?.into());
        bytes += entry.value().len();
        if bytes >= bytes_max {
            break;
        }
    }
    Ok(entries)
}

pub(super) fn read_last_id(connection: &Connection) -> Result<Option<LogId>, redb::Error> {
    let log = connection.begin_read()?.open_table(LOG)?;
    let last = log.last()?.map(|(_, entry)| format::decode::<EntryRecord>(entry.value())).transpose()?;
    Ok(last.map(|entry| Entry::from(entry).log_id))
}

/// Writes the changes in their order, in one synced transaction. A tail in this round has the next entries.
pub(super) fn write(
    connection: &Connection,
    changes: Vec<Change>,
    tail_round: Option<u64>,
) -> Result<(), redb::Error> {
    let transaction = connection.begin_write()?;
    let mut log = transaction.open_table(LOG)?;
    let mut voter = transaction.open_table(VOTER)?;
    let mut is_shard = false;
    for change in changes {
        match change {
            Change::Identity(identity) => put(&mut voter, b"identity", &identity)?,
            Change::Vote(vote) => put(&mut voter, b"vote", &VoteRecord::from(vote))?,
            Change::Append(entries) => {
                for entry in entries {
                    is_shard |= requires_shards(&entry);
                    put(&mut log, &entry.log_id.index.to_be_bytes(), &EntryRecord::from(entry))?;
                }
            }
            Change::Truncate(first) => log.retain_in(&first.to_be_bytes()[..].., |_, _| false)?,
            Change::Purge(last) => {
                log.retain_in(..=&last.index.to_be_bytes()[..], |_, _| false)?;
                put(&mut voter, b"purged", &LogIdRecord::from(last))?;
            }
        }
    }
    update_version(&mut voter, is_shard, tail_round)?;
    drop((log, voter));
    connection.commit_log(transaction)
}

/// It writes nothing if nothing changes, which spares the commit a page.
fn update_version(
    voter: &mut Table<Bytes, Bytes>,
    is_shard: bool,
    tail_round: Option<u64>,
) -> Result<(), redb::Error> {
    let mark = get::<TailMark>(voter, b"tail")?;
    if !is_shard && mark.as_ref().map(|mark| mark.round) == tail_round {
        return Ok(());
    }
    let version = match mark {
        _ if is_shard => SHARD_VERSION,
        Some(mark) => mark.version,
        None => get(voter, b"version")?.ok_or_else(|| missing("the version"))?,
    };
    let Some(round) = tail_round else {
        voter.remove(&b"tail"[..])?;
        return put(voter, b"version", &version);
    };
    put(voter, b"tail", &TailMark { round, version })?;
    put(voter, b"version", &TAIL_VERSION)
}

pub(super) fn requires_shards(entry: &Entry) -> bool {
    matches!(&entry.payload, EntryPayload::Normal(proposal) if proposal.action == Action::RequireShards)
}

fn missing(what: &str) -> redb::Error {
    redb::Error::Corrupted(format!("{what} is missing or malformed"))
}
