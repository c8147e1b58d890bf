//! The program that is killed. It reads requests from its input and writes events to its output, as lines of
//! JSON.

use std::{
    env, io,
    os::unix::process::ExitStatusExt,
    path::PathBuf,
    process,
    sync::mpsc::{self, Receiver, RecvTimeoutError},
    thread,
    time::Duration,
};

use serde::{Deserialize, Serialize};
use throng_durable::{Durable, DurableAddress, Store};
use throng_runtime::{
    CallError, Node, Supervisor,
    telemetry::{self, events::DURABLE_CHANGED},
};
use throng_store::simulation::{self, UnsyncedDisk};
use throng_test_support::{HANG, program, rerun};
use tokio::{runtime::Runtime, time::sleep};

use super::journal::{Append, Entry, Journal, Read, Receipt};
use crate::durable::has_no_messages;

const SETTINGS: &str = "THRONG_JOURNALS";
/// Comes before each event, because the test harness writes to the same output.
const MARK: &str = "event: ";
const PASSIVATE_AFTER: Duration = Duration::from_millis(5);
const SIGKILL: i32 = 9;

/// A running program, as the test sees it.
pub(super) struct Program {
    child: program::Program,
    events: Receiver<Event>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Settings {
    pub(super) folder: PathBuf,
    pub(super) disk: Disk,
    /// The number of programs before this one.
    pub(super) run: usize,
    pub(super) early_writes_seed: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Disk {
    Real,
    DropsUnsyncedWrites,
    /// The planted fault.
    NeverSyncs,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Request {
    Call {
        caller: usize,
        call: Append,
    },
    /// Waits until no timer and no posted message is left, and reads the journals below this key.
    ReadAll {
        keys: usize,
    },
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Event {
    Opening,
    Opened,
    /// The handler of the call with this id runs.
    Handled(usize),
    Acknowledged {
        caller: usize,
        receipt: Receipt,
    },
    Passivated,
    Journals(Vec<Vec<Entry>>),
    Failed(String),
}

impl Program {
    /// Starts this test program again. The test has to begin with [`serve_if_asked`].
    pub(super) fn start(test: &str, settings: &Settings) -> Program {
        let mut command = rerun(test);
        command.env(SETTINGS, serde_json::to_string(settings).unwrap());
        let child = program::Program::start(&mut command);
        let lines = child.lines().into_blocking_iter();
        let (sender, events) = mpsc::channel();
        thread::spawn(move || {
            let parse = |line: String| Some(serde_json::from_str(line.split_once(MARK)?.1).unwrap());
            lines.filter_map(parse).try_for_each(|event| sender.send(event))
        });
        Program { child, events }
    }

    pub(super) fn send(&mut self, request: &Request) {
        self.child.send_line(&serde_json::to_string(request).unwrap());
    }

    /// Kills the program, and returns the events that it had written and the test had not read.
    pub(super) fn kill(mut self) -> Vec<Event> {
        assert_eq!(self.child.kill().signal(), Some(SIGKILL), "the program ended by itself");
        self.events.iter().collect()
    }

    pub(super) fn next_event(&self, timeout: Duration) -> Option<Event> {
        match self.events.recv_timeout(timeout) {
            Ok(event) => Some(event),
            Err(RecvTimeoutError::Timeout) => None,
            Err(RecvTimeoutError::Disconnected) => panic!("the program ended by itself"),
        }
    }
}

/// In a program from [`Program::start`], serves requests and does not return.
pub(super) fn serve_if_asked() {
    let Ok(settings) = env::var(SETTINGS) else { return };
    let runtime = Runtime::new().unwrap();
    let (store, journals) = runtime.block_on(start(serde_json::from_str(&settings).unwrap()));
    for line in io::stdin().lines() {
        let (store, journals) = (store.clone(), journals.clone());
        let request = serde_json::from_str(&line.unwrap()).unwrap();
        runtime.spawn(async move {
            let answer = answer(request, &store, &journals).await;
            report(&answer.unwrap_or_else(|error| Event::Failed(error.to_string())));
        });
    }
    // The test has gone.
    process::exit(1);
}

pub(super) fn report(event: &Event) {
    println!("{MARK}{}", serde_json::to_string(event).unwrap());
}

async fn start(
    Settings { folder, disk, run, early_writes_seed }: Settings,
) -> (Store, Durable<Journal, usize>) {
    let (node, unsynced) = (Node::new("journals"), UnsyncedDisk::default());
    telemetry::attach("passivations", &[&DURABLE_CHANGED], |event| {
        if event.text("change", 20).as_deref() == Some("passivated") {
            report(&Event::Passivated);
        }
    })
    .unwrap();
    report(&Event::Opening);
    let store = match disk {
        Disk::Real => throng_store::open(&node, folder).await,
        Disk::DropsUnsyncedWrites => {
            simulation::open(&node, folder, UnsyncedDisk { early_writes_seed, ..unsynced }).await
        }
        Disk::NeverSyncs => {
            simulation::open(&node, folder, UnsyncedDisk { skips_sync: true, ..unsynced }).await
        }
    };
    let store = store.unwrap();
    report(&Event::Opened);
    let journals = Durable::with_args("journals", &store, move |_| run).passivate_after(PASSIVATE_AFTER);
    node.start(Supervisor::rest_for_one("journals").child(&store).child(&journals)).await.unwrap();
    (store, journals)
}

async fn answer(
    request: Request,
    store: &Store,
    journals: &Durable<Journal, usize>,
) -> Result<Event, CallError> {
    match request {
        Request::Call { caller, call } => {
            let call = journals.via(call.key).call(call).idempotency_key(call.id.to_string());
            Ok(Event::Acknowledged { caller, receipt: call.timeout(HANG).await? })
        }
        Request::ReadAll { keys } => {
            while !has_no_messages(store).await {
                sleep(Duration::from_millis(10)).await;
            }
            let mut all = Vec::new();
            for key in 0..keys {
                all.push(journals.via(key).call(Read).timeout(HANG).await?);
            }
            Ok(Event::Journals(all))
        }
    }
}
