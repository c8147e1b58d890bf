//! A simulated cluster, in virtual time.

use std::{
    collections::BTreeMap,
    env,
    sync::{Arc, Mutex, OnceLock},
    thread,
    time::Duration,
};

use throng::ProcessId;
use throng_chaos::{Application, Event, RunId};
use throng_test::{SimulatedCluster, SimulatedNode};
use throng_test_support::{rerun, variable};
use tokio::time::{Instant, interval};
use tracing_subscriber::{EnvFilter, fmt::format::Writer};

use crate::{
    command::{Command, Commands, Events},
    driver,
    schedule::{Answer, Seeds, name},
    seed_range::seeds,
    workload::Workload,
};

const ONE_SEED: &str = "simulation::one_seed";
const TICK: Duration = Duration::from_millis(20);
const DELAY_MIN: Duration = Duration::from_millis(1);

/// Each seed runs in a program of its own, because process ids depend on what has run before.
#[test]
fn simulated_nodes_lose_no_acknowledged_write_and_no_join_replaces_a_process() {
    let seeds = Mutex::new(seeds(3));
    let next_seed = || seeds.lock().unwrap().next();
    let run_seeds = || {
        while let Some(seed) = next_seed() {
            let ran = rerun(ONE_SEED).env("THRONG_SEED", seed.to_string()).output().unwrap();
            let [output, errors] = [&ran.stdout, &ran.stderr].map(|bytes| String::from_utf8_lossy(bytes));
            assert!(ran.status.success() && output.contains("1 passed"), "{output}{errors}");
        }
    };
    thread::scope(|scope| {
        let threads = thread::available_parallelism().map_or(1, usize::from);
        (0..threads).for_each(|_| drop(scope.spawn(run_seeds)));
    });
}

/// Runs `THRONG_SEED`.
#[tokio::test(start_paused = true)]
async fn one_seed() {
    let seed = variable("THRONG_SEED").unwrap_or(u64::MAX);
    print_logs();
    let cluster = async |commands, events| Simulation::new(seed, events).serve(commands).await;
    let faults = driver::run(seed, Workload::new(seed, 50), cluster).await;
    assert!(
        faults.is_empty(),
        "{}\nReplay with\nTHRONG_SEED={seed} cargo test-workspace --test chaos -- --nocapture {ONE_SEED}",
        faults.join("\n")
    );
}

/// With `RUST_LOG`, prints the logs of the nodes with their virtual time.
pub(crate) fn print_logs() {
    if env::var_os("RUST_LOG").is_some() {
        static BEGAN: OnceLock<Instant> = OnceLock::new();
        BEGAN.get_or_init(Instant::now);
        let time: fn(&mut Writer<'_>) -> _ = |out| write!(out, "{:>8.3?}", BEGAN.wait().elapsed());
        tracing_subscriber::fmt().with_env_filter(EnvFilter::from_default_env()).with_timer(time).init();
    }
}

struct Simulation {
    cluster: SimulatedCluster,
    events: Events,
    runs: BTreeMap<RunId, Run>,
}

struct Run {
    node: SimulatedNode,
    application: Application,
    /// Set when it has started.
    tree: Arc<OnceLock<ProcessId>>,
    is_stop_pending: bool,
    delay: Duration,
    /// Its connections are silent until then.
    silent_until: Instant,
    late_seed: Option<LateSeed>,
}

/// A node without the application, which starts late and leaves when it has introduced a new node to the
/// others.
struct LateSeed {
    name: String,
    seeds: Vec<String>,
    starts_at: Option<Instant>,
}

impl Simulation {
    fn new(seed: u64, events: Events) -> Simulation {
        Simulation { cluster: SimulatedCluster::with_seed(seed), events, runs: BTreeMap::new() }
    }

    async fn serve(mut self, mut commands: Commands) {
        let mut ticks = interval(TICK);
        loop {
            tokio::select! {
                biased;
                Some((run, command)) = commands.recv() => self.carry_out(run, command).await,
                _ = ticks.tick() => self.tick().await,
            }
        }
    }

    async fn carry_out(&mut self, id: RunId, command: Command) {
        self.forget_ended_runs();
        if let Command::Start(node, seeds) = &command {
            return self.start(id, &name(*node), seeds).await;
        }
        let Some(run) = self.runs.get_mut(&id) else { return };
        match command {
            Command::Start(..) => unreachable!("it is handled above"),
            Command::Ask(request) => run.application.handle(request),
            Command::Stop => run.is_stop_pending = true,
            Command::Kill => {
                // First, so that the destructors of its processes count for nothing.
                drop(self.events.send((id, Event::Exited(Err("killed".to_owned())))));
                self.cluster.crash(run.node.name()).await;
            }
            Command::Pause => self.cluster.pause(run.node.name()),
            Command::Resume => self.cluster.resume(run.node.name()),
            Command::Delay(delay) => run.delay = delay,
        }
    }

    async fn start(&mut self, id: RunId, node: &str, seeds: &Seeds) {
        let mut names: Vec<String> = seeds.nodes.iter().map(|seed| name(*seed)).collect();
        let (mut silent_until, mut late_seed) = (Instant::now(), None);
        match seeds.answer {
            Answer::Prompt => {}
            Answer::Slow(time) => {
                for seed in names.iter() {
                    self.cluster.delay(node, seed, time);
                }
                silent_until += time;
            }
            Answer::Late(time) => {
                let name = format!("seed-{id}");
                let seeds = std::mem::replace(&mut names, vec![name.clone()]);
                late_seed = Some(LateSeed { name, seeds, starts_at: Some(Instant::now() + time) });
            }
        }
        let (node, events) = (self.cluster.start_with_seeds(node, &names).await, self.events.clone());
        let application =
            Application::new(&node, node.cluster(), id, move |event| drop(events.send((id, event))));
        let tree = Arc::new(OnceLock::new());
        let (runtime, child, started) = (node.clone(), application.tree(), tree.clone());
        tokio::spawn(async move {
            // It fails if the node is killed meanwhile. Otherwise the driver misses the node's answers.
            if let Ok(tree) = runtime.start(child).await {
                started.get_or_init(|| tree.into());
            }
        });
        let (is_stop_pending, delay) = (false, Duration::ZERO);
        self.runs
            .insert(id, Run { node, application, tree, is_stop_pending, delay, silent_until, late_seed });
    }

    async fn tick(&mut self) {
        self.forget_ended_runs();
        for run in self.runs.values_mut() {
            if let Some(tree) = run.tree.get().filter(|_| run.is_stop_pending) {
                run.is_stop_pending = false;
                drop(self.cluster.stop(run.node.name(), &[*tree]));
            }
            let Some(seed) = &mut run.late_seed else { continue };
            if seed.starts_at.take_if(|at| *at <= Instant::now()).is_some() {
                self.cluster.start_with_seeds(&seed.name, &seed.seeds).await;
            } else if seed.starts_at.is_none()
                && run.node.cluster().nodes().iter().any(|up| up.name == seed.seeds[0])
            {
                drop(self.cluster.stop(&seed.name, &[]));
                run.late_seed = None;
            }
        }
        self.set_delays();
    }

    fn set_delays(&self) {
        let delay = |run: &Run| run.delay.max(run.silent_until - Instant::now()).max(DELAY_MIN);
        for (id, a) in &self.runs {
            for b in self.runs.range(..id).map(|(_, run)| run) {
                self.cluster.delay(a.node.name(), b.node.name(), delay(a).max(delay(b)));
            }
        }
    }

    fn forget_ended_runs(&mut self) {
        let has_ended = |run: &Run| self.cluster.nodes().all(|node| node.name() != run.node.name());
        let ended: Vec<_> = self.runs.extract_if(.., |_, run| has_ended(run)).collect();
        for (id, run) in ended {
            if let Some(seed) = run.late_seed.filter(|seed| seed.starts_at.is_none()) {
                drop(self.cluster.stop(&seed.name, &[]));
            }
            drop(self.events.send((id, Event::Exited(Ok(())))));
        }
    }
}
