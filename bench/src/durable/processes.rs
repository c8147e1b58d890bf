//! The counters as durable processes, in a store with the default options.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use throng_durable::{
    AcceptedMessages, Durable, DurableAddress, DurableCtx, DurableMessage, DurableServer, DurableVia,
    Persist, Store,
};
use throng_runtime::{Ctx, Exit, GenServer, Handled, Handler, Init, Message, Node, ProcessId, Supervisor};

use super::{
    Failure,
    callers::{self, Caller},
    counter::Counter,
};

/// No timer is due during a measurement.
const EXPIRY: Duration = Duration::from_secs(86_400);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Call {
    Add,
    /// Also replaces the timer of the key.
    AddAndSchedule,
    /// Reads a counter that was written once.
    Read,
}

#[derive(Clone)]
struct Client {
    call: Call,
    key: usize,
    counter: DurableVia<CounterServer>,
}

/// Returns the calls per second. The callers are spread evenly over the keys.
///
/// The store is opened a second time, to compare each counter with its acknowledged calls.
pub(super) async fn measure(
    node: &Node,
    open: impl AsyncFn() -> Result<Store, Failure>,
    time: Duration,
    call: Call,
    callers: usize,
    keys: usize,
) -> Result<f64, Failure> {
    let (counters, tree) = start(node, open().await?).await?;
    let client =
        |caller| Client { call, key: caller % keys, counter: counters.via(Counter::key(caller % keys)) };
    let clients = Vec::from_iter((0..callers).map(client));
    if call == Call::Read {
        for client in &clients[..keys] {
            client.counter.call(Add { schedules: false }).await?;
        }
    }
    let tally = callers::run(node, &clients, time).await?;
    node.stop(tree, Exit::Shutdown, None).await?;

    let (counters, tree) = start(node, open().await?).await?;
    for key in 0..keys {
        let added = if call == Call::Read { 1 } else { tally.calls.iter().skip(key).step_by(keys).sum() };
        Counter::verify(key, counters.via(Counter::key(key)).call(Read).await?, added)?;
    }
    node.stop(tree, Exit::Shutdown, None).await?;
    Ok(tally.per_second)
}

/// Adds to one counter in a store in memory, one call at a time.
pub(crate) async fn call_in_memory(node: Node, calls: u64) -> Result<(), Failure> {
    let (counters, _) = start(&node, Store::in_memory(&node)).await?;
    let counter = counters.via(Counter::key(0));
    for _ in 0..calls {
        counter.call(Add { schedules: false }).await?;
    }
    Ok(Counter::verify(0, counter.call(Read).await?, calls)?)
}

/// Also returns the supervisor, whose end closes the store.
async fn start(node: &Node, store: Store) -> Result<(Durable<CounterServer>, ProcessId), Failure> {
    let counters = Durable::new("counters", &store);
    let tree = node.start(Supervisor::rest_for_one("bench").child(&store).child(&counters)).await?;
    Ok((counters, tree.id()))
}

impl Caller for Client {
    async fn call(&self, _: u64) -> Result<(), Failure> {
        let add = |schedules| self.counter.call(Add { schedules });
        match self.call {
            Call::Add => add(false).await?,
            Call::AddAndSchedule => add(true).await?,
            Call::Read => return Ok(Counter::verify(self.key, self.counter.call(Read).await?, 1)?),
        };
        Ok(())
    }
}

pub(super) struct CounterServer(Counter);

impl GenServer for CounterServer {
    type Args = String;

    async fn init(_key: String, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(CounterServer(ctx.load().await?))
    }
}

impl Persist for CounterServer {
    type State = Counter;

    fn state(&self) -> &Counter {
        &self.0
    }
}

impl DurableServer for CounterServer {
    const NAME: &'static str = "bench.counter";

    fn accept(messages: &mut AcceptedMessages<Self>) {
        messages.add::<Add>();
        messages.add::<AddToLarge>();
        messages.add::<Read>();
        messages.add::<Expire>();
    }
}

#[derive(Serialize, Deserialize)]
pub(super) struct Add {
    pub(super) schedules: bool,
}

impl Message for Add {
    type Reply = u64;
}

impl DurableMessage for Add {
    const NAME: &'static str = "bench.counter.add";
    const IS_READ_ONLY: bool = false;
}

impl Handler<Add> for CounterServer {
    async fn handle(&mut self, Add { schedules }: Add, ctx: &mut Ctx<Self>) -> Handled<Add> {
        if schedules {
            ctx.schedule("expiry", EXPIRY, Expire);
        }
        Ok(self.0.add())
    }
}

#[derive(Serialize, Deserialize)]
pub(super) struct AddToLarge;

impl Message for AddToLarge {
    type Reply = u64;
}

impl DurableMessage for AddToLarge {
    const NAME: &'static str = "bench.counter.add_to_large";
}

impl Handler<AddToLarge> for CounterServer {
    async fn handle(&mut self, _: AddToLarge, _: &mut Ctx<Self>) -> Handled<AddToLarge> {
        Ok(self.0.add_to_large())
    }
}

#[derive(Serialize, Deserialize)]
pub(super) struct Read;

impl Message for Read {
    type Reply = u64;
}

impl DurableMessage for Read {
    const NAME: &'static str = "bench.counter.read";
    const IS_READ_ONLY: bool = true;
}

impl Handler<Read> for CounterServer {
    async fn handle(&mut self, _: Read, _: &mut Ctx<Self>) -> Handled<Read> {
        Ok(self.0.count)
    }
}

#[derive(Serialize, Deserialize)]
struct Expire;

impl Message for Expire {
    type Reply = ();
}

impl DurableMessage for Expire {
    const NAME: &'static str = "bench.counter.expire";
    const IS_READ_ONLY: bool = false;
}

impl Handler<Expire> for CounterServer {
    async fn handle(&mut self, _: Expire, ctx: &mut Ctx<Self>) -> Handled<Expire> {
        ctx.delete();
        Ok(())
    }
}
