//! A cluster of real programs on loopback, each with a folder.
//!
//! As for the notebooks, a node listens on 127.0.0.2, and is reached through a proxy on 127.0.0.1. To cut the
//! link of two nodes, the proxy has to know who has connected. It asks `/proc` which of the test's programs
//! has that socket.

use std::{
    collections::BTreeMap,
    fs,
    net::SocketAddr,
    path::{Path, PathBuf},
    process,
    sync::{Arc, Mutex},
    time::Duration,
};

use rustix::process::Signal;
use serde_json::json;
use throng_chaos::{
    RunId,
    durable::{JournalEvent, JournalSettings},
};
use throng_cluster::Authority;
use throng_test_support::{
    HANG, Postgres, current_test, free_port,
    proxy::{Delays, Proxy, loopback},
};
use tokio::sync::watch;

use super::{
    action::{Action, Actions, Reports},
    counts::Counts,
    plan::{FaultKind, Plan},
    scenario::{self, Load},
};
use crate::{
    node_program::NodeProgram,
    programs::VALIDITY,
    schedule::{NodeId, name},
    seed_range::seeds,
};

pub(super) const PROGRAM: &str = env!("CARGO_BIN_EXE_durable-chaos-node");

#[tokio::test]
#[ignore = "needs a minute, /proc and the address 127.0.0.2"]
async fn for_minutes_real_nodes_lose_and_double_no_write_and_are_linearizable() {
    run_for_minutes("real_nodes", FaultKind::OF_PROGRAMS, false).await;
}

#[tokio::test]
#[ignore = "needs a minute, PostgreSQL, /proc and the address 127.0.0.2"]
async fn u34_for_minutes_nodes_on_postgres_lose_and_double_no_write_and_are_linearizable() {
    run_for_minutes("nodes_on_postgres", FaultKind::WITH_DATABASE, true).await;
}

/// Each seed has a new cluster, and takes about a minute.
async fn run_for_minutes(test: &str, kinds: &[FaultKind], has_database: bool) {
    let mut counts = Counts::default();
    for seed in seeds(1) {
        let plan = Plan::new(seed, kinds).of_programs(has_database);
        let database = if has_database { Some(Postgres::start().await) } else { None };
        let folder = folder_of(&plan, test);
        let cluster =
            async |actions, reports| RealNodes::new(&plan, test, database, reports).serve(actions).await;
        // The timeout is long enough for a busy machine. The simulation shows that the default is enough.
        let outcome = scenario::run(&plan, Load { period: 3, timeout: HANG / 2 }, cluster).await;
        conclude(seed, &folder, &outcome.violations);
        counts.merge(outcome.counts);
    }
    println!("durable processes on {test}:\n{counts}");
}

/// Fails the test if a run has violations, and otherwise removes the folder of the run.
pub(super) fn conclude(seed: u64, folder: &Path, violations: &[String]) {
    assert!(
        violations.is_empty(),
        "{}\nThe logs and the folders are in {}. Replay with\n\
         THRONG_SEED={seed} cargo test-workspace --test chaos -- --ignored --nocapture {}",
        violations.join("\n"),
        folder.display(),
        current_test(),
    );
    fs::remove_dir_all(folder).unwrap();
}

pub(super) fn folder_of(plan: &Plan, test: &str) -> PathBuf {
    let name = format!("durable-{test}-{}-{}-{}", plan.seed, plan.settings.voters.len(), process::id());
    Path::new(env!("CARGO_TARGET_TMPDIR")).join(name)
}

/// Kills its programs when it is dropped.
pub(super) struct RealNodes<'a> {
    plan: &'a Plan,
    pub(super) folder: PathBuf,
    reports: Reports,
    ports: Vec<u16>,
    installed: PathBuf,
    settings: Vec<JournalSettings>,
    programs: BTreeMap<NodeId, NodeProgram>,
    network: Arc<Network>,
    database: Option<SharedDatabase>,
}

/// A server, which each node reaches through a proxy of its own.
struct SharedDatabase {
    server: Postgres,
    proxies: Vec<Proxy>,
    /// The number of faults that keep it down.
    crashes: usize,
}

/// What the proxies share.
struct Network {
    delays: BTreeMap<(NodeId, NodeId), watch::Sender<Duration>>,
    /// The process id of each node that runs.
    process_ids: Mutex<BTreeMap<NodeId, u32>>,
}

impl<'a> RealNodes<'a> {
    pub(super) fn new(
        plan: &'a Plan,
        test: &str,
        server: Option<Postgres>,
        reports: Reports,
    ) -> RealNodes<'a> {
        let folder = &folder_of(plan, test);
        // A failed run may have had the same seed and process id.
        drop(fs::remove_dir_all(folder));
        let (authority, nodes) = (Authority::open(folder, VALIDITY).unwrap(), 0..plan.nodes);
        nodes.clone().for_each(|node| authority.write(folder, &name(node), VALIDITY).unwrap());
        let directions = nodes.clone().flat_map(|from| (0..plan.nodes).map(move |to| (from, to)));
        let delays = directions.map(|direction| (direction, watch::Sender::new(Duration::ZERO))).collect();
        let (network, ports) =
            (Network { delays, process_ids: Mutex::default() }, nodes.map(|_| free_port()).collect());
        RealNodes {
            plan,
            folder: folder.to_owned(),
            reports,
            ports,
            installed: PROGRAM.into(),
            settings: vec![plan.settings.clone(); plan.nodes],
            programs: BTreeMap::new(),
            database: server.map(|server| SharedDatabase::new(server, plan.nodes, &network)),
            network: Arc::new(network),
        }
    }

    pub(super) async fn serve(mut self, mut actions: Actions) {
        while let Some((node, action)) = actions.recv().await {
            match action {
                Action::Install(program) => self.installed = program,
                Action::Deploy(jobs) => self.settings[node].jobs = Some(jobs),
                Action::Start(run) => self.start(node, run),
                Action::Ask(request) => self.programs[&node].ask(request),
                Action::Stop => self.programs[&node].signal(Signal::TERM),
                Action::Kill => self.programs[&node].signal(Signal::KILL),
                Action::Pause => self.programs[&node].signal(Signal::STOP),
                Action::Resume => self.programs[&node].signal(Signal::CONT),
                Action::Wipe => fs::remove_dir_all(self.data(node)).unwrap(),
                Action::SetLinks(links) => self.network.delays.iter().for_each(|(direction, delay)| {
                    delay.send_replace(links.get(direction).copied().unwrap_or_default());
                }),
                Action::KillDatabase => self.database.as_mut().unwrap().kill(),
                Action::StartDatabase => self.database.as_mut().unwrap().start().await,
                Action::Simulated(action) => unreachable!("the plan of programs has no {action:?}"),
            }
        }
    }

    fn start(&mut self, node: NodeId, run: RunId) {
        let (advertise, listen) = (self.address(node, 1), self.address(node, 2));
        let seeds = Vec::from_iter(
            (0..self.plan.nodes).filter(|seed| *seed != node).map(|seed| self.address(seed, 1)),
        );
        let options =
            json!({ "certificates": self.folder, "listen": listen, "advertise": advertise, "seeds": seeds });
        let mut command = process::Command::new(&self.installed);
        command
            .arg(name(node))
            .arg(
                self.database
                    .as_ref()
                    .filter(|_| self.plan.settings.voters.is_empty())
                    .map_or(self.data(node).into_os_string(), |database| database.url(node).into()),
            )
            .args([options.to_string(), json!(self.settings_of(node)).to_string()]);
        let (log, reports) =
            (self.folder.join(format!("run-{run}-{}.log", name(node))), self.reports.clone());
        let network = self.network.clone();
        let report = move |event| {
            if matches!(event, JournalEvent::Exited(_)) {
                network.process_ids.lock().unwrap().remove(&node);
            }
            drop(reports.send((run, event)));
        };
        let (program, network) =
            (NodeProgram::spawn(&mut command, &log, report, JournalEvent::Exited), self.network.clone());
        network.process_ids.lock().unwrap().insert(node, program.id);
        let delays_of = move |client| network.delays_of(client, advertise, node);
        program.add_proxy(Proxy::builder(listen).listen(advertise).delays(delays_of).start());
        self.programs.insert(node, program);
    }

    /// Each shard gets a folder of the node, or the database with its name.
    fn settings_of(&self, node: NodeId) -> JournalSettings {
        let mut settings = self.settings[node].clone();
        if let (Some(shards), Some(database)) = (&mut settings.shards, &self.database) {
            shards.folder_prefix = format!("{}-", self.data(node).display());
            for (shard, url) in &mut shards.urls {
                *url = database.url(node).replace("/postgres?", &format!("/{shard}?"));
            }
        }
        settings
    }

    fn data(&self, node: NodeId) -> PathBuf {
        self.folder.join(format!("data-{}", name(node)))
    }

    fn address(&self, node: NodeId, host: u8) -> SocketAddr {
        ([127, 0, 0, host], self.ports[node]).into()
    }
}

impl SharedDatabase {
    fn new(server: Postgres, nodes: usize, network: &Network) -> SharedDatabase {
        let proxy = |node| {
            let delay = network.delays[&(node, node)].subscribe();
            Proxy::builder(loopback(server.port)).delay(delay).start()
        };
        SharedDatabase { proxies: (0..nodes).map(proxy).collect(), server, crashes: 0 }
    }

    fn url(&self, node: NodeId) -> String {
        self.proxies[node].postgres_url()
    }

    fn kill(&mut self) {
        self.crashes += 1;
        if self.crashes == 1 {
            self.server.kill();
        }
    }

    async fn start(&mut self) {
        self.crashes -= 1;
        if self.crashes == 0 {
            self.server.restart().await;
        }
    }
}

impl Network {
    /// Returns `None` if no node has the connection, because it has closed it or has ended.
    fn delays_of(&self, client: SocketAddr, proxy: SocketAddr, to: NodeId) -> Option<Delays> {
        let socket = socket_name(client, proxy)?;
        let has_socket = |process: u32| {
            let mut files = fs::read_dir(format!("/proc/{process}/fd")).into_iter().flatten().flatten();
            files.any(|file| fs::read_link(file.path()).is_ok_and(|target| target == socket))
        };
        let from = *self.process_ids.lock().unwrap().iter().find(|(_, process)| has_socket(**process))?.0;
        Some([(from, to), (to, from)].map(|direction| self.delays[&direction].subscribe()))
    }
}

/// The name that the client's end of a connection has among the open files of its program.
fn socket_name(client: SocketAddr, server: SocketAddr) -> Option<PathBuf> {
    let [local, remote] = [client, server].map(|address| format!(":{:04X}", address.port()));
    fs::read_to_string("/proc/net/tcp").unwrap().lines().find_map(|line| {
        let columns = Vec::from_iter(line.split_whitespace());
        (columns[1].ends_with(&local) && columns[2].ends_with(&remote))
            .then(|| format!("socket:[{}]", columns[9]).into())
    })
}
