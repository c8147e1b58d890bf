//! A program with orders, and its predecessor without indexes and collections.

use std::{
    collections::BTreeSet,
    sync::{Arc, atomic::Ordering::SeqCst},
};

use throng::durable::{Entry, KeyRange, PlantedFault, Space, Store, Transaction};
use throng_test_support::backend::Link;

use super::{
    order::{Counters, Found},
    *,
};

/// It reaches the store through a link, and knows no other program.
pub(super) struct Shop {
    pub(super) orders: Durable<Order, u32>,
    pub(super) link: Link,
    /// The store without the link.
    pub(super) store: Store,
    pub(super) name: &'static str,
    node: Node,
    host: Option<ProcessId>,
    counters: Arc<Counters>,
}

impl Shop {
    /// Makes a shop that does not run yet. A planted fault gets data of its own.
    pub(super) fn new(site: &Site, node: usize, fault: Option<PlantedFault>) -> Shop {
        let name = if fault.is_some() { "planted" } else { "orders" };
        let store = site.stores[node].clone();
        let node = site.nodes[node].clone();
        let (link, linked) = Link::to(&store, &node);
        link.set(|faults| faults.takes_no_leases = true);
        let counters = Arc::<Counters>::default();
        let args = counters.clone();
        let orders = Durable::with_args(name, &linked, move |_| args.clone()).plant(fault);
        Shop { orders, link, store, name, node, host: None, counters }
    }

    pub(super) async fn open(site: &Site, node: usize) -> Shop {
        Shop::open_with(site, node, None).await
    }

    pub(super) async fn open_with(site: &Site, node: usize, fault: Option<PlantedFault>) -> Shop {
        let mut shop = Shop::new(site, node, fault);
        shop.start().await;
        shop.wait_until_ready().await;
        shop
    }

    pub(super) async fn in_memory() -> Shop {
        Shop::open(&Site::new(IN_MEMORY).await, 0).await
    }

    pub(super) async fn start(&mut self) {
        self.host = Some(self.node.start(&self.orders).await.unwrap().id());
    }

    pub(super) async fn stop(&mut self) {
        self.node.stop(self.host.take().unwrap(), Exit::Shutdown, None).await.unwrap();
    }

    pub(super) async fn restart(&mut self) {
        self.stop().await;
        self.start().await;
        self.wait_until_ready().await;
    }

    /// The indexes share their repair, and the unique index is ready last.
    pub(super) async fn wait_until_ready(&self) {
        until("the indexes are ready", async || self.orders.query(&EMAIL).count(0).await.is_ok()).await;
    }

    pub(super) async fn wait_until_handled(&self, count: usize) {
        eventually("the handlers have run", || self.counters.handled.load(SeqCst) >= count).await;
    }

    pub(super) async fn reindex(&self) {
        inspect::reindex(&self.store, self.name).await.unwrap();
        until("the repair ends", async || !self.status("board").await.is_repairing).await;
    }

    pub(super) async fn status(&self, index: &str) -> inspect::IndexStatus {
        let all = inspect::indexes(&self.store, self.name).await.unwrap();
        all.into_iter().find(|status| status.name == index).unwrap()
    }

    pub(super) fn starts(&self) -> usize {
        self.counters.starts.load(SeqCst)
    }

    pub(super) fn board(&self) -> Query<u32, (Stage, i64), String> {
        self.orders.query(&BOARD)
    }

    /// Sends a call at once.
    pub(super) fn send(
        &self,
        key: u32,
        steps: Vec<Step>,
    ) -> throng::PendingReply<Vec<Result<Found, String>>> {
        self.orders.via(key).run(steps).timeout(HANG).send()
    }

    pub(super) async fn run(&self, key: u32, steps: Vec<Step>) -> Vec<Found> {
        self.send(key, steps).await.unwrap().into_iter().map(Result::unwrap).collect()
    }

    pub(super) fn cast(&self, key: u32, step: Step) {
        assert!(self.orders.via(key).perform(vec![step]).is_ok());
    }

    pub(super) async fn set(&self, key: u32, saved: Saved) {
        self.run(key, vec![Step::Set(saved)]).await;
    }

    /// Gives the states to the keys from 0.
    pub(super) async fn set_all(&self, states: impl IntoIterator<Item = Saved>) {
        join_all((0..).zip(states).map(|(key, saved)| self.set(key, saved))).await;
    }

    /// Waits for the commits of earlier casts too.
    pub(super) async fn state(&self, key: u32) -> Saved {
        self.orders.via(key).current().timeout(HANG).await.unwrap()
    }

    pub(super) async fn read(&self, key: u32, step: Step) -> Result<Found, String> {
        self.send(key, vec![step]).await.unwrap().remove(0)
    }

    pub(super) async fn item_numbers(&self, key: u32) -> Vec<i64> {
        self.read(key, Step::Page(ItemQuery::all())).await.unwrap().numbers()
    }

    /// Runs a handler that has to fail, and to change nothing.
    pub(super) async fn refusal(&self, key: u32, steps: Vec<Step>) -> DurableError {
        let spaces = [PROCESSES, ENTRIES, LISTS, ITEMS, "throng.messages"];
        let state = self.state(key).await;
        let before = join_all(spaces.map(|space| self.stored(space))).await;
        let error = self.send(key, steps).await.unwrap_err();
        assert_eq!(self.state(key).await, state);
        assert!(join_all(spaces.map(|space| self.stored(space))).await == before, "the store has changed");
        DurableError::of_call(&error).unwrap_or_else(|| panic!("another error: {error}")).clone()
    }

    /// The first page of this shop's part of a space.
    pub(super) async fn stored(&self, space: &'static str) -> Vec<Entry> {
        self.store.scan(&Space::new(space), KeyRange::prefix(self.name), 1_000).await.unwrap()
    }

    /// Cuts the last byte off a stored value.
    pub(super) async fn damage(&self, space: &'static str, position: usize) {
        let Entry { key, mut value, .. } = self.stored(space).await.remove(position);
        value.pop();
        self.store.commit(Transaction::new().put(&Space::new(space), key, value)).await.unwrap();
    }

    /// Describes the entries that only the queries have, or only the states.
    pub(super) async fn differences(&self) -> Vec<String> {
        let mut expected = BTreeSet::new();
        let mut states = self.orders.states();
        while let Some((key, saved)) = states.next().await.transpose().unwrap() {
            if saved != Saved::default() {
                expected.insert(format!("{key}: {:?} {}", (saved.stage, saved.since), saved.note));
            }
            expected.extend(saved.email.map(|email| format!("{key}: {email}")));
        }
        let mut found = BTreeSet::new();
        for Row { key, value, summary } in rows(self.board()).await {
            assert!(found.insert(format!("{key}: {value:?} {summary}")));
        }
        for Row { key, value, .. } in rows(self.orders.query(&EMAIL)).await {
            assert!(found.insert(format!("{key}: {value}")));
        }
        found.symmetric_difference(&expected).cloned().collect()
    }

    pub(super) async fn assert_matches_states(&self) {
        assert_eq!(self.differences().await, [""; 0]);
    }
}

struct OlderOrder(Saved);

impl GenServer for OlderOrder {
    type Args = u32;

    async fn init(_: u32, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(OlderOrder(ctx.load().await?))
    }
}

impl Persist for OlderOrder {
    type State = Saved;
    const VERSION: u32 = 2;

    fn state(&self) -> &Saved {
        &self.0
    }
}

#[server(durable = "test.order")]
impl OlderOrder {
    #[call]
    fn replace(&mut self, saved: Option<Saved>, ctx: &mut Ctx<Self>) {
        match saved {
            Some(saved) => self.0 = saved,
            None => ctx.delete(),
        }
    }
}

/// Sets or deletes the states of the keys from 0, while the shop does not run.
pub(super) async fn run_older_program(shop: &Shop, states: Vec<Option<Saved>>) {
    let orders = Durable::<OlderOrder>::new(shop.name, &shop.store);
    let host = shop.node.start(&orders).await.unwrap();
    let calls = (0..).zip(states).map(|(key, saved)| orders.via(key).replace(saved).timeout(HANG).send());
    for reply in join_all(calls).await {
        reply.unwrap();
    }
    shop.node.stop(host, Exit::Shutdown, None).await.unwrap();
}
