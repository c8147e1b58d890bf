//! Counts the processes that a durable process has started, and that would end with it.

use throng_runtime::{Node, ProcessId};

#[derive(Clone, Copy, Default)]
pub(crate) struct Children {
    /// A task ends by itself, so its owner is not idle while it runs.
    pub(crate) tasks: usize,
    /// Other linked processes may run for as long as their parent does.
    pub(crate) others: usize,
}

impl Children {
    /// Of a process with very many links, it counts only the first.
    pub(crate) fn of(node: &Node, parent: ProcessId) -> Children {
        let mut children = Children::default();
        let links = node.process_info(parent).map(|info| info.links.first).unwrap_or_default();
        for linked in links.into_iter().filter_map(|link| node.process_info(link)) {
            if linked.callers.contains(&parent) {
                children.tasks += 1;
            } else if linked.parent == Some(parent) {
                children.others += 1;
            }
        }
        children
    }
}
