//! The distributed processes of a cluster, as tools show them.
//!
//! This crate knows no cluster: `throng-cluster` describes them.

use std::{collections::BTreeMap, fmt, sync::Arc, time::SystemTime};

use crate::{node::Node, sync::RwLock};

/// Where the distributed processes of one name run, as this node knows it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Distribution {
    /// The name that they were given, such as `rooms`.
    pub name: String,
    /// The number of processes on each node, sorted by node.
    pub nodes: Vec<NodeProcesses>,
    /// The first of the processes that are leaving their node.
    pub moving: Vec<MovingProcess>,
    /// The number of all of these.
    pub moving_count: usize,
    /// The number of permanent processes whose node is down, and which do not run again yet.
    pub relocating_count: usize,
    /// The latest duplicates that have ended, the last one first.
    pub merged: Vec<MergedDuplicate>,
    /// The number of all duplicates that have ended since this node started.
    pub merged_count: u64,
}

/// The number of distributed processes on a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeProcesses {
    /// The name of the node.
    pub node: String,
    /// The number of its processes.
    pub processes: usize,
}

/// A distributed process that hands its state to another node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MovingProcess {
    /// Its key.
    pub key: String,
    /// The node that it leaves.
    pub from: String,
}

/// A duplicate that has ended in favour of another process with its key, merged or not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MergedDuplicate {
    /// Its key.
    pub key: String,
    /// Its node.
    pub from: String,
    /// The node of the process that remains.
    pub into: String,
    /// When this node learned of it.
    pub at: SystemTime,
}

/// Describes one distribution, as long as it runs.
type Describe = Arc<dyn Fn() -> Option<Distribution> + Send + Sync>;

/// The distributions of a node, by name.
#[derive(Default)]
pub(crate) struct Distributions(RwLock<BTreeMap<String, Describe>>);

impl fmt::Debug for Distributions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Distributions").finish_non_exhaustive()
    }
}

impl Node {
    /// The distributed processes that this node knows, sorted by name, for tools that show it.
    pub fn distributions(&self) -> Vec<Distribution> {
        // Called without the lock.
        let all: Vec<Describe> = self.distribution_list().0.read().values().cloned().collect();
        all.iter().filter_map(|describe| describe()).collect()
    }

    /// Adds to what [`Node::distributions`] returns, or replaces the one of this name. A cluster calls it.
    pub fn list_distribution_with(
        &self,
        name: &str,
        describe: impl Fn() -> Option<Distribution> + Send + Sync + 'static,
    ) {
        self.distribution_list().0.write().insert(name.to_owned(), Arc::new(describe));
    }
}
