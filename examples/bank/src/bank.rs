//! The parts of the bank, and the order of their start. They are the same on every store.

use std::{
    collections::BTreeMap,
    error::Error,
    sync::{Arc, atomic::AtomicU64},
    time::Duration,
};

use serde::Serialize;
use throng::{
    cluster::Cluster,
    events::Projector,
    prelude::*,
    store::Store,
    tables::{SharedTable, SharedTableError},
};
use tokio::{task::JoinSet, time::sleep};

use crate::{
    account::{self, ACCOUNTS, Accounts, Open},
    projections::{self, Amounts, InTransit},
    storage::Storage,
};

const PROJECTORS: Name<Supervisor> = Name::new("projectors");
/// The key of the setting that makes all nodes start the projection `turnover`.
const HAS_TURNOVER: &str = "has turnover";
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Cloning gives another handle.
#[derive(Clone)]
pub(crate) struct Bank {
    pub(crate) node: Node,
    pub(crate) accounts: Accounts,
    /// A description of the store, for the page.
    pub(crate) source: String,
    /// The transfers of this node's tellers that have ended with an error.
    pub(crate) failed_transfers: Arc<AtomicU64>,
    store: Store,
    cluster: Option<Cluster>,
    tables: Tables,
    transfers: Projector,
    balances: Projector,
    turnover: Projector,
}

#[derive(Clone)]
struct Tables {
    balances: Amounts,
    in_transit: InTransit,
    turnover: Amounts,
    settings: SharedTable<String, bool>,
}

/// A snapshot of the tables of the projections. All amounts are cents.
#[derive(Default, Serialize)]
pub(crate) struct Books {
    pub(crate) balances: BTreeMap<String, u64>,
    pub(crate) in_transit: i64,
    pub(crate) turnover: BTreeMap<String, u64>,
}

impl Bank {
    pub(crate) fn new(node: &Node, storage: Storage) -> Result<Bank, SharedTableError> {
        let Storage { store, cluster, source } = storage;
        let tables = Tables {
            balances: SharedTable::builder("balances").build(&store)?,
            in_transit: SharedTable::builder("in transit").build(&store)?,
            turnover: SharedTable::builder("turnover").build(&store)?,
            settings: SharedTable::builder("settings").build(&store)?,
        };
        let accounts = Accounts::new(&store);
        let accounts = if store.sharding().is_ok() { accounts.sharded() } else { accounts };
        let accounts = cluster.iter().fold(accounts, Accounts::distributed);
        let [transfers, balances, turnover] = [
            projections::transfers(&accounts),
            projections::balances(&accounts, &tables.balances, &tables.in_transit),
            projections::turnover(&accounts, &tables.turnover),
        ]
        .map(|projector| cluster.iter().fold(projector, Projector::distributed));
        let node = node.clone();
        Ok(Bank {
            node,
            accounts,
            source,
            failed_transfers: Arc::default(),
            store,
            cluster,
            tables,
            transfers,
            balances,
            turnover,
        })
    }

    pub(crate) fn supervisor(&self) -> ChildSpec<Supervisor> {
        let projectors = Supervisor::one_for_one("projectors").child(&self.transfers).child(&self.balances);
        self.cluster
            .iter()
            .fold(Supervisor::rest_for_one("bank"), ChildSpec::<Supervisor>::child)
            // The page can kill the projectors as often as its user clicks.
            .max_restarts(100, Duration::from_secs(1))
            .child(&self.store)
            .child(&self.tables.balances)
            .child(&self.tables.in_transit)
            .child(&self.tables.turnover)
            .child(&self.tables.settings)
            .child(&self.accounts)
            .child(AccountOpener::child(self.clone()).id("opening"))
            .child(projectors.name(PROJECTORS))
            .child(TurnoverStarter::child(self.clone()).id("turnover starter"))
    }

    pub(crate) fn has_turnover(&self) -> bool {
        self.tables.settings.get(HAS_TURNOVER) == Some(true)
    }

    pub(crate) async fn add_turnover(&self) -> Result<(), SharedTableError> {
        self.tables.settings.put(HAS_TURNOVER.to_owned(), true).await
    }

    /// The projectors that were started.
    pub(crate) fn projectors(&self) -> impl Iterator<Item = &Projector> {
        [&self.transfers, &self.balances].into_iter().chain(self.has_turnover().then_some(&self.turnover))
    }

    pub(crate) fn kill_projectors(&self) {
        if let Some(supervisor) = self.node.whereis(PROJECTORS) {
            self.node.exit(supervisor, Exit::Kill);
        }
    }

    /// Reads the tables at one moment, with the commits of all nodes.
    pub(crate) async fn books(&self) -> Result<Books, SharedTableError> {
        let Tables { balances, in_transit, turnover, .. } = &self.tables;
        let read =
            self.store.read_tables((balances, in_transit, turnover), |(balances, in_transit, turnover)| {
                Books {
                    balances: balances.iter().map(|(id, cents)| (id.clone(), *cents)).collect(),
                    in_transit: in_transit.iter().map(|(_, cents)| cents).sum(),
                    turnover: turnover.iter().map(|(id, cents)| (id.clone(), *cents)).collect(),
                }
            });
        read.await
    }

    /// As [`books`](Self::books), with all events that were committed before this call.
    pub(crate) async fn latest_books(&self) -> Result<Books, Box<dyn Error + Send + Sync>> {
        self.balances.catch_up(Duration::from_secs(5)).await?;
        Ok(self.books().await?)
    }
}

/// A startup step: opens the accounts of a new bank.
struct AccountOpener;

impl GenServer for AccountOpener {
    type Args = Bank;

    async fn init(bank: Bank, _: &mut Ctx<Self>) -> Init<Self> {
        if bank.tables.balances.len() < ACCOUNTS as usize {
            let openings = account::ids().map(|id| open(bank.accounts.clone(), id));
            JoinSet::from_iter(openings).join_all().await;
        }
        Err(InitError::Ignore)
    }
}

/// Tries again during an outage, which the store logs.
async fn open(accounts: Accounts, id: String) {
    while accounts.dispatch(&id, Open).await.is_err() {
        sleep(POLL_INTERVAL).await;
    }
}

/// Simulates a new version of the program: starts the projection `turnover` when the page of any node has
/// asked for it.
struct TurnoverStarter(Bank);

#[derive(Message)]
struct Check;

impl GenServer for TurnoverStarter {
    type Args = Bank;

    async fn init(bank: Bank, ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.send_after(Duration::ZERO, Check);
        Ok(TurnoverStarter(bank))
    }
}

impl Handler<Check> for TurnoverStarter {
    async fn handle(&mut self, Check: Check, ctx: &mut Ctx<Self>) -> Handled<Check> {
        if let Some(projectors) = ctx.node().whereis(PROJECTORS).filter(|_| self.0.has_turnover()) {
            Supervisor::start_child(&projectors, &self.0.turnover).await.map_err(Exit::boxed)?;
        } else {
            ctx.send_after(POLL_INTERVAL, Check);
        }
        Ok(())
    }
}
