//! The store: ordered maps with atomic, conditional commits, on any back end.
//!
//! It imports none of its users. It is no crate of its own, because the released `Store::transaction` is a
//! method with the types of shared tables.

mod admission;
mod announcements;
mod backend;
mod error;
mod fallback;
mod file_error;
mod group_commit;
mod hints;
mod increments;
mod invariants;
mod journal;
pub mod limits;
mod lock_out;
mod memory;
mod reads;
mod replication;
mod routing;
mod scan;
mod server;
mod space;
mod statistics;
mod transaction;

use std::{
    any::Any,
    array, fmt,
    sync::{
        Arc, OnceLock, Weak,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use parking_lot::Mutex;
use throng_runtime::{__private::node_local, Node, ProcessId, readiness::ReadinessCheck};
use tokio::{sync::Semaphore, task::coop::consume_budget, time::sleep};

pub use self::{
    admission::Rank,
    announcements::Announcements,
    backend::{Backend, BackendFuture, Outcome, Snapshot, SnapshotPage, StoreId},
    error::StoreError,
    file_error::FileError,
    hints::Hints,
    increments::{LogPosition, PositionedExport},
    journal::{JournalKey, JournalPage, JournalPosition, JournalSpace, MemoryJournal, journal_keys},
    lock_out::ShardAccess,
    memory::MemoryBackend,
    replication::{Replication, Voter, VoterRole},
    scan::{Scan, is_full_page},
    server::StoreServer,
    space::{Change, Entry, FeedPage, KeyRange, Revision, Space},
    transaction::{Condition, Transaction, Write},
};
use self::{
    admission::{Admission, policy::LANES},
    group_commit::{BATCH_BYTES_MAX, CommitQueue},
    limits::QUEUE_BYTES_MAX,
    statistics::{STORES, Statistics},
    transaction::{validate_feed, validate_key, within},
};
pub(crate) use self::{
    admission::{Backlog, Bottleneck, ClassId, CommitLane, Permit},
    limits::{KEY_BYTES_MAX, PAGE_BYTES, TRANSACTION_BYTES_MAX},
};
pub(crate) use self::{announcements::Subscription, scan::last_if_full};
pub(crate) use self::{
    announcements::{NOTICE_SEPARATOR, NoticeReceiver},
    routing::{CommitPolicy, Order, Routed, Routing, Scope},
};
use crate::{elapsed_clock::ElapsedClock, random::Jitter};

const AVAILABILITY_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// A check with more conditions waits for a batch, even if the back end could answer it at once.
const IMMEDIATE_CONDITIONS_MAX: usize = 8;

/// Keeps [durable processes](crate::Durable) and [shared tables](crate::SharedTable). Cloning gives another
/// handle.
///
/// A store has named [spaces](Space), each an ordered map from bytes to a value and a revision. A
/// [commit](Store::commit) is acknowledged when it is synced, and reads are linearizable.
/// `throng::store::folder::open` opens a store in a folder, `throng::store::replicated::open` a store on
/// several nodes, and `throng::store::postgres::open` a store in PostgreSQL.
///
/// Add it to the supervision tree before the processes that use it. It then closes after they have saved
/// their state.
///
/// ```
/// # use throng_durable::{Space, Store, StoreError, Transaction};
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let node = throng_runtime::Node::new("example");
/// let store = Store::in_memory(&node);
/// let seats = Space::new("seats");
/// let reserve = |name| Transaction::new().require(&seats, "14c", None).put(&seats, "14c", name);
/// store.commit(reserve("alice")).await?;
/// assert_eq!(store.commit(reserve("bob")).await, Err(StoreError::Conflict));
/// # Ok(()) }
/// ```
#[derive(Clone)]
pub struct Store(Arc<Shared>, Scope);

struct Shared {
    node: Node,
    backend: Box<dyn Backend>,
    /// It is set in the home of a sharded store.
    routing: OnceLock<Box<dyn Routing>>,
    is_shard: AtomicBool,
    writes: CommitQueue,
    checks: CommitQueue,
    /// The free bytes of each lane, in both queues together.
    room: [Arc<Semaphore>; LANES],
    admission: Admission,
    reads_in_callers: Semaphore,
    statistics: Statistics,
    /// The last process that has started the back end.
    server: Mutex<Option<ProcessId>>,
    announcements: Announcements,
    /// What its users keep for this store, one value of each type.
    locals: Mutex<Vec<Arc<dyn Any + Send + Sync>>>,
    clock: Arc<ElapsedClock>,
    jitter: Jitter,
    is_closed: AtomicBool,
    /// The error of all commits, once an invariant is broken.
    violation: OnceLock<(StoreError, ReadinessCheck)>,
}

#[derive(Default)]
struct NodeStores(Mutex<Vec<Weak<Shared>>>);

impl Store {
    /// Makes a store on a back end.
    pub fn new(node: &Node, backend: impl Backend) -> Store {
        let shared = Arc::new(Shared {
            node: node.clone(),
            statistics: Statistics::new(backend.location()),
            announcements: backend.announcements(),
            backend: Box::new(backend),
            routing: OnceLock::new(),
            is_shard: AtomicBool::new(false),
            writes: CommitQueue::default(),
            checks: CommitQueue::default(),
            room: array::from_fn(|_| Arc::new(Semaphore::new(QUEUE_BYTES_MAX))),
            admission: Admission::default(),
            reads_in_callers: Semaphore::new(reads::READS_IN_CALLERS_MAX),
            server: Mutex::default(),
            locals: Mutex::default(),
            clock: Arc::new(ElapsedClock::new(node.clock())),
            jitter: Jitter::new(node),
            is_closed: AtomicBool::new(false),
            violation: OnceLock::new(),
        });
        STORES.register(&shared);
        let stores = node_local::<NodeStores>(node);
        let mut stores = stores.0.lock();
        stores.retain(|store| store.strong_count() > 0);
        stores.push(Arc::downgrade(&shared));
        Store(shared, Scope::All)
    }

    /// Makes an empty store on a [`MemoryBackend`], for tests.
    pub fn in_memory(node: &Node) -> Store {
        Store::new(node, MemoryBackend::unshared())
    }

    /// The stores of a node, in the order in which they were made. A sharded store counts as one.
    pub fn of_node(node: &Node) -> Vec<Store> {
        let all = node_local::<NodeStores>(node).0.lock().clone();
        let homes = all.iter().filter_map(Weak::upgrade).filter(|store| !store.is_shard.load(Relaxed));
        homes.map(|store| Store(store, Scope::All)).collect()
    }

    /// The id that the store got when it was created. A replicated store has the id zero until this node has
    /// found it.
    pub fn id(&self) -> StoreId {
        self.0.backend.id()
    }

    /// Where the data is: a folder, a database, or `memory`.
    pub fn location(&self) -> &str {
        &self.0.statistics.location
    }

    /// Why this node cannot reach the store now, such as the voters that are missing for a majority.
    ///
    /// An election is an outage of about a second, which commits and reads wait for. A store in a folder has
    /// an outage only when its file is damaged, or after a bug has broken one of its invariants.
    pub fn outage(&self) -> Option<StoreError> {
        self.check_not_stopped().err().or_else(|| self.0.backend.outage())
    }

    /// As [`location`](Store::location), but it follows changes of the voters.
    #[doc(hidden)]
    pub fn current_location(&self) -> String {
        self.0.backend.location()
    }

    /// Waits until the store has no [outage](Store::outage), for as long as it takes.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future only stops waiting.
    pub async fn wait_until_available(&self) {
        while self.outage().is_some() {
            sleep(AVAILABILITY_POLL_INTERVAL).await;
        }
    }

    /// Whether other programs can use the store at the same time, as with Raft and PostgreSQL.
    pub fn is_shared(&self) -> bool {
        self.0.backend.is_shared()
    }

    /// Why the store refuses commits that add data: its disk is nearly full.
    ///
    /// Reads, removals and backups still work. After removals, [`compact`](Store::compact) frees the space.
    pub fn shortage(&self) -> Option<StoreError> {
        self.0.backend.shortage()
    }

    /// Gives the unused space in the store's files back to the file system, and rewrites the files without
    /// their deleted data.
    ///
    /// A store in a folder answers nothing meanwhile. The voters of a replicated store take turns, so it
    /// keeps serving. PostgreSQL does this work itself.
    ///
    /// # Errors
    ///
    /// [`Unavailable`](StoreError::Unavailable) during a backup, if the back end fails, or if deleted data
    /// may remain, for example on a stopped voter or without room for a copy of a file.
    ///
    /// # Cancel safety
    ///
    /// A file that is being compacted is finished even if the future is dropped. No data changes.
    pub async fn compact(&self) -> Result<(), StoreError> {
        self.0.backend.compact().await
    }

    /// Gives a store of an earlier release the current format of its log, which makes commits cheaper. The
    /// store keeps serving, and no data is copied.
    ///
    /// Earlier releases then refuse a folder after a crash, until this release has opened and closed it. The
    /// voters of a replicated store follow their leader within seconds. PostgreSQL needs no upgrade.
    ///
    /// # Errors
    ///
    /// [`Unavailable`](StoreError::Unavailable) if the store is closed, its disk fails, or its leader runs
    /// an earlier release.
    ///
    /// # Cancel safety
    ///
    /// If the future is dropped, the store may still be upgraded. No data changes.
    pub async fn upgrade(&self) -> Result<(), StoreError> {
        self.0.backend.upgrade().await
    }

    /// The leader and the voters, if the store is replicated.
    pub fn replication(&self) -> Option<Replication> {
        self.0.backend.replication()
    }

    /// Makes these nodes the voters of a replicated store, and waits until the new voters have copied the
    /// data.
    ///
    /// A new voter has to run, with itself among the voters of its settings.
    ///
    /// # Errors
    ///
    /// [`Invalid`](StoreError::Invalid) if the store is not replicated, the names are not one, three or five,
    /// or another change runs. [`Unavailable`](StoreError::Unavailable) without a majority, or if a new voter
    /// does not answer.
    ///
    /// # Cancel safety
    ///
    /// After a dropped future, the store has the old voters or the new voters.
    pub async fn set_voters(&self, names: impl IntoIterator<Item: Into<String>>) -> Result<(), StoreError> {
        self.0.backend.set_voters(names.into_iter().map(Into::into).collect()).await
    }

    /// Commits a transaction, and returns the revision of each of its writes when they are synced.
    ///
    /// # Errors
    ///
    /// [`Conflict`](StoreError::Conflict) if a condition does not hold,
    /// [`Overloaded`](StoreError::Overloaded) if the queue is full or would take over 5 s,
    /// [`TooLarge`](StoreError::TooLarge) or [`Invalid`](StoreError::Invalid) beyond a [limit](limits), a
    /// [shortage](Store::shortage), and the errors of the back end. Only after
    /// [`Unconfirmed`](StoreError::Unconfirmed) may it have been applied.
    ///
    /// # Cancel safety
    ///
    /// After its first poll, the transaction is committed even if the future is dropped. In a sharded store,
    /// a transaction that posts a message may instead not be committed at all.
    pub async fn commit(&self, transaction: Transaction) -> Result<Vec<Revision>, StoreError> {
        let lane = Rank::current().lane(CommitLane::Direct);
        self.commit_by(transaction, CommitPolicy { waits: false, lane, ..CommitPolicy::WAITING }).await
    }

    pub(crate) async fn commit_by(
        &self,
        transaction: Transaction,
        policy: CommitPolicy,
    ) -> Result<Vec<Revision>, StoreError> {
        let bytes = transaction.validate()?;
        let routing = self.routing_of(transaction.spaces());
        if let Some(routing) = routing {
            return routing.commit(self, transaction, policy).await;
        }
        self.check_disk_space(|| (policy.adds_data)(&transaction))?;
        self.enqueue(transaction, bytes, policy).await
    }

    /// Commits a transaction of this size on the store's own back end, without looking at its contents.
    pub(crate) async fn enqueue(
        &self,
        transaction: Transaction,
        bytes: usize,
        policy: CommitPolicy,
    ) -> Result<Vec<Revision>, StoreError> {
        if let Some(outcome) = self.check_now(&transaction) {
            // A loop of checks lets other processes run.
            consume_budget().await;
            return outcome;
        }
        let share = within("the transaction", bytes, BATCH_BYTES_MAX)?.max(1 << 10) as u32;
        let suspended_max = policy.suspend_max.map(|max| self.clock().suspended() + max);
        let lane = policy.lane.for_size(bytes);
        if lane == CommitLane::Direct && !self.queue(transaction.is_check()).admits_direct() {
            self.report_refusal(&self.location().into(), Bottleneck::Node);
            return Err(StoreError::Overloaded);
        }
        let room = self.0.room[lane as usize].clone();
        let room = match policy.waits {
            true => room.acquire_many_owned(share).await.ok(),
            false => room.try_acquire_many_owned(share).ok(),
        };
        let Some(room) = room else {
            self.0.statistics.record_failure(1, &StoreError::Overloaded);
            return Err(StoreError::Overloaded);
        };
        group_commit::submit(self, transaction, lane, policy.adds_data, suspended_max, room).await
    }

    /// Reads one key.
    ///
    /// # Errors
    ///
    /// The key exceeds a [limit](limits), or the back end fails.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    pub async fn get(&self, space: &Space, key: &[u8]) -> Result<Option<Entry>, StoreError> {
        validate_key(space, key)?;
        let space = space.clone();
        let key = key.to_vec();
        if let Some(routing) = self.routing_of([&space]) {
            return routing.get(self, space, key).await;
        }
        self.read(|store| async move { store.backend().get(&space, &key).await }).await
    }

    /// Reads the first entries of a range, in order: at most `limit`, and about [`limits::PAGE_BYTES`].
    ///
    /// A page has fewer than `limit` entries only if the range has no more, or if its keys and values have
    /// reached `PAGE_BYTES`. Use [`KeyRange::after`] for the next page.
    ///
    /// # Errors
    ///
    /// The name of the space is invalid, or the back end fails.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    pub async fn scan(&self, space: &Space, range: KeyRange, limit: usize) -> Result<Vec<Entry>, StoreError> {
        validate_key(space, &[])?;
        if range.is_empty() || limit == 0 {
            return Ok(Vec::new());
        }
        let space = space.clone();
        if let Some(routing) = self.routing_of([&space]) {
            return routing.scan(self, space, range, Order::Ascending, limit).await;
        }
        self.read(|store| async move { store.backend().scan(&space, range, limit).await }).await
    }

    /// Reads the last entries of a range, in descending order.
    ///
    /// The page is limited as in [`scan`](Store::scan). Use [`KeyRange::before`] for the next page.
    ///
    /// # Errors
    ///
    /// The name of the space is invalid, or the back end fails.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    pub async fn scan_reverse(
        &self,
        space: &Space,
        range: KeyRange,
        limit: usize,
    ) -> Result<Vec<Entry>, StoreError> {
        validate_key(space, &[])?;
        if range.is_empty() || limit == 0 {
            return Ok(Vec::new());
        }
        let space = space.clone();
        if let Some(routing) = self.routing_of([&space]) {
            return routing.scan(self, space, range, Order::Descending, limit).await;
        }
        self.read(|store| async move { store.backend().scan_reverse(&space, range, limit).await }).await
    }

    /// Counts the entries of a range, and stops at `max`.
    ///
    /// # Errors
    ///
    /// The name of the space is invalid, or the back end fails.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    pub async fn count(&self, space: &Space, range: KeyRange, max: usize) -> Result<usize, StoreError> {
        validate_key(space, &[])?;
        if range.is_empty() || max == 0 {
            return Ok(0);
        }
        let space = space.clone();
        if let Some(routing) = self.routing_of([&space]) {
            return routing.count(self, space, range, max).await;
        }
        self.read(|store| async move { store.backend().count(&space, range, max).await }).await
    }

    /// Reads the last change of each key that has changed after a position, in the order of positions.
    ///
    /// The page is limited as in [`scan`](Store::scan). A reader that continues after its last change misses
    /// none.
    ///
    /// # Errors
    ///
    /// The space has no [feed](Space::with_feed), or the back end fails.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    pub async fn changes(
        &self,
        space: &Space,
        after: Revision,
        limit: usize,
    ) -> Result<Vec<Change>, StoreError> {
        let page = self.read_feeds(vec![(space.clone(), after)], limit).await?.pop();
        Ok(page.map(|page| page.changes).unwrap_or_default())
    }

    /// Reads the [changes](Store::changes) of several feeds after their positions, all at one moment.
    ///
    /// The pages together are limited as in [`scan`](Store::scan), and the feeds beyond that limit get no
    /// page.
    ///
    /// # Errors
    ///
    /// A space has no [feed](Space::with_feed), or the back end fails.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    pub async fn read_feeds(
        &self,
        feeds: Vec<(Space, Revision)>,
        limit: usize,
    ) -> Result<Vec<FeedPage>, StoreError> {
        feeds.iter().try_for_each(|(space, _)| validate_feed(space))?;
        if limit == 0 || feeds.is_empty() {
            return Ok(Vec::new());
        }
        let routing = self.routing_of(feeds.iter().map(|(space, _)| space));
        if let Some(routing) = routing {
            return routing.read_feeds(self, feeds, limit).await;
        }
        self.read(|store| async move { store.backend().read_feeds(feeds, limit).await }).await
    }

    /// Takes a consistent snapshot of all spaces. Commits go on while it is read.
    ///
    /// # Errors
    ///
    /// The back end fails.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    pub async fn export(&self) -> Result<Box<dyn Snapshot>, StoreError> {
        if let Some(routing) = self.routing() {
            return routing.export(self).await;
        }
        self.0.backend.export().await
    }

    /// Fills an empty store from a snapshot of a store with any back end.
    ///
    /// # Errors
    ///
    /// The store is not empty, or the snapshot or the back end fails. The store is then unchanged.
    ///
    /// # Cancel safety
    ///
    /// The store gets the whole snapshot, or nothing. In a sharded store that holds for each shard, and the
    /// home is filled last.
    pub async fn import(&self, snapshot: Box<dyn Snapshot>) -> Result<(), StoreError> {
        if let Some(routing) = self.routing() {
            return routing.import(self, snapshot).await;
        }
        self.0.backend.import(snapshot).await
    }

    /// Releases the files of the back end, for all handles. A store in a supervision tree does so when it
    /// stops.
    ///
    /// # Errors
    ///
    /// The back end fails. Acknowledged commits are synced nevertheless.
    ///
    /// # Cancel safety
    ///
    /// After its first poll, the back end closes even if the future is dropped.
    pub async fn close(&self) -> Result<(), StoreError> {
        if let Some(routing) = self.routing() {
            return routing.close(self).await;
        }
        self.0.is_closed.store(true, Relaxed);
        self.0.backend.stop().await
    }

    pub(crate) fn check_disk_space(&self, adds_data: impl FnOnce() -> bool) -> Result<(), StoreError> {
        let Some(shortage) = self.shortage() else { return Ok(()) };
        if !adds_data() {
            return Ok(());
        }
        self.0.statistics.record_failure(1, &shortage);
        Err(shortage)
    }

    pub(crate) async fn start(&self) -> Result<(), StoreError> {
        if let Some(routing) = self.routing() {
            return routing.start(self).await;
        }
        self.0.is_closed.store(false, Relaxed);
        self.0.backend.start().await
    }

    /// Whether it was [closed](Store::close), and has not been started again.
    pub fn is_closed(&self) -> bool {
        self.0.is_closed.load(Relaxed)
    }

    /// The node that has opened the store.
    pub fn node(&self) -> &Node {
        &self.0.node
    }

    /// Whether both handles have the same data. Replicated stores have the id zero until they are found.
    pub(crate) fn is_same(&self, other: &Store) -> bool {
        Arc::ptr_eq(&self.0, &other.0) || (self.id() == other.id() && self.id() != StoreId(0))
    }

    /// The store's value of the type `T`, which the first call makes. It must not keep the store alive.
    pub(crate) fn local<T: Default + Send + Sync + 'static>(&self) -> Arc<T> {
        let mut locals = self.0.locals.lock();
        if let Some(value) = locals.iter().find_map(|value| value.clone().downcast().ok()) {
            return value;
        }
        let value = Arc::<T>::default();
        locals.push(value.clone());
        value
    }

    pub(crate) fn backend(&self) -> &dyn Backend {
        &*self.0.backend
    }

    pub(crate) fn announcements(&self) -> &Announcements {
        &self.0.announcements
    }

    /// Wakes the readers of a feed on all nodes.
    pub(crate) fn announce(&self, name: &str, position: Revision) {
        self.0.announcements.announce(name, position);
        self.0.backend.announce(name, position);
    }

    pub(crate) fn clock(&self) -> &Arc<ElapsedClock> {
        &self.0.clock
    }

    pub(crate) fn jitter(&self) -> &Jitter {
        &self.0.jitter
    }

    /// Spares a small check the queue, if the back end can answer it at once.
    fn check_now(&self, check: &Transaction) -> Option<Result<Vec<Revision>, StoreError>> {
        let is_small_check = check.is_check() && check.conditions.len() <= IMMEDIATE_CONDITIONS_MAX;
        if !is_small_check || self.check_not_stopped().is_err() {
            return None;
        }
        let has_held = self.0.backend.check_now(check)? != Outcome::Conflict;
        self.0.statistics.record_check(has_held);
        Some(if has_held { Ok(Vec::new()) } else { Err(StoreError::Conflict) })
    }

    fn queue(&self, is_for_checks: bool) -> &CommitQueue {
        if is_for_checks { &self.0.checks } else { &self.0.writes }
    }
}

impl fmt::Debug for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Store").field("location", &self.location()).finish_non_exhaustive()
    }
}

/// The store's one value of this type, for other crates.
pub fn store_local<T: Default + Send + Sync + 'static>(store: &Store) -> Arc<T> {
    store.local()
}
