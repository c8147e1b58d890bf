//! Keyed flows with windows.

use std::{
    collections::{BTreeSet, HashSet},
    fmt, mem,
    sync::{Arc, atomic::Ordering::Relaxed},
};

use parking_lot::Mutex;
use throng_runtime::Exit;

use super::{Branch, Flow, Keyed, keyed::Routing};
use crate::{
    batch::SourceId,
    graph::{Downstream, Graph, WindowInput},
    kind::{Finite, Item, Key, SourceKind},
    pipeline::{Pipeline, SourceName},
    step::StepInfo,
    window::{
        Aggregate, Event, MergedSources, SourceTimes, Stamp, Watermarks, Window, WindowFold, WindowResult,
        WindowSpec, nanos_since_epoch,
    },
};

/// A keyed flow whose items are divided into windows. From [`Keyed::window`].
///
/// Items of an [`Acked`](crate::Acked) source are acked after the result of their window has been processed. Delivery
/// is at least once: if an item is requeued after a part of it was folded, that part counts twice.
///
/// ```
/// use std::time::{Duration, UNIX_EPOCH};
/// # use throng_flow::{Flow, Window};
///
/// # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let node = throng_runtime::Node::new("example");
/// let minute = Window::tumbling(Duration::from_secs(60), |(_, at)| UNIX_EPOCH + Duration::from_secs(*at));
/// let views = Flow::from_iter([("/", 5), ("/", 50), ("/", 70)])
///     .key_by(|(page, _)| *page)
///     .window(minute)
///     .fold(|_| 0, |count, _| *count += 1)
///     .map(|result| result.value)
///     .collect();
/// assert_eq!(views.run(&node).await?, [2, 1]);
/// # Ok(()) }
/// ```
#[must_use = "a flow does nothing without a sink, such as `for_each` or `collect`"]
pub struct Windowed<K, T, O = Finite> {
    pub(super) keyed: Keyed<K, T, O>,
    pub(super) window: Window<T>,
    pub(super) info: StepInfo,
    pub(super) late: Option<Branch<T, O>>,
}

/// One or two flows of events that are folded together.
pub(super) struct WindowedInputs<K, T, O> {
    pub(super) inputs: Vec<Flow<(K, Event<T>), O>>,
    pub(super) routing: Routing,
    pub(super) spec: WindowSpec,
    pub(super) late: Option<Branch<T, O>>,
}

impl<K: Key, T: Item, O: SourceKind> Windowed<K, T, O> {
    pub(super) fn new(keyed: Keyed<K, T, O>, window: Window<T>, info: StepInfo) -> Self {
        Self { keyed, window, info, late: None }
    }

    /// Sends late items to a branch: `build` gets their flow, and adds steps and a sink. Without it they are counted,
    /// reported and acked.
    pub fn late_output(mut self, build: impl FnOnce(Flow<T, O>) -> Pipeline) -> Self {
        self.late = Some(Branch::new(build));
        self
    }

    /// Adds each item to the state of its key and window, and emits that when the window is complete. Windows without
    /// items are not emitted.
    #[track_caller]
    pub fn fold<S: Item + Clone>(
        self,
        init: impl Fn(&K) -> S + Send + Sync + 'static,
        add: impl Fn(&mut S, T) + Send + Sync + 'static,
    ) -> Flow<WindowResult<K, S>, O> {
        let aggregate =
            Aggregate { init: Box::new(init), add: Box::new(add), copy: Some(S::clone), carry_over: None };
        self.into_inputs().fold(StepInfo::new("fold"), aggregate)
    }

    /// Emits the items of each key and window as a list: in their order of arrival, for sessions by event time.
    #[track_caller]
    pub fn group(self) -> Flow<WindowResult<K, Vec<T>>, O>
    where
        T: Clone,
    {
        self.fold(|_| Vec::new(), Vec::push)
    }

    /// Keeps the first item for each value of `id_of` within a key and window. They are emitted when it is complete.
    /// After a partial result it begins anew, so that a retried item is not taken for a duplicate.
    #[track_caller]
    pub fn distinct_by<I: Key>(self, id_of: impl Fn(&T) -> I + Send + Sync + 'static) -> Flow<T, O> {
        let add = move |(seen, items): &mut (HashSet<I>, Vec<T>), item| {
            if seen.insert(id_of(&item)) {
                items.push(item);
            }
        };
        let aggregate = Aggregate {
            init: Box::new(|_| (HashSet::new(), Vec::new())),
            add: Box::new(add),
            copy: None,
            carry_over: None,
        };
        self.into_inputs().fold(StepInfo::new("distinct_by"), aggregate).flat_map(|result| result.value.1)
    }

    fn into_inputs(mut self) -> WindowedInputs<K, T, O> {
        let (routing, spec, late) = (self.keyed.routing, self.window.spec, self.late.take());
        WindowedInputs { inputs: vec![self.into_events(|item| item)], routing, spec, late }
    }

    /// Reads the event time of each item, and converts the item.
    pub(super) fn into_events<U: Item>(self, convert: fn(T) -> U) -> Flow<(K, Event<U>), O> {
        let time_of = self.window.time_of;
        self.keyed.flow.apply(self.info, move |(key, item)| {
            let time = nanos_since_epoch(time_of(&item));
            let time =
                time.ok_or_else(|| Exit::other("the event time is not between the years 1678 and 2261"))?;
            Ok(Some((key, Event::new(convert(item), time))))
        })
    }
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
            self.spec.problem().into_iter().for_each(|problem| graph.require(false, problem));
            let watermarks = Arc::new(Mutex::new(Watermarks::default()));
            let folding = self.prepend_fold(graph, downstream, &info, aggregate.clone(), watermarks.clone());
            let routed = self.routing.partition(graph, folding);
            graph.run.window_stages.fetch_add(routed.plan.outputs.len(), Relaxed);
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
    ) -> Downstream<(K, Event<T>)> {
        let Downstream { make, mut plan } = downstream.open(graph);
        let late = self.late.as_ref().and_then(|late| late.connect(graph));
        late.iter().for_each(|late| plan.add_output(&late.plan));
        let (info, spec, hasher) = (plan.add_step(info), self.spec, graph.hasher());
        Downstream::new(plan, move |index| {
            let (settings, late) =
                ((spec, aggregate.clone(), hasher.clone()), late.as_ref().map(|late| (late.make)(index)));
            WindowFold::new(info.clone(), settings, (&mut watermarks.lock(), index), late, make(index))
        })
    }

    /// Adds one input with its [`Stamp`] to the graph. Returns the sources that the watermark has to wait for.
    fn connect_input(
        &self,
        graph: &mut Graph,
        input: &Flow<(K, Event<T>), O>,
        Downstream { make, mut plan }: Downstream<(K, Event<T>)>,
    ) -> Vec<SourceId> {
        let (spec, window, times) =
            (self.spec, Arc::new(WindowInput::default()), Arc::new(Mutex::new(SourceTimes::default())));
        // Later windows hear of the sources as this one does.
        let later = mem::replace(&mut plan.windows, vec![window.clone()]);
        let stamp_times = times.clone();
        input.connect_to(
            graph,
            Downstream::new(plan, move |index| Stamp { spec, times: stamp_times.clone(), next: make(index) }),
        );
        let mut sources = mem::take(&mut *window.sources.lock());
        if !self.routing.keeps_order || window.is_reordered.load(Relaxed) {
            let id = graph.run.add_source(SourceName::Items("window".into()));
            let count = mem::replace(&mut sources, vec![id]).len();
            times.lock().merged =
                Some(MergedSources { id, count, silent: BTreeSet::new(), is_frozen: O::IS_FINITE });
        }
        later.iter().for_each(|window| window.sources.lock().extend(&sources));
        sources
    }
}

impl<K, T, O> fmt::Debug for Windowed<K, T, O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Windowed").field(&self.keyed).field(&self.window).finish()
    }
}
