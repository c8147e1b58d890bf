//! The operations whose instructions are counted, with their recorded counts.

use std::error::Error;

use futures_util::future::BoxFuture;
use throng_pubsub::{Broadcast, PubSub};
use throng_runtime::{Ctx, GenServer, Handled, Handler, Init, Node};
use tokio::runtime::Builder;

use crate::{
    cluster, durable,
    peer::{Peer, breathe, countdown::Countdown, throng::Throng},
    quiet_logs,
};

const SUBSCRIBERS: u64 = 10;

type Failure = Box<dyn Error + Send + Sync>;

pub(super) struct Operation {
    pub(super) name: &'static str,
    /// Its instructions, with those of its receivers and of the allocator.
    pub(super) recorded: u64,
    /// How often a measurement repeats it.
    pub(super) times: u64,
    run: fn(Node, u64) -> BoxFuture<'static, Result<(), Failure>>,
}

pub(super) const OPERATIONS: [Operation; 5] = [
    Operation { name: "cast", recorded: 312, times: 200_000, run: |_, times| Box::pin(cast(times)) },
    Operation { name: "call", recorded: 1_897, times: 50_000, run: |_, times| Box::pin(call(times)) },
    Operation {
        name: "remote cast",
        recorded: 4_233,
        times: 50_000,
        run: |_, times| Box::pin(cluster::cast_within_program(times)),
    },
    Operation {
        name: "broadcast to ten servers",
        recorded: 5_968,
        times: 20_000,
        run: |node, times| Box::pin(broadcast(node, times)),
    },
    Operation {
        name: "durable call in memory",
        recorded: 37_237,
        times: 2_000,
        run: |node, times| Box::pin(durable::call_in_memory(node, times)),
    },
];

/// Repeats an operation in a process. There is one worker, because valgrind runs one thread at a time.
pub(super) fn repeat(name: &str, times: &str) -> Result<(), Failure> {
    let operation = OPERATIONS.iter().find(|operation| operation.name == name);
    let run = operation.ok_or_else(|| format!("there is no operation `{name}`"))?.run;
    let times = times.parse()?;
    quiet_logs::reports();
    Builder::new_multi_thread().worker_threads(1).enable_all().build()?.block_on(async {
        let node = Node::new("bench");
        node.task(run(node.clone(), times)).await.map_err(|reason| reason.to_string())?
    })
}

async fn cast(times: u64) -> Result<(), Failure> {
    Throng::fan_in(1, times).await;
    Ok(())
}

async fn call(times: u64) -> Result<(), Failure> {
    Throng::call(1, times).await;
    Ok(())
}

async fn broadcast(node: Node, times: u64) -> Result<(), Failure> {
    let pubsub = PubSub::new();
    let received = Countdown::from(SUBSCRIBERS * times);
    for _ in 0..SUBSCRIBERS {
        node.start(Subscriber::child((pubsub.clone(), received.clone()))).await?;
    }
    for number in 0..times {
        pubsub.broadcast("news", "posted", serde_json::json!({ "number": number }))?;
        breathe(number).await;
    }
    received.wait().await;
    Ok(())
}

struct Subscriber(Countdown);

impl GenServer for Subscriber {
    type Args = (PubSub, Countdown);

    async fn init((pubsub, received): Self::Args, ctx: &mut Ctx<Self>) -> Init<Self> {
        pubsub.subscribe(ctx, "news");
        Ok(Subscriber(received))
    }
}

impl Handler<Broadcast> for Subscriber {
    async fn handle(&mut self, _: Broadcast, _: &mut Ctx<Self>) -> Handled<Broadcast> {
        self.0.count();
        Ok(())
    }
}
