//! The process tree: each process below the one that started it.
//!
//! Its size is limited, so that it stays readable.

use std::collections::HashMap;

use throng_runtime::{Node, ProcessId, ProcessInfo};
use tokio::task::yield_now;

use super::YIELD_EVERY;

/// Processes read for a [`Tree`].
pub const PROCESSES_MAX: usize = 5_000;
/// Children listed for each process.
const CHILDREN_MAX: usize = 50;
/// Depth of the tree. Each level takes stack space, here and where the tree is formatted.
const DEPTH_MAX: usize = 32;

/// The processes of a node as a tree, each below the one that started it.
#[derive(Debug)]
#[non_exhaustive]
pub struct Tree {
    /// Processes without a living parent; those with children come first.
    pub roots: Vec<Branch>,
    /// Number of roots left out.
    pub others: usize,
    /// Whether the node has more than [`PROCESSES_MAX`] processes.
    pub is_cut: bool,
}

/// A process with its children.
#[derive(Debug)]
#[non_exhaustive]
pub struct Branch {
    /// The process.
    pub info: ProcessInfo,
    /// The processes that it started, the oldest first.
    pub children: Vec<Branch>,
    /// Number of children left out.
    pub others: usize,
}

type ByParent = HashMap<Option<ProcessId>, Vec<ProcessInfo>>;

pub(super) async fn read(node: &Node) -> Tree {
    let mut all = HashMap::new();
    let mut processes = node.processes();
    for (number, id) in processes.by_ref().take(PROCESSES_MAX).enumerate() {
        all.extend(node.process_info(id).map(|info| (id, info)));
        if number % YIELD_EVERY == YIELD_EVERY - 1 {
            yield_now().await;
        }
    }
    let is_cut = processes.next().is_some();
    let mut by_parent = ByParent::new();
    let parent = |info: &ProcessInfo| info.parent.filter(|parent| all.contains_key(parent));
    let parents: Vec<_> = all.values().map(parent).collect();
    for (parent, info) in parents.into_iter().zip(all.into_values()) {
        by_parent.entry(parent).or_default().push(info);
    }
    let mut roots = by_parent.remove(&None).unwrap_or_default();
    roots.sort_unstable_by_key(|info| (!by_parent.contains_key(&Some(info.id)), info.id));
    let (roots, others) = branches(roots, &mut by_parent, 1);
    Tree { roots, others, is_cut }
}

/// The branches of the first siblings, and the number of siblings left out.
fn branches(mut siblings: Vec<ProcessInfo>, by_parent: &mut ByParent, depth: usize) -> (Vec<Branch>, usize) {
    let max = if depth > DEPTH_MAX { 0 } else { CHILDREN_MAX };
    let others = siblings.len().saturating_sub(max);
    siblings.truncate(max);
    let listed = siblings.into_iter().map(|info| {
        let mut children = by_parent.remove(&Some(info.id)).unwrap_or_default();
        children.sort_unstable_by_key(|info| info.id);
        let (children, others) = branches(children, by_parent, depth + 1);
        Branch { info, children, others }
    });
    (listed.collect(), others)
}

#[cfg(test)]
mod tests {
    use std::pin::Pin;

    use throng_runtime::{Ctx, Supervisor};

    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn parents_come_before_processes_without_children() {
        let node = Node::new("crowd");
        let alone: Vec<_> =
            (0..200).map(|_| node.spawn(async |_| std::future::pending::<()>().await)).collect();
        let inner = Supervisor::one_for_one("inner");
        node.start(Supervisor::one_for_one("outer").child(inner)).await.unwrap();
        let Tree { roots, others, is_cut } = read(&node).await;
        let [inner] = &*roots[0].children else { panic!("{roots:?}") };
        assert_eq!(
            (roots[0].info.label.as_deref(), inner.info.label.as_deref()),
            (Some("outer"), Some("inner"))
        );
        assert_eq!((roots.len(), roots.len() + others, is_cut), (CHILDREN_MAX, alone.len() + 1, false));
    }

    /// A process that starts the next one and waits.
    fn chain(ctx: Ctx, left: usize) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        Box::pin(async move {
            if left > 0 {
                ctx.spawn_link(move |ctx| chain(ctx, left - 1));
            }
            std::future::pending().await
        })
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_deep_tree_is_cut_before_it_overflows_the_stack() {
        const LENGTH: usize = 4_000;
        let node = Node::new("line");
        node.spawn(|ctx| chain(ctx, LENGTH - 1));
        while node.processes().count() < LENGTH {
            yield_now().await;
        }
        let mut branch = &read(&node).await.roots[0];
        let mut depth = 1;
        while let Some(child) = branch.children.first() {
            (branch, depth) = (child, depth + 1);
        }
        assert_eq!((depth, branch.others), (DEPTH_MAX, 1));
    }
}
