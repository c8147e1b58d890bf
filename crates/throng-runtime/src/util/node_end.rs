//! Frees what a simulated node holds outside of its processes, as the end of a program would.

use std::mem;

use super::node_local::node_local;
use crate::{node::Node, sync::Mutex};

#[derive(Default)]
struct SharedNodeEnd(Mutex<NodeEnd>);

#[derive(Default)]
struct NodeEnd {
    hooks: Vec<Box<dyn FnOnce() + Send>>,
    has_ended: bool,
}

/// Calls `hook` at [`end_node`], or at once if that was called. The node keeps it, so it must not refer to
/// the node.
pub fn at_node_end(node: &Node, hook: impl FnOnce() + Send + 'static) {
    let end = node_local::<SharedNodeEnd>(node);
    let mut end = end.0.lock();
    if end.has_ended {
        drop(end);
        hook();
    } else {
        end.hooks.push(Box::new(hook));
    }
}

/// Calls the hooks of [`at_node_end`], which may block. It ends no process.
pub fn end_node(node: &Node) {
    let ended = NodeEnd { hooks: Vec::new(), has_ended: true };
    let before = mem::replace(&mut *node_local::<SharedNodeEnd>(node).0.lock(), ended);
    for hook in before.hooks {
        hook();
    }
}
