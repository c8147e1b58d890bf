//! A node's program, which takes requests and signals, and reports events.

use std::{
    fs::File,
    path::Path,
    process::Stdio,
    sync::{Arc, Mutex},
};

use rustix::process::{Pid, Signal, kill_process};
use serde::{Serialize, de::DeserializeOwned};
use serde_json::json;
use tokio::{
    io::{AsyncBufReadExt, AsyncWriteExt, BufReader},
    process::{Child, Command},
    sync::mpsc::{self, UnboundedReceiver, UnboundedSender},
    task::JoinSet,
};

use crate::relay::Relay;

/// Kills the program when it is dropped. A program that has ended takes nothing.
pub(crate) struct ChildProgram {
    pub(crate) id: u32,
    requests: UnboundedSender<String>,
    signals: UnboundedSender<Signal>,
    /// The relays that lead to it. They close when it ends.
    relays: Arc<Mutex<Vec<Relay>>>,
    _tasks: JoinSet<()>,
}

impl ChildProgram {
    /// `exited` makes its last event.
    pub(crate) fn spawn<E: DeserializeOwned + Send + 'static>(
        command: &mut Command,
        log: &Path,
        report: impl Fn(E) + Send + Sync + 'static,
        exited: fn(Result<(), String>) -> E,
    ) -> ChildProgram {
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(File::create(log).unwrap())
            // If the test is killed, the system ends a paused program whose group has lost its parent.
            .process_group(0)
            .kill_on_drop(true)
            .spawn()
            .unwrap();
        let (requests, mut lines) = mpsc::unbounded_channel::<String>();
        let (signals, signalled) = mpsc::unbounded_channel();
        let (id, mut input) = (child.id().unwrap(), child.stdin.take().unwrap());
        let (relays, mut tasks) = (Arc::new(Mutex::new(Vec::new())), JoinSet::new());
        tasks.spawn(async move {
            while let Some(line) = lines.recv().await
                && input.write_all(line.as_bytes()).await.is_ok()
            {}
        });
        let open_relays = relays.clone();
        tasks.spawn(async move {
            let result = watch_program(child, signalled, &report).await;
            open_relays.lock().unwrap().clear();
            // The listeners close before a restart needs their ports.
            tokio::task::yield_now().await;
            report(exited(result));
        });
        ChildProgram { id, requests, signals, relays, _tasks: tasks }
    }

    pub(crate) fn ask(&self, request: impl Serialize) {
        drop(self.requests.send(json!(request).to_string() + "\n"));
    }

    pub(crate) fn signal(&self, signal: Signal) {
        self.signals.send(signal).unwrap_or(());
    }

    pub(crate) fn add_relay(&self, relay: Relay) {
        self.relays.lock().unwrap().push(relay);
    }
}

/// Reports the events of a program and sends it signals, until it ends.
async fn watch_program<E: DeserializeOwned>(
    mut child: Child,
    mut signals: UnboundedReceiver<Signal>,
    report: impl Fn(E),
) -> Result<(), String> {
    // The id is that of this program until it has been waited for.
    let pid = Pid::from_raw(child.id().unwrap().cast_signed()).unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
    loop {
        tokio::select! {
            Some(signal) = signals.recv() => kill_process(pid, signal).unwrap(),
            line = lines.next_line() => match line.unwrap().map(|line| serde_json::from_str(&line)) {
                Some(Ok(event)) => report(event),
                // A kill can cut the last line short.
                Some(Err(_)) => {}
                None => break,
            },
        }
    }
    let status = child.wait().await.unwrap();
    if status.success() { Ok(()) } else { Err(status.to_string()) }
}
