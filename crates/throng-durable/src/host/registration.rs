//! Tells the store whether a `Durable` is sharded, and refuses what it then cannot have (Z10).
//!
//! Until a slot moves, the host that has started last decides whether the name is registered. So a rollback
//! to a program without `sharded` works. Afterwards each program is treated as if it had `sharded`.

use std::{
    future::pending,
    sync::{
        Arc,
        atomic::{
            AtomicBool,
            Ordering::{Acquire, Release},
        },
    },
};

use parking_lot::Mutex;
use throng_runtime::{__private::warn_limited, readiness::ReadinessCheck};
use tokio::time::sleep;

use crate::{
    event_log::{POLL_INTERVAL, has_events_in_one_feed},
    format::{ENTRIES, Layout},
    indexes::status::read_records,
    process::{Namespace, scan_interval},
    shards,
    store::{KeyRange, Store, StoreError},
};

/// What the store has heard from this host since its start.
#[derive(Default)]
pub(crate) struct Registration {
    is_done: AtomicBool,
    /// Lets one of the first processes do the work for all.
    turn: tokio::sync::Mutex<()>,
    /// Why the name is not registered, although the program asks for it. Its processes run at the home.
    pub(crate) obstacle: Mutex<Option<String>>,
}

/// Prepares the host without waiting for its first process, which may start in an outage of the home.
pub(crate) async fn run(namespace: Arc<Namespace>) {
    while let Err(error) = namespace.prepare_early().await {
        // The store reports its outages itself.
        if namespace.store.outage().is_none() {
            let problem = "failed to record in the store whether a Durable is sharded; retrying";
            warn_limited(&namespace.name, problem, &error);
        }
        sleep(scan_interval(&namespace)).await;
    }
}

/// Finishes the registrations of this node's hosts, so that a rebalance right after their start has them.
///
/// It fails while a host of release 0.1.2 runs: that host would be locked out, and keep its keys (Z4).
pub(super) async fn register_running(store: &Store) -> Result<(), StoreError> {
    for namespace in Namespace::all_running(store) {
        let released = namespace.host().and_then(|host| host.released_hosts()).unwrap_or_default();
        if !released.is_empty() && !namespace.store.has_further_shards() {
            return Err(StoreError::invalid(format_args!(
                "these nodes run a release that knows no shards: {}; finish the deploy first",
                released.join(", ")
            )));
        }
        let has_slot_feeds = {
            let settings = namespace.settings.read();
            settings.is_aggregate && settings.is_sharded
        };
        let registered = match has_slot_feeds {
            true => Layout::Slots.establish(&namespace.store, &namespace.name).await,
            false => namespace.register_once().await,
        };
        // A refused host reports that itself, and does not hold up the others.
        if !matches!(registered, Err(StoreError::Invalid(_))) {
            registered?;
        }
    }
    Ok(())
}

impl Namespace {
    pub(super) fn registration(&self) -> &Registration {
        self.extension()
    }

    pub(super) fn reset_registration(&self) {
        self.registration().is_done.store(false, Release);
        self.is_prepared.store(false, Release);
    }

    /// Tells the home what it has to know before a process of this host starts.
    pub(crate) async fn prepare(&self) -> Result<(), StoreError> {
        self.mark_undeclared_indexes().await?;
        self.register_once().await?;
        self.is_prepared.store(true, Release);
        Ok(())
    }

    /// Refuses the declarations whose commits would span two shards.
    pub(super) fn check_may_be_sharded(&self) -> Result<(), String> {
        let name = &self.name;
        if let Some(index) = self.indexes().ids().find(|index| index.is_unique) {
            return Err(format!(
                "the sharded Durable {name:?} cannot have the unique index {:?}; use a process keyed by the \
                 value, or post to a process that is not sharded",
                index.name
            ));
        }
        if self.settings.read().is_exclusive {
            return Err(format!(
                "the sharded Durable {name:?} cannot be exclusive; post to a process that is not sharded"
            ));
        }
        Ok(())
    }

    async fn prepare_early(&self) -> Result<(), StoreError> {
        if self.registration().obstacle.lock().is_some() {
            Box::pin(self.update_registration()).await?;
        }
        self.register_once().await?;
        if self.settings.read().is_sharded || self.is_spread() {
            self.prepare().await?;
        }
        self.registration().obstacle.lock().as_ref().map_or(Ok(()), |cause| Err(StoreError::invalid(cause)))
    }

    async fn register_once(&self) -> Result<(), StoreError> {
        let Registration { is_done, turn, .. } = self.registration();
        if is_done.load(Acquire) {
            return Ok(());
        }
        let _turn = turn.lock().await;
        if !is_done.load(Acquire) {
            Box::pin(self.update_registration()).await?;
            is_done.store(true, Release);
        }
        Ok(())
    }

    async fn update_registration(&self) -> Result<(), StoreError> {
        let Namespace { store, name, .. } = self;
        // A kind of aggregates registers itself, once it has a feed for each slot.
        if self.settings.read().is_aggregate {
            return Ok(());
        }
        if self.settings.read().is_sharded {
            return self.register_unless_unique().await;
        }
        if store.sharding().is_err() || shards::unregister(store, name).await? {
            return Ok(());
        }
        self.check_may_be_sharded().map_err(|refusal| {
            StoreError::invalid(format_args!("a rebalance has already spread its keys, and {refusal}"))
        })
    }

    /// The entries of a unique index have no slot, so they could not move with their processes.
    async fn register_unless_unique(&self) -> Result<(), StoreError> {
        let Namespace { store, name, .. } = self;
        let registration = self.registration();
        for index in read_records(store, name).await?.into_keys().filter(|index| index.is_unique) {
            let entries = KeyRange::prefix(index.of_entries().prefix(name));
            if !store.available_shards().scan(&ENTRIES, entries, 1).await?.is_empty() {
                *registration.obstacle.lock() = Some(format!(
                    "the Durable {name:?} is not sharded yet, because the store has entries of its former \
                     unique index {:?}; after the deploy, run `throng store reindex {name} --prune`",
                    index.name
                ));
                return shards::unregister(store, name).await.map(drop);
            }
        }
        shards::register(store, name).await?;
        *registration.obstacle.lock() = None;
        Ok(())
    }
}

/// Runs at the start of aggregates. The wrong layout makes the node unready, which halts a rolling deploy.
pub(super) async fn check_layout(namespace: Arc<Namespace>) {
    if !namespace.settings.read().is_aggregate {
        return;
    }
    let Namespace { store, name, .. } = &*namespace;
    let layout = Layout::of(&namespace);
    while let Err(error) = layout.prepare(store, name).await {
        if matches!(Layout::stored(store, name).await, Ok(Some(stored)) if stored != layout) {
            warn_limited(name, "aggregates refuse all commands; this node is not ready", &error);
            let _failing = ReadinessCheck::new(store.node(), format!("aggregates {name}"));
            return pending().await;
        }
        // The deliverer reports the errors of the store.
        sleep(POLL_INTERVAL).await;
    }
    if layout == Layout::Slots && has_events_in_one_feed(store, name).await == Ok(true) {
        let advice = "stop that program, and restore a backup from before its first command";
        warn_limited(name, "a release without shards has written events of sharded aggregates", &advice);
    }
}
