//! A million orders as durable processes, and their callers.

use std::{
    path::Path,
    process,
    time::{Duration, Instant},
};

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use serde::{Deserialize, Serialize};
use throng_durable::{
    AcceptedMessages, Durable, DurableAddress, DurableCtx, DurableMessage, DurableServer, Entry, KeyRange,
    Persist, Space, Store, Transaction, inspect,
    queries::{AnyCollection, AnyIndex, Collection, Count, Index, QueryError},
};
use throng_runtime::{Ctx, Exit, GenServer, Handled, Handler, Init, Message, Node};

use crate::{
    durable::{Failure, callers::Caller, counter::PADDING},
    usage,
};

pub(crate) const STAGES: u64 = 10;
/// The number of different indexed values.
pub(crate) const VALUES: u64 = 10_000;
pub(crate) const COUNTED: usize = 10_000;
pub(crate) const NAME: &str = "orders";
pub(crate) const ITEM_BYTES: usize = 128;
static FILLER: [u8; 1_024] = [7; _];

pub(crate) struct Order<const IS_INDEXED: bool>(Saved);

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Saved {
    since: u64,
    total: u64,
    changes: u64,
    padding: Bytes,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Change {
    Move(u64),
    Touch,
    Append,
    /// Moves, appends, and gives the state this size.
    Full {
        since: u64,
        bytes: usize,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Operation {
    Full,
    Move,
    Touch,
    Append,
    Page,
    Count,
}

#[derive(Clone)]
pub(crate) struct Client<const IS_INDEXED: bool> {
    pub(crate) orders: Durable<Order<IS_INDEXED>>,
    pub(crate) key: u64,
    pub(crate) operation: Operation,
}

/// A store whose index was built over existing states.
pub(crate) struct Built {
    pub(crate) store: Store,
    pub(crate) orders: Durable<Order<true>>,
    pub(crate) keys_per_second: f64,
    /// The most resident memory of this program during the build.
    pub(crate) peak_bytes: f64,
}

impl Built {
    pub(crate) async fn new(node: &Node, folder: &Path, keys: u64) -> Result<Built, Failure> {
        Built::on(throng_store::open(node, folder).await?, keys).await
    }

    pub(crate) async fn on(store: Store, keys: u64) -> Result<Built, Failure> {
        eprintln!("Storing {keys} states");
        let node = &store.node().clone();
        fill(node, &store, keys).await?;
        usage::reset_peak_resident_bytes(process::id())?;
        let began = Instant::now();
        let orders = start(node, &store).await?;
        let keys_per_second = keys as f64 / began.elapsed().as_secs_f64();
        if inspect::indexes(&store, NAME).await?[0].checked != keys {
            return Err("the index was not built over all keys".into());
        }
        Ok(Built { store, orders, keys_per_second, peak_bytes: usage::peak_resident_bytes(process::id())? })
    }

    pub(crate) async fn repair(&self) -> Result<(), Failure> {
        inspect::reindex(&self.store, NAME).await?;
        self.wait_for_repair().await
    }

    pub(crate) async fn wait_for_repair(&self) -> Result<(), Failure> {
        while inspect::indexes(&self.store, NAME).await?[0].is_repairing {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        Ok(())
    }
}

pub(crate) async fn without_index(
    node: &Node,
    folder: &Path,
    keys: u64,
) -> Result<Durable<Order<false>>, Failure> {
    let store = throng_store::open(node, folder).await?;
    fill(node, &store, keys).await?;
    let orders = Durable::new(NAME, &store);
    node.start(&orders).await?;
    Ok(orders)
}

/// Starts the orders, and waits for their index.
pub(crate) async fn start(node: &Node, store: &Store) -> Result<Durable<Order<true>>, Failure> {
    let orders = Durable::new(NAME, store);
    node.start(&orders).await?;
    loop {
        match orders.query(&Order::<true>::BOARD).count(0).await {
            Err(building @ QueryError::Building { .. }) => eprintln!("  {building}"),
            counted => return Ok(counted.map(|_| orders)?),
        }
    }
}

/// Makes each different state by a call, and copies their records, which takes a tenth of the time.
async fn fill(node: &Node, store: &Store, keys: u64) -> Result<(), Failure> {
    let orders = Durable::<Order<false>>::new(NAME, store);
    let host = node.start(&orders).await?;
    let calls = stream::iter(0..VALUES).map(|key| orders.via(key).call(Change::Move(key)).send());
    calls.buffer_unordered(256).try_collect::<()>().await?;
    node.stop(host.id(), Exit::Shutdown, None).await?;
    let space = Space::new("throng.processes");
    let records = read_all(store, &space).await?;
    for first in (VALUES..keys).step_by(5_000) {
        let copy = |all: Transaction, key: u64| {
            all.put(&space, format!("{NAME}\0{key}"), &*records[(key % VALUES) as usize].value)
        };
        store.commit((first..keys.min(first + 5_000)).fold(Transaction::new(), copy)).await?;
    }
    Ok(())
}

pub(crate) async fn read_all(store: &Store, space: &Space) -> Result<Vec<Entry>, Failure> {
    let mut entries = Vec::new();
    let mut rest = KeyRange::prefix("");
    while let page = store.scan(space, rest.clone(), 1_000).await?
        && let Some(last) = page.last()
    {
        rest = rest.after(last.key.clone());
        entries.extend(page);
    }
    Ok(entries)
}

impl<const IS_INDEXED: bool> Caller for Client<IS_INDEXED> {
    async fn call(&self, _: u64) -> Result<(), Failure> {
        let since = rand::random_range(0..VALUES);
        let of_stage = || self.orders.query(&Order::BOARD).eq(since % STAGES);
        let change = async |change| self.orders.via(self.key).call(change).await.map(|()| true);
        let is_right = match self.operation {
            Operation::Full => {
                let full = Change::Full { since, bytes: 256 + (self.key % 769) as usize };
                let token = format!("{:032x}", rand::random::<u128>());
                self.orders.via(self.key).call(full).idempotency_key(token).await.map(|()| true)?
            }
            Operation::Move => change(Change::Move(since)).await?,
            Operation::Touch => change(Change::Touch).await?,
            Operation::Append => change(Change::Append).await?,
            Operation::Page => of_stage().range(since * 9 / 10..).limit(50).page().await?.rows.len() == 50,
            Operation::Count => {
                let count =
                    self.orders.query(&Order::BOARD).range(since % (STAGES / 2)..).count(COUNTED).await?;
                count == Count::MoreThan(COUNTED)
            }
        };
        if is_right { Ok(()) } else { Err("a query has found too few entries".into()) }
    }
}

impl<const IS_INDEXED: bool> Order<IS_INDEXED> {
    pub(crate) const BOARD: Index<Self, (u64, u64), u64> =
        Index::new("board", |order: &Saved| vec![((order.since % STAGES, order.since), order.total)]);
    const LINES: Collection<Self, u64, Bytes> = Collection::new("lines");
}

impl<const IS_INDEXED: bool> GenServer for Order<IS_INDEXED> {
    type Args = u64;

    async fn init(_: u64, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Order(ctx.load().await?))
    }
}

impl<const IS_INDEXED: bool> Persist for Order<IS_INDEXED> {
    type State = Saved;
    const INDEXES: &'static [&'static dyn AnyIndex<Self>] = if IS_INDEXED { &[&Self::BOARD] } else { &[] };
    const COLLECTIONS: &'static [&'static dyn AnyCollection<Self>] =
        if IS_INDEXED { &[&Self::LINES] } else { &[] };

    fn state(&self) -> &Saved {
        &self.0
    }
}

impl<const IS_INDEXED: bool> DurableServer for Order<IS_INDEXED> {
    const NAME: &'static str = "order";

    fn accept(messages: &mut AcceptedMessages<Self>) {
        messages.add::<Change>();
    }
}

impl Message for Change {
    type Reply = ();
}

impl DurableMessage for Change {
    const NAME: &'static str = "change";
}

impl<const IS_INDEXED: bool> Handler<Change> for Order<IS_INDEXED> {
    async fn handle(&mut self, change: Change, ctx: &mut Ctx<Self>) -> Handled<Change> {
        self.0.changes += 1;
        self.0.padding = Bytes::from_static(&PADDING);
        match change {
            Change::Move(since) => self.0.since = since,
            Change::Touch => {}
            Change::Full { since, bytes } => {
                self.0.since = since;
                self.0.padding = Bytes::from_static(&FILLER[..bytes]);
                ctx.collection(&Self::LINES)
                    .insert(self.0.changes, Bytes::from_static(&FILLER[..ITEM_BYTES]));
            }
            Change::Append => ctx.collection(&Self::LINES).insert(self.0.changes, self.0.padding.clone()),
        }
        Ok(())
    }
}
