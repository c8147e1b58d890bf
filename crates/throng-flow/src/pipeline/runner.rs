//! The process that starts, drains and ends one run of a pipeline.
//!
//! ```text
//!   pipeline (Supervisor, only as a child) ─► Runner ─► stages (Supervisor) ─► StageServer …
//! ```
//!
//! The runner builds the graph, so a restart of the pipeline has new buffers and begins at its sources.
//!
//! The runner drains all sources at once, and the supervisors only end the processes afterwards. A join needs
//! both of its inputs to end, and the drain timeout applies to the whole pipeline.

use std::{
    pin::pin,
    sync::{Arc, atomic::Ordering},
    task::{Context, Waker},
    time::Duration,
};

use throng_runtime::{
    __private::warn_limited, ChildSpec, Ctx, Exit, Exited, GenServer, Handled, Handler, Init, InitError,
    Message, Node, OnExit, ProcessId, Supervisor, telemetry::events::FLOW_DRAINED,
};
use tokio::time::{Instant, timeout};

use super::Run;
use crate::{
    error::FlowError,
    graph::{BuiltGraph, Section},
    stage::{StageServer, StageSlot},
    status::{SAMPLE_INTERVAL, SourceStatus, StatusRegistration},
};

pub(crate) struct Runner {
    run: Arc<Run>,
    status: StatusRegistration,
    sources: Vec<Arc<SourceStatus>>,
    supervisor: ProcessId,
}

/// Builds the graph of a run.
pub(super) type BuildGraph = Arc<dyn Fn() -> Result<BuiltGraph, FlowError> + Send + Sync>;

/// All stages have finished, or the run is stopped.
pub(super) struct Ended;

struct TakeSample;

impl Message for Ended {
    type Reply = ();
}

impl Message for TakeSample {
    type Reply = ();
}

impl GenServer for Runner {
    type Args = BuildGraph;

    async fn init(build: BuildGraph, ctx: &mut Ctx<Self>) -> Init<Self> {
        let BuiltGraph { run, sections, sources } = build()?;
        let slots_of = |section: &Arc<Section>| -> Vec<_> {
            (0..section.stages)
                .map(|index| Arc::new(StageSlot::new(run.clone(), section.clone(), index)))
                .collect()
        };
        let slots: Vec<_> = sections.iter().map(slots_of).collect();
        run.unfinished_stages.store(slots.iter().map(Vec::len).sum(), Ordering::Release);
        run.runner.get_or_init(|| ctx.me());
        run.clock.get_or_init(|| ctx.node().clock());
        ctx.trap_exits();
        let supervisor = ctx.start_link(supervisor_of(&slots)).await.map_err(InitError::Start)?.id();
        run.add_process(ctx.node(), supervisor);
        ctx.on_exit(Arc::new(RunnerExit {
            run: run.clone(),
            node: ctx.node().clone(),
            parent: ctx.parent(),
        }));
        let status =
            StatusRegistration::new(run.name.clone(), sections.into_iter().zip(slots), sources.clone());
        for source in sources.iter() {
            source.add_readiness_check(ctx.node());
        }
        ctx.send_after(SAMPLE_INTERVAL, TakeSample);
        run.started.set();
        if run.ended.is_set() {
            ctx.continue_with(Ended);
        }
        Ok(Self { run, status, sources, supervisor })
    }

    async fn terminate(&mut self, reason: &Exit, ctx: &mut Ctx<Self>) {
        if !self.run.ended.is_set() {
            self.drain().await;
            if self.run.writes_files() {
                warn_limited(
                    &self.run.name,
                    "the pipeline was stopped, and its files were not written",
                    reason,
                );
            }
            // What a finite flow has computed is incomplete.
            if self.run.is_finite || self.run.unfinished_stages.load(Ordering::Acquire) > 0 {
                self.run.fail(FlowError::Stopped(reason.clone()));
            }
        }
        self.run.commit();
        self.run.stop();
        // Fails if the supervisor has ended already.
        let _ = ctx.node().stop(self.supervisor, Exit::Shutdown, None).await;
        self.run.wait_for_processes(ctx.node()).await;
    }
}

impl Runner {
    /// Stops all sources at once, and waits until the stages have finished the remaining items.
    async fn drain(&self) {
        let began = Instant::now();
        self.run.begin_drain();
        let result = match timeout(self.run.settings.drain_timeout, self.run.ended.wait()).await {
            Ok(()) if self.run.is_stopped() => "failed",
            Ok(()) => "finished",
            Err(_) => {
                let detail = format_args!(
                    "items are unfinished after {:?}; to wait longer, raise `drain_timeout`",
                    self.run.settings.drain_timeout
                );
                warn_limited(&self.run.name, "the drain timed out; stopping the pipeline", &detail);
                "timeout"
            }
        };
        FLOW_DRAINED.emit([began.elapsed().as_secs_f64()], [&self.run.name, &result]);
    }
}

/// The supervisor of all stages: sinks first. It has no restart limit, because each stage has its own.
fn supervisor_of(slots: &[Vec<Arc<StageSlot>>]) -> ChildSpec<Supervisor> {
    let supervisor = Supervisor::one_for_one("stages").max_restarts(usize::MAX, Duration::from_secs(1));
    let children = slots.iter().rev().flatten();
    children.fold(supervisor, |supervisor, slot| {
        supervisor.child(StageServer::child(slot.clone()).id(slot.label.to_string()))
    })
}

impl Handler<Ended> for Runner {
    async fn handle(&mut self, _: Ended, ctx: &mut Ctx<Self>) -> Handled<Ended> {
        self.run.commit();
        match ctx.parent() {
            // The supervisor would warn about a child that is gone before it is stopped.
            Some(parent) => stop_pipeline(ctx.node(), parent, &self.run),
            None => ctx.stop(Exit::Normal),
        }
        Ok(())
    }
}

impl Handler<Exited> for Runner {
    async fn handle(&mut self, exited: Exited, _: &mut Ctx<Self>) -> Handled<Exited> {
        if exited.pid == Some(self.supervisor) || exited.reason.kills_linked() {
            self.run.fail(FlowError::Stopped(exited.reason));
        }
        Ok(())
    }
}

impl Handler<TakeSample> for Runner {
    async fn handle(&mut self, _: TakeSample, ctx: &mut Ctx<Self>) -> Handled<TakeSample> {
        self.status.sample();
        self.sources.iter().for_each(|source| source.report_held_items(&self.run.name));
        ctx.send_after(SAMPLE_INTERVAL, TakeSample);
        Ok(())
    }
}

/// Ends the pipeline if its runner is killed.
struct RunnerExit {
    run: Arc<Run>,
    node: Node,
    parent: Option<ProcessId>,
}

impl OnExit for RunnerExit {
    fn process_exited(&self, _: ProcessId, reason: &Exit) {
        if !self.run.is_stopped() {
            self.run.fail(FlowError::Stopped(reason.clone()));
        }
        if let Some(parent) = self.parent {
            stop_pipeline(&self.node, parent, &self.run);
        }
    }
}

/// Ends the pipeline's supervisor with the result of the run, so that the rules of its own supervisor apply
/// (M20).
fn stop_pipeline(node: &Node, supervisor: ProcessId, run: &Run) {
    let reason = run.error().map_or(Exit::Normal, Exit::from);
    // The first poll sends the request.
    let _ = pin!(node.stop(supervisor, reason, None)).poll(&mut Context::from_waker(Waker::noop()));
}
