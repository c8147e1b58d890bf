//! Branches: flows that begin in the middle of another.

use std::{
    fmt,
    marker::PhantomData,
    sync::atomic::{AtomicU64, Ordering},
};

use super::Flow;
use crate::{
    graph::{Downstream, Graph, SectionPlan},
    kind::{Item, SourceKind},
    pipeline::Pipeline,
    step::{Broadcast, Discard, DroppingOutput},
};

/// One receiver of [`Flow::broadcast`]: a flow with its own steps and sink.
#[must_use]
pub struct Branch<T, O> {
    id: u64,
    pub(super) pipeline: Pipeline,
    drops: bool,
    kind: PhantomData<fn(T) -> O>,
}

impl<T: Item, O: SourceKind> Branch<T, O> {
    /// Makes a branch. `build` gets the flow of its items, and adds steps and a sink.
    pub fn new(build: impl FnOnce(Flow<T, O>) -> Pipeline) -> Self {
        static NEXT_ID: AtomicU64 = AtomicU64::new(0);
        let id = NEXT_ID.fetch_add(1, Ordering::Relaxed);
        let flow = Flow::new(move |graph, downstream: Downstream<T>| {
            graph.branches.push((id, Box::new(downstream)))
        });
        Self { id, pipeline: build(flow), drops: false, kind: PhantomData }
    }

    /// Lets this branch miss the items for which its buffer has no space, instead of holding back the others.
    /// They are counted as dropped, and acked.
    pub fn drop_when_full(mut self) -> Self {
        self.drops = true;
        self
    }

    /// Makes a branch for other items, of which this one gets some.
    pub(super) fn select<U: Item>(self, select: fn(U) -> Option<T>) -> Branch<U, O> {
        Branch::new(|flow| {
            let mut flow = flow.filter_map(select);
            flow.settings.merge(&self.pipeline.settings);
            flow.into_pipeline(move |graph| {
                let discard = || Downstream::new(SectionPlan::default(), |_| Discard);
                (self.connect(graph).unwrap_or_else(discard), Box::new(|_| Ok(())))
            })
        })
    }

    /// Adds the branch to a graph, and returns the output to its first buffer.
    pub(crate) fn connect(&self, graph: &mut Graph) -> Option<Downstream<T>> {
        let has_large_items = graph.has_large_items;
        drop((self.pipeline.connect)(graph));
        graph.has_large_items = has_large_items;
        let index = graph.branches.iter().position(|(id, _)| *id == self.id);
        graph.require(index.is_some(), "a branch has to use the flow that it is given");
        let downstream = graph.branches.swap_remove(index?).1.downcast::<Downstream<T>>().ok()?;
        let mut limits = graph.limits_for(&downstream.plan);
        if self.drops && graph.run.settings.capacity.is_none() {
            // It holds as many items as other buffers, so that a burst is not dropped.
            let items = graph.run.settings.batches_per_buffer().saturating_mul(graph.batch_max());
            limits.batches = limits.batches.max(items / limits.batch_max.max(1));
        }
        let buffer = graph.buffer(limits, None);
        let output = downstream.with_input(graph, buffer.clone());
        Some(if self.drops {
            Downstream::new(output.plan, move |_| DroppingOutput(buffer.clone()))
        } else {
            output
        })
    }
}

impl<T: Item + Clone, O: SourceKind> Flow<T, O> {
    /// Sends every item to each branch. The slowest branch holds back all, unless it may
    /// [drop items](Branch::drop_when_full). An item is acked when all branches have finished with it.
    ///
    /// ```
    /// # use throng_flow::{Branch, Flow};
    /// # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let node = throng_runtime::Node::new("example");
    /// let store = Branch::new(|orders| orders.for_each(4, async |order| println!("stored {order}")));
    /// let show = Branch::new(|orders| orders.for_each(1, async |order| println!("shown {order}")));
    /// Flow::from_iter(1..=3).broadcast([store, show.drop_when_full()]).run(&node).await?;
    /// # Ok(()) }
    /// ```
    pub fn broadcast(mut self, branches: impl IntoIterator<Item = Branch<T, O>>) -> Pipeline {
        let branches = Vec::from_iter(branches);
        for branch in branches.iter() {
            self.settings.merge(&branch.pipeline.settings);
        }
        self.into_pipeline(move |graph| {
            graph.sink_label = None;
            graph.require(!branches.is_empty(), "`broadcast` needs at least one branch");
            let outputs: Vec<_> = branches.iter().rev().filter_map(|branch| branch.connect(graph)).collect();
            (broadcast_to(outputs), Box::new(|_| Ok(())))
        })
    }
}

/// Combines outputs to buffers.
fn broadcast_to<T: Item + Clone>(outputs: Vec<Downstream<T>>) -> Downstream<T> {
    let mut plan = SectionPlan::default();
    for output in outputs.iter() {
        plan.add_output(&output.plan);
    }
    Downstream::new(plan, move |index| {
        Broadcast(outputs.iter().rev().map(|output| (output.make)(index)).collect())
    })
}

impl<T, O> fmt::Debug for Branch<T, O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Branch").field("drops", &self.drops).finish_non_exhaustive()
    }
}
