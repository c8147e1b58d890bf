//! Sharded stores: storage and commits that grow with each further store. Begin at
//! [`Store::sharded`](crate::Store::sharded).
//!
//! Each key of a [sharded](crate::Durable::sharded) `Durable` belongs to one of 1,024 *slots*, and each slot
//! to one *shard*, which is an ordinary store. The first shard is the *home*, and keeps all other data. The
//! guide is `docs/data/shards.md`.

// Sharding happens inside `Store`, so its users need not know of it:
//
//   Store ─► router ─► commit, read ─► the shard of the slot, on condition of that shard's record
//                         └─► outbox ─► relay ─► another shard
//   rebalance ─► plan at the home ─► coordinator ─► mover
//
// `slot_map`, `transitions`, `view`, `route` and `balance` are pure. `model` checks their decisions and those
// of `mover/step`. `docs/internals/shard-move.md` follows one move. Ids such as Z3 name the rules in
// `docs/internals/durable-rules.md`. A *further* shard is any shard but the home.

mod balance;
mod builder;
pub(crate) mod capture;
mod claim;
mod commit;
mod coordinator;
mod export;
mod format;
mod hooks;
mod import;
pub(crate) mod journals;
pub(crate) mod layout;
#[cfg(test)]
mod model;
pub(crate) mod moment;
mod mover;
pub(crate) mod posts;
mod read;
mod rebalance;
mod records;
mod registration;
mod relay;
mod route;
mod router;
mod scan;
mod slot_map;
mod status;
mod transitions;
mod view;

use std::{
    collections::BTreeMap,
    fmt,
    sync::{Arc, OnceLock, atomic::AtomicU64},
};

use arc_swap::ArcSwap;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tokio::time::Instant;

use self::{
    builder::Opener, commit::MovedRevisions, coordinator::Upkeep, layout::Layout, records::RunningRefresh,
    relay::Relays, status::RateSample, view::View,
};
pub use self::{
    builder::{ShardedStoreBuilder, check_shard_name},
    rebalance::{RebalanceOptions, SlotMove},
    status::{RebalanceProgress, ShardStatus},
};
pub(crate) use self::{
    hooks::{ShardUsers, set_users},
    registration::{register, unregister},
};
pub use crate::format::{SLOTS, slot_of};
use crate::{
    format::SlotId,
    planted_fault::PlantedFault,
    store::{Store, StoreError},
};

/// The name of the first shard.
pub const HOME: &str = "home";

/// Shows and changes the shards of a store. [`Store::sharding`] returns it. Cloning gives another handle.
#[derive(Clone)]
pub struct Sharding {
    /// The home's store. This handle bypasses the router, so it reaches no other shard.
    home: Store,
    state: Arc<State>,
}

/// What a node knows of a sharded store. The home owns it, so a handle of the home here would be a cycle.
struct State {
    location: String,
    /// The home, and the shards in this node's settings and in the layout.
    shards: ArcSwap<BTreeMap<Arc<str>, Arc<Shard>>>,
    view: ArcSwap<View>,
    moved_revisions: MovedRevisions,
    relays: Relays,
    upkeep: Upkeep,
    fault: OnceLock<PlantedFault>,
}

#[derive(Default)]
struct Shard {
    /// It is empty for the home, and until the opener has succeeded.
    store: OnceLock<Store>,
    opener: Option<Opener>,
    /// Why the store is not open, or why it is not accepted as this shard.
    refusal: Mutex<Option<StoreError>>,
    outage_since: Mutex<Option<Instant>>,
    refresh: Mutex<Option<RunningRefresh>>,
    /// The writes that this node has relayed to it.
    relayed: AtomicU64,
    rate: Mutex<Option<RateSample>>,
}

impl Sharding {
    /// The home and the shards that have joined the store, as this node last saw them.
    pub fn names(&self) -> Vec<Arc<str>> {
        self.view().names()
    }

    /// The store of one shard, for its voters and its compaction. It has only a part of the data, so neither
    /// read nor write through it.
    pub fn shard(&self, name: &str) -> Option<Store> {
        self.store_of(name).ok()
    }

    /// The shard of a key's JSON, as this node last saw it.
    pub fn shard_of(&self, durable: &str, key: &str) -> Arc<str> {
        self.state.view.load().maps.get(SlotId { durable, slot: slot_of(key) }).shard.clone()
    }

    /// Those of the [shards](Sharding::names) that this node cannot use now, each with the cause.
    pub fn outages(&self) -> Vec<(Arc<str>, StoreError)> {
        self.names().into_iter().filter_map(|name| Some((name.clone(), self.outage_of(&name)?))).collect()
    }

    /// Plants a fault, for Throng's own tests.
    #[cfg(feature = "simulation")]
    #[doc(hidden)]
    pub fn plant(&self, fault: PlantedFault) {
        self.state.fault.get_or_init(|| fault);
    }

    fn fault(&self) -> Option<PlantedFault> {
        self.state.fault.get().copied()
    }

    fn view(&self) -> Arc<View> {
        self.state.view.load_full()
    }

    fn store_of(&self, name: &str) -> Result<Store, StoreError> {
        if name == HOME { Ok(self.home.clone()) } else { self.state.store_of(name) }
    }

    /// Returns why this node cannot use a shard now, and updates the shard's `outage_since`.
    fn outage_of(&self, name: &str) -> Option<StoreError> {
        let outage = match name {
            HOME => self.home.outage().map(|error| self.name_error(HOME, error)),
            _ => self.state.outage_of(name),
        };
        if let Ok(shard) = self.state.shard(name) {
            let mut since = shard.outage_since.lock();
            *since = outage.as_ref().map(|_| since.unwrap_or_else(Instant::now));
        }
        outage
    }

    /// Runs an operation on the store of one shard, and names that shard in its error (Z8).
    async fn on<T, F>(&self, name: &str, operation: impl FnOnce(Store) -> F) -> Result<T, StoreError>
    where
        F: Future<Output = Result<T, StoreError>>,
    {
        self.until_open(name).await;
        operation(self.store_of(name)?).await.map_err(|error| self.name_error(name, error))
    }

    async fn until_open(&self, name: &str) {
        if !self.state.shards.load().contains_key(name) {
            self.wait_for_layout(name).await;
        }
    }

    /// The box breaks a recursion: the layout is read from the home.
    fn wait_for_layout<'a>(&'a self, name: &'a str) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            if let Some(layout) = Layout::of_sharding(self) {
                layout.until_open(name).await;
            }
        })
    }

    /// Adds a shard's name to its error. A home without further shards has the errors of a plain store.
    fn name_error(&self, name: &str, error: StoreError) -> StoreError {
        if name == HOME && self.state.is_only_home() { error } else { with_shard_name(name, error) }
    }
}

impl State {
    /// Only the follower of the layout adds and removes shards.
    fn add(&self, name: &str, store: Store) {
        let mut shards = BTreeMap::clone(&self.shards.load());
        shards.insert(name.into(), Arc::new(Shard { store: store.into(), ..Shard::default() }));
        self.shards.store(Arc::new(shards));
    }

    fn remove(&self, name: &str) {
        let mut shards = BTreeMap::clone(&self.shards.load());
        shards.remove(name);
        self.shards.store(Arc::new(shards));
    }

    fn names(&self) -> Vec<Arc<str>> {
        self.shards.load().keys().cloned().collect()
    }

    fn is_only_home(&self) -> bool {
        self.shards.load().len() == 1
    }

    fn shard(&self, name: &str) -> Result<Arc<Shard>, StoreError> {
        self.shards.load().get(name).cloned().ok_or_else(|| {
            StoreError::unavailable(format_args!(
                "shard {name:?} is missing from this node's settings; add it, and restart the node, \
                 unless `throng store grow` has created it: a running node opens such a shard by itself"
            ))
        })
    }

    fn store_of(&self, name: &str) -> Result<Store, StoreError> {
        let shard = self.shard(name)?;
        let is_opening = || StoreError::unavailable(format_args!("shard {name:?} is still being opened"));
        shard.store.get().cloned().ok_or_else(|| shard.refusal.lock().clone().unwrap_or_else(is_opening))
    }

    fn outage_of(&self, name: &str) -> Option<StoreError> {
        match self.store_of(name).map(|store| store.outage()) {
            Ok(Some(outage)) => Some(with_shard_name(name, outage)),
            Ok(None) => self.shard(name).ok()?.refusal.lock().clone(),
            Err(error) => Some(error),
        }
    }
}

impl fmt::Debug for Sharding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sharding").field("shards", &self.names()).finish_non_exhaustive()
    }
}

fn with_shard_name(name: &str, mut error: StoreError) -> StoreError {
    use StoreError::{Damaged, Invalid, Unavailable, Unconfirmed};
    if let Unavailable(cause) | Unconfirmed(cause) | Damaged(cause) | Invalid(cause) = &mut error {
        *cause = format!("shard {name:?}: {cause}").into();
    }
    error
}
