//! A node whose processes end with the test.

use std::{
    any::type_name,
    ops::Deref,
    sync::{Mutex, PoisonError},
    thread,
};

use throng_runtime::{
    __private::{end_node, ended_pid},
    Exit, GenServer, IntoChild, Node, Pid, ProcessId, ProcessInfo, StartError, StopError,
};

use crate::{
    deadline::{DEFAULT_DEADLINE, within},
    probe::Recorder,
};

/// A [`Node`] whose processes end with the test.
///
/// [`finish`](TestNode::finish) stops its servers in order and reports leaked processes. A drop, as after a
/// failed assertion, kills all processes.
///
/// ```
/// # use throng_runtime::{DynamicSupervisor, Supervisor};
/// # use throng_test::TestNode;
/// // #[tokio::test]
/// # #[tokio::main(flavor = "current_thread")]
/// async fn main() {
///     let node = TestNode::new();
///     let rooms = node.supervise(DynamicSupervisor::new("rooms")).await;
///     assert!(node.is_alive(rooms));
///     node.finish().await;
/// }
/// ```
#[derive(Debug)]
pub struct TestNode {
    node: Node,
    /// The supervised servers, in the order of their start.
    started: Mutex<Vec<ProcessId>>,
}

impl TestNode {
    /// Creates a node named after the running test.
    ///
    /// # Panics
    ///
    /// Outside of a tokio runtime with time enabled.
    pub fn new() -> Self {
        let name = thread::current().name().unwrap_or("test").to_owned();
        Self { node: Node::new(name), started: Mutex::default() }
    }

    /// Starts a server that ends with the test.
    ///
    /// # Panics
    ///
    /// If it fails to start. A child without a lasting process, such as a shared table, gives an ended pid.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future kills a server that is still starting.
    pub async fn supervise<S: GenServer>(&self, child: impl IntoChild<Server = S>) -> Pid<S> {
        let started = self.node.start(child).await;
        if let Err(StartError::Ignored) = started {
            return ended_pid(&self.node).await;
        }

        let server = type_name::<S>();
        let pid = started
            .unwrap_or_else(|error| panic!("the supervised server failed to start: {error} ({server})"));
        self.lock().push(pid.id());
        pid
    }

    /// Stops a server that [`supervise`](TestNode::supervise) started, before the end of the test.
    ///
    /// # Panics
    ///
    /// As [`finish`](TestNode::finish).
    ///
    /// # Cancel safety
    ///
    /// If the future is dropped, the server still stops, and [`finish`](TestNode::finish) waits for it.
    pub async fn stop_supervised(&self, process: impl Into<ProcessId>) {
        let process = process.into();
        match self.node.stop(process, Exit::Shutdown, Some(DEFAULT_DEADLINE)).await {
            Ok(()) | Err(StopError::NoProcess(_)) => self.lock().retain(|started| *started != process),
            Err(error) => panic!("failed to stop the supervised process {process}: {error}"),
        }
    }

    /// Shuts down the servers that [`supervise`](TestNode::supervise) started, the newest first, and checks
    /// that no other process is left.
    ///
    /// Probes may be left.
    ///
    /// # Panics
    ///
    /// If a server does not stop within [`DEFAULT_DEADLINE`], or ends for another reason than the shutdown.
    /// If other processes do not end by themselves in that time; the message lists them.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future kills the remaining processes.
    pub async fn finish(self) {
        loop {
            let newest = self.lock().last().copied();
            let Some(process) = newest else { break };
            self.stop_supervised(process).await;
        }
        // Processes that were told to end may need a moment.
        let ended = within(DEFAULT_DEADLINE, async {
            // A process can start another one before it ends.
            while let Some(leaked) = self.leaked().first() {
                self.node.wait(leaked.id).await;
            }
        });
        let in_time = ended.await.is_some();
        assert!(in_time, "processes are still running at the end of the test:{}", listed(&self.leaked()));
    }

    /// Ends the node as `kill -9` ends a program: no `terminate` runs, and its tables and stores are closed.
    ///
    /// To test a restart, start the same children on a new node, with the same files or the same
    /// `MemoryBackend`.
    ///
    /// # Cancel safety
    ///
    /// If the future is dropped, the processes are still killed.
    pub async fn crash(self) {
        end_node(&self.node);
        end_all(&self.node).await;
    }

    /// The running processes that are not probes.
    fn leaked(&self) -> Vec<ProcessInfo> {
        let infos = self.node.processes().filter_map(|process| self.node.process_info(process));
        infos.filter(|info| info.initial_call != type_name::<Recorder>()).collect()
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Vec<ProcessId>> {
        self.started.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Default for TestNode {
    fn default() -> Self {
        Self::new()
    }
}

impl Deref for TestNode {
    type Target = Node;

    fn deref(&self) -> &Node {
        &self.node
    }
}

impl Drop for TestNode {
    fn drop(&mut self) {
        self.lock().drain(..).rev().for_each(|process| self.node.exit(process, Exit::Kill));
        for process in self.leaked() {
            self.node.exit(process.id, Exit::Kill);
        }
    }
}

/// The path by which connections in memory are recognised, because they have neither a name nor a label.
const CONNECTION: &str = "throng_web::memory_transport::";

/// Processes, one in each line, with a hint for connections.
fn listed(processes: &[ProcessInfo]) -> String {
    let line = |info: &ProcessInfo| {
        let name = info.name.as_deref().or(info.label.as_deref());
        let name = name.map_or_else(String::new, |name| format!(" {name:?}"));
        let is_connection = info.initial_call.starts_with(CONNECTION);
        let hint = if is_connection { ": drop its TestSocket, and the channels that it joined" } else { "" };
        format!("\n  {}{name} ({}, {:?}){hint}", info.id, info.initial_call, info.status)
    };
    processes.iter().map(line).collect()
}

/// Kills all processes before any of them can run, so that no supervisor restarts another.
pub(crate) fn kill_all(node: &Node) {
    node.processes().for_each(|process| node.exit(process, Exit::Kill));
}

/// Kills all processes, and waits for their end.
pub(crate) async fn end_all(node: &Node) {
    kill_all(node);
    while let Some(process) = node.processes().next() {
        node.wait(process).await;
        kill_all(node);
    }
}
