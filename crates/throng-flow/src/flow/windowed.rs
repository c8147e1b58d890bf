//! Keyed flows with windows.

use std::{collections::HashSet, fmt, mem, sync::Arc};

use throng_runtime::Exit;

use super::{Branch, Flow, Keyed, window_inputs::WindowedInputs};
use crate::{
    graph::Downstream,
    kind::{Finite, IsFinite, Item, Key, SourceKind},
    pipeline::Pipeline,
    step::StepInfo,
    window::{
        Aggregate, Panes, Timestamped, Watermarks, Window, WindowFold, WindowResult, nanos_since_epoch,
    },
};

/// A keyed flow whose items are divided into windows. From [`Keyed::window`].
///
/// Items of an [`Acked`](crate::Acked) source are acked after the result of their window has been processed.
/// Delivery is at least once: if an item is requeued after a part of it was folded, that part counts twice.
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

impl<K: Key, T: Item, O: SourceKind> Windowed<K, T, O> {
    pub(super) fn new(keyed: Keyed<K, T, O>, window: Window<T>, info: StepInfo) -> Self {
        Self { keyed, window, info, late: None }
    }

    /// Sends late items to a branch: `build` gets their flow, and adds steps and a sink. Without it, an
    /// infinite flow counts, reports and acks them.
    ///
    /// With it, a finite flow emits each window when the watermark has passed it, and so keeps few in memory.
    /// Without it, a finite flow has no late items.
    pub fn late_output(mut self, build: impl FnOnce(Flow<T, O>) -> Pipeline) -> Self {
        self.late = Some(Branch::new(build));
        self
    }

    /// Adds each item to the state of its key and window, and emits that when the window is complete. Windows
    /// without items are not emitted.
    #[track_caller]
    pub fn fold<S: Item + Clone>(
        self,
        init: impl Fn(&K) -> S + Send + Sync + 'static,
        add: impl Fn(&mut S, T) + Send + Sync + 'static,
    ) -> Flow<WindowResult<K, S>, O> {
        let aggregate = Aggregate { copy: Some(S::clone), ..Aggregate::new(init, add) };
        self.fold_as(StepInfo::new("fold"), aggregate)
    }

    /// As [`fold`](Windowed::fold), but each stage folds the items that it has, and `merge` combines the
    /// states of the stages in any order. No item changes its stage, which is faster if there are few keys
    /// and windows.
    ///
    /// The results are emitted at the end of the flow. The window has to be tumbling, sliding or of a
    /// calendar, without `emit_every` and `late_output`.
    #[track_caller]
    pub fn fold_and_merge<S: Item>(
        self,
        init: impl Fn(&K) -> S + Send + Sync + 'static,
        add: impl Fn(&mut S, T) + Send + Sync + 'static,
        merge: impl Fn(S, S) -> S + Send + Sync + 'static,
    ) -> Flow<WindowResult<K, S>, O>
    where
        O: IsFinite,
    {
        let info = StepInfo::new("fold");
        let spec = self.window.spec.clone();
        let aggregate = Arc::new(Aggregate { copy_item: self.window.copy_item, ..Aggregate::new(init, add) });
        let is_valid = spec.is_fixed_without_early_results() && self.late.is_none();
        let of_stages =
            self.into_events(|item| item).wrap(move |graph, downstream: Downstream<WindowResult<K, S>>| {
                if let Some(problem) = spec.problem() {
                    graph.require(false, problem);
                }
                graph.require(
                    is_valid,
                    "`fold_and_merge` does not support session windows, count windows, `emit_every` or \
                     `late_output`; use `fold`",
                );
                let (spec, aggregate, hasher) = (spec.clone(), aggregate.clone(), graph.hasher());
                downstream.prepend(graph, &info, move |info, next| {
                    // No item is stamped, so the watermark stays where it begins.
                    let panes = Panes::new(spec.clone(), aggregate.clone(), hasher.clone(), true);
                    WindowFold::new(info, (panes, true), (&mut Watermarks::default(), 0), None, next)
                })
            });
        let grouped = of_stages.key_by(|result| (result.key.clone(), result.start)).unordered().group();
        grouped.apply(StepInfo::new("merge"), move |(_, results)| {
            Ok(results
                .into_iter()
                .reduce(|first, other| WindowResult { value: merge(first.value, other.value), ..other }))
        })
    }

    /// Emits the items of each key and window as a list: in their order of arrival, for sessions by event
    /// time.
    #[track_caller]
    pub fn group(self) -> Flow<WindowResult<K, Vec<T>>, O>
    where
        T: Clone,
    {
        let merge = |items: &mut Vec<T>, earlier: &mut Vec<T>| {
            earlier.append(items);
            mem::swap(items, earlier);
            true
        };
        let aggregate = Aggregate {
            copy: Some(Vec::clone),
            merge: Some(merge),
            ..Aggregate::new(|_| Vec::new(), Vec::push)
        };
        self.fold_as(StepInfo::new("fold"), aggregate)
    }

    /// Keeps the first item for each value of `id_of` within a key and window. They are emitted when it is
    /// complete. After a partial result it begins anew, so that a retried item is not taken for a duplicate.
    #[track_caller]
    pub fn distinct_by<I: Key>(self, id_of: impl Fn(&T) -> I + Send + Sync + 'static) -> Flow<T, O> {
        let add = move |(seen, items): &mut (HashSet<I>, Vec<T>), item| {
            if seen.insert(id_of(&item)) {
                items.push(item);
            }
        };
        let aggregate = Aggregate::new(|_| (HashSet::new(), Vec::new()), add);
        self.fold_as(StepInfo::new("distinct_by"), aggregate).flat_map(|result| result.value.1)
    }

    fn fold_as<S: Item>(
        mut self,
        info: StepInfo,
        aggregate: Aggregate<K, T, S>,
    ) -> Flow<WindowResult<K, S>, O> {
        let routing = self.keyed.routing;
        let spec = self.window.spec.clone();
        let late = self.late.take();
        let aggregate = Aggregate { copy_item: self.window.copy_item, ..aggregate };
        let inputs = vec![self.into_events(|item| item)];
        WindowedInputs { inputs, routing, spec, sets_late_aside: late.is_some(), late }.fold(info, aggregate)
    }

    /// Reads the event time of each item, and converts the item.
    pub(super) fn into_events<U: Item>(self, convert: fn(T) -> U) -> Flow<(K, Timestamped<U>), O> {
        let time_of = self.window.time_of;
        self.keyed.flow.apply(self.info, move |(key, item)| {
            let time = nanos_since_epoch(time_of(&item));
            let time =
                time.ok_or_else(|| Exit::other("the event time is not between the years 1678 and 2261"))?;
            Ok(Some((key, Timestamped::new(convert(item), time))))
        })
    }
}

impl<K, T, O> fmt::Debug for Windowed<K, T, O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Windowed").field(&self.keyed).field(&self.window).finish()
    }
}
