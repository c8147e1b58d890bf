//! Lets a restarted process wait for the process that it replaces.
//!
//! A killed supervisor is restarted at once, while its old children are still stopping.

use std::time::Duration;

use tokio::time::timeout;

use crate::{Node, ProcessId};

/// A process can outlive an ancestor that has unlinked it.
const WAIT_MAX: Duration = Duration::from_secs(60);

/// Waits for the end of a process, unless it runs and so do all its ancestors.
///
/// # Cancel safety
///
/// Dropping the future has no effect.
pub async fn wait_if_orphaned(node: &Node, predecessor: Option<ProcessId>) {
    let Some(predecessor) = predecessor else { return };
    let is_supervised = node
        .process_info(predecessor)
        .is_some_and(|info| info.ancestors.iter().all(|ancestor| node.is_alive(ancestor.pid)));
    if !is_supervised {
        drop(timeout(WAIT_MAX, node.wait(predecessor)).await);
    }
}
