//! Process statistics of a node, for tools.
//!
//! They include the busiest processes, a search, the process tree, [`stacks`], and the other nodes of its
//! cluster.
//!
//! An [`Observer`] measures on request only. Requests that arrive during a measurement share its result.
//!
//! ```
//! use throng_observer::{Observer, SortBy, display_name};
//! use throng_runtime::Node;
//!
//! # #[tokio::main(flavor = "current_thread")] async fn main() {
//! let node = Node::new("shop");
//! let observer = Observer::new(&node);
//! for process in observer.snapshot().await.by(SortBy::Busy) {
//!     println!("{} uses {} % of a core", display_name(&process.info), process.busy_percent);
//! }
//! # }
//! ```
#![forbid(unsafe_code)]

pub mod cluster;
mod describe;
pub mod format;
mod renamed;
mod sanitize;
mod search;
mod snapshot;
pub mod stacks;
mod tree;

use std::{fmt, sync::Arc, time::Duration};

use throng_runtime::{Node, ProcessInfo};
use tokio::sync::Mutex;

#[allow(deprecated, reason = "programs written against 0.1.0 use these names")]
pub use self::renamed::{Seen, called, did, nobody, short, status};
pub use self::{
    describe::{display_name, empty_text, event_text, short_type, status_text, type_suffix, visible_name},
    sanitize::{is_blank, is_hidden, is_right_to_left, isolate_bidi, printable, printable_lines, truncate},
    snapshot::{ProcessLoad, Snapshot, SortBy},
    tree::{Branch, PROCESSES_MAX, Tree},
};

/// Processes in each list of a [`Snapshot`].
const TOP_MAX: usize = 50;
/// A process with at least this [`busy_percent`](ProcessLoad::busy_percent) uses a whole core.
pub const HOG_PERCENT: u32 = 80;
/// How long the node is measured for a [`Snapshot`]. The first one takes a quarter of that.
pub const WINDOW: Duration = Duration::from_secs(1);
const FIRST_WINDOW: Duration = Duration::from_millis(250);
/// Age at which a snapshot is replaced.
const SNAPSHOT_AGE_MAX: Duration = Duration::from_millis(900);
/// Processes that a scan of the process table reads before it yields.
const YIELD_EVERY: usize = 1_024;

/// Measures one node; the [crate's front page](crate) has an example.
pub struct Observer {
    node: Node,
    latest: Mutex<Option<Arc<Snapshot>>>,
    /// Allows one scan of the whole process table at a time.
    scan: Mutex<()>,
    /// The previous look at the heap.
    heap_look: parking_lot::Mutex<Option<Arc<stacks::HeapLook>>>,
}

impl Observer {
    /// An observer of this node. It measures nothing until it is asked.
    pub fn new(node: &Node) -> Observer {
        Observer {
            node: node.clone(),
            latest: Mutex::new(None),
            scan: Mutex::new(()),
            heap_look: parking_lot::Mutex::new(None),
        }
    }

    /// The processes with the highest load and the longest queues, measured within the last second.
    ///
    /// # Cancel safety
    ///
    /// If this future is dropped during a measurement, the next waiting caller starts a new one.
    pub async fn snapshot(&self) -> Arc<Snapshot> {
        let mut latest = self.latest.lock().await;
        if let Some(snapshot) = latest.as_ref().filter(|snapshot| snapshot.taken.elapsed() < SNAPSHOT_AGE_MAX)
        {
            return snapshot.clone();
        }
        let window = if latest.is_none() { FIRST_WINDOW } else { WINDOW };
        let top = self.node.top(TOP_MAX, window).await;
        latest.insert(Arc::new(Snapshot::new(&self.node, &top))).clone()
    }

    /// The first `max` processes whose name, label, type or id contains this text.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future ends the search.
    pub async fn search(&self, text: &str, max: usize) -> Vec<ProcessInfo> {
        let _scan = self.scan.lock().await;
        search::search(&self.node, text, max).await
    }

    /// The processes as a tree, each below the one that started it.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future ends the scan.
    pub async fn tree(&self) -> Tree {
        let _scan = self.scan.lock().await;
        tree::read(&self.node).await
    }
}

impl fmt::Debug for Observer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Observer").field("node", &self.node).finish_non_exhaustive()
    }
}
