//! Adds a window with its one or two inputs to the graph.

use std::{
    mem,
    sync::{Arc, atomic::Ordering::Relaxed},
};

use parking_lot::Mutex;

use super::{Branch, Flow, routing::Routing};
use crate::{
    graph::{Downstream, Graph, WindowInput},
    kind::{Item, Key, SourceKind},
    pipeline::SourceName,
    step::StepInfo,
    tag::SourceId,
    window::{
        Aggregate, Panes, SourceTimes, Stamp, Timestamped, Watermarks, WindowFold, WindowResult, WindowSpec,
    },
};

/// One or two flows of events that are folded together.
pub(super) struct WindowedInputs<K, T, O> {
    pub(super) inputs: Vec<Flow<(K, Timestamped<T>), O>>,
    pub(super) routing: Routing,
    pub(super) spec: WindowSpec,
    pub(super) late: Option<Branch<T, O>>,
    /// Whether that branch takes the late items of all inputs.
    pub(super) sets_late_aside: bool,
}

impl<K: Key, T: Item, O: SourceKind> WindowedInputs<K, T, O> {
    pub(super) fn fold<S: Item>(
        self,
        info: StepInfo,
        aggregate: Aggregate<K, T, S>,
    ) -> Flow<WindowResult<K, S>, O> {
        let mut settings = self.inputs[0].settings.clone();
        self.inputs.iter().for_each(|input| settings.merge(&input.settings));
        self.late.iter().for_each(|late| settings.merge(&late.pipeline.settings));
        let aggregate = Arc::new(aggregate);
        Flow::with_settings(settings, move |graph, downstream| {
            if let Some(problem) = self.spec.problem() {
                graph.require(false, problem);
            }
            let watermarks = Arc::new(Mutex::new(Watermarks::default()));
            let folding = self.prepend_fold(graph, downstream, &info, aggregate.clone(), watermarks.clone());
            let routed = self.routing.partition(graph, folding);
            graph.run.holding_stages.fetch_add(routed.plan.outputs.len(), Relaxed);
            graph.run.add_window(self.spec.silence_timeout);
            let sources =
                self.inputs.iter().rev().flat_map(|input| self.connect_input(graph, input, routed.clone()));
            watermarks.lock().sources = sources.collect();
        })
    }

    fn prepend_fold<S: Item>(
        &self,
        graph: &mut Graph,
        downstream: Downstream<WindowResult<K, S>>,
        info: &StepInfo,
        aggregate: Arc<Aggregate<K, T, S>>,
        watermarks: Arc<Mutex<Watermarks>>,
    ) -> Downstream<(K, Timestamped<T>)> {
        let Downstream { make, mut plan } = downstream.into_open_section(graph);
        let late = self.late.as_ref().and_then(|late| late.connect(graph));
        for late in late.iter() {
            plan.add_output(&late.plan);
        }
        let (info, spec, hasher) = (plan.add_step(info), self.spec.clone(), graph.hasher());
        let keeps_late_items = self.keeps_late_items();
        Downstream::new(plan, move |index| {
            let panes =
                (Panes::new(spec.clone(), aggregate.clone(), hasher.clone(), O::IS_FINITE), keeps_late_items);
            let late = late.as_ref().map(|late| (late.make)(index));
            WindowFold::new(info.clone(), panes, (&mut watermarks.lock(), index), late, make(index))
        })
    }

    fn keeps_late_items(&self) -> bool {
        O::IS_FINITE && !self.sets_late_aside
    }

    /// Adds one input with its [`Stamp`] to the graph. Returns the sources that the watermark has to wait
    /// for.
    fn connect_input(
        &self,
        graph: &mut Graph,
        input: &Flow<(K, Timestamped<T>), O>,
        Downstream { make, mut plan }: Downstream<(K, Timestamped<T>)>,
    ) -> Vec<SourceId> {
        let window = Arc::new(WindowInput::default());
        let times = Arc::new(Mutex::new(SourceTimes::new(self.spec.clone())));
        // Later windows wait for the same sources.
        let later = mem::replace(&mut plan.windows, vec![window.clone()]);
        let stamp_times = times.clone();
        let keeps_late_items = self.keeps_late_items();
        let stamp = move |index| {
            let times = stamp_times.clone();
            // The lateness of reordered items would differ from run to run.
            let waits_for_end = keeps_late_items || O::IS_FINITE && times.lock().is_merged();
            Stamp { times, waits_for_end, next: make(index) }
        };
        input.connect_to(graph, Downstream::new(plan, stamp));
        let mut sources = mem::take(&mut *window.sources.lock());
        let is_mixed = window.is_mixed.load(Relaxed) && sources.len() > 1;
        if !self.routing.keeps_order || window.is_reordered.load(Relaxed) || is_mixed {
            let id = graph.run.add_source(SourceName::Items("window".into()));
            times.lock().merge(id, mem::replace(&mut sources, vec![id]).len());
        }
        for window in later.iter() {
            window.sources.lock().extend(&sources);
        }
        sources
    }
}
