//! An aggregate, and a program with a projection that checks the order of its events.

use std::{cell::Cell, time::Duration};

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use throng::prelude::*;
use throng_durable::{
    SharedTable, Store,
    events::{Aggregate, Aggregates, Commands, Decide, Projector, RecordedEvent},
    shards::{RebalanceOptions, slot_of},
};
use throng_test_support::{HANG, backend::TestBackend, soon};
use tokio::time::{Instant, sleep};

use super::link::Link;

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Account(u64);

/// Makes an event of each amount. Without amounts it is rejected with the balance.
#[derive(Serialize, Deserialize)]
pub(crate) struct Deposit(pub(crate) Vec<u64>);

/// The version of each account.
pub(crate) type Versions = SharedTable<String, u64>;

pub(crate) struct Bank {
    pub(crate) store: Store,
    pub(crate) accounts: Aggregates<Account>,
    pub(crate) versions: Versions,
    pub(crate) projector: Projector,
}

impl Aggregate for Account {
    const KIND: &'static str = "account";
    type Event = u64;

    fn apply(&mut self, cents: &u64) {
        self.0 += cents;
    }

    fn commands(commands: &mut Commands<'_, Self>) {
        commands.add::<Deposit>();
    }
}

impl Decide<Deposit> for Account {
    const NAME: &'static str = "deposit";
    type Rejection = u64;

    fn decide(&self, Deposit(amounts): Deposit) -> Result<Vec<u64>, u64> {
        if amounts.is_empty() { Err(self.0) } else { Ok(amounts) }
    }
}

impl Bank {
    pub(crate) async fn start(store: Store) -> Bank {
        let accounts = start_accounts(&store).await;
        let versions = table(&store, "versions").await;
        let projector = ordered_projector(&accounts, &versions, || ());
        store.node().start(&projector).await.unwrap();
        Bank { store, accounts, versions, projector }
    }

    /// Checks that each account has this version in the projection.
    pub(crate) async fn assert_projected(&self, version: u64) {
        self.projector.catch_up(HANG).await.unwrap();
        for id in ids() {
            assert_eq!(self.versions.get(&id), Some(version), "{id}");
        }
    }

    pub(crate) async fn rebalance(&self) {
        soon("the rebalance", self.store.sharding().unwrap().rebalance(&RebalanceOptions::default()))
            .await
            .unwrap();
    }

    pub(crate) async fn retire(&self, shard: &str) {
        soon("the retirement", self.store.sharding().unwrap().rebalance(&RebalanceOptions::retiring(shard)))
            .await
            .unwrap();
    }

    pub(crate) fn is_on(&self, id: &str, shard: &str) -> bool {
        *self.store.sharding().unwrap().shard_of(Account::KIND, &format!("{id:?}")) == *shard
    }
}

/// A lost, repeated or early event stops it.
pub(crate) fn ordered_projector(
    accounts: &Aggregates<Account>,
    versions: &Versions,
    on_event: impl Fn() + Send + Sync + 'static,
) -> Projector {
    Projector::tables_with_erasure(
        "ordered",
        accounts,
        versions,
        move |recorded, versions| {
            on_event();
            let before = versions.update(recorded.id.clone(), |version| version.replace(recorded.version));
            assert_eq!(before.unwrap_or(0) + 1, recorded.version);
            Ok(())
        },
        |erased, versions| {
            versions.remove(&erased.id);
            Ok(())
        },
    )
}

pub(crate) fn links() -> [Link; 3] {
    [Link::new(), Link::new(), Link::new()]
}

pub(crate) fn plain_store(link: &Link) -> Store {
    Store::new(&Node::new("plain"), TestBackend::new(link.clone()))
}

pub(crate) async fn sharded_store(node: &Node, links: &[Link; 3]) -> Store {
    let [home, two, three] = links.clone().map(|link| Store::new(node, TestBackend::new(link)));
    Store::sharded(home).shard("two", two).shard("three", three).open().await.unwrap()
}

pub(crate) async fn start_accounts(store: &Store) -> Aggregates<Account> {
    let accounts = Aggregates::new(store).sharded();
    store.node().start(Supervisor::rest_for_one("bank").child(store).child(&accounts)).await.unwrap();
    accounts
}

pub(crate) async fn table(store: &Store, name: &str) -> Versions {
    SharedTable::builder(name).open(store).await.unwrap()
}

/// Enough for each partition and each shard.
pub(crate) fn ids() -> impl Iterator<Item = String> {
    (0..60).map(|number| format!("account-{number}"))
}

pub(crate) fn slot(id: &str) -> u16 {
    slot_of(&format!("{id:?}"))
}

/// Another id in the same slot.
pub(crate) fn neighbour_of(id: &str) -> String {
    (0..100_000).map(|number| format!("neighbour-{number}")).find(|other| slot(other) == slot(id)).unwrap()
}

/// Returns the new version.
pub(crate) async fn deposit(accounts: &Aggregates<Account>, id: &str, amounts: impl Into<Vec<u64>>) -> u64 {
    accounts.dispatch(id, Deposit(amounts.into())).timeout(HANG).await.unwrap().unwrap()
}

pub(crate) async fn deposit_to_all(accounts: &Aggregates<Account>) {
    join_all(ids().map(async |id| deposit(accounts, &id, [1]).await)).await;
}

pub(crate) async fn balance(accounts: &Aggregates<Account>, id: &str) -> u64 {
    accounts.dispatch(id, Deposit(Vec::new())).timeout(HANG).await.unwrap().unwrap_err()
}

pub(crate) async fn history(accounts: &Aggregates<Account>, id: &str) -> Vec<RecordedEvent<u64>> {
    let mut history = accounts.history(id);
    let mut events = Vec::new();
    while let Some(page) = history.next_page().await.unwrap() {
        events.extend(page);
    }
    events
}

/// Deposits to all accounts until the work is done. Returns the number of rounds.
pub(crate) async fn deposit_during(accounts: &Aggregates<Account>, work: impl Future<Output = ()>) -> u64 {
    let is_done = Cell::new(false);
    let mut rounds = 0;
    let deposits = async {
        while !is_done.get() {
            let began = Instant::now();
            deposit_to_all(accounts).await;
            rounds += 1;
            // On a slow machine, the deposits leave most of the time to the work.
            sleep(Duration::from_millis(200) + 8 * began.elapsed()).await;
        }
    };
    tokio::join!(deposits, async {
        work.await;
        is_done.set(true);
    });
    rounds
}
