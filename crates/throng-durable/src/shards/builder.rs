//! Makes a sharded store from a home and further stores.

use std::{
    collections::BTreeMap,
    fmt::{self, Display},
    sync::Arc,
    time::Duration,
};

use futures_util::future::BoxFuture;
use tokio::time::sleep;

use super::{HOME, Shard, Sharding, State, relay::Relays, router::Router, status::SHARDS};
use crate::store::{Store, StoreError};

pub(super) const SHARDS_MAX: usize = 64;
const NAME_BYTES_MAX: usize = 64;
const OPEN_INTERVAL: Duration = Duration::from_secs(1);

pub(super) type Opener = Box<dyn Fn() -> BoxFuture<'static, Result<Store, String>> + Send + Sync>;

/// Names the shards of a store. [`Store::sharded`] returns it.
#[must_use = "a store is not sharded until `open` is called"]
pub struct ShardedStoreBuilder {
    home: Store,
    shards: Vec<(String, Shard)>,
}

impl Store {
    /// Makes a store the *home* of a sharded store. Nothing is rewritten.
    ///
    /// The keys of [sharded](crate::Durable::sharded) `Durable`s spread over the shards at the next
    /// [rebalance](Sharding::rebalance). All other data stays at the home. Name the same shards on each node.
    /// Only the result belongs in the supervision tree: it starts and closes its shards.
    /// A replicated home also opens the shards that `throng store grow` has created.
    ///
    /// ```
    /// use throng::{prelude::*, store::Store};
    ///
    /// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// let node = Node::new("shop");
    /// let (home, second) = (Store::in_memory(&node), Store::in_memory(&node));
    /// let store = Store::sharded(home).shard("two", second).open().await?;
    /// node.start(Supervisor::rest_for_one("shop").child(&store)).await?;
    /// assert_eq!(store.sharding()?.status().await?.len(), 2);
    /// # Ok(()) }
    /// ```
    pub fn sharded(home: Store) -> ShardedStoreBuilder {
        ShardedStoreBuilder { home, shards: Vec::new() }
    }
}

impl ShardedStoreBuilder {
    /// Adds a shard. Its name is stored, and has 1 to 64 lower-case letters, digits, `-` and `_`.
    pub fn shard(mut self, name: impl Into<String>, store: Store) -> Self {
        self.shards.push((name.into(), Shard { store: store.into(), ..Shard::default() }));
        self
    }

    /// Adds a shard that is opened in the background, each second until that succeeds. So the node starts
    /// while the shard's database is down.
    pub fn shard_with<F, E>(
        mut self,
        name: impl Into<String>,
        open: impl Fn() -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = Result<Store, E>> + Send + 'static,
        E: Display,
    {
        let opener: Opener = Box::new(move || {
            let opening = open();
            Box::pin(async move { opening.await.map_err(|error| error.to_string()) })
        });
        self.shards.push((name.into(), Shard { opener: Some(opener), ..Shard::default() }));
        self
    }

    /// Returns the sharded store. All handles of the home become handles of it. It waits for no shard.
    ///
    /// With further shards, it stays open until it is [closed](Store::close) or its node ends.
    ///
    /// # Errors
    ///
    /// [`Invalid`](StoreError::Invalid) if a name is invalid, a name or a store occurs twice, one of the
    /// stores is sharded already, or there are more than 64 shards.
    ///
    /// # Cancel safety
    ///
    /// It changes no data.
    pub async fn open(self) -> Result<Store, StoreError> {
        self.check().map_err(StoreError::invalid)?;
        let ShardedStoreBuilder { home, shards } = self;
        let mut shards =
            BTreeMap::from_iter(shards.into_iter().map(|(name, shard)| (Arc::from(name), Arc::new(shard))));
        shards.insert(HOME.into(), Arc::default());
        let state = Arc::new(State {
            location: home.location().to_owned(),
            shards: Arc::new(shards).into(),
            view: Default::default(),
            moved_revisions: Default::default(),
            relays: Relays::new(home.node()),
            upkeep: Default::default(),
            fault: Default::default(),
        });
        if !home.set_routing(Router(state.clone())) {
            return Err(StoreError::invalid(
                "the home is a sharded store already; call `Store::sharded` once",
            ));
        }
        home.backend().accept_shards(true);
        for store in state.shards.load().values().filter_map(|shard| shard.store.get()) {
            accept_as_shard(store);
        }
        SHARDS.register(&state);
        home.sharding()?.resume_upkeep();
        Ok(home)
    }

    fn check(&self) -> Result<(), String> {
        if self.shards.len() >= SHARDS_MAX {
            return Err(format!("a store has at most {SHARDS_MAX} shards, including its home"));
        }
        let mut earlier = vec![(HOME, Some(&self.home))];
        for (name, shard) in &self.shards {
            check_shard_name(name).map_err(|error| error.to_string())?;
            let store = shard.store.get();
            if store.is_some_and(|store| store.routing().is_some()) {
                return Err(format!("shard {name:?} is a sharded store itself"));
            }
            for (other_name, other) in &earlier {
                if other_name == name {
                    return Err(format!("two shards have the name {name:?}"));
                }
                if store.zip(*other).is_some_and(|(store, other)| store.is_same(other)) {
                    return Err(format!("the shards {other_name:?} and {name:?} are the same store"));
                }
            }
            earlier.push((name, store));
        }
        Ok(())
    }
}

impl fmt::Debug for ShardedStoreBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = Vec::from_iter(self.shards.iter().map(|(name, _)| name));
        f.debug_struct("ShardedStoreBuilder").field("home", &self.home).field("shards", &names).finish()
    }
}

impl Sharding {
    /// Calls the opener of a shard until it has a store.
    pub(super) async fn open_shard(&self, name: Arc<str>) {
        let Ok(shard) = self.state.shard(&name) else { return };
        let Some(opener) = shard.opener.as_ref() else { return };
        if shard.store.get().is_some() {
            return;
        }
        let store = loop {
            let cause = match open_and_start(opener).await {
                Ok(store) => break store,
                Err(cause) => format!("shard {name:?} cannot be opened: {cause}"),
            };
            *shard.refusal.lock() = Some(StoreError::unavailable(cause));
            sleep(OPEN_INTERVAL).await;
        };
        *shard.refusal.lock() = None;
        shard.store.get_or_init(|| store);
    }
}

/// Checks the name of a further shard, as [`open`](ShardedStoreBuilder::open) does.
///
/// # Errors
///
/// [`Invalid`](StoreError::Invalid) says which names are allowed.
pub fn check_shard_name(name: &str) -> Result<(), StoreError> {
    let is_allowed = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_');
    if name.is_empty() || name.len() > NAME_BYTES_MAX || !name.bytes().all(is_allowed) || name == HOME {
        return Err(StoreError::invalid(format_args!(
            "invalid shard name {name:?}: expected 1 to {NAME_BYTES_MAX} lower-case letters, digits, `-` and \
             `_`, and not {HOME:?}, which is the name of the first store"
        )));
    }
    Ok(())
}

async fn open_and_start(opener: &Opener) -> Result<Store, String> {
    let store = opener().await?;
    accept_as_shard(&store);
    store.start().await.map_err(|error| error.to_string())?;
    Ok(store)
}

pub(super) fn accept_as_shard(store: &Store) {
    store.mark_as_shard();
    store.backend().accept_shards(false);
}
