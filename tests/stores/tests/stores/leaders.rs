//! The end of an exclusive process: its linked processes, its claim and its errors (U22).

use std::{future::pending, sync::Arc, time::Duration};

use parking_lot::Mutex;
use throng::{
    Exited,
    cluster::{Authority, Cluster, ClusterOptions, Identity},
    durable::{DurableOptions, MemoryBackend, MessageId, Store},
    prelude::*,
};
use throng_test_support::{HANG, backend::Link, eventually, until};
use tokio::time::{Instant, sleep};

const SECOND: Duration = Duration::from_secs(1);
const HOUR: Duration = Duration::from_secs(3_600);

/// The work that a leader starts in `init`.
#[derive(Clone, Copy)]
enum Work {
    /// This number of linked processes.
    Processes(usize),
    /// A linked supervisor, whose child needs this time for `terminate`.
    Supervised(Duration),
}

#[derive(Default)]
struct History {
    tokens: Vec<u64>,
    /// The leader's token, for each worker that runs.
    workers: Vec<u64>,
    /// The number of leaders that have started while a worker of an earlier leader ran.
    overlaps: usize,
    finished_terminates: usize,
}

type Shared = Arc<Mutex<History>>;

/// Lists a worker until it is dropped.
struct Running(Shared, u64);

impl Running {
    fn new(history: &Shared, token: u64) -> Running {
        history.lock().workers.push(token);
        Running(history.clone(), token)
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let workers = &mut self.0.lock().workers;
        workers.swap_remove(workers.iter().position(|token| *token == self.1).unwrap());
    }
}

struct Worker(Running, Duration);

impl GenServer for Worker {
    type Args = (Shared, u64, Duration);

    async fn init((history, token, terminate_time): Self::Args, ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.trap_exits();
        Ok(Worker(Running::new(&history, token), terminate_time))
    }

    async fn terminate(&mut self, _: &Exit, _: &mut Ctx<Self>) {
        sleep(self.1).await;
        self.0.0.lock().finished_terminates += 1;
    }
}

impl Handler<Exited> for Worker {
    async fn handle(&mut self, _: Exited, _: &mut Ctx<Self>) -> Handled<Exited> {
        Ok(())
    }
}

struct Leader;

impl GenServer for Leader {
    type Args = (Shared, Work);

    async fn init((shared, work): Self::Args, ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.load().await?;
        let token = ctx.fencing_token();
        {
            let mut history = shared.lock();
            history.overlaps += usize::from(!history.workers.is_empty());
            history.tokens.push(token);
        }
        match work {
            Work::Processes(count) => (0..count).map(|_| Running::new(&shared, token)).for_each(|running| {
                ctx.spawn_link(async move |_| {
                    let _running = running;
                    pending::<()>().await;
                });
            }),
            Work::Supervised(time) => {
                let worker = Worker::child((shared, token, time)).shutdown(HOUR);
                ctx.start_link(Supervisor::one_for_one("work").child(worker)).await?;
            }
        }
        Ok(Leader)
    }
}

impl Persist for Leader {
    type State = ();

    fn state(&self) -> &() {
        &()
    }
}

#[server(durable = "test.leader")]
impl Leader {
    #[call]
    fn ping(&self) {}

    #[call]
    fn forget(&mut self, ctx: &mut Ctx<Self>) {
        ctx.delete();
    }

    #[call]
    fn resign(&mut self, ctx: &mut Ctx<Self>) {
        ctx.stop(Exit::Normal);
    }

    #[call]
    fn schedule_and_resign(&mut self, ctx: &mut Ctx<Self>) {
        ctx.schedule("later", HOUR, Hang);
        ctx.stop(Exit::Normal);
    }

    #[call]
    fn fail(&mut self) -> Result<(), Halt> {
        Err(Exit::boxed("the device refuses").into())
    }

    #[cast]
    async fn hang(&mut self) {
        pending::<()>().await;
    }
}

/// A node with the singleton.
struct Candidate {
    node: Node,
    link: Link,
    leader: Singleton<Leader>,
    tree: ProcessId,
}

impl Candidate {
    async fn start(name: &str, disk: &MemoryBackend, history: &Shared, work: Work) -> Candidate {
        let node = Node::new(name);
        let (link, store) = Link::to(&Store::new(&node, disk.clone()), &node);
        let options = DurableOptions::default().with(|options| options.shutdown_timeout = 10 * SECOND);
        let leader = Singleton::new("leader", &store, (history.clone(), work)).options(options);
        let tree = node.start(Supervisor::rest_for_one("app").child(&store).child(&leader)).await.unwrap();
        Candidate { node, link, leader, tree: tree.id() }
    }

    async fn stop(&self) {
        self.node.stop(self.tree, Exit::Shutdown, None).await.unwrap();
    }
}

/// Starts two nodes. The first node leads.
async fn two_nodes(work: Work) -> (Shared, Candidate, Candidate) {
    let (disk, history) = (MemoryBackend::new(), Shared::default());
    let first = Candidate::start("a", &disk, &history, work).await;
    first.leader.ping().await.unwrap();
    let second = Candidate::start("b", &disk, &history, work).await;
    (history, first, second)
}

/// Waits until this number of leaders have started, and checks that no work of two leaders has overlapped.
async fn assert_succession(history: &Shared, leaders: usize) {
    eventually("the next leader starts", || history.lock().tokens.len() >= leaders).await;
    assert_eq!(history.lock().overlaps, 0);
}

/// A link ignores `Exit::Normal`. So after `ctx.delete()`, the work of a leader ran beside its successor's
/// for ever.
#[tokio::test(start_paused = true)]
async fn u22_linked_processes_end_when_their_exclusive_process_ends_normally() {
    // A process lists only its first thousand links.
    for work in [Work::Processes(1), Work::Processes(1_100), Work::Supervised(SECOND)] {
        let history = Shared::default();
        let only = Candidate::start("a", &MemoryBackend::new(), &history, work).await;
        let began = Instant::now();
        only.leader.forget().await.unwrap();
        assert_succession(&history, 2).await;
        only.leader.resign().await.unwrap();
        assert_succession(&history, 3).await;
        assert!(began.elapsed() < 5 * SECOND, "the work is stopped, and not killed after a timeout");
    }
}

/// The claim was released while a linked supervisor still stopped its children.
#[tokio::test(start_paused = true)]
async fn u22_a_stop_lets_linked_processes_terminate_before_another_node_starts() {
    let (history, first, _second) = two_nodes(Work::Supervised(3 * SECOND)).await;
    first.stop().await;
    assert_succession(&history, 2).await;
    assert_eq!(history.lock().finished_terminates, 1);
}

#[tokio::test(start_paused = true)]
async fn u22_a_linked_process_that_does_not_end_is_killed_after_the_shutdown_timeout() {
    let (history, first, _second) = two_nodes(Work::Supervised(HOUR)).await;
    let began = Instant::now();
    first.leader.resign().await.unwrap();
    assert_succession(&history, 2).await;
    assert!((10..12).contains(&began.elapsed().as_secs()), "{:?}", began.elapsed());
}

/// Processes that trap exits outlived the lease of their node.
#[tokio::test(start_paused = true)]
async fn u22_a_lost_lease_kills_linked_processes_that_trap_exits() {
    for is_ending in [false, true] {
        let (history, first, _second) = two_nodes(Work::Supervised(HOUR)).await;
        if is_ending {
            first.leader.resign().await.unwrap();
        }
        first.link.set(|faults| faults.is_cut = true);
        assert_succession(&history, 2).await;
    }
}

#[tokio::test(start_paused = true)]
async fn u22_a_lost_lease_kills_linked_processes_while_the_last_commit_hangs() {
    let (history, first, _second) = two_nodes(Work::Supervised(HOUR)).await;
    first.link.set(|faults| faults.blocks_writes_to = Some("throng.processes"));
    first.leader.schedule_and_resign().timeout(SECOND).await.unwrap_err();
    first.link.set(|faults| faults.is_cut = true);
    assert_succession(&history, 2).await;
}

/// The store closed before the claim of a killed process was released, so the others waited for the lease.
#[tokio::test(start_paused = true)]
async fn u22_a_stop_releases_the_claim_of_a_process_that_it_has_to_kill() {
    let just_in_time = Work::Supervised(Duration::from_millis(9_995));
    for (work, hangs) in [(Work::Processes(1), true), (Work::Supervised(HOUR), false), (just_in_time, false)]
    {
        let (history, first, second) = two_nodes(work).await;
        first.link.set(|faults| faults.delay = Duration::from_millis(20));
        if hangs {
            first.leader.hang().unwrap();
            first.leader.hang().unwrap();
        }
        first.stop().await;
        first.link.set(|faults| faults.is_cut = true);
        assert_ne!(second.leader.node().await.unwrap().as_deref(), Some("a"));
        assert_succession(&history, 2).await;
    }
}

/// The error said that the singleton had stopped, while its program was still starting.
#[tokio::test(start_paused = true)]
async fn a_call_before_the_start_says_so() {
    let store = Store::in_memory(&Node::new("a"));
    let leader = Singleton::<Leader>::new("leader", &store, (Shared::default(), Work::Processes(0)));
    let error = leader.ping().await.unwrap_err().to_string();
    assert!(error.contains("has not started yet"), "{error}");
}

/// The node that did not run the process reported "error: error: the device refuses".
#[tokio::test]
async fn an_error_has_the_same_text_on_each_node() {
    let (authority, disk) = (Authority::new(HOUR).unwrap(), MemoryBackend::new());
    let (mut seeds, mut leaders) = (Vec::new(), Vec::new());
    for (name, weight) in [("a", 1), ("b", 0)] {
        let (node, issued) = (Node::new(name), authority.issue(name, HOUR).unwrap());
        let identity = Identity::from_pem(name, authority.certificate(), &issued.certificate, &issued.key);
        let options = ClusterOptions::default()
            .with(|options| (options.seeds, options.suspicion_timeout) = (seeds.clone(), HANG));
        let cluster = Cluster::with_identity(&node, identity.unwrap(), options).unwrap();
        let args = (Shared::default(), Work::Processes(0));
        let leader = Singleton::<Leader>::new("leader", &Store::new(&node, disk.clone()), args)
            .options(DurableOptions::default().with(|options| options.weight = weight))
            .distributed(&cluster);
        node.start(Supervisor::rest_for_one("app").child(&cluster).child(&leader)).await.unwrap();
        seeds.push(cluster.address().unwrap().to_string());
        leaders.push((node, leader));
    }
    for (_, leader) in &leaders {
        until("the singleton answers", async || leader.ping().await.is_ok()).await;
        let error = leader.fail().timeout(HANG).await.unwrap_err().to_string();
        assert!(error.ends_with("replied: error: the device refuses"), "{error}");
    }
}

/// A log with `{:?}` had two decimal numbers, which `throng store drop` does not accept.
#[test]
fn the_debug_text_of_a_message_id_has_the_id_that_commands_show() {
    let text = "5be1c0a97d3e44f10000000000000007";
    assert_eq!(format!("{:?}", text.parse::<MessageId>().unwrap()), format!("MessageId({text})"));
}
