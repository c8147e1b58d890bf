//! Stacks, profiles and the heap (Y4 to Y6).
//!
//! This program has no line tables, so the tests see only functions. The example `trouble` shows lines.

mod memory;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod running;
mod waiting;

use std::pin::Pin;

use throng_observer::{Observer, stacks::ProcessStack};
use throng_runtime::{
    Address, Allocator, Ctx, GenServer, Handled, Handler, Init, Message, Node, Pid, ProcessId,
};
use throng_test_support::HANG;
use tokio::{sync::oneshot, time::Instant};

#[global_allocator]
static ALLOCATOR: Allocator = Allocator::new();

/// Awaits the futures that it is sent.
struct Worker;

struct Work(Pin<Box<dyn Future<Output = ()> + Send>>);

struct Ping;

impl GenServer for Worker {
    type Args = ();

    async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Worker)
    }
}

impl Message for Work {
    type Reply = ();
}

impl Message for Ping {
    type Reply = ();
}

impl Handler<Work> for Worker {
    async fn handle(&mut self, Work(work): Work, _: &mut Ctx<Self>) -> Handled<Work> {
        work.await;
        Ok(())
    }
}

impl Handler<Ping> for Worker {
    async fn handle(&mut self, _: Ping, _: &mut Ctx<Self>) -> Handled<Ping> {
        Ok(())
    }
}

async fn worker(node: &Node, label: &'static str) -> Pid<Worker> {
    node.start(Worker::child(()).id(label)).await.unwrap()
}

/// Returns when the worker has begun the work.
async fn begin(worker: Pid<Worker>, work: impl Future<Output = ()> + Send + 'static) {
    let (begins, has_begun) = oneshot::channel();
    let work = async move {
        begins.send(()).unwrap();
        work.await;
    };
    worker.cast(Work(Box::pin(work))).unwrap();
    has_begun.await.unwrap();
}

/// Looks until the process does this. On a busy machine, a look may come while it is still on its way there.
async fn stack_when(node: &Node, process: impl Into<ProcessId>, activity: &str) -> ProcessStack {
    let process = process.into();
    let deadline = Instant::now() + HANG;
    loop {
        let stack = Observer::new(node).stack(process).await.unwrap().processes.remove(0);
        if stack.activity == activity {
            return stack;
        }
        assert!(Instant::now() < deadline, "{stack:?}");
    }
}

/// For each stack, the names of its functions without their paths, innermost first.
fn functions(stack: &ProcessStack) -> Vec<String> {
    let name = |function: &str| function.rsplit("::").next().unwrap().to_owned();
    let names =
        stack.stacks.iter().map(|frames| Vec::from_iter(frames.iter().map(|frame| name(&frame.function))));
    names.map(|names| names.join(" ")).collect()
}
