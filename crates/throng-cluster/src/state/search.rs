//! Decides when a node has ended its first search for other nodes (pure).

use std::time::Duration;

/// How long a node that has met others waits for the remaining seeds. The others may be new, too.
const LATE_SEED_TIME: Duration = Duration::from_secs(1);

/// How far the search is.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Search {
    /// A node is up, and has said which other nodes it knows.
    pub(crate) has_met_node: bool,
    /// The first attempt to link with one of those other nodes is not over.
    pub(crate) is_linking: bool,
    /// The first attempt to resolve or to dial a seed is not over.
    pub(crate) has_untried_seed: bool,
    /// Each seed is this node or one that is up, and so is each node that those know.
    pub(crate) is_complete: bool,
}

impl Search {
    pub(crate) fn is_over(self, elapsed: Duration, join_timeout: Duration) -> bool {
        if self.is_complete {
            true
        } else if self.has_met_node {
            elapsed >= join_timeout || (elapsed >= LATE_SEED_TIME && !self.is_linking)
        } else {
            elapsed >= join_timeout && !self.has_untried_seed
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_ends_sooner_the_more_nodes_have_answered() {
        let seconds = |search: Search| {
            (0..60).find(|seconds| search.is_over(Duration::from_secs(*seconds), Duration::from_secs(5)))
        };
        let alone = Search::default();
        let met = Search { has_met_node: true, ..alone };
        assert_eq!(seconds(Search { is_complete: true, ..alone }), Some(0));
        assert_eq!(seconds(Search { has_untried_seed: true, ..met }), Some(1));
        assert_eq!(seconds(Search { is_linking: true, ..met }), Some(5));
        assert_eq!(seconds(alone), Some(5));
        assert_eq!(seconds(Search { has_untried_seed: true, ..alone }), None);
    }
}
