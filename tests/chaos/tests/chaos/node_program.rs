//! Exchanges lines of JSON with the [`Program`] of a node: requests and events.

use std::{
    fs::File,
    mem,
    os::unix::process::CommandExt,
    path::Path,
    process::{Command, Stdio},
    sync::{Arc, Mutex},
};

use rustix::process::{Pid, Signal, kill_process};
use serde::{Serialize, de::DeserializeOwned};
use serde_json::json;
use throng_test_support::{program::Program, proxy::Proxy};
use tokio::{
    io::AsyncWriteExt,
    process::ChildStdin,
    sync::mpsc::{self, UnboundedSender},
    task::JoinSet,
};

/// Kills the program when it is dropped. A program that has ended takes nothing.
pub(crate) struct NodeProgram {
    pub(crate) id: u32,
    requests: UnboundedSender<String>,
    shared: Arc<Shared>,
    _tasks: JoinSet<()>,
}

struct Shared {
    program: Mutex<Program>,
    /// The proxies that lead to the program. They close when it ends.
    proxies: Mutex<Vec<Proxy>>,
}

impl NodeProgram {
    /// `exited` makes its last event.
    pub(crate) fn spawn<E: DeserializeOwned + Send + 'static>(
        command: &mut Command,
        log: &Path,
        report: impl Fn(E) + Send + Sync + 'static,
        exited: fn(Result<(), String>) -> E,
    ) -> NodeProgram {
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(File::create(log).unwrap());
        // If the test is killed, the system ends a paused program whose group has lost its parent.
        let mut program = Program::spawn(command.process_group(0));
        let id = program.id();
        let mut input = ChildStdin::from_std(program.take_stdin()).unwrap();
        let mut output = program.lines();
        let (requests, mut unsent) = mpsc::unbounded_channel::<String>();
        let shared = Arc::new(Shared { program: Mutex::new(program), proxies: Mutex::default() });
        let watched = Arc::downgrade(&shared);
        let mut tasks = JoinSet::new();
        // The full pipe of a paused program must not block the test.
        tasks.spawn(async move {
            while let Some(line) = unsent.recv().await
                && input.write_all(line.as_bytes()).await.is_ok()
            {}
        });
        tasks.spawn(async move {
            while let Some(line) = output.next().await {
                report(serde_json::from_str(&line).expect("a node prints only events"));
            }
            if let Some(shared) = watched.upgrade() {
                report(exited(shared.close().await));
            }
        });
        NodeProgram { id, requests, shared, _tasks: tasks }
    }

    pub(crate) fn ask(&self, request: impl Serialize) {
        drop(self.requests.send(json!(request).to_string() + "\n"));
    }

    /// [`Program::signal`] starts a shell, during which the calls that a fault has to meet would finish.
    pub(crate) fn signal(&self, signal: Signal) {
        let mut program = self.shared.program.lock().unwrap();
        if program.status().is_none() {
            kill_process(Pid::from_raw(self.id.cast_signed()).unwrap(), signal).unwrap();
        }
    }

    pub(crate) fn add_proxy(&self, proxy: Proxy) {
        self.shared.proxies.lock().unwrap().push(proxy);
    }
}

impl Shared {
    async fn close(&self) -> Result<(), String> {
        // The output of a node ends only when it exits, so this hardly blocks.
        let status = self.program.lock().unwrap().wait_blocking().status;
        // The listeners close before a restart needs their ports.
        let proxies = mem::take(&mut *self.proxies.lock().unwrap());
        for mut proxy in proxies {
            proxy.close().await;
        }
        if status.success() { Ok(()) } else { Err(status.to_string()) }
    }
}
