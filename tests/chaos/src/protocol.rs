//! Requests of the test and events of a node. A program reads and writes them as lines of JSON.

use std::{collections::BTreeSet, fmt, time::Duration};

use serde::{Deserialize, Serialize};

/// Numbers the starts of nodes. A node that is restarted keeps its name and begins another run.
pub type RunId = usize;

/// Numbers the writes.
pub type WriteId = usize;

/// One of the two `Distributed` of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Namespace {
    /// With `.merging()`.
    Merging,
    /// Without it.
    Plain,
}

/// The key of a notebook, which also determines its size and the time of its `init`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Key {
    /// Where the notebook runs.
    pub namespace: Namespace,
    /// Its number there.
    pub number: u32,
    /// The size of its state without the writes.
    pub padding_bytes: usize,
}

impl Key {
    pub(crate) fn init_time(self) -> Duration {
        Duration::from_millis([0, 20, 200][self.number as usize % 3])
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} {} ({} bytes)", self.namespace, self.number, self.padding_bytes)
    }
}

/// Identifies a process without the help of the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ProcessName {
    /// The run of its node.
    pub run: RunId,
    /// Its number in that run.
    pub number: u32,
}

/// What the test asks of a node.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum Request {
    /// Adds a write to a notebook. The answer is [`Event::Written`].
    Write(Key, WriteId),
    /// The answer is [`Event::Read`].
    Read(Key),
    /// The answer is [`Event::Status`].
    Status,
}

/// What a node tells the test.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Event {
    /// The `init` of a process has begun.
    Started(ProcessName, Key),
    /// A process has merged a state with these writes.
    Merged(ProcessName, BTreeSet<WriteId>),
    /// A process has ended.
    Ended(ProcessName),
    /// The process that has acknowledged a write, or the error of the call.
    Written(WriteId, Result<ProcessName, String>),
    /// The process of a key with its writes, or the error of the call.
    Read(Key, Result<(ProcessName, BTreeSet<WriteId>), String>),
    /// The node's view of the cluster.
    Status {
        /// The other nodes that are up.
        nodes: BTreeSet<String>,
        /// The number of keys that have a process, in both namespaces.
        keys: usize,
    },
    /// The node has ended, with the cause if that was no orderly stop. Its last event, which the test adds.
    Exited(Result<(), String>),
}
