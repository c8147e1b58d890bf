//! The cost of an operation does not depend on the number of children or exit hooks.
#![cfg(target_os = "linux")]

use std::{
    fs,
    sync::{Arc, Mutex},
    thread,
    time::Duration,
};

use throng_runtime::{
    Address, ChildInfo, ChildSpec, ChildStatus, Ctx, Exit, GenServer, Init, Name, Node, OnExit, Pid,
    ProcessId, Restart, Supervisor,
};

struct Idle;

impl GenServer for Idle {
    type Args = ();

    async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Idle)
    }
}

/// This thread's CPU time, which excludes other load. A single-threaded runtime runs everything on it.
fn processor_time() -> Duration {
    // The system adds up what a thread has used when that gives way, or else every few milliseconds.
    thread::yield_now();
    let statistics = fs::read_to_string("/proc/thread-self/schedstat").unwrap();
    Duration::from_nanos(statistics.split(' ').next().unwrap().parse().unwrap())
}

fn child(number: usize) -> ChildSpec<Idle> {
    Idle::child(()).id(number.to_string())
}

async fn tree(node: &Node, strategy: ChildSpec<Supervisor>, children: usize) -> Pid<Supervisor> {
    let tree = strategy.max_restarts(usize::MAX, Duration::from_secs(1));
    node.start((0..children).fold(tree, |tree, number| tree.child(child(number)))).await.unwrap()
}

/// Waits without a timeout until the supervisor has handled all earlier messages.
async fn settled(supervisor: Pid<Supervisor>) {
    while supervisor.sync().await.is_err() {}
}

/// Kills a child and waits until the supervisor has dealt with it.
async fn crash(node: &Node, tree: Pid<Supervisor>, child: &ChildInfo) {
    let ChildStatus::Running(process) = child.status else { panic!("{} does not run", child.id) };
    node.exit(process, Exit::Kill);
    node.wait(process).await;
    settled(tree).await;
}

/// The minimum CPU time of each operation over several rounds. Other load evicts caches, which can only
/// make an operation slower.
struct MinCpuTimes([(&'static str, Duration); 4]);

impl MinCpuTimes {
    fn note(&mut self, kind: usize, began: Duration, operations: usize) {
        let each = (processor_time() - began) / u32::try_from(operations).unwrap();
        self.0[kind].1 = self.0[kind].1.min(each);
    }
}

async fn measure(children: usize) -> MinCpuTimes {
    const ROUNDS: usize = 3;
    const TIMES: usize = 50;
    let mut least =
        MinCpuTimes(["start", "stop", "restart", "group restart, each"].map(|kind| (kind, Duration::MAX)));
    let node = Node::new("test");
    let one = tree(&node, Supervisor::one_for_one("one"), children).await;
    for _ in 0..ROUNDS {
        let mut began = processor_time();
        for number in 0..TIMES {
            Supervisor::start_child(&one, child(children + number)).await.unwrap();
        }
        least.note(0, began, TIMES);
        began = processor_time();
        for number in 0..TIMES {
            Supervisor::terminate_child(&one, (children + number).to_string()).await.unwrap();
            Supervisor::delete_child(&one, (children + number).to_string()).await.unwrap();
        }
        least.note(1, began, TIMES);
        let running = Supervisor::which_children(&one).await.unwrap();
        began = processor_time();
        for victim in &running[..TIMES] {
            crash(&node, one, victim).await;
        }
        least.note(2, began, TIMES);
    }
    node.exit(one, Exit::Kill);
    node.wait(one).await;

    let all = tree(&node, Supervisor::one_for_all("all"), children).await;
    for _ in 0..ROUNDS {
        let running = Supervisor::which_children(&all).await.unwrap();
        let began = processor_time();
        crash(&node, all, &running[children / 2]).await;
        least.note(3, began, children);
    }
    least
}

/// Searches through all children made one of 16,000 cost ten times as much as one of 1,000.
#[tokio::test]
async fn an_operation_on_one_child_costs_the_same_among_many() {
    let (MinCpuTimes(few), MinCpuTimes(many)) = (measure(1_000).await, measure(16_000).await);
    println!("among 1,000: {few:?}\namong 16,000: {many:?}");
    for ((what, among_few), (_, among_many)) in few.into_iter().zip(many) {
        assert!(among_many < 4 * among_few, "{what}: {among_few:?} among few, {among_many:?} among many");
    }
}

/// The least processor time to restart the last two children, between which almost half of all children were
/// deleted.
async fn measure_restart_across_gap(children: usize) -> Duration {
    let node = Node::new("test");
    let tree = tree(&node, Supervisor::rest_for_one("rest"), children).await;
    let name = Name::<Idle>::new("before the gap");
    Supervisor::start_child(&tree, Idle::child(()).name(name)).await.unwrap();
    for number in children..2 * children {
        Supervisor::start_child(&tree, child(number).restart(Restart::Temporary)).await.unwrap();
    }
    Supervisor::start_child(&tree, child(2 * children)).await.unwrap();
    let mut least = Duration::MAX;
    // The first restart deletes the temporary children.
    for _ in 0..5 {
        let began = processor_time();
        for _ in 0..20 {
            node.stop(node.whereis(name).unwrap(), Exit::Normal, None).await.unwrap();
            settled(tree).await;
        }
        least = least.min(processor_time() - began);
    }
    assert_eq!(Supervisor::count_children(&tree).await.unwrap().active, children + 2);
    least
}

/// Each restart of a `rest_for_one` supervisor went through the places of all children that were deleted
/// behind it.
#[tokio::test]
async fn deleted_children_add_nothing_to_the_cost_of_a_restart() {
    let (few, many) = (measure_restart_across_gap(100).await, measure_restart_across_gap(15_000).await);
    assert!(many < 4 * few, "{few:?} among few, {many:?} among many");
}

/// The processor time for each child, to stop half of them one by one and the others with their supervisor.
async fn measure_stops(strategy: ChildSpec<Supervisor>, children: usize) -> Duration {
    let node = Node::new("test");
    let tree = tree(&node, strategy, children).await;
    let began = processor_time();
    for number in (0..children).step_by(2) {
        Supervisor::terminate_child(&tree, number.to_string()).await.unwrap();
    }
    node.stop(tree, Exit::Shutdown, None).await.unwrap();
    (processor_time() - began) / u32::try_from(children).unwrap()
}

#[tokio::test]
async fn stopping_a_child_costs_the_same_among_many_with_each_strategy() {
    for strategy in [Supervisor::rest_for_one, Supervisor::one_for_all, Supervisor::one_for_one] {
        let few = measure_stops(strategy("few"), 1_000).await;
        let many = measure_stops(strategy("many"), 10_000).await;
        assert!(many < 4 * few, "{few:?} among few, {many:?} among many");
    }
}

/// Notes its number when it runs.
struct Hook(usize, Arc<Mutex<Vec<usize>>>);

impl OnExit for Hook {
    fn process_exited(&self, _: ProcessId, _: &Exit) {
        self.1.lock().unwrap().push(self.0);
    }
}

/// The processor time for each hook, to set it twice and to run it.
async fn measure_hooks(count: usize) -> Duration {
    let (node, ran) = (Node::new("test"), Arc::<Mutex<Vec<usize>>>::default());
    let process = node.start(child(0)).await.unwrap();
    let hooks = Vec::from_iter((0..count).map(|number| Arc::new(Hook(number, ran.clone()))));
    let began = processor_time();
    hooks.iter().chain(&hooks).for_each(|hook| node.on_exit(process, hook.clone()).unwrap());
    node.stop(process, Exit::Shutdown, None).await.unwrap();
    let each = (processor_time() - began) / u32::try_from(count).unwrap();
    assert!(ran.lock().unwrap().iter().copied().eq(0..count), "each of {count} runs once, in order");
    each
}

/// Each new hook was compared with all others, and copied them.
#[tokio::test]
async fn an_exit_hook_costs_the_same_among_many() {
    let mut least = [Duration::MAX; 2];
    for _ in 0..3 {
        least = [least[0].min(measure_hooks(500).await), least[1].min(measure_hooks(10_000).await)];
    }
    assert!(least[1] < 4 * least[0], "among few and among many: {least:?}");
    for count in 1..40 {
        measure_hooks(count).await;
    }
}
