//! The stacks of processes that compute or block, and profiles (Y4, Y5).

use std::{
    hint::black_box,
    io::{Read, Write},
    os::unix::net::UnixStream,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use throng_observer::{
    Observer,
    stacks::{FunctionProfile, Selection},
};
use throng_runtime::{Address, Node};
use throng_test_support::HANG;
use tokio::time::Instant;

use super::{Ping, begin, functions, stack_when, worker};

/// Ends the loops that have its flag, also when a test fails.
#[derive(Default)]
struct StopOnDrop(Arc<AtomicBool>);

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        self.0.store(true, Relaxed);
    }
}

async fn compute(stops: Arc<AtomicBool>) {
    spin(&stops);
}

fn spin(stops: &AtomicBool) {
    while !black_box(stops).load(Relaxed) {}
}

async fn doze(stops: Arc<AtomicBool>) {
    while !stops.load(Relaxed) {
        std::thread::sleep(Duration::from_millis(50));
    }
}

/// A signal would make this read fail, because its socket has a timeout.
async fn read_bytes(mut socket: UnixStream) {
    socket.set_read_timeout(Some(HANG)).unwrap();
    while socket.read(&mut [0]).unwrap() == 1 {}
}

async fn profile_with(observer: &Observer, selection: Selection, names: &[&str]) -> FunctionProfile {
    let deadline = Instant::now() + HANG;
    loop {
        let profile =
            observer.profile_functions(selection.clone(), Duration::from_millis(200)).await.unwrap();
        if names.iter().all(|name| profile.functions.iter().any(|share| share.frame.function.ends_with(name)))
        {
            return profile;
        }
        assert!(Instant::now() < deadline, "{profile:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn y4_a_process_that_computes_or_blocks_shows_the_stack_of_its_thread() {
    let node = Node::new("test");
    let stop = StopOnDrop::default();
    let computer = worker(&node, "computer").await;
    begin(computer, compute(stop.0.clone())).await;
    let stack = stack_when(&node, computer, "computes").await;
    assert!(functions(&stack)[0].ends_with("spin compute begin handle"), "{stack:?}");
    assert!(stack.message.unwrap().ends_with("Work"));

    let dozer = worker(&node, "dozer").await;
    begin(dozer, doze(stop.0.clone())).await;
    assert_eq!(functions(&stack_when(&node, dozer, "blocks its thread").await), ["sleep doze begin handle"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn y4_y5_samples_interrupt_no_system_call() {
    let node = Node::new("test");
    let reader = worker(&node, "reader").await;
    let (socket, mut peer) = UnixStream::pair().unwrap();
    begin(reader, read_bytes(socket)).await;
    let stack = stack_when(&node, reader, "blocks its thread").await;
    assert_eq!(functions(&stack), ["read read_bytes begin handle"]);

    let stop = StopOnDrop::default();
    let stops = stop.0.clone();
    let writer = std::thread::spawn(move || {
        while !stops.load(Relaxed) {
            peer.write_all(&[1]).unwrap();
            std::thread::yield_now();
        }
    });
    let observer = Observer::new(&node);
    profile_with(&observer, Selection::Process(reader.id()), &["read_bytes"]).await;
    for _ in 0..10 {
        observer.stack(reader.id()).await.unwrap();
    }
    drop(stop);
    writer.join().unwrap();
    reader.call(Ping).no_timeout().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn y5_a_profile_has_the_functions_of_a_process_of_a_kind_or_of_the_program() {
    let node = Node::new("test");
    let stop = StopOnDrop::default();
    let computer = worker(&node, "computer").await;
    begin(computer, compute(stop.0.clone())).await;
    begin(worker(&node, "dozer").await, doze(stop.0.clone())).await;
    let observer = Observer::new(&node);

    let one = profile_with(&observer, Selection::Process(computer.id()), &["spin", "compute"]).await;
    assert!(one.functions[0].frame.function.ends_with("spin") && !one.folded.contains("doze"), "{one:?}");
    let line = one.folded.lines().next().unwrap();
    assert!(line.starts_with("console::stacks::Worker;computer;console::stacks::Work;"), "{line}");
    assert!(line.contains("::compute;console::stacks::running::spin"), "{line}");

    let kind = observer.find_kind("worker").await.unwrap();
    assert!(!profile_with(&observer, kind, &["spin", "doze"]).await.folded.contains("outside of processes"));
    assert_eq!(observer.find_kind("computer").await, None);

    let stops = stop.0.clone();
    std::thread::spawn(move || spin_outside(&stops));
    let all = profile_with(&observer, Selection::All, &["doze", "spin_outside"]).await;
    assert!(all.folded.contains("(outside of processes);"), "{}", all.folded);
}

fn spin_outside(stops: &AtomicBool) {
    spin(stops);
}

#[tokio::test(flavor = "multi_thread")]
async fn y5_a_process_that_has_ended_before_its_sample_is_read_keeps_its_kind() {
    let node = Node::new("test");
    let stop = StopOnDrop::default();
    let stops = stop.0.clone();
    node.spawn(async move |ctx| {
        while !stops.load(Relaxed) {
            let task = ctx.node().task(async { (0..10_000_u64).map(black_box).sum::<u64>() });
            drop(task.await);
        }
    });
    let profile = profile_with(&Observer::new(&node), Selection::All, &["keeps_its_kind"]).await;
    assert!(profile.folded.lines().all(|line| !line.starts_with("unknown")), "{}", profile.folded);
}
