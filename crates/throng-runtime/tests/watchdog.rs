//! Warnings about a process that blocks its worker (P38). In a program of its own, as it captures the log of
//! every thread.
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

use std::{
    hint::black_box,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread,
};

use throng_runtime::{
    Address, Ctx, GenServer, Handled, Handler, Init, Message, Node,
    telemetry::{self, events::PROCESS_KEEPS_THREAD},
};
use throng_test_support::Log;

/// Computes until it has been reported.
struct Hog(Log);

impl GenServer for Hog {
    type Args = Log;

    async fn init(log: Log, ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.set_label("greedy");
        Ok(Self(log))
    }
}

struct Compute;

impl Message for Compute {
    type Reply = String;
}

impl Handler<Compute> for Hog {
    async fn handle(&mut self, _: Compute, ctx: &mut Ctx<Self>) -> Handled<Compute> {
        loop {
            let lines = self.0.lines();
            let mine = |line: &&String| line.contains(&format!("process={} ", ctx.id()));
            match lines.iter().find(mine) {
                Some(report) => return Ok(report.clone()),
                None => thread::yield_now(),
            }
        }
    }
}

#[tokio::test]
async fn p38_a_process_that_blocks_its_worker_is_identified_in_a_warning() {
    let node = Node::new("test");
    let hog = node.start(Hog::child(Log::global())).await.unwrap();
    let report = hog.call(Compute).no_timeout().await.unwrap();
    for part in [
        "WARN",
        "without reaching an await point",
        "label=\"greedy\"",
        "Hog\"",
        "handling=\"watchdog::Compute\"",
        "bound=10ms",
    ] {
        assert!(report.contains(part), "{part:?} is not in {report}");
    }
}

#[cfg(all(feature = "stacks", target_os = "linux", target_arch = "x86_64"))]
#[tokio::test(flavor = "multi_thread")]
async fn y7_the_warning_of_a_blocked_worker_names_the_function() {
    async fn doze(log: Log) {
        while log.lines_with("place=\"watchdog::").iter().all(|line| !line.contains("::doze\"")) {
            // Each round is reported.
            thread::sleep(std::time::Duration::from_millis(500));
            tokio::task::yield_now().await;
        }
    }
    Node::new("test").task(doze(Log::global())).await.unwrap();
}

async fn innocent(rounds: u32) {
    for _ in 0..rounds {
        black_box((0..20_000_u64).map(black_box).sum::<u64>());
        tokio::task::yield_now().await;
    }
}

/// Other threads occupy the CPUs. A process that does little between await points must not be blamed.
#[test]
fn p38_a_process_that_waits_for_a_processor_is_not_reported() {
    let (log, is_over) = (Log::global(), Arc::new(AtomicBool::new(false)));
    let processors = thread::available_parallelism().unwrap().get();
    let others: Vec<_> = (0..12 * processors)
        .map(|_| {
            let is_over = is_over.clone();
            thread::spawn(move || while !is_over.load(Ordering::Relaxed) {})
        })
        .collect();
    for runtime in
        [tokio::runtime::Builder::new_multi_thread(), tokio::runtime::Builder::new_current_thread()]
    {
        let mut runtime = runtime;
        runtime.enable_all().build().unwrap().block_on(async {
            let node = Node::new("test");
            let tasks: Vec<_> = (0..4).map(|_| node.task(innocent(50))).collect();
            for task in tasks {
                task.await.unwrap();
            }
        });
    }
    is_over.store(true, Ordering::Relaxed);
    for other in others {
        other.join().unwrap();
    }
    let accused: Vec<_> = log.lines().into_iter().filter(|line| line.contains("innocent")).collect();
    assert_eq!(accused, [""; 0]);
}

async fn stubborn(is_reported: std::sync::mpsc::Receiver<()>) {
    is_reported.recv().unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn p38_the_same_warning_is_written_ten_times_a_minute_and_counted_always() {
    let (log, node) = (Log::global(), Node::new("test"));
    let (tell, told) = std::sync::mpsc::channel();
    telemetry::attach("counts", &[&PROCESS_KEEPS_THREAD], move |event| {
        if event.tag("runs").is_some_and(|runs| runs.to_string().contains("stubborn")) {
            tell.send(()).unwrap();
        }
    })
    .unwrap();
    for _ in 0..30 {
        let (report, is_reported) = std::sync::mpsc::channel();
        let hog = node.task(stubborn(is_reported));
        told.recv().unwrap();
        report.send(()).unwrap();
        hog.await.unwrap();
    }
    telemetry::detach("counts");
    let written = log.lines().iter().filter(|line| line.contains("stubborn")).count();
    // The minute may have ended meanwhile.
    assert!((10..=20).contains(&written), "{written}");
}
