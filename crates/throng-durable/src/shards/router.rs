//! Connects a [`Store`] and its users with its [`Sharding`].

use std::{any::Any, sync::Arc};

use futures_util::future::join_all;

use super::{HOME, Sharding, State, layout::Layout, scan::RangeRead, slot_map::AT_HOME, slot_of};
use crate::{
    format::{SLOT_SPACES, SlotId},
    store::{
        CommitPolicy, Entry, FeedPage, KeyRange, Order, Revision, Routed, Routing, Scope, Snapshot, Space,
        Store, StoreError, Transaction,
    },
};

pub(super) struct Router(pub(super) Arc<State>);

impl Store {
    /// The handle that shows and changes the shards.
    ///
    /// # Errors
    ///
    /// [`Invalid`](StoreError::Invalid) if the store was not opened with [`Store::sharded`].
    pub fn sharding(&self) -> Result<Sharding, StoreError> {
        self.router().map(|router| router.sharding(self)).ok_or_else(|| {
            StoreError::invalid(
                "the store is not sharded; open it with `Store::sharded`, and name its shards",
            )
        })
    }

    pub(crate) fn has_further_shards(&self) -> bool {
        self.router().is_some_and(|router| router.0.view.load().has_members())
    }

    /// The shard of a slot, as this node last saw it.
    pub(crate) fn shard_of_slot(&self, durable: &str, slot: u16) -> Arc<str> {
        let Some(router) = self.router() else { return AT_HOME.shard.clone() };
        router.0.view.load().maps.get(SlotId { durable, slot }).shard.clone()
    }

    /// Whether this node has seen a slot of the `Durable` off the home, or leaving it.
    pub(crate) fn has_moved_slots(&self, durable: &str) -> bool {
        let Some(router) = self.router() else { return false };
        let view = router.0.view.load();
        let transfer = view.records.get(HOME).and_then(|home| home.record.transfer.as_ref());
        transfer.is_some_and(|transfer| transfer.durable == durable) || view.maps.has_slots_off_home(durable)
    }

    /// A handle whose scans leave out the shards that are unavailable, for work that is repeated anyway.
    pub(crate) fn available_shards(&self) -> Store {
        self.with_scope(Scope::Available)
    }

    /// A handle whose scans read only the shard of one key.
    pub(crate) fn within_key(&self, key: &str) -> Store {
        self.with_scope(Scope::Slot(slot_of(key)))
    }

    /// Routes a transaction that `send` commits at the home by other means, together with shared tables.
    pub(crate) async fn commit_at_home<F>(
        &self,
        transaction: Transaction,
        send: impl Fn(Transaction) -> F,
    ) -> Result<Vec<Revision>, StoreError>
    where
        F: Future<Output = Result<Vec<Revision>, StoreError>>,
    {
        let Some(router) = self.router() else { return send(transaction).await };
        let sharding = router.sharding(self);
        Box::pin(
            sharding
                .commit_through(Some(HOME), &transaction, CommitPolicy::WAITING, |_, routed| send(routed)),
        )
        .await
    }

    fn router(&self) -> Option<&Router> {
        let routing: &dyn Any = self.routing()?;
        routing.downcast_ref()
    }
}

impl Router {
    fn sharding(&self, home: &Store) -> Sharding {
        Sharding { home: home.with_scope(Scope::Direct), state: self.0.clone() }
    }

    /// The further shards that are open.
    fn stores(&self) -> Vec<(Arc<str>, Store)> {
        self.0
            .shards
            .load()
            .iter()
            .filter_map(|(name, shard)| Some((name.clone(), shard.store.get()?.clone())))
            .collect()
    }
}

impl Routing for Router {
    fn routes(&self, space: &Space) -> bool {
        SLOT_SPACES.contains(&space) || SlotId::of_feed(space).is_some()
    }

    fn has_waiting_calls(&self) -> bool {
        self.stores().iter().any(|(_, shard)| shard.has_waiting_calls())
    }

    fn commit(&self, home: &Store, of: Transaction, policy: CommitPolicy) -> Routed<Vec<Revision>> {
        let sharding = self.sharding(home);
        Box::pin(async move { sharding.commit(None, &of, policy).await })
    }

    fn get(&self, home: &Store, space: Space, key: Vec<u8>) -> Routed<Option<Entry>> {
        let sharding = self.sharding(home);
        Box::pin(async move { sharding.get(&space, &key).await })
    }

    fn scan(
        &self,
        home: &Store,
        space: Space,
        range: KeyRange,
        order: Order,
        limit: usize,
    ) -> Routed<Vec<Entry>> {
        let sharding = self.sharding(home);
        let read = RangeRead { space, range, order, scope: home.scope() };
        Box::pin(async move { sharding.scan(&read, limit).await })
    }

    fn count(&self, home: &Store, space: Space, range: KeyRange, max: usize) -> Routed<usize> {
        let sharding = self.sharding(home);
        let read = RangeRead { space, range, order: Order::Ascending, scope: home.scope() };
        Box::pin(async move { sharding.count(&read, max).await })
    }

    fn read_feeds(&self, home: &Store, feeds: Vec<(Space, Revision)>, limit: usize) -> Routed<Vec<FeedPage>> {
        let sharding = self.sharding(home);
        Box::pin(async move { sharding.read_feeds(&feeds, limit).await })
    }

    fn export(&self, home: &Store) -> Routed<Box<dyn Snapshot>> {
        let sharding = self.sharding(home);
        Box::pin(async move { sharding.export().await })
    }

    fn import(&self, home: &Store, snapshot: Box<dyn Snapshot>) -> Routed<()> {
        let sharding = self.sharding(home);
        Box::pin(async move { sharding.import(snapshot).await })
    }

    fn start(&self, home: &Store) -> Routed<()> {
        let sharding = self.sharding(home);
        let stores = self.stores();
        Box::pin(async move {
            for (name, store) in stores {
                store.start().await.map_err(|error| sharding.name_error(&name, error))?;
            }
            sharding.home.start().await?;
            sharding.resume_upkeep();
            if let Some(layout) = Layout::of_sharding(&sharding) {
                layout.note_start();
                sharding.start_upkeep();
            }
            Ok(())
        })
    }

    fn close(&self, home: &Store) -> Routed<()> {
        let sharding = self.sharding(home);
        Box::pin(async move {
            let sharding = &sharding;
            sharding.stop_upkeep().await;
            sharding.finish_relays().await;
            let mut stores = Router(sharding.state.clone()).stores();
            stores.push((HOME.into(), sharding.home.clone()));
            let closes = stores.into_iter().map(|(name, store)| async move {
                store.close().await.map_err(|error| sharding.name_error(&name, error))
            });
            join_all(closes).await.into_iter().collect()
        })
    }
}
