//! Reports the trace of a call as spans and as a line of the log.

use std::{
    fmt::Write,
    sync::{Arc, Weak},
};

use throng_codec::key::text;
use throng_runtime::{
    __private::{contain, warn_limited, warn_limited_with_place},
    NodeClock, ProcessId,
    telemetry::{Span, SpanDetails, TraceContext},
};
use tokio::time::Instant;
use tracing::Level;

use super::step::{CallTrace, Recording, Step};
use crate::{
    process::{directory::Directory, request::SYNC_NAME},
    spans,
    store::Store,
};

const LOG_TARGET: &str = "throng_durable::call";

/// Which node follows a call.
#[derive(Clone, Copy)]
pub(super) enum Side {
    Caller,
    Host,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    Ok,
    Failed,
    Timeout,
    /// The attempt goes back to its route, or a later attempt replaces it.
    Retry,
}

pub(super) struct Reporter {
    name: Arc<str>,
    store: Store,
    directory: Weak<Directory>,
    clock: NodeClock,
    is_replicated: bool,
}

impl Reporter {
    pub(super) fn new(name: &str, store: &Store, directory: &Arc<Directory>) -> Reporter {
        Reporter {
            name: name.into(),
            store: store.clone(),
            directory: Arc::downgrade(directory),
            clock: store.node().clock(),
            is_replicated: store.replication().is_some(),
        }
    }

    /// Starts the span and the recording, if anyone listens. Returns whether it did.
    pub(super) fn begin(&self, trace: &CallTrace, side: Side, parent: Option<TraceContext>) -> bool {
        if !is_observed() {
            return false;
        }
        let details = SpanDetails { parent, context: Some(&trace.context), ..SpanDetails::default() };
        let node = self.store.node().name();
        let span_id =
            side.span().emit_start(details, [&self.name, &text(&trace.key), &message(trace), &node]);
        let mut progress = trace.progress.lock();
        progress.recording =
            Some(Box::new(Recording { span_id, clock: self.clock.clone(), steps: Vec::new() }));
        progress.record();
        true
    }

    pub(super) fn end(&self, trace: &CallTrace, side: Side, ending: Ending) {
        let lacks_leader = ending != Ending::Ok && self.lacks_leader();
        let mut progress = trace.progress.lock();
        progress.set_lacks_leader(lacks_leader);
        let step = progress.step();
        let remote_node = progress.remote_node();
        let recording = progress.recording.take();
        drop(progress);
        // A process may defer a reply for as long as its caller cares to wait.
        if ending == Ending::Timeout && step != Step::Deferred {
            self.warn_of_timeout(trace, step, remote_node.as_deref());
        }
        if let Some(recording) = recording {
            self.report_steps(trace, &recording, side, ending, step);
        }
    }

    pub(super) fn records_leader(&self) -> bool {
        self.is_replicated && is_observed()
    }

    pub(super) fn lacks_leader(&self) -> bool {
        self.is_replicated && self.store.backend().outage().is_some()
    }

    pub(super) fn now(&self) -> Instant {
        Instant::from_std(self.clock.instant())
    }

    fn warn_of_timeout(&self, trace: &CallTrace, step: Step, remote_node: Option<&str>) {
        let problem = format!("a durable call timed out while waiting for {}", step.awaited());
        let mut detail = format!("{} for {}[{}]", message(trace), self.name, text(&trace.key));
        if let Some(node) = remote_node {
            let _ = write!(detail, "; see the log of node {node}");
        }
        match self.delaying_process(trace, step) {
            Some(process) => warn_limited_with_place(&self.name, &problem, &detail, process),
            None => warn_limited(&self.name, &problem, &detail),
        }
    }

    /// The key's process, if the call waits for its code.
    fn delaying_process(&self, trace: &CallTrace, step: Step) -> Option<ProcessId> {
        if !matches!(step, Step::Queue | Step::Handler) {
            return None;
        }
        self.directory.upgrade()?.find(&trace.key)?.process()
    }

    fn report_steps(&self, trace: &CallTrace, recording: &Recording, side: Side, ending: Ending, last: Step) {
        let now = self.clock.instant();
        let mut steps = String::new();
        for (index, &(step, began)) in recording.steps.iter().enumerate() {
            let ended = recording.steps.get(index + 1).map_or(now, |(_, next)| *next);
            let _ =
                write!(steps, "{}{} {:.1?}", if index == 0 { "" } else { ", " }, step.name(), ended - began);
            if step != Step::Handler {
                let since = |moment| SpanDetails {
                    parent: trace.context(),
                    age: self.clock.instant() - moment,
                    ..SpanDetails::default()
                };
                let id = step.span().emit_start(since(began), [&self.name]);
                step.span().emit_stop(id, since(ended), ended - began, [&self.name]);
            }
        }
        let result = ending.name();
        let error = matches!(ending, Ending::Failed | Ending::Timeout)
            .then(|| format!("{result} while waiting for {}", last.awaited()));
        let details = SpanDetails { error: error.as_deref(), ..SpanDetails::default() };
        let duration = now - recording.steps[0].1;
        side.span().emit_stop(
            recording.span_id,
            details,
            duration,
            [&self.name, &message(trace), &result, &last.name()],
        );
        contain("logging a durable call", || {
            tracing::debug!(
                target: LOG_TARGET,
                node = self.store.node().name(),
                name = &*self.name,
                key = text(&trace.key),
                method = message(trace),
                result,
                steps,
                "{} has ended",
                side.subject(),
            );
        });
    }
}

impl Side {
    fn span(self) -> &'static Span<4, 4> {
        match self {
            Side::Caller => &spans::CALL,
            Side::Host => &spans::ATTEMPT,
        }
    }

    fn subject(self) -> &'static str {
        match self {
            Side::Caller => "a durable call",
            Side::Host => "an attempt from another node",
        }
    }
}

impl Ending {
    fn name(self) -> &'static str {
        match self {
            Ending::Ok => "ok",
            Ending::Failed => "failed",
            Ending::Timeout => "timeout",
            Ending::Retry => "retry",
        }
    }
}

fn is_observed() -> bool {
    spans::is_any_heard() || tracing::enabled!(target: LOG_TARGET, Level::DEBUG)
}

fn message(trace: &CallTrace) -> &'static str {
    if trace.message == SYNC_NAME { "sync" } else { trace.message }
}
