//! The state that all processes of one run of a pipeline share.

use std::{
    mem,
    path::Path,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    time::{Duration, SystemTime},
};

use parking_lot::Mutex;
use throng_runtime::{
    __private::warn_limited,
    Address, Exit, Node, NodeClock, Pid, ProcessId, blocking,
    telemetry::events::{FLOW_DROPPED, FLOW_FAILED},
};

use super::{
    Settings,
    latch::Latch,
    runner::{Ended, Runner},
};
use crate::{
    ack::{Ack, AckOutcome},
    error::{FlowError, ItemFailure, Position},
    kind::SourceKind,
    step::StepInfo,
    tag::{Place, SourceId},
};

/// One run of a pipeline. It refers to no buffer or stage, so these are dropped when the processes have
/// ended.
pub(crate) struct Run {
    pub(crate) name: Arc<str>,
    pub(crate) settings: Settings,
    pub(crate) is_finite: bool,
    /// Acked items are requeued instead, and a finite flow fails.
    pub(crate) can_lose_items: bool,
    /// The items that were lost when the run was stopped.
    lost_at_stop: AtomicUsize,
    /// All stages run.
    pub(crate) started: Latch,
    /// Sources stop fetching.
    pub(crate) draining: Latch,
    /// All stages have finished, or the run is stopped.
    pub(super) ended: Latch,
    /// The number of stages that hold items in windows or lists.
    pub(crate) holding_stages: AtomicUsize,
    /// The shortest silence timeout of its windows, if it has any.
    silence_timeout: Mutex<Option<Duration>>,
    /// A source of this finite flow is a pipe, or an iterator without an end.
    pub(crate) has_endless_source: AtomicBool,
    pub(super) clock: OnceLock<NodeClock>,
    pub(super) unfinished_stages: AtomicUsize,
    pub(super) runner: OnceLock<Pid<Runner>>,
    on_drain: Mutex<Vec<Box<dyn FnOnce() + Send>>>,
    commits: Mutex<Vec<Commit>>,
    /// The files that its sinks write, without links.
    pub(crate) written_files: Mutex<Vec<std::path::PathBuf>>,
    is_stopped: AtomicBool,
    error: OnceLock<FlowError>,
    /// The failures that were skipped, and the number of their items.
    skipped: Mutex<(Vec<ItemFailure>, usize)>,
    sources: Mutex<Vec<SourceName>>,
    /// Tasks and their supervisor, including some that have ended.
    processes: Mutex<Vec<ProcessId>>,
}

/// Makes the output of a sink visible. Dropping it discards the output.
type Commit = Box<dyn FnOnce() -> Result<(), FlowError> + Send>;

/// How a source names the positions of its items.
#[derive(Clone)]
pub(crate) enum SourceName {
    Items(Arc<str>),
    /// Its name, and its files once they are listed.
    Files(Arc<str>, Arc<OnceLock<Vec<Arc<Path>>>>),
}

impl Run {
    pub(super) fn new<O: SourceKind>(settings: Settings) -> Arc<Self> {
        Arc::new(Self {
            name: settings.name.clone(),
            settings,
            is_finite: O::IS_FINITE,
            can_lose_items: !O::IS_FINITE && !O::IS_ACKED,
            lost_at_stop: AtomicUsize::new(0),
            started: Latch::default(),
            draining: Latch::default(),
            ended: Latch::default(),
            holding_stages: AtomicUsize::new(0),
            silence_timeout: Mutex::new(None),
            has_endless_source: AtomicBool::new(false),
            clock: OnceLock::new(),
            unfinished_stages: AtomicUsize::new(0),
            runner: OnceLock::new(),
            on_drain: Mutex::default(),
            commits: Mutex::default(),
            written_files: Mutex::default(),
            is_stopped: AtomicBool::new(false),
            error: OnceLock::new(),
            skipped: Mutex::default(),
            sources: Mutex::default(),
            processes: Mutex::default(),
        })
    }

    pub(crate) fn add_source(&self, name: SourceName) -> SourceId {
        let mut sources = self.sources.lock();
        sources.push(name);
        (sources.len() - 1) as SourceId
    }

    pub(crate) fn add_process(&self, node: &Node, process: ProcessId) {
        let mut processes = self.processes.lock();
        if processes.len() == processes.capacity() {
            processes.retain(|process| node.is_alive(*process));
            let alive = processes.len();
            processes.reserve(alive);
        }
        processes.push(process);
    }

    /// Waits until all processes have ended, after the run was stopped.
    pub(super) async fn wait_for_processes(&self, node: &Node) {
        loop {
            let Some(process) = self.processes.lock().last().copied() else { return };
            node.wait(process).await;
            // Not by `is_alive`: that is false while a process still drops its items.
            self.processes.lock().pop_if(|last| *last == process);
        }
    }

    pub(crate) fn on_drain(&self, callback: impl FnOnce() + Send + 'static) {
        self.on_drain.lock().push(Box::new(callback));
    }

    #[cfg(feature = "json")]
    pub(crate) fn on_success(&self, commit: impl FnOnce() -> Result<(), FlowError> + Send + 'static) {
        self.commits.lock().push(Box::new(commit));
    }

    pub(crate) fn writes_files(&self) -> bool {
        !self.commits.lock().is_empty()
    }

    /// Commits the outputs if all items were finished, and otherwise discards them. The run has ended.
    pub(super) fn commit(&self) {
        for commit in mem::take(&mut *self.commits.lock()) {
            if !self.is_stopped()
                && let Err(error) = blocking(commit)
            {
                self.fail(error);
            }
        }
    }

    pub(super) fn begin_drain(&self) {
        let callbacks = mem::take(&mut *self.on_drain.lock());
        for callback in callbacks {
            callback();
        }
        self.draining.set();
    }

    pub(crate) fn finish_stage(&self) {
        if self.unfinished_stages.fetch_sub(1, Ordering::AcqRel) == 1 {
            self.end();
        }
    }

    /// Stops the run with an error. The first one counts.
    pub(crate) fn fail(&self, error: FlowError) {
        self.error.get_or_init(|| error);
        self.stop();
    }

    /// Stops the run without a drain.
    pub(super) fn stop(&self) {
        self.is_stopped.store(true, Ordering::Release);
        self.end();
    }

    fn end(&self) {
        self.ended.set();
        if let Some(runner) = self.runner.get() {
            // Fails only if the runner has ended already.
            let _ = runner.cast(Ended);
        }
    }

    /// Describes the failure of `items` items at a place, and emits its event.
    pub(crate) fn failure(&self, step: &StepInfo, place: Place, items: usize, cause: Exit) -> ItemFailure {
        FLOW_FAILED.emit([], [&self.name, &step.name, &cause]);
        let position = self.position(place);
        let line = matches!(position, Some(Position::Byte { .. })).then_some(place.line);
        ItemFailure { step: step.name.clone(), location: step.location, position, line, items, cause }
    }

    /// Settles an item as failed. In a finite flow that ends the run, unless failures are skipped (W13).
    pub(crate) fn fail_item(&self, failure: ItemFailure, ack: Ack) {
        if !self.is_finite {
            warn_limited(&self.name, "an item failed", &failure);
            return ack.settle(&AckOutcome::Failed(failure.into()));
        }
        let (failures, items) = &mut *self.skipped.lock();
        let error = match self.settings.failures_max {
            _ if self.is_stopped() => return,
            0 => FlowError::Item(failure),
            limit => {
                *items += failure.items;
                failures.push(failure);
                if *items <= limit {
                    return;
                }
                FlowError::TooManyFailures { failures: failures.as_slice().into(), limit }
            }
        };
        self.fail(error);
    }

    /// Fails the run in the name of a source, or of its file at this place.
    pub(crate) fn fail_source(&self, place: Place, cause: Exit) {
        let name = match self.position(place) {
            Some(Position::Byte { path, .. }) => path.display().to_string().into(),
            _ => match &self.sources.lock()[place.source as usize] {
                SourceName::Items(name) | SourceName::Files(name, _) => name.clone(),
            },
        };
        self.fail(FlowError::Source { name, cause });
    }

    /// Reports items that were dropped with a stage or buffer, and returns how many of them are lost (M3).
    pub(crate) fn report_lost(&self, place: &str, items: usize) -> usize {
        if items == 0 || !self.can_lose_items {
            return 0;
        }
        if self.is_stopped() {
            self.lost_at_stop.fetch_add(items, Ordering::Relaxed);
        } else {
            warn_limited(
                &self.name,
                "a pipeline stage exited, and its items were lost",
                &format_args!("up to {items} items, in `{place}`"),
            );
        }
        FLOW_DROPPED.emit([items as f64], [&self.name, &place, &"lost"]);
        items
    }

    #[inline]
    pub(crate) fn is_stopped(&self) -> bool {
        self.is_stopped.load(Ordering::Acquire)
    }

    pub(crate) fn add_window(&self, silence_timeout: Duration) {
        let mut shortest = self.silence_timeout.lock();
        *shortest = Some(shortest.map_or(silence_timeout, |other| other.min(silence_timeout)));
    }

    /// `None` if it has no windows.
    pub(crate) fn silence_timeout(&self) -> Option<Duration> {
        *self.silence_timeout.lock()
    }

    /// The time of the system, or that of the node if a test has advanced it.
    pub(crate) fn now(&self) -> SystemTime {
        SystemTime::now().max(self.clock.get().map_or(SystemTime::UNIX_EPOCH, NodeClock::system_time))
    }

    pub(super) fn error(&self) -> Option<FlowError> {
        self.error.get().cloned()
    }

    pub(super) fn take_skipped(&self) -> Vec<ItemFailure> {
        mem::take(&mut self.skipped.lock().0)
    }

    fn position(&self, Place { source, file, offset, .. }: Place) -> Option<Position> {
        Some(match self.sources.lock().get(source as usize)? {
            SourceName::Items(source) => Position::Item { source: source.clone(), number: offset },
            SourceName::Files(_, paths) => {
                Position::Byte { path: paths.get()?.get(file as usize)?.clone(), offset }
            }
        })
    }
}

/// Logs one total for all stages and buffers, which are gone by now.
impl Drop for Run {
    fn drop(&mut self) {
        if let items @ 1.. = *self.lost_at_stop.get_mut() {
            warn_limited(
                &self.name,
                "the pipeline stopped, and items were lost",
                &format_args!("up to {items} items"),
            );
        }
    }
}
