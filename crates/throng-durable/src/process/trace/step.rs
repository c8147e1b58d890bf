//! The steps of a call, and the step that a call is in now.

use std::{
    sync::{Arc, OnceLock},
    time::Instant,
};

use parking_lot::Mutex;
use throng_runtime::{
    NodeClock,
    telemetry::{Span, TraceContext},
};

use crate::spans;

/// A call that is retried for long records only its first steps, and its last.
const RECORDED_STEPS_MAX: usize = 64;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Step {
    Route,
    Remote,
    Handover,
    Claim,
    Load,
    #[default]
    Queue,
    Handler,
    Deferred,
    Commit,
    Leader,
}

/// Where one call is. Its methods run no user code, so they may be called under any lock.
pub(crate) struct CallTrace {
    pub(super) key: Arc<str>,
    pub(crate) message: &'static str,
    /// The context of its span, if an exporter has made one.
    pub(super) context: OnceLock<TraceContext>,
    pub(super) progress: Mutex<Progress>,
}

pub(super) struct Progress {
    step: Step,
    lacks_leader: bool,
    /// The node of the last attempt that was sent.
    remote_node: Option<Arc<str>>,
    pub(super) recording: Option<Box<Recording>>,
}

/// The steps of a call that a telemetry handler or the debug log observes.
pub(super) struct Recording {
    pub(super) span_id: u64,
    pub(super) clock: NodeClock,
    /// Each step, with its start.
    pub(super) steps: Vec<(Step, Instant)>,
}

impl Step {
    pub(super) fn span(self) -> &'static Span<1, 1> {
        self.describe().1
    }

    pub(super) fn name(self) -> &'static str {
        self.describe().0
    }

    /// What a call in this step waits for.
    pub(super) fn awaited(self) -> &'static str {
        self.describe().2
    }

    fn describe(self) -> (&'static str, &'static Span<1, 1>, &'static str) {
        match self {
            Step::Route => ("route", &spans::ROUTE, "a node that takes the key"),
            Step::Remote => ("remote", &spans::REMOTE, "the answer of another node"),
            Step::Handover => ("handover", &spans::HANDOVER, "the key's previous node"),
            Step::Claim => ("claim", &spans::CLAIM, "the claim of the exclusive process"),
            Step::Load => ("load", &spans::LOAD, "a read from the store"),
            Step::Queue => ("queue", &spans::QUEUE, "`init` or earlier messages in the key's queue"),
            Step::Handler => ("handler", &spans::HANDLER, "its handler"),
            Step::Deferred => ("deferred", &spans::DEFERRED, "a deferred reply"),
            Step::Commit => ("commit", &spans::COMMIT, "its commit"),
            Step::Leader => ("leader", &spans::LEADER, "a leader of the store"),
        }
    }
}

impl CallTrace {
    pub(crate) fn new(key: Arc<str>, message: &'static str, step: Step) -> CallTrace {
        let progress = Progress { step, lacks_leader: false, remote_node: None, recording: None };
        CallTrace { key, message, context: OnceLock::new(), progress: Mutex::new(progress) }
    }

    pub(crate) fn enter(&self, step: Step) {
        let mut progress = self.progress.lock();
        progress.step = step;
        progress.record();
    }

    pub(crate) fn enter_remote(&self, node: &Arc<str>) {
        self.progress.lock().remote_node = Some(node.clone());
        self.enter(Step::Remote);
    }

    pub(crate) fn remote_node(&self) -> Option<Arc<str>> {
        self.progress.lock().remote_node()
    }

    pub(crate) fn context(&self) -> Option<TraceContext> {
        self.context.get().copied()
    }
}

impl Progress {
    /// Without a leader, hosts also give up their keys, so routes wait too.
    pub(super) fn step(&self) -> Step {
        match self.step {
            Step::Route | Step::Claim | Step::Load | Step::Commit if self.lacks_leader => Step::Leader,
            step => step,
        }
    }

    /// The other node that has the call now.
    pub(super) fn remote_node(&self) -> Option<Arc<str>> {
        self.remote_node.clone().filter(|_| self.step == Step::Remote)
    }

    pub(super) fn set_lacks_leader(&mut self, lacks_leader: bool) {
        self.lacks_leader = lacks_leader;
        self.record();
    }

    pub(super) fn record(&mut self) {
        let step = self.step();
        if let Some(recording) = &mut self.recording
            && recording.steps.last().is_none_or(|(last, _)| *last != step)
        {
            recording.steps.truncate(RECORDED_STEPS_MAX - 1);
            recording.steps.push((step, recording.clock.instant()));
        }
    }
}
