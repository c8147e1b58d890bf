//! The settings of `key_by`.

use crate::{
    graph::{Downstream, Graph},
    kind::{Item, Key},
};

/// How items get to the stages of their keys.
#[derive(Clone, Copy)]
pub(super) struct Routing {
    pub(super) stages: Option<usize>,
    pub(super) keeps_order: bool,
}

impl Routing {
    pub(super) fn partition<K: Key, T: Item>(
        self,
        graph: &mut Graph,
        mut downstream: Downstream<(K, T)>,
    ) -> Downstream<(K, T)> {
        downstream.plan.stages = downstream.plan.stages.or(self.stages);
        // The items before the keyed buffers are small, whatever the steps after them make.
        graph.has_large_items = false;
        downstream.partitioned(graph, self.keeps_order)
    }

    pub(super) fn merge(self, other: Self) -> Self {
        Self { stages: self.stages.or(other.stages), keeps_order: self.keeps_order && other.keeps_order }
    }
}
