//! Shared test helpers.

use std::{
    fmt, fs,
    path::{Path, PathBuf},
    process,
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use throng_flow::{Finite, Flow, Item, Pipeline, SourceKind};
use throng_runtime::{Exit, Node, ProcessId, status, telemetry};
pub(crate) use throng_test_support::{Rng, variable};
use tokio::{sync::watch, time::sleep};

pub(crate) const MILLISECOND: Duration = Duration::from_millis(1);
pub(crate) const SECOND: Duration = Duration::from_secs(1);

/// Under a paused clock, returns when all processes wait.
pub(crate) async fn idle() {
    sleep(MILLISECOND).await;
}

pub(crate) async fn collect<T: Item>(flow: Flow<T, Finite>) -> Vec<T> {
    flow.collect().run(&Node::new("test")).await.unwrap()
}

pub(crate) fn sorted<T: Ord>(mut items: Vec<T>) -> Vec<T> {
    items.sort();
    items
}

/// The error of a flow that has to fail.
pub(crate) async fn error_of<T: Item>(flow: Flow<T, Finite>) -> String {
    flow.collect().run(&Node::new("test")).await.err().expect("the flow has succeeded").to_string()
}

#[track_caller]
pub(crate) fn assert_contains(text: &str, part: &str) {
    assert!(text.contains(part), "{text:?} lacks {part:?}");
}

/// A folder that is removed when this is dropped.
pub(crate) struct Folder(pub(crate) PathBuf);

impl Folder {
    pub(crate) fn new() -> Self {
        static NEXT: AtomicUsize = AtomicUsize::new(0);
        let name = format!("flow-{}-{}", process::id(), NEXT.fetch_add(1, Ordering::Relaxed));
        let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
        fs::create_dir_all(&path).unwrap();
        Self(path)
    }

    pub(crate) fn write(&self, name: &str, bytes: impl AsRef<[u8]>) -> PathBuf {
        let path = self.0.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, bytes).unwrap();
        path
    }

    pub(crate) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.join(name)).unwrap()
    }

    pub(crate) fn names(&self) -> Vec<String> {
        sorted(
            fs::read_dir(&self.0)
                .unwrap()
                .map(|entry| entry.unwrap().file_name().into_string().unwrap())
                .collect(),
        )
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        fs::remove_dir_all(&self.0).unwrap();
    }
}

/// The values that a pipeline has produced.
pub(crate) struct Log<T>(Arc<Mutex<Vec<T>>>);

impl<T: Item + Clone> Log<T> {
    pub(crate) fn new() -> Self {
        Self(Arc::default())
    }

    pub(crate) fn push(&self, value: T) {
        self.0.lock().unwrap().push(value);
    }

    pub(crate) fn values(&self) -> Vec<T> {
        self.0.lock().unwrap().clone()
    }

    pub(crate) fn take(&self) -> Vec<T> {
        std::mem::take(&mut self.0.lock().unwrap())
    }

    /// Ends a flow with one stage that records its items.
    pub(crate) fn sink<O: SourceKind>(&self, flow: Flow<T, O>) -> Pipeline {
        self.sink_behind(&Gate::opened(), flow)
    }

    pub(crate) fn sink_behind<O: SourceKind>(&self, gate: &Gate, flow: Flow<T, O>) -> Pipeline {
        let (log, gate) = (self.clone(), gate.clone());
        flow.for_each(1, move |item| {
            let (log, gate) = (log.clone(), gate.clone());
            async move {
                gate.pass().await;
                log.push(item);
            }
        })
    }
}

impl<T> Clone for Log<T> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

/// Holds up the steps that pass it while it is closed.
#[derive(Clone)]
pub(crate) struct Gate(watch::Sender<bool>);

impl Gate {
    pub(crate) fn closed() -> Self {
        Self(watch::Sender::new(false))
    }

    pub(crate) fn opened() -> Self {
        Self(watch::Sender::new(true))
    }

    pub(crate) fn open(&self) {
        self.0.send_replace(true);
    }

    pub(crate) async fn pass(&self) {
        self.0.subscribe().wait_for(|is_open| *is_open).await.unwrap();
    }
}

#[derive(Clone, Default)]
pub(crate) struct Counter(Arc<AtomicUsize>);

impl Counter {
    /// Returns the new count.
    pub(crate) fn add(&self) -> usize {
        self.0.fetch_add(1, Ordering::SeqCst) + 1
    }

    pub(crate) fn count(&self) -> usize {
        self.0.load(Ordering::SeqCst)
    }

    /// The numbers from zero, counted when they are read.
    pub(crate) fn numbers(&self) -> impl Iterator<Item = usize> + Clone + Send + use<> {
        let counter = self.clone();
        std::iter::repeat_with(move || counter.add() - 1)
    }
}

/// The processes whose label contains `text`. That of a stage has its steps and `#1`; that of its task ends
/// with `task`.
pub(crate) fn labelled(node: &Node, text: &str) -> Vec<ProcessId> {
    let label = |process| node.process_info(process).and_then(|info| info.label);
    let mut found: Vec<_> = node.processes().filter_map(|process| Some((label(process)?, process))).collect();
    found.retain(|(label, _)| label.contains(text));
    found.sort_by(|a, b| a.0.cmp(&b.0));
    found.into_iter().map(|(_, process)| process).collect()
}

/// Kills the first stage whose label contains `text`, and waits for what follows from that.
pub(crate) async fn kill(node: &Node, text: &str) {
    node.exit(labelled(node, text)[0], Exit::Kill);
    idle().await;
}

/// One row of a status table.
#[derive(Debug)]
pub(crate) struct StatusRow {
    pub(crate) label: String,
    pub(crate) warning: Option<String>,
    values: Vec<(&'static str, Option<f64>)>,
}

impl StatusRow {
    pub(crate) fn value(&self, column: &str) -> f64 {
        self.values.iter().find(|(name, _)| *name == column).unwrap().1.unwrap_or(f64::NAN)
    }
}

pub(crate) fn status_rows(table: &str, pipeline: &str) -> Vec<StatusRow> {
    let Some(table) = status::read().into_iter().find(|other| other.name == table) else { return Vec::new() };
    let rows = table.rows.into_iter().filter(|row| row.labels[0] == pipeline);
    let columns = table.columns.iter().map(|column| column.name);
    rows.map(|row| StatusRow {
        label: row.labels[1].clone(),
        warning: row.warning,
        values: columns.clone().zip(row.values).collect(),
    })
    .collect()
}

/// Records the events of one pipeline, as their name after `throng.flow.`, their number of items, and their
/// `cause` or `result`.
pub(crate) fn record_events(pipeline: &'static str) -> Log<String> {
    use telemetry::events::{
        FLOW_DEAD_LETTER, FLOW_DRAINED, FLOW_DROPPED, FLOW_FAILED, FLOW_LATE, FLOW_REQUEUED,
    };
    let log = Log::new();
    let events: [&dyn telemetry::AnyEvent; 6] =
        [&FLOW_FAILED, &FLOW_DEAD_LETTER, &FLOW_REQUEUED, &FLOW_LATE, &FLOW_DROPPED, &FLOW_DRAINED];
    for event in events {
        let (log, name) = (log.clone(), event.descriptor().name().trim_start_matches("throng.flow."));
        let record = move |event: &telemetry::Emitted<'_>| {
            if event.tag("pipeline").is_some_and(|tag| tag.to_string() == pipeline) {
                let items = event.measurement("items").map(|items| format!(" {items}"));
                let cause = event.tag("cause").or(event.tag("result")).map(|cause| format!(" {cause}"));
                log.push(format!("{name}{}{}", items.unwrap_or_default(), cause.unwrap_or_default()));
            }
        };
        telemetry::attach(format!("{pipeline} {name}"), &[event], record).unwrap();
    }
    log
}

/// Runs `count` seeded cases, or only that of `THRONG_SEED`. A failing one prints its replay command.
pub(crate) fn for_seeds(test: &str, count: u64, case: impl Fn(Rng)) {
    struct Replay<'a>(&'a dyn fmt::Display);
    impl Drop for Replay<'_> {
        fn drop(&mut self) {
            if std::thread::panicking() {
                eprintln!("replay: {}", self.0);
            }
        }
    }
    let first = throng_test_support::first_seed();
    let seeds = variable("THRONG_SEED").map_or(first..first + count, |seed| seed..seed + 1);
    for seed in seeds.clone() {
        let command = format!("THRONG_SEED={seed} cargo test -p throng-flow --test flow {test}");
        let _replay = Replay(&command);
        case(Rng::from(seed));
    }
    println!("{test}: {} cases from seed {}", seeds.end - seeds.start, seeds.start);
}
