//! Five nodes under random faults: messages, calls, monitors, links and groups of their processes keep their
//! guarantees.

use std::{
    collections::{BTreeSet, HashMap, HashSet},
    env,
    sync::{Arc, Mutex},
    time::Duration,
};

use rand::{RngExt, SeedableRng, rngs::SmallRng, seq::IndexedRandom};
use throng::prelude::*;
use throng_cluster::{AcceptedMessages, Cluster, ProcessGroups, RemotePid, RemoteServer};
use throng_runtime::{Down, Exited, MonitorRef, ProcessId};
use throng_test::SimulatedCluster;
pub(crate) use throng_test_support::variable;
use tokio::time::{Instant, sleep};

const NAMES: [&str; 5] = ["a", "b", "c", "d", "e"];
const PERIOD: Duration = Duration::from_secs(1);
/// How long after the last fault all nodes may take to agree.
const AGREEMENT_TIME: Duration = Duration::from_secs(5);
const GROUP: &str = "senders";
/// The kind of the frames with messages of topics and groups.
const PUBSUB: u8 = 9;

/// What the processes of a run have seen.
#[derive(Default)]
struct Journal {
    /// The number of senders and callers so far, which are their ids: process ids are used again.
    last_id: u64,
    /// The senders that run.
    running: HashSet<u64>,
    messages: u64,
    replies: u64,
    ends: u64,
    violations: Vec<String>,
}

#[derive(Clone, Default)]
struct SharedJournal(Arc<Mutex<Journal>>);

impl SharedJournal {
    fn next_id(&self) -> u64 {
        self.with(|journal| {
            journal.last_id += 1;
            journal.last_id
        })
    }

    fn check(&self, is_right: bool, violation: impl FnOnce() -> String) {
        if !is_right {
            self.with(|journal| journal.violations.push(violation()));
        }
    }

    fn with<R>(&self, work: impl FnOnce(&mut Journal) -> R) -> R {
        work(&mut self.0.lock().unwrap())
    }
}

/// Checks what it receives from the senders and callers on other nodes.
struct Observer {
    /// The last number of each sender and caller.
    last: HashMap<u64, u64>,
    monitors: HashMap<MonitorRef, u64>,
    links: HashMap<ProcessId, u64>,
    ended: HashSet<u64>,
    journal: SharedJournal,
}

const OBSERVER: Name<Observer> = Name::new("observer");

impl GenServer for Observer {
    type Args = SharedJournal;

    async fn init(journal: SharedJournal, ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.trap_exits();
        let (last, monitors, links, ended) = Default::default();
        Ok(Observer { last, monitors, links, ended, journal })
    }
}

#[server(remote = "observer")]
impl Observer {
    #[cast]
    fn number(&mut self, from: u64, number: u64) {
        self.journal.with(|journal| journal.messages += 1);
        let last = self.last.insert(from, number);
        self.journal.check(last < Some(number), || format!("{from} sent {number} after {last:?}"));
        self.journal.check(!self.ended.contains(&from), || format!("{from} sent {number} after its end"));
    }

    #[call]
    fn echo(&mut self, from: u64, number: u64) -> (u64, u64) {
        self.number(from, number);
        (from, number)
    }

    #[cast]
    fn observe(&mut self, sender: u64, process: RemotePid<Sender>, ctx: &mut Ctx<Self>) {
        self.monitors.insert(process.monitor(ctx), sender);
        self.links.insert(process.link(ctx), sender);
    }

    /// The senders that have ended, and whose end this process does not know.
    #[call]
    fn unreported(&self) -> Vec<u64> {
        let observed = self.monitors.values().chain(self.links.values()).copied();
        self.journal.with(|journal| observed.filter(|sender| !journal.running.contains(sender)).collect())
    }
}

impl Observer {
    fn ended(&mut self, sender: Option<u64>, reason: &Exit) {
        self.journal.check(sender.is_some(), || format!("a second end: {reason}"));
        // After a lost connection it may still run.
        if !matches!(reason, Exit::NoConnection) {
            self.journal.with(|journal| journal.ends += 1);
            self.ended.extend(sender);
        }
    }
}

impl Handler<Down> for Observer {
    async fn handle(&mut self, down: Down, _: &mut Ctx<Self>) -> Handled<Down> {
        let sender = self.monitors.remove(&down.monitor);
        self.ended(sender, &down.reason);
        Ok(())
    }
}

impl Handler<Exited> for Observer {
    async fn handle(&mut self, exited: Exited, _: &mut Ctx<Self>) -> Handled<Exited> {
        let sender = exited.pid.and_then(|process| self.links.remove(&process));
        self.ended(sender, &exited.reason);
        Ok(())
    }
}

/// Sends numbers to the observers of all other nodes, and crashes now and then.
struct Sender {
    id: u64,
    number: u64,
    cluster: Cluster,
    /// The nodes whose observers monitor it, and are linked with it.
    observed_by: HashSet<String>,
    rng: SmallRng,
    journal: SharedJournal,
}

/// It accepts no messages: other nodes only monitor and link it.
impl RemoteServer for Sender {
    const NAME: &'static str = "sender";

    fn accept(_: &mut AcceptedMessages<Self>) {}
}

struct Tick;

impl Message for Tick {
    type Reply = ();
}

impl GenServer for Sender {
    type Args = (Cluster, ProcessGroups, SharedJournal, u64);

    async fn init((cluster, groups, journal, seed): Self::Args, ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.trap_exits();
        ctx.send_after(PERIOD, Tick);
        groups.join(GROUP, ctx.me()).map_err(|error| Exit::other(error.to_string()))?;
        let id = journal.next_id();
        journal.with(|journal| journal.running.insert(id));
        let rng = SmallRng::seed_from_u64(seed ^ id);
        Ok(Sender { id, number: 0, cluster, observed_by: HashSet::new(), rng, journal })
    }
}

impl Drop for Sender {
    fn drop(&mut self) {
        self.journal.with(|journal| journal.running.remove(&self.id));
    }
}

impl Handler<Tick> for Sender {
    async fn handle(&mut self, _: Tick, ctx: &mut Ctx<Self>) -> Handled<Tick> {
        for node in self.cluster.nodes() {
            self.number += 1;
            let observer = self.cluster.remote(&node.name, OBSERVER);
            // A node that has just failed, or a long cut: the message is lost.
            let _ = observer.number(self.id, self.number);
            if self.observed_by.insert(node.name) {
                let _ = observer.observe(self.id, self.cluster.remote_pid(ctx.me()));
            }
        }
        if self.rng.random_ratio(1, 20) {
            return Err(Exit::other("a random crash").into());
        }
        ctx.send_after(PERIOD, Tick);
        Ok(())
    }
}

/// The connection with an observer was lost, which is soon told of this process again.
impl Handler<Exited> for Sender {
    async fn handle(&mut self, _: Exited, _: &mut Ctx<Self>) -> Handled<Exited> {
        self.observed_by.clear();
        Ok(())
    }
}

/// Calls the observers of other nodes, one after the other.
struct Caller {
    id: u64,
    number: u64,
    cluster: Cluster,
    rng: SmallRng,
    journal: SharedJournal,
}

impl GenServer for Caller {
    type Args = (Cluster, SharedJournal, u64);

    async fn init((cluster, journal, seed): Self::Args, ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.send_after(PERIOD, Tick);
        let id = journal.next_id();
        Ok(Caller { id, number: 0, cluster, rng: SmallRng::seed_from_u64(seed ^ id), journal })
    }
}

impl Handler<Tick> for Caller {
    async fn handle(&mut self, _: Tick, ctx: &mut Ctx<Self>) -> Handled<Tick> {
        let nodes = self.cluster.nodes();
        if let Some(node) = nodes.choose(&mut self.rng) {
            self.number += 1;
            let timeout = Duration::from_millis(self.rng.random_range(1..3_000));
            let call = self.cluster.remote(&node.name, OBSERVER).echo(self.id, self.number);
            // Many fail, or their replies come too late.
            if let Ok(reply) = call.timeout(timeout).await {
                self.journal.with(|journal| journal.replies += 1);
                let expected = (self.id, self.number);
                self.journal.check(reply == expected, || format!("{reply:?} is the reply to {expected:?}"));
            } else if env::var_os("THRONG_PLANTED_FAULT").is_some() {
                // A failed call may have been handled, so this can deliver it twice.
                let _ = self.cluster.remote(&node.name, OBSERVER).echo(self.id, self.number).await;
            }
        }
        ctx.send_after(PERIOD, Tick);
        Ok(())
    }
}

/// The nodes, the groups as each of them sees them, and what their processes have seen.
struct Simulation {
    cluster: SimulatedCluster,
    groups: HashMap<&'static str, ProcessGroups>,
    journal: SharedJournal,
    rng: SmallRng,
    began: Instant,
}

impl Simulation {
    async fn new(seed: u64) -> Simulation {
        let cluster = SimulatedCluster::with_seed(seed);
        let (groups, journal, rng) =
            (HashMap::new(), SharedJournal::default(), SmallRng::seed_from_u64(seed));
        let mut simulation = Simulation { cluster, groups, journal, rng, began: Instant::now() };
        for name in NAMES {
            simulation.start(name).await;
        }
        simulation
    }

    async fn start(&mut self, name: &'static str) {
        let node = self.cluster.start(name).await;
        let cluster = node.cluster().clone();
        let groups = ProcessGroups::new(&cluster, &PubSub::over(cluster.clone()));
        let (journal, seed) = (self.journal.clone(), self.rng.random());
        cluster.serve(OBSERVER);
        let tree = Supervisor::one_for_one("test")
            .max_restarts(1_000, PERIOD)
            .child(&groups)
            .child(Observer::child(journal.clone()).name(OBSERVER))
            .child(Sender::child((cluster.clone(), groups.clone(), journal.clone(), seed)))
            .child(Caller::child((cluster, journal, seed)));
        node.start(tree).await.unwrap();
        self.groups.insert(name, groups);
    }

    /// One or two faults for up to ten seconds, and then as much time without any.
    async fn inject_faults(&mut self) {
        let time = Duration::from_millis(self.rng.random_range(0..10_000));
        for _ in 0..self.rng.random_range(1..=2) {
            self.begin_fault(time).await;
        }
        sleep(time).await;
        let healed = Instant::now();
        for name in NAMES.iter() {
            self.cluster.resume(name);
        }
        self.cluster.repair().await;
        loop {
            let disagreement = self.disagreement().await;
            assert!(
                healed.elapsed() <= AGREEMENT_TIME,
                "after {:?}: {}",
                healed.elapsed(),
                disagreement.unwrap_or_default()
            );
            if disagreement.is_none() {
                break;
            }
            sleep(Duration::from_millis(100)).await;
        }
        sleep(time).await;
    }

    async fn begin_fault(&mut self, time: Duration) {
        let mut name = || NAMES[self.rng.random_range(0..NAMES.len())];
        let (a, b) = (name(), name());
        let fault = self.rng.random_range(0..8);
        println!("fault {fault} of {a} and {b} for {time:?} at {:?}", self.began.elapsed());
        match fault {
            0 => self.cluster.cut(a, b),
            1 => self.cluster.cut_one_way(a, b),
            2 => self.cluster.partition(&[a, b]),
            3 => self.cluster.pause(a),
            4 => self.cluster.delay(a, b, time / 10),
            5 => self.cluster.reset(a, b),
            restart => {
                self.cluster.crash(a).await;
                // Otherwise it is back before the others can find that nothing listens at its address.
                if restart == 6 {
                    sleep(time / 10).await;
                }
                self.start(a).await;
            }
        }
    }

    /// What the nodes do not agree about, or have not noticed.
    async fn disagreement(&self) -> Option<String> {
        let members = |name| {
            let members = self.groups[name].members::<Sender>(GROUP);
            members.iter().map(ToString::to_string).collect::<BTreeSet<_>>()
        };
        let first = members(NAMES[0]);
        if first.len() != NAMES.len() || NAMES.iter().any(|name| members(name) != first) {
            return Some(format!("the groups differ: {:#?}", NAMES.map(|name| (name, members(name)))));
        }
        for node in self.cluster.nodes() {
            let unreported = node.via(OBSERVER).unreported().await.unwrap();
            if !unreported.is_empty() {
                return Some(format!("{node:?} does not know that these have ended: {unreported:?}"));
            }
        }
        None
    }
}

/// Runs the nodes for this time, and prints the frames that they have received if it is asked to.
async fn run(seed: u64, time: Duration) {
    let mut simulation = Simulation::new(seed).await;
    while simulation.began.elapsed() < time {
        simulation.inject_faults().await;
        simulation.journal.with(|journal| {
            assert!(journal.violations.is_empty(), "{:#?}", journal.violations);
        });
    }
    simulation.journal.with(|Journal { messages, replies, ends, .. }| {
        println!("seed {seed}: {messages} messages, {replies} replies, {ends} ends");
        assert!(*messages > 100 && *replies > 10 && *ends > 0);
    });
    if env::var_os("THRONG_FRAMES").is_some() {
        let mut trace = String::new();
        for mut frame in simulation.cluster.frames() {
            if frame.kind == PUBSUB {
                // It contains random numbers as text, of any length.
                frame.bytes = 0;
            }
            trace += &format!("{frame:?}\n");
        }
        print!("{trace}");
    }
}

/// Runs `THRONG_SEED` for `THRONG_MINUTES` of virtual time. The tests of `seeds` start it.
#[test]
#[ignore = "needs THRONG_SEED, and a program of its own"]
fn one_seed() {
    let seed = variable("THRONG_SEED").expect("THRONG_SEED is set");
    let time = Duration::from_secs(60 * variable("THRONG_MINUTES").unwrap_or(10));
    // Without sockets, which would be polled each time.
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(run(seed, time));
}
