//! The program of a node: a voter, a host of counters, and their callers. It answers each line of JSON with a
//! line.

use std::{collections::BTreeSet, io, ops::Range, path::Path, time::Duration};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use throng_cluster::{Cluster, ClusterOptions};
use throng_durable::{Durable, DurableAddress, DurableVia, Store};
use throng_raft::RaftOptions;
use throng_runtime::{Node, Supervisor, readiness};
use tokio::runtime::Runtime;

use super::{NAMES, accounts::Accounts, records, singleton::Presence};
use crate::{
    durable::{
        CALLERS, Failure,
        counter::Counter,
        processes::{Add, AddToLarge, CounterServer, Read},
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
    HostSingleton {
        weight: u32,
    },
    /// The answer says whether the singleton runs on this node.
    RunsSingleton,
    OpenAccounts {
        rows: u32,
    },
    FillAccounts,
    /// The answer comes after the time, and is the number of acknowledged transactions.
    Transfer {
        callers: usize,
        time: Duration,
    },
    /// The answer is the sum of each table.
    Sums,
}

struct Server {
    node: Node,
    cluster: Cluster,
    store: Store,
    counters: Durable<CounterServer>,
    load: Load,
    singleton: Presence,
    accounts: Option<Accounts>,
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
        let (load, singleton) = Default::default();
        Ok(Server { node, cluster, store, counters, load, singleton, accounts: None })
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
            Request::HostSingleton { weight } => json!(self.host_singleton(weight).await?),
            Request::RunsSingleton => json!(self.singleton.is_running()),
            Request::OpenAccounts { rows } => json!(self.open_accounts(rows).await?),
            Request::FillAccounts => json!(self.accounts()?.fill().await?),
            Request::Transfer { callers, time } => {
                json!(self.accounts()?.transfer(&self.node, callers, time).await?)
            }
            Request::Sums => json!(self.accounts()?.sums().await?),
        })
    }

    async fn start_callers(&mut self, call: Call, keys: Vec<usize>) -> Result<(), Failure> {
        let client = |key| CounterClient { key, counter: self.counters.via(Counter::key(key)) };
        let spawn = |work: Work| _ = self.node.spawn(async move |_| work.await);
        self.load = Load::start(keys.into_iter().map(client).collect(), call, spawn).await?;
        Ok(())
    }

    async fn open_accounts(&mut self, rows: u32) -> Result<(), Failure> {
        self.accounts = Some(Accounts::open(&self.store, rows).await?);
        Ok(())
    }

    async fn host_singleton(&self, weight: u32) -> Result<(), Failure> {
        self.singleton.host(&self.node, &self.cluster, &self.store, weight).await
    }

    fn accounts(&self) -> Result<&Accounts, Failure> {
        Ok(self.accounts.as_ref().ok_or("the accounts are not open")?)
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

    async fn add(&mut self, call: Call) -> Result<(), Failure> {
        match call {
            Call::AddToLarge => self.counter.call(AddToLarge).await?,
            _ => self.counter.call(Add { schedules: false }).await?,
        };
        Ok(())
    }

    async fn read(&mut self) -> Result<u64, Failure> {
        Ok(self.counter.call(Read).await?)
    }
}
