//! The back end in memory.

use std::{
    collections::{BTreeMap, VecDeque},
    fmt,
    future::ready,
    ops::Bound,
    sync::Arc,
    time::{Duration, SystemTime},
};

use parking_lot::{Mutex, MutexGuard};
use tokio::time::{Instant, sleep_until};

use super::{
    Announcements, Backend, BackendFuture, Change, Condition, Entry, FeedPage, JournalPage, JournalPosition,
    KeyRange, MemoryJournal, Outcome, Revision, ShardAccess, Snapshot, SnapshotPage, Space, StoreError,
    StoreId, Transaction, Write,
    limits::{PAGE_BYTES, PURGE_CHANGES_MAX},
};
use crate::time::Timestamp;

/// A back end that keeps its data in memory, for tests. Its clones share the data.
///
/// It outlives nodes, as a disk does: give a clone to the node that starts after a crash. It uses no thread,
/// so it works under a paused clock. In a sharded store, each clone counts as one program.
///
/// ```
/// # use throng_durable::{MemoryBackend, Space, Store, Transaction};
/// # use throng_runtime::Node;
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let disk = MemoryBackend::new();
/// let seats = Space::new("seats");
/// let before = Store::new(&Node::new("before"), disk.clone());
/// before.commit(Transaction::new().put(&seats, "14c", "alice")).await?;
/// let after = Store::new(&Node::new("after"), disk);
/// assert!(after.get(&seats, b"14c").await?.is_some());
/// # Ok(()) }
/// ```
#[derive(Clone)]
pub struct MemoryBackend {
    id: StoreId,
    data: Arc<Mutex<Data>>,
    announcements: Announcements,
    is_shared: bool,
    access: ShardAccess,
    capacity: Option<Arc<Capacity>>,
}

/// A disk that writes one transaction after the other.
struct Capacity {
    transactions_per_second: u32,
    busy_until: Mutex<Option<Instant>>,
}

struct Data {
    revision: Revision,
    spaces: BTreeMap<Space, SpaceData>,
    requires_shards: bool,
    journal: MemoryJournal,
}

#[derive(Default)]
struct SpaceData {
    keys: BTreeMap<Vec<u8>, (Option<Vec<u8>>, Revision)>,
    /// The key of each position that is the last of its key.
    feed: BTreeMap<Revision, Vec<u8>>,
    purged: Revision,
    /// No removal up to this position is left.
    searched: Revision,
}

/// A key with its value and its revision.
type EntryRef<'a> = (&'a [u8], &'a [u8], Revision);

struct Pages(VecDeque<SnapshotPage>);

impl MemoryBackend {
    /// Makes an empty back end.
    pub fn new() -> MemoryBackend {
        let data = Arc::new(Mutex::new(Data::new()));
        let announcements = Announcements::default();
        let access = ShardAccess::default();
        MemoryBackend { id: StoreId::random(), data, announcements, is_shared: true, access, capacity: None }
    }

    /// Makes an empty back end that writes this number of transactions a second, for tests of overload.
    ///
    /// Its clones share the capacity. Reads take no time. Under a paused clock, the waits are simulated.
    ///
    /// ```
    /// # use throng_durable::{MemoryBackend, Store};
    /// # #[tokio::main(flavor = "current_thread")] async fn main() {
    /// # let node = throng_runtime::Node::new("example");
    /// let store = Store::new(&node, MemoryBackend::with_capacity(100));
    /// # }
    /// ```
    ///
    /// # Panics
    ///
    /// The capacity is zero.
    pub fn with_capacity(transactions_per_second: u32) -> MemoryBackend {
        assert!(transactions_per_second > 0, "the capacity of a `MemoryBackend` must not be zero");
        let capacity = Capacity { transactions_per_second, busy_until: Mutex::default() };
        MemoryBackend { capacity: Some(Arc::new(capacity)), ..MemoryBackend::new() }
    }

    /// Makes a back end that will have no clones.
    pub(super) fn unshared() -> MemoryBackend {
        MemoryBackend { is_shared: false, ..MemoryBackend::new() }
    }

    fn read<T: Default + Send + 'static>(
        &self,
        space: &Space,
        read: impl FnOnce(&SpaceData) -> T,
    ) -> BackendFuture<'_, T> {
        Box::pin(ready(self.data().map(|data| data.spaces.get(space).map(read).unwrap_or_default())))
    }

    fn apply(&self, batch: Vec<Transaction>) -> Result<Vec<Outcome>, StoreError> {
        let mut data = self.data()?;
        data.journal.push(&batch);
        Ok(batch.into_iter().map(|one| data.commit(one)).collect())
    }

    /// Fails if this program is locked out (Z4).
    fn data(&self) -> Result<MutexGuard<'_, Data>, StoreError> {
        let data = self.data.lock();
        self.access.check(data.requires_shards)?;
        Ok(data)
    }
}

impl Backend for MemoryBackend {
    fn id(&self) -> StoreId {
        self.id
    }

    fn location(&self) -> String {
        "memory".to_owned()
    }

    fn commit(&self, batch: Vec<Transaction>) -> BackendFuture<'_, Vec<Outcome>> {
        let Some(end) = self.capacity.as_ref().and_then(|capacity| capacity.reserve(&batch)) else {
            return Box::pin(ready(self.apply(batch)));
        };
        Box::pin(async move {
            sleep_until(end).await;
            self.apply(batch)
        })
    }

    fn get<'a>(&'a self, space: &'a Space, key: &'a [u8]) -> BackendFuture<'a, Option<Entry>> {
        self.read(space, |space| entry(space.change(key)?))
    }

    fn scan<'a>(&'a self, space: &'a Space, range: KeyRange, limit: usize) -> BackendFuture<'a, Vec<Entry>> {
        self.read(space, |space| page_of_entries(space.entries(&range), limit))
    }

    fn scan_reverse<'a>(
        &'a self,
        space: &'a Space,
        range: KeyRange,
        limit: usize,
    ) -> BackendFuture<'a, Vec<Entry>> {
        self.read(space, |space| page_of_entries(space.entries(&range).rev(), limit))
    }

    fn count<'a>(&'a self, space: &'a Space, range: KeyRange, max: usize) -> BackendFuture<'a, usize> {
        self.read(space, |space| space.entries(&range).take(max).count())
    }

    fn read_feeds(&self, feeds: Vec<(Space, Revision)>, limit: usize) -> BackendFuture<'_, Vec<FeedPage>> {
        Box::pin(ready(self.data().and_then(|data| data.read_feeds(&feeds, limit))))
    }

    fn export(&self) -> BackendFuture<'_, Box<dyn Snapshot>> {
        Box::pin(ready(self.data().map(|data| data.export())))
    }

    fn read_journal(&self, since: Option<JournalPosition>) -> BackendFuture<'_, JournalPage> {
        Box::pin(ready(self.data().map(|data| data.journal.read(since))))
    }

    fn import(&self, mut snapshot: Box<dyn Snapshot>) -> BackendFuture<'_, ()> {
        Box::pin(async move {
            let mut imported = Data::new();
            while let Some(SnapshotPage { space, changes }) = snapshot.next_page().await? {
                for change in changes {
                    imported.set(&space, change);
                }
            }
            let mut data = self.data()?;
            if data.spaces.values().any(|space| !space.keys.is_empty()) {
                return Err(StoreError::invalid("cannot import: the in-memory store is not empty"));
            }
            imported.revision = imported.revision.max(data.revision);
            for space in imported.spaces.values_mut() {
                space.purged = space.head();
            }
            imported.requires_shards = data.requires_shards;
            *data = imported;
            Ok(())
        })
    }

    fn accept_shards(&self, _is_home: bool) {
        self.access.accept();
    }

    fn require_shards(&self) -> BackendFuture<'_, ()> {
        self.data.lock().requires_shards = true;
        Box::pin(ready(Ok(())))
    }

    fn bytes(&self) -> BackendFuture<'_, Option<u64>> {
        let data = self.data.lock();
        let entries = data.spaces.values().flat_map(|space| &space.keys);
        let sizes = entries.map(|(key, (value, _))| key.len() + value.as_ref().map_or(0, Vec::len));
        Box::pin(ready(Ok(Some(sizes.sum::<usize>() as u64))))
    }

    fn is_shared(&self) -> bool {
        self.is_shared
    }

    fn announcements(&self) -> Announcements {
        self.announcements.clone()
    }
}

impl Default for MemoryBackend {
    fn default() -> MemoryBackend {
        MemoryBackend::new()
    }
}

impl fmt::Debug for MemoryBackend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MemoryBackend").field("id", &self.id).finish_non_exhaustive()
    }
}

impl Capacity {
    /// Returns when the writes of a batch will have ended, if it has any.
    fn reserve(&self, batch: &[Transaction]) -> Option<Instant> {
        let writes = batch.iter().filter(|transaction| !transaction.is_check()).count();
        if writes == 0 {
            return None;
        }
        let mut busy_until = self.busy_until.lock();
        let start = busy_until.map_or_else(Instant::now, |until| until.max(Instant::now()));
        *busy_until = Some(start + Duration::from_secs(writes as u64) / self.transactions_per_second);
        *busy_until
    }
}

impl Data {
    fn new() -> Data {
        let revision = Revision(Timestamp::not_before(SystemTime::now()).0);
        Data { revision, spaces: BTreeMap::new(), requires_shards: false, journal: MemoryJournal::default() }
    }

    fn commit(&mut self, transaction: Transaction) -> Outcome {
        if !transaction.conditions.iter().all(|condition| self.holds(condition)) {
            return Outcome::Conflict;
        }
        let revisions = Vec::from_iter(transaction.writes.into_iter().map(|write| self.write(write)));
        for (space, through) in transaction.purges {
            self.spaces.entry(space).or_default().purge(through, PURGE_CHANGES_MAX + revisions.len());
        }
        Outcome::Applied(revisions)
    }

    fn write(&mut self, Write { space, key, value }: Write) -> Revision {
        let last = if space.has_feed() { self.position(&space) } else { self.revision };
        let revision = Revision(last.0 + 1);
        self.set(&space, Change { key, value, revision });
        revision
    }

    fn set(&mut self, space: &Space, Change { key, value, revision }: Change) {
        let data = self.spaces.entry(space.clone()).or_default();
        if let Some((_, before)) = data.keys.remove(&key) {
            data.feed.remove(&before);
        }
        if space.has_feed() {
            data.feed.insert(revision, key.clone());
        } else {
            self.revision = self.revision.max(revision);
        }
        if space.has_feed() || value.is_some() {
            data.keys.insert(key, (value, revision));
        }
    }

    fn read_feeds(&self, feeds: &[(Space, Revision)], limit: usize) -> Result<Vec<FeedPage>, StoreError> {
        FeedPage::read_all(feeds, limit, |space, after, limit, bytes_max| {
            let (head, Some(space)) = (self.position(space), self.spaces.get(space)) else {
                return Ok(FeedPage::default());
            };
            let keys = space.feed.range((Bound::Excluded(after), Bound::Unbounded));
            let changes =
                page(&mut keys.filter_map(|(_, key)| space.change(key)), limit, bytes_max).collect();
            Ok(FeedPage { head, purged: space.purged, changes })
        })
    }

    fn export(&self) -> Box<dyn Snapshot> {
        let mut pages = VecDeque::new();
        for (space, data) in &self.spaces {
            let mut changes = data.keys.keys().filter_map(|key| data.change(key)).peekable();
            while changes.peek().is_some() {
                let changes = page(&mut changes, usize::MAX, PAGE_BYTES).collect();
                pages.push_back(SnapshotPage { space: space.clone(), changes });
            }
        }
        Box::new(Pages(pages))
    }

    fn holds(&self, condition: &Condition) -> bool {
        match condition {
            Condition::Key { space, key, revision } => {
                let found = self.spaces.get(space).and_then(|space| space.keys.get(key));
                found.and_then(|(value, revision)| value.as_ref().map(|_| *revision)) == *revision
            }
            Condition::Position { space, position } => self.position(space) == *position,
        }
    }

    fn position(&self, space: &Space) -> Revision {
        self.spaces.get(space).map(SpaceData::head).unwrap_or_default()
    }
}

impl SpaceData {
    fn purge(&mut self, through: Revision, limit: usize) {
        let head = self.head();
        let unsearched = self.feed.range((Bound::Excluded(self.searched), Bound::Unbounded));
        let searched =
            unsearched.take(limit).take_while(|(position, _)| **position <= through && **position < head);
        for (position, key) in Vec::from_iter(searched.map(|(position, key)| (*position, key.clone()))) {
            self.searched = position;
            if self.keys[&key].0.is_none() {
                self.keys.remove(&key);
                self.feed.remove(&position);
                self.purged = self.purged.max(position);
            }
        }
    }

    fn head(&self) -> Revision {
        self.feed.last_key_value().map(|(position, _)| *position).unwrap_or_default()
    }

    fn entries(&self, range: &KeyRange) -> impl DoubleEndedIterator<Item = EntryRef<'_>> {
        let keys = self.keys.range::<[u8], _>(range.bounds());
        keys.filter_map(|(key, (value, revision))| Some((key.as_slice(), value.as_deref()?, *revision)))
    }

    fn change(&self, key: &[u8]) -> Option<Change> {
        let (value, revision) = self.keys.get(key)?.clone();
        Some(Change { key: key.to_vec(), value, revision })
    }
}

impl Snapshot for Pages {
    fn next_page(&mut self) -> BackendFuture<'_, Option<SnapshotPage>> {
        Box::pin(ready(Ok(self.0.pop_front())))
    }
}

fn entry(Change { key, value, revision }: Change) -> Option<Entry> {
    Some(Entry { key, value: value?, revision })
}

fn page_of_entries<'a>(entries: impl Iterator<Item = EntryRef<'a>>, limit: usize) -> Vec<Entry> {
    let mut changes =
        entries.map(|(key, value, revision)| Change { key: key.into(), value: Some(value.into()), revision });
    page(&mut changes, limit, PAGE_BYTES).filter_map(entry).collect()
}

/// Takes the changes of one page.
fn page(
    changes: &mut impl Iterator<Item = Change>,
    limit: usize,
    bytes_max: usize,
) -> impl Iterator<Item = Change> {
    let mut bytes = 0;
    let next = move || {
        let change = if bytes < bytes_max { changes.next()? } else { return None };
        bytes += change.bytes();
        Some(change)
    };
    std::iter::from_fn(next).take(limit)
}
