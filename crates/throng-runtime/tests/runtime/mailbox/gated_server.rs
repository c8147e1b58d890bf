//! A server that handles messages only when a test allows it, to fill its mailbox.

use std::sync::Arc;

use throng_runtime::{
    Address, Bounds, ChildSpec, Ctx, GenServer, Handled, Handler, Init, Message, Node, Pid, census,
};
use tokio::sync::{Semaphore, mpsc};

pub(crate) struct GatedServer {
    said: mpsc::UnboundedSender<u64>,
    gate: Arc<Semaphore>,
}

/// Controls a [`GatedServer`]: the messages that it has handled, and permits for the next ones.
pub(crate) struct Control {
    pub(crate) heard: mpsc::UnboundedReceiver<u64>,
    pub(crate) gate: Arc<Semaphore>,
}

impl GenServer for GatedServer {
    type Args = (mpsc::UnboundedSender<u64>, Arc<Semaphore>);

    async fn init((said, gate): Self::Args, _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Self { said, gate })
    }
}

/// Handled when there is a permit.
#[derive(Debug, PartialEq)]
pub(crate) struct Job(pub(crate) u64);

impl Message for Job {
    type Reply = ();

    fn weight(&self) -> usize {
        usize::try_from(self.0 / 1_000).unwrap()
    }
}

impl Handler<Job> for GatedServer {
    async fn handle(&mut self, Job(number): Job, _: &mut Ctx<Self>) -> Handled<Job> {
        self.gate.acquire().await?.forget();
        Ok(self.said.send(number)?)
    }
}

/// Handled when there is a permit, and answered.
pub(crate) struct Question(pub(crate) u64);

impl Message for Question {
    type Reply = u64;
}

impl Handler<Question> for GatedServer {
    async fn handle(&mut self, Question(number): Question, _: &mut Ctx<Self>) -> Handled<Question> {
        self.gate.acquire().await?.forget();
        self.said.send(number)?;
        Ok(number)
    }
}

/// Starts a server that is handling one job and has none in its mailbox.
pub(crate) async fn busy_server(node: &Node, bounds: Option<Bounds>) -> (Pid<GatedServer>, Control) {
    busy_server_with(node, |child| match bounds {
        Some(bounds) => child.mailbox(bounds),
        None => child,
    })
    .await
}

/// As [`busy_server`], with changes to its specification.
pub(crate) async fn busy_server_with(
    node: &Node,
    specify: impl FnOnce(ChildSpec<GatedServer>) -> ChildSpec<GatedServer>,
) -> (Pid<GatedServer>, Control) {
    let (said, heard) = mpsc::unbounded_channel();
    let gate = Arc::new(Semaphore::new(0));
    let server = node.start(specify(GatedServer::child((said, gate.clone())))).await.unwrap();
    server.cast(Job(0)).unwrap();
    wait_for_queue(server, 0).await;
    (server, Control { heard, gate })
}

impl Control {
    /// Lets it do `count` jobs and returns which it did.
    pub(crate) async fn work(&mut self, jobs: usize) -> Vec<u64> {
        self.gate.add_permits(jobs);
        let mut done = Vec::new();
        for _ in 0..jobs {
            done.push(self.heard.recv().await.unwrap());
        }
        done
    }
}

pub(crate) fn queue_len(process: Pid<impl GenServer>) -> usize {
    census::queue_len(process.id())
}

pub(crate) async fn wait_for_queue(process: Pid<impl GenServer>, length: usize) {
    while queue_len(process) != length {
        tokio::task::yield_now().await;
    }
}
