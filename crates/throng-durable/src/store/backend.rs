//! The contract between a store and its back end.

use std::{any::Any, fmt, future::ready, pin::Pin, str::FromStr, time::Duration};

use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::{
    Announcements, Change, Entry, FeedPage, JournalPage, JournalPosition, KeyRange, LogPosition,
    PositionedExport, Replication, Revision, Space, StoreError, Transaction, fallback,
    limits::SPACE_NAME_BYTES_MAX,
};
use crate::random::random_u64;

/// The result of an operation of a [`Backend`].
pub type BackendFuture<'a, T> = Pin<Box<dyn Future<Output = Result<T, StoreError>> + Send + 'a>>;

/// The outcome of one transaction of a batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The transaction was applied. It has a revision for each of its writes, in their order.
    Applied(Vec<Revision>),
    /// A condition does not hold, and nothing was written.
    Conflict,
}

/// Keeps the data of a [`Store`](crate::Store).
///
/// Applications use a `Store`, which checks limits and groups commits. A back end runs no code of theirs. All
/// its reads are linearizable: they see every commit that was acknowledged before they began, and no commit
/// that a crash can still undo. Operations may run at the same time.
///
/// Spaces without a feed share one revision counter. A new or restored store raises it to at least the
/// current time in microseconds, so that a process of an earlier store meets none of its revisions again.
/// Each space with a feed counts its own writes, including removals.
///
/// # Cancel safety
///
/// Every future may be dropped. Each transaction, and an import, is then applied as a whole or not at all.
/// A batch may be applied in part.
pub trait Backend: fmt::Debug + Send + Sync + 'static {
    /// The id of the store, which it got when it was created.
    fn id(&self) -> StoreId;

    /// Where the data is, for people: a folder, or a server without its password.
    fn location(&self) -> String;

    /// Applies the transactions in order, each of them atomically, and resolves when they are synced.
    ///
    /// The conditions of a transaction see the writes of those before it. A batch that has only checks needs
    /// no sync, and should not wait for one. An error holds for all transactions of the batch. After
    /// [`Unconfirmed`](StoreError::Unconfirmed), the batch may still be applied, but not after a later batch.
    ///
    /// A batch is not atomic: Raft splits it into entries of about 1 MiB. The commits of other nodes may come
    /// between its transactions, and after `Unconfirmed` only its first transactions may be applied.
    fn commit(&self, batch: Vec<Transaction>) -> BackendFuture<'_, Vec<Outcome>>;

    /// Reads one key.
    fn get<'a>(&'a self, space: &'a Space, key: &'a [u8]) -> BackendFuture<'a, Option<Entry>>;

    /// Reads the first entries of a range, in order: at most `limit`, and no more after
    /// [`PAGE_BYTES`](crate::limits::PAGE_BYTES). The range and the limit are not empty.
    ///
    /// The page shows one moment. It has fewer than `limit` entries only if the range has no more, or if its
    /// keys and values have reached `PAGE_BYTES`.
    fn scan<'a>(&'a self, space: &'a Space, range: KeyRange, limit: usize) -> BackendFuture<'a, Vec<Entry>>;

    /// Reads the last entries of a range, in descending order, with the limits of [`scan`](Backend::scan).
    ///
    /// The default scans the whole range forwards, and then tries to read its page again at one moment. The
    /// page can mix moments if it does not fit one scan, or if the end of the range keeps changing.
    fn scan_reverse<'a>(
        &'a self,
        space: &'a Space,
        range: KeyRange,
        limit: usize,
    ) -> BackendFuture<'a, Vec<Entry>> {
        Box::pin(fallback::scan_reverse(self, space, range, limit))
    }

    /// Counts the entries of a range at one moment, and stops at `max`. The range and `max` are not empty.
    ///
    /// The default adds up the pages of [`scan`](Backend::scan), each of which has its own moment.
    fn count<'a>(&'a self, space: &'a Space, range: KeyRange, max: usize) -> BackendFuture<'a, usize> {
        Box::pin(fallback::count(self, space, range, max))
    }

    /// Reads the changes of feeds after their positions, all at one moment.
    ///
    /// The pages together are limited as in [`scan`](Backend::scan), and the feeds beyond that limit get no
    /// page.
    fn read_feeds(&self, feeds: Vec<(Space, Revision)>, limit: usize) -> BackendFuture<'_, Vec<FeedPage>>;

    /// Takes a snapshot of all spaces. Commits go on while it is read.
    fn export(&self) -> BackendFuture<'_, Box<dyn Snapshot>>;

    /// Exports the keys that were written since a position, or all keys without a position (U74). Returns
    /// `None` if it no longer knows those keys. The back end may then forget the keys before that position.
    #[doc(hidden)]
    fn export_since(&self, since: Option<LogPosition>) -> BackendFuture<'_, Option<PositionedExport>> {
        Box::pin(async move {
            match since {
                Some(_) => Ok(None),
                None => Ok(Some(PositionedExport { position: None, pages: self.export().await? })),
            }
        })
    }

    /// Reads the keys that were written after a position (U81). Without a position, it returns a gap.
    #[doc(hidden)]
    fn read_journal(&self, _since: Option<JournalPosition>) -> BackendFuture<'_, JournalPage> {
        let refusal = format!("the back end of the store at {:?} does not support mirrors", self.location());
        Box::pin(ready(Err(StoreError::invalid(refusal))))
    }

    /// Fills the store from a snapshot, atomically, and keeps its revisions. Its feeds count as purged up to
    /// their ends.
    ///
    /// It fails with [`Invalid`](StoreError::Invalid) if the store has an entry or a change, and with the
    /// snapshot's error if that fails.
    fn import(&self, snapshot: Box<dyn Snapshot>) -> BackendFuture<'_, ()>;

    /// Why the data cannot be reached now, as far as that is known without waiting.
    fn outage(&self) -> Option<StoreError> {
        None
    }

    /// Why commits that add data are to be refused, if the disk is nearly full. It is asked for each commit.
    fn shortage(&self) -> Option<StoreError> {
        None
    }

    /// How many bytes the disk can take before it is nearly full, if those are few. Batches shrink with it.
    #[doc(hidden)]
    fn room(&self) -> Option<u64> {
        None
    }

    /// Answers a transaction with a few conditions and no writes, if that needs no wait. Otherwise it goes to
    /// [`commit`](Backend::commit).
    #[doc(hidden)]
    fn check_now(&self, _check: &Transaction) -> Option<Outcome> {
        None
    }

    /// Gives the unused space of its files back to the file system.
    fn compact(&self) -> BackendFuture<'_, ()> {
        Box::pin(ready(Ok(())))
    }

    /// Converts data of an earlier release to the current format, if there is another.
    fn upgrade(&self) -> BackendFuture<'_, ()> {
        Box::pin(ready(Ok(())))
    }

    /// Whether other programs can use the data at the same time. Otherwise exclusive processes need no
    /// leases.
    fn is_shared(&self) -> bool {
        true
    }

    /// Whether one commit can wait for a lock while another goes on. Leases then do not join the batches of
    /// others.
    fn commits_in_parallel(&self) -> bool {
        false
    }

    /// A number that changes whenever acknowledged commits may have been lost, as in a failover of a
    /// database.
    fn epoch(&self) -> u64 {
        0
    }

    /// Where the back end passes on what other nodes [announce](Backend::announce). A store asks once.
    fn announcements(&self) -> Announcements {
        Announcements::default()
    }

    /// Tells other nodes that the feed of this name has reached a position. The announcement may be lost.
    fn announce(&self, _name: &str, _position: Revision) {}

    /// Passes a [hint](crate::Store::hint) to other nodes, as an announcement of position 1. It may be lost.
    fn hint(&self, name: &str) {
        self.announce(name, super::hints::POSITION);
    }

    /// How often an idle node can afford a [hint](Backend::hint) as its heartbeat. `None` means that hints
    /// do not reach this node, so idle job workers keep polling and renewing their leases.
    #[doc(hidden)]
    fn heartbeat_interval(&self) -> Option<Duration> {
        None
    }

    /// Makes all later conditional removals of this key conflict, if all commits of all nodes pass through
    /// this node. The receiver has `true` while that holds. Dropping it ends the protection.
    #[doc(hidden)]
    fn protect(&self, _space: &Space, _key: &[u8]) -> Option<watch::Receiver<bool>> {
        None
    }

    /// What the back end offers to the store's users beyond this trait. They recognise it by its type.
    #[doc(hidden)]
    fn extension(&self) -> Option<Box<dyn Any>> {
        None
    }

    /// Starts to listen for the announcements of other nodes, if that needs a connection of its own. It
    /// listens until the second value is dropped.
    #[doc(hidden)]
    fn listen_for_announcements(&self) -> Option<(Announcements, Box<dyn Any + Send + Sync>)> {
        None
    }

    /// The leader and the voters of a replicated back end.
    fn replication(&self) -> Option<Replication> {
        None
    }

    /// Makes these nodes the voters of a replicated back end.
    fn set_voters(&self, _names: Vec<String>) -> BackendFuture<'_, ()> {
        let location = self.location();
        let refusal = format_args!("the store at {location:?} is not replicated, so it has no voters");
        Box::pin(ready(Err(StoreError::invalid(refusal))))
    }

    /// Notes that this program uses the data as the home, or as a further shard, of a
    /// [sharded store](crate::Store::sharded). An outage of a further shard leaves the node ready.
    fn accept_shards(&self, _is_home: bool) {}

    /// Locks out, for good, all programs that have not called [`accept_shards`](Backend::accept_shards).
    /// They would take the keys of other shards for absent.
    fn require_shards(&self) -> BackendFuture<'_, ()> {
        let refusal = format!("the back end of the store at {:?} does not support shards", self.location());
        Box::pin(ready(Err(StoreError::invalid(refusal))))
    }

    /// The size of one copy of the data on disk, if it is known.
    fn bytes(&self) -> BackendFuture<'_, Option<u64>> {
        Box::pin(ready(Ok(None)))
    }

    /// Makes the back end available again after a [`stop`](Backend::stop). Otherwise it does nothing.
    fn start(&self) -> BackendFuture<'_, ()> {
        Box::pin(ready(Ok(())))
    }

    /// Finishes the commits that have begun, and releases files and connections.
    fn stop(&self) -> BackendFuture<'_, ()> {
        Box::pin(ready(Ok(())))
    }
}

/// The contents of a store at one moment, in pages.
pub trait Snapshot: Send + 'static {
    /// Reads the next page, or `None` after the last. The pages of one space follow each other, in any order
    /// of keys. Only the snapshot of a sharded store mixes the pages of different spaces.
    ///
    /// # Cancel safety
    ///
    /// After a dropped future, the snapshot must not be read again.
    fn next_page(&mut self) -> BackendFuture<'_, Option<SnapshotPage>>;
}

/// A part of one space of a [`Snapshot`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotPage {
    /// The space.
    pub space: Space,
    /// The last write of each key.
    pub changes: Vec<Change>,
}

impl SnapshotPage {
    /// Refuses what a back end cannot hold. A [`Store`](crate::Store) checks transactions, but not snapshots.
    ///
    /// # Errors
    ///
    /// The name of the space is too long, or a revision is out of range.
    pub fn validate(&self) -> Result<(), StoreError> {
        let SnapshotPage { space, changes } = self;
        let bytes = space.name().len();
        if bytes > SPACE_NAME_BYTES_MAX {
            return Err(StoreError::TooLarge {
                what: "the name of the space",
                bytes,
                limit: SPACE_NAME_BYTES_MAX,
            });
        }
        if changes.iter().any(|change| change.revision.0 > u64::MAX / 2) {
            return Err(StoreError::invalid(
                "invalid snapshot: a revision is so high that later revisions could overflow",
            ));
        }
        if space.has_feed() && changes.iter().any(|change| change.revision == Revision(0)) {
            return Err(StoreError::invalid(
                "invalid snapshot: a change has position 0, but positions begin at 1",
            ));
        }
        Ok(())
    }
}

/// Identifies a store. A restored store has another id than its origin. As text it has 32 hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct StoreId(pub u128);

impl StoreId {
    /// Makes the id of a new store.
    pub fn random() -> StoreId {
        StoreId(u128::from(random_u64()) << 64 | u128::from(random_u64()))
    }
}

impl fmt::Display for StoreId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

impl FromStr for StoreId {
    type Err = StoreError;

    fn from_str(text: &str) -> Result<StoreId, StoreError> {
        let digits = text.trim();
        let is_id = digits.len() == 32 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
        u128::from_str_radix(digits, 16).ok().filter(|_| is_id).map(StoreId).ok_or_else(|| {
            StoreError::invalid(format_args!("invalid store id {text:?}: expected 32 hexadecimal digits"))
        })
    }
}

impl TryFrom<String> for StoreId {
    type Error = StoreError;

    fn try_from(text: String) -> Result<StoreId, StoreError> {
        text.parse()
    }
}

impl From<StoreId> for String {
    fn from(id: StoreId) -> String {
        id.to_string()
    }
}
