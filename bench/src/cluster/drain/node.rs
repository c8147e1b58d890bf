//! A node of the drain. The sender starts all processes on the receiver, and takes them when that stops.

use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use throng_cluster::{
    AcceptedMessages, Cluster, ClusterOptions, Distributed, Merge, Placement, RemoteAddress, RemoteMessage,
    RemoteServer,
};
use throng_runtime::{CallError, Ctx, Exit, GenServer, Handled, Handler, Init, Message, Node, Supervisor};
use tokio::{
    io::{AsyncBufReadExt, BufReader, stdin},
    runtime::Runtime,
    time::sleep,
};

use crate::{
    cluster::{measurement::CALLERS, peer::Role},
    program::READY,
};

/// Starts this number of processes, each by a call. The answer is the number, and the seconds that it took.
pub(super) const START: &str = "start";
/// Shuts the node down. The answer is that of [`START`].
pub(super) const STOP: &str = "stop";
/// The answer is the number of processes that remember their first call.
pub(super) const COUNT: &str = "count";

const RETRY_INTERVAL: Duration = Duration::from_millis(1);

struct Page {
    visits: u32,
}

/// The reply is the number of visits so far.
#[derive(Serialize, Deserialize)]
struct Visit {}

impl Message for Visit {
    type Reply = u32;
}

impl RemoteMessage for Visit {
    const NAME: &'static str = "page.visit";
}

impl GenServer for Page {
    type Args = u32;

    async fn init(_: u32, _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Page { visits: 0 })
    }
}

impl RemoteServer for Page {
    const NAME: &'static str = "page";

    fn accept(messages: &mut AcceptedMessages<Self>) {
        messages.add::<Visit>();
    }
}

impl Handler<Visit> for Page {
    async fn handle(&mut self, _: Visit, _: &mut Ctx<Self>) -> Handled<Visit> {
        self.visits += 1;
        Ok(self.visits)
    }
}

impl Merge for Page {
    type State = u32;

    fn state(&self) -> u32 {
        self.visits
    }

    async fn merge(&mut self, visits: u32, _: &mut Ctx<Self>) {
        self.visits = self.visits.max(visits);
    }
}

/// Runs a node, until standard input ends.
pub(crate) fn run(role: Role, cluster: &str) -> Result<(), String> {
    let runtime = Runtime::new().map_err(|error| format!("no runtime: {error}"))?;
    runtime.block_on(serve(role, cluster)).map_err(|error| error.to_string())
}

async fn serve(role: Role, cluster: &str) -> Result<(), Box<dyn std::error::Error>> {
    let node = Node::new(role.word());
    let cluster =
        Cluster::new(&node, ClusterOptions::default().with(|options| options.name = cluster.to_owned()))?;
    let receiver_first = Placement::custom(|_, nodes| {
        nodes.iter().find(|load| &*load.node == Role::Receiver.word()).or(nodes.first())
    });
    // Without rebalancing, so that the receiver keeps all processes until it stops.
    let pages =
        Distributed::<Page>::available("pages", &cluster).merging().placement(receiver_first).max_moves(0);
    let tree = node.start(Supervisor::rest_for_one("bench").child(&cluster).child(&pages)).await?;
    while role == Role::Sender && pages.loads().len() < 2 {
        sleep(RETRY_INTERVAL).await;
    }
    println!("{READY}");
    let mut lines = BufReader::new(stdin()).lines();
    while let Some(line) = lines.next_line().await? {
        let (request, processes) = line.split_once(' ').ok_or("a request has a number")?;
        let (processes, started) = (processes.parse()?, Instant::now());
        match request {
            START => {
                visit_all(&node, &pages, processes).await?;
                println!("{processes} {}", started.elapsed().as_secs_f64());
            }
            STOP => {
                let own = pages.loads().into_iter().find(|load| &*load.node == node.name());
                if own.is_none_or(|own| own.processes != processes as usize) {
                    return Err(format!("not all processes run on this node: {:?}", pages.loads()).into());
                }
                node.stop(tree, Exit::Shutdown, None).await?;
                println!("{processes} {}", started.elapsed().as_secs_f64());
            }
            COUNT => {
                while !cluster.nodes().is_empty() {
                    sleep(RETRY_INTERVAL).await;
                }
                println!("{}", visit_all(&node, &pages, processes).await?);
            }
            _ => return Err(format!("`{line}` is no request").into()),
        }
    }
    Ok(())
}

/// Visits each page, from [`CALLERS`] processes. Returns the number of pages that had been visited before.
async fn visit_all(node: &Node, pages: &Distributed<Page>, processes: u32) -> Result<u32, String> {
    let caller = |first: u32| {
        let pages = pages.clone();
        node.task(async move {
            let mut known = 0;
            for key in (first..processes).step_by(CALLERS) {
                known += u32::from(pages.via(key).call(Visit {}).await? > 1);
            }
            Ok::<u32, CallError>(known)
        })
    };
    let mut known = 0;
    for caller in (0..).take(CALLERS).map(caller).collect::<Vec<_>>() {
        known += caller.await.map_err(|error| error.to_string())?.map_err(|error| error.to_string())?;
    }
    Ok(known)
}
