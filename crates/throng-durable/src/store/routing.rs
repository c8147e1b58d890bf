//! The point at which a store passes operations to the router of its shards.

use std::{any::Any, sync::atomic::Ordering::Relaxed, time::Duration};

use super::{
    BackendFuture, CommitLane, Entry, FeedPage, KeyRange, Revision, Snapshot, Space, Store, Transaction,
};

/// Which shards the operations of a handle reach.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    All,
    /// Scans leave out the shards that fail.
    Available,
    /// Scans leave out only the shards with a known outage.
    WithoutOutage,
    /// Scans read only the shard of this slot.
    Slot(u16),
    /// Nothing is routed.
    Direct,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Order {
    Ascending,
    Descending,
}

/// When a commit is refused or given up.
#[derive(Clone, Copy)]
pub(crate) struct CommitPolicy {
    pub(crate) lane: CommitLane,
    /// Whether it waits while the queue is full.
    pub(crate) waits: bool,
    /// Whether a nearly full disk refuses a transaction.
    pub(crate) adds_data: fn(&Transaction) -> bool,
    /// It is given up after suspends of this machine that add up to more.
    pub(crate) suspend_max: Option<Duration>,
}

/// Carries out the operations of a sharded store. Their arguments are validated.
///
/// The home owns it, so each method gets the handle on which it was called.
pub(crate) trait Routing: Any + Send + Sync {
    /// Whether keys of this space can be on other shards than the home.
    fn routes(&self, space: &Space) -> bool;

    /// Whether calls or queries wait for their admission at a further shard.
    fn has_waiting_calls(&self) -> bool;

    fn commit(&self, home: &Store, of: Transaction, policy: CommitPolicy) -> Routed<Vec<Revision>>;

    fn get(&self, home: &Store, space: Space, key: Vec<u8>) -> Routed<Option<Entry>>;

    fn scan(
        &self,
        home: &Store,
        space: Space,
        range: KeyRange,
        order: Order,
        limit: usize,
    ) -> Routed<Vec<Entry>>;

    fn count(&self, home: &Store, space: Space, range: KeyRange, max: usize) -> Routed<usize>;

    fn read_feeds(&self, home: &Store, feeds: Vec<(Space, Revision)>, limit: usize) -> Routed<Vec<FeedPage>>;

    fn export(&self, home: &Store) -> Routed<Box<dyn Snapshot>>;

    fn import(&self, home: &Store, snapshot: Box<dyn Snapshot>) -> Routed<()>;

    fn start(&self, home: &Store) -> Routed<()>;

    fn close(&self, home: &Store) -> Routed<()>;
}

pub(crate) type Routed<T> = BackendFuture<'static, T>;

impl CommitPolicy {
    /// Waits for room in the queue, and commits also on a nearly full disk.
    pub(crate) const FROM_RESERVE: CommitPolicy =
        CommitPolicy { lane: CommitLane::Admitted, waits: true, adds_data: |_| false, suspend_max: None };
    /// Waits for room in the queue. A nearly full disk refuses all but removals.
    pub(crate) const WAITING: CommitPolicy = CommitPolicy {
        adds_data: |transaction| transaction.writes.iter().any(|write| write.value.is_some()),
        ..CommitPolicy::FROM_RESERVE
    };
}

impl Store {
    pub(crate) fn with_scope(&self, scope: Scope) -> Store {
        Store(self.0.clone(), scope)
    }

    pub(crate) fn scope(&self) -> Scope {
        self.1
    }

    /// Returns false if the store has a router already.
    pub(crate) fn set_routing(&self, routing: impl Routing) -> bool {
        self.0.routing.set(Box::new(routing)).is_ok()
    }

    pub(crate) fn routing(&self) -> Option<&dyn Routing> {
        self.0.routing.get().filter(|_| self.1 != Scope::Direct).map(|routing| &**routing)
    }

    /// Hides the store from [`Store::of_node`].
    pub(crate) fn mark_as_shard(&self) {
        self.0.is_shard.store(true, Relaxed);
    }

    pub(super) fn routing_of<'a>(&self, spaces: impl IntoIterator<Item = &'a Space>) -> Option<&dyn Routing> {
        self.routing().filter(|routing| spaces.into_iter().any(|space| routing.routes(space)))
    }
}
