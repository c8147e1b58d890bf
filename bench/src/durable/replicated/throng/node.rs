//! The program of a node: a voter, a host of counters, and their callers. It answers each line of JSON with a line.

use std::{collections::BTreeSet, io, ops::Range, path::Path};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use throng_cluster::{Cluster, ClusterOptions};
use throng_durable::{Durable, DurableAddress, DurableVia, Store};
use throng_raft::RaftOptions;
use throng_runtime::{Node, Supervisor, readiness};
use tokio::runtime::Runtime;

use super::{NAMES, records};
use crate::{
    durable::{
        CALLERS, Failure,
        counter::Counter,
        processes::{Add, CounterServer, Read},
        replicated::load::{Call, Client, Load, Work},
    },
    program::READY,
};

#[derive(Debug, Serialize, Deserialize)]
pub(in crate::durable::replicated) enum Request {
    /// The answer says why the node is not yet a full member, or is null.
    Obstacle,
    /// The answer is the name of the leader, or null.
    Leader,
    StartCallers {
        call: Call,
        keys: Vec<usize>,
    },
    /// The answer is the number of acknowledged calls.
    Calls,
    /// The answer is a [`Tally`](crate::durable::replicated::load::Tally).
    StopCallers,
    WriteRecords(Range<u64>),
    VerifyRecords(Range<u64>),
    /// Removes the other voters, so that every read comes from this node's copy.
    BecomeOnlyVoter,
}

struct Server {
    node: Node,
    store: Store,
    counters: Durable<CounterServer>,
    load: Load,
}

struct CounterClient {
    key: usize,
    counter: DurableVia<CounterServer>,
}

/// Runs a node with the default options, until standard input ends.
pub(in crate::durable) fn run(name: &str, folder: &Path, verify_at_start: bool) -> Result<(), Failure> {
    let runtime = Runtime::new()?;
    let mut server = runtime.block_on(Server::start(name, folder, verify_at_start))?;
    println!("{READY}");
    for line in io::stdin().lines() {
        let answer = runtime.block_on(server.answer(serde_json::from_str(&line?)?));
        println!("{}", json!(answer.map_err(|error| error.to_string())));
    }
    Ok(())
}

impl Server {
    async fn start(name: &str, folder: &Path, verify_at_start: bool) -> Result<Server, Failure> {
        let node = Node::new(name);
        let cluster = Cluster::new(&node, ClusterOptions::default())?;
        let options = RaftOptions::default().with(|options| options.verify_at_start = verify_at_start);
        let store = throng_raft::open_with(&cluster, folder, NAMES, options).await?;
        let counters = Durable::new("counters", &store).distributed(&cluster);
        node.start(Supervisor::rest_for_one("bench").child(&cluster).child(&store).child(&counters)).await?;
        Ok(Server { node, store, counters, load: Load::default() })
    }

    async fn answer(&mut self, request: Request) -> Result<Value, Failure> {
        Ok(match request {
            Request::Obstacle => json!(self.obstacle()),
            Request::Leader => json!(self.store.replication().and_then(|replication| replication.leader)),
            Request::StartCallers { call, keys } => json!(self.start_callers(call, keys).await?),
            Request::Calls => json!(self.load.calls()),
            Request::StopCallers => json!(std::mem::take(&mut self.load).stop().await?),
            Request::WriteRecords(numbers) => json!(records::write(&self.store, numbers).await?),
            Request::VerifyRecords(numbers) => json!(records::verify(&self.store, numbers).await?),
            Request::BecomeOnlyVoter => json!(self.store.set_voters([self.node.name()]).await?),
        })
    }

    async fn start_callers(&mut self, call: Call, keys: Vec<usize>) -> Result<(), Failure> {
        let client = |key| CounterClient { key, counter: self.counters.via(Counter::key(key)) };
        let spawn = |work: Work| _ = self.node.spawn(async move |_| work.await);
        self.load = Load::start(keys.into_iter().map(client).collect(), call, spawn).await?;
        Ok(())
    }

    fn obstacle(&self) -> Option<String> {
        let failing = readiness::failing(&self.node);
        let hosts =
            BTreeSet::from_iter((0..CALLERS).filter_map(|key| self.counters.node_of(&Counter::key(key))));
        let warning = self.store.replication().and_then(|replication| replication.warning);
        warning
            .or_else(|| (!failing.is_empty()).then(|| format!("the checks {failing:?} fail")))
            .or_else(|| (hosts.len() < NAMES.len()).then(|| format!("only {hosts:?} host counters")))
    }
}

impl Client for CounterClient {
    fn key(&self) -> usize {
        self.key
    }

    async fn add(&mut self) -> Result<(), Failure> {
        self.counter.call(Add { schedules: false }).await?;
        Ok(())
    }

    async fn read(&mut self) -> Result<u64, Failure> {
        Ok(self.counter.call(Read).await?)
    }
}
