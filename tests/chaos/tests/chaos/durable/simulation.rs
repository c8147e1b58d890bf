//! A simulated cluster, in virtual time. Each crash drops writes that were not synced.

use std::{
    collections::BTreeMap,
    sync::{Arc, OnceLock},
    time::Duration,
};

use futures_util::FutureExt;
use throng::{Node, ProcessId, Supervisor, durable::Store};
use throng_chaos::{
    RunId,
    durable::{
        JournalEvent, JournalRequest, JournalSettings, Journals, Spikes, jobs::JobNode, shards::ShardNode,
    },
};
use throng_cluster::Cluster;
use throng_test::{DiskSnapshot, SimulatedCluster, SimulatedNode};
use throng_test_support::{Rng, proxy::CUT};
use tokio::time::{interval, sleep};

use super::{
    action::{Action, Actions, Links, MachineAction, Reports},
    controls::Planted,
    plan::Plan,
};
use crate::schedule::{NodeId, name};

const TICK: Duration = Duration::from_millis(10);
/// A node that cannot open its folder on a full disk is started again after this time, as a service manager
/// would.
const RESTART_PAUSE: Duration = Duration::from_millis(500);

const SCRUB_INTERVAL: Duration = Duration::from_secs(2);

type RequestHandler = Box<dyn Fn(JournalRequest) + Send + Sync>;

pub(super) struct SimulatedNodes<'a> {
    pub(super) cluster: SimulatedCluster,
    plan: &'a Plan,
    planted: Planted,
    runs: BTreeMap<NodeId, SimulatedRun>,
    /// The delay of links and the time of syncs without a fault.
    link_delay: Duration,
    sync_time: Duration,
    disk_copy: Option<DiskSnapshot>,
}

struct SimulatedRun {
    id: RunId,
    node: SimulatedNode,
    reports: Reports,
    handler: Arc<OnceLock<RequestHandler>>,
    tree: Arc<OnceLock<ProcessId>>,
    is_stopping: bool,
    will_lose_power: bool,
}

impl<'a> SimulatedNodes<'a> {
    pub(super) fn new(plan: &'a Plan, planted: Planted) -> SimulatedNodes<'a> {
        let (mut cluster, mut rng) =
            (SimulatedCluster::with_seed(plan.seed), Rng::from(plan.seed.rotate_left(32) ^ 1));
        // A rebalance makes thousands of round trips, one after the other.
        let times = if plan.settings.shards.is_some() { [1, 1, 1, 2] } else { [1, 2, 5, 10] };
        let [link_delay, sync_time] = [(); 2].map(|()| Duration::from_millis(rng.one_of(times)));
        for disk in (0..plan.nodes).map(|node| cluster.disk(&name(node))) {
            disk.set_sync_time(sync_time);
        }
        SimulatedNodes {
            cluster,
            plan,
            planted,
            runs: BTreeMap::new(),
            link_delay,
            sync_time,
            disk_copy: None,
        }
    }

    pub(super) async fn serve(&mut self, mut actions: Actions, reports: Reports) {
        self.set_links(&Links::new());
        let mut ticks = interval(TICK);
        loop {
            tokio::select! {
                biased;
                Some((node, action)) = actions.recv() => {
                    self.notice_ends().await;
                    self.carry_out(node, action, &reports).await;
                }
                _ = ticks.tick() => self.notice_ends().await,
            }
        }
    }

    async fn carry_out(&mut self, node: NodeId, action: Action, reports: &Reports) {
        // Syncs are skipped from the first call on. Otherwise the files would be empty, which a voter notices
        // itself.
        if self.planted == Planted::NoSyncs && matches!(action, Action::Ask(JournalRequest::Call(..))) {
            (0..self.plan.nodes).for_each(|node| self.cluster.disk(&name(node)).skip_syncs(true));
        }
        match (action, self.runs.get_mut(&node)) {
            (Action::Start(id), _) => self.start(node, id, reports.clone()).await,
            (Action::Wipe, _) => self.cluster.disk(&name(node)).wipe(),
            (Action::SetLinks(links), _) => self.set_links(&links),
            (Action::Simulated(action), _) => self.change_machine(node, action),
            (Action::KillDatabase | Action::StartDatabase, _) => unreachable!("a simulation has no database"),
            (Action::Install(_) | Action::Deploy(_), _) => unreachable!("a simulation has no programs"),
            (_, None) => {}
            (Action::Ask(request), Some(run)) => {
                if let Some(handle) = run.handler.get() {
                    handle(request);
                }
            }
            (Action::Stop, Some(run)) => {
                run.is_stopping = true;
                drop(
                    self.cluster
                        .stop(&name(node), &[*run.tree.get().expect("only a started node is stopped")]),
                );
            }
            (Action::Kill, _) => self.crash(node, "killed").await,
            (Action::Pause, _) => self.cluster.pause(&name(node)),
            (Action::Resume, _) => self.cluster.resume(&name(node)),
        }
    }

    async fn start(&mut self, number: NodeId, id: RunId, reports: Reports) {
        let seeds = Vec::from_iter((0..self.plan.nodes).filter(|seed| *seed != number).map(name));
        let node = self.cluster.start_with_seeds(&name(number), &seeds).await;
        let (handler, tree) = Default::default();
        let run =
            SimulatedRun { id, node, reports, handler, tree, is_stopping: false, will_lose_power: false };
        run.start_tree(self.plan.settings.clone(), self.planted);
        self.runs.insert(number, run);
    }

    async fn crash(&mut self, node: NodeId, cause: &str) {
        // First, so that what its processes report at their end counts for nothing.
        self.runs.remove(&node).unwrap().exit(Err(cause.to_owned()));
        self.cluster.crash(&name(node)).await;
    }

    async fn notice_ends(&mut self) {
        for node in Vec::from_iter(self.runs.keys().copied()) {
            let (run, disk) = (&self.runs[&node], self.cluster.disk(&name(node)));
            if self.cluster.nodes().all(|other| other.name() != run.node.name()) {
                // The loss of power must not wait for the next run.
                if run.will_lose_power {
                    disk.lose_power();
                }
                self.runs.remove(&node).unwrap().exit(Ok(()));
            } else if !disk.has_power() {
                self.crash(node, "power loss").await;
            } else if !run.is_stopping && run.tree.get().is_some_and(|tree| !run.node.is_alive(*tree)) {
                self.crash(node, "its supervisor has given up").await;
            }
        }
    }

    fn change_machine(&mut self, node: NodeId, action: MachineAction) {
        let disk = self.cluster.disk(&name(node));
        match action {
            MachineAction::LosePowerAt(change) => {
                let Some(run) = self.runs.get_mut(&node) else { return };
                run.will_lose_power = true;
                disk.lose_power_at(change);
            }
            MachineAction::Suspend if self.runs.contains_key(&node) => self.cluster.suspend(&name(node)),
            MachineAction::Suspend => {}
            MachineAction::FlipBits(count) => {
                for _ in 0..count {
                    disk.flip_random_bit();
                }
            }
            MachineAction::CopyDisk => self.disk_copy = Some(disk.snapshot()),
            MachineAction::RevertDisk => disk.restore(self.disk_copy.as_ref().expect("the disk was copied")),
            MachineAction::SetDiskFull(is_full) => disk.set_full(is_full),
            MachineAction::SetSyncDelay(delay) => disk.set_sync_time(self.sync_time + delay),
            MachineAction::SetClockAhead(time) => self.cluster.set_clock_ahead(&name(node), time),
            MachineAction::SetClockBehind(time) => self.cluster.set_clock_behind(&name(node), time),
        }
    }

    fn set_links(&self, links: &Links) {
        // The first poll ends all cuts and delays. No data moves before those that last are set again.
        self.cluster.repair().now_or_never();
        for (a, b) in (0..self.plan.nodes).flat_map(|a| (0..a).map(move |b| (a, b))) {
            let delay = links.get(&(a, b)).copied().filter(|delay| *delay != CUT);
            self.cluster.delay(&name(a), &name(b), delay.unwrap_or(self.link_delay));
        }
        for ((from, to), _) in links.iter().filter(|(_, delay)| **delay == CUT) {
            self.cluster.cut_one_way(&name(*from), &name(*to));
        }
    }
}

impl SimulatedRun {
    /// It starts in a process of the node, so that the start pauses and ends with the node.
    fn start_tree(&self, settings: JournalSettings, planted: Planted) {
        let (node, cluster) = (Node::clone(&self.node), self.node.cluster().clone());
        let (id, reports, slot, tree) =
            (self.id, self.reports.clone(), self.handler.clone(), self.tree.clone());
        let report = move |event| drop(reports.send((id, event)));
        self.node.spawn(async move |_| {
            let store = match open_store(&cluster, &settings).await {
                Ok(store) => store,
                Err(cause) => return report(JournalEvent::Exited(Err(cause))),
            };
            let later = report.clone();
            // The tree can be stopped only when its id is known.
            let report = move |event| {
                if !matches!(event, JournalEvent::Started) {
                    report(event)
                }
            };
            let spikes = Spikes::new(&settings, &store, Some(&cluster), report.clone());
            let mut supervisor = Supervisor::rest_for_one("chaos");
            if let Some(jobs) = settings.jobs {
                let jobs = JobNode::new(jobs, &store, Some(&cluster), report);
                supervisor = spikes.add_to(jobs.add_to(supervisor, planted.in_jobs()));
                slot.get_or_init(|| Box::new(spikes.before(move |request| jobs.handle(request))));
            } else if let Some(shards) = &settings.shards {
                let store = match shards.open(&cluster, store, settings.raft_options()).await {
                    Ok(store) => store,
                    Err(cause) => return report(JournalEvent::Exited(Err(cause))),
                };
                if let Planted::InShards(fault) = planted {
                    store.sharding().unwrap().plant(fault);
                }
                let shards = ShardNode::new(&settings, &store, &cluster, report);
                supervisor = shards.add_to(supervisor);
                slot.get_or_init(|| Box::new(move |request| shards.handle(request)));
            } else {
                let durable =
                    settings.durable(&cluster, &planted.wrap(&node, &store)).plant(planted.in_durable());
                let members = settings
                    .members(&cluster, &planted.wrap_for_members(&node, &store))
                    .plant(planted.in_members());
                let journals = Journals::new(&node, &cluster, &store, durable, members, report);
                supervisor = spikes.add_to(journals.add_to(supervisor, settings.bank));
                slot.get_or_init(|| Box::new(spikes.before(move |request| journals.handle(request))));
            }
            let started = node.start(supervisor).await;
            tree.get_or_init(|| started.unwrap().into());
            later(JournalEvent::Started);
        });
    }

    fn exit(self, result: Result<(), String>) {
        drop(self.reports.send((self.id, JournalEvent::Exited(result))));
    }
}

async fn open_store(cluster: &Cluster, settings: &JournalSettings) -> Result<Store, String> {
    loop {
        let options = settings.raft_options().with(|options| options.scrub_interval = SCRUB_INTERVAL);
        match throng::raft::open_with(cluster, "/data", &settings.voters, options).await {
            Err(error) if format!("{error:?}").contains("simulated disk") => sleep(RESTART_PAUSE).await,
            result => return result.map_err(|error| error.to_string()),
        }
    }
}
