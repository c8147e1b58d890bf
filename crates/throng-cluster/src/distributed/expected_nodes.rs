//! `ExpectedNodes`: the nodes that are no members, and that a drain waits for (pure).

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use tokio::time::Instant;

/// How long a node that has failed, or a seed that has not answered, is expected.
const RETURN_TIME: Duration = Duration::from_secs(30);
/// How long a node that has come up may take to start its part of the namespace.
const STARTUP_TIME: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
pub(super) struct ExpectedNodes {
    /// Until when each node is expected.
    nodes: BTreeMap<Arc<str>, Instant>,
    /// The same for the seeds, while this node has met no other.
    seeds: Option<Instant>,
}

impl ExpectedNodes {
    pub(super) fn search_began(&mut self, now: Instant) {
        self.seeds = Some(now + RETURN_TIME);
    }

    pub(super) fn up(&mut self, node: Arc<str>, now: Instant) {
        self.seeds = None;
        self.nodes.insert(node, now + STARTUP_TIME);
    }

    /// A node is down without having left. It may be paused, cut off, or restarting.
    pub(super) fn failed(&mut self, node: Arc<str>, now: Instant) {
        self.nodes.insert(node, now + RETURN_TIME);
    }

    /// A node has left, or its registry has.
    pub(super) fn left(&mut self, node: &str) {
        self.nodes.remove(node);
    }

    pub(super) fn remove_expired(&mut self, now: Instant) {
        self.nodes.retain(|_, until| now < *until);
    }

    /// Whether a node is expected that has not said yet whether it takes processes.
    pub(super) fn any(&self, now: Instant, is_member: impl Fn(&str) -> bool) -> bool {
        self.seeds.is_some_and(|until| now < until)
            || self.nodes.iter().any(|(node, until)| now < *until && !is_member(node))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_is_expected_without_a_gap_from_its_failure_until_it_is_a_member_again() {
        let (mut expected, began) = (ExpectedNodes::default(), Instant::now());
        let at = |seconds| began + Duration::from_secs(seconds);
        expected.failed("b".into(), at(0));
        assert_eq!([29, 30].map(|seconds| expected.any(at(seconds), |_| false)), [true, false]);
        expected.up("b".into(), at(29));
        assert_eq!([false, true].map(|is_member| expected.any(at(35), |_| is_member)), [true, false]);
        expected.left("b");
        assert!(!expected.any(at(35), |_| false));
    }
}
