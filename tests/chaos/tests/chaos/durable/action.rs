//! What the test does to a cluster, be it one of programs or a simulated one.

use std::{collections::BTreeMap, path::PathBuf, time::Duration};

use throng_chaos::{
    RunId,
    durable::{JournalEvent, JournalRequest, jobs::JobSettings},
};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};

use crate::schedule::NodeId;

/// The directions, from one node to another, that are slow or cut. That from a node to itself stands for its
/// link to the database.
pub(super) type Links = BTreeMap<(NodeId, NodeId), Duration>;

pub(super) type Actions = UnboundedReceiver<(NodeId, Action)>;
pub(super) type Reports = UnboundedSender<(RunId, JournalEvent)>;

/// An action that needs a running node has no effect on a node that has ended.
#[derive(Debug)]
pub(super) enum Action {
    /// Sets the program of all later starts.
    Install(PathBuf),
    /// Sets the jobs of the node's later starts.
    Deploy(JobSettings),
    Start(RunId),
    Ask(JournalRequest),
    Stop,
    Kill,
    Pause,
    Resume,
    /// Removes the folder of a node that has ended.
    Wipe,
    /// Replaces the state of all links of the cluster.
    SetLinks(Links),
    KillDatabase,
    StartDatabase,
    Simulated(MachineAction),
}

/// What only a simulated machine can do.
#[derive(Clone, Copy, Debug)]
pub(super) enum MachineAction {
    /// The node crashes at this change of its disk, counted from now.
    LosePowerAt(u64),
    SetDiskFull(bool),
    /// Adds this time to each sync.
    SetSyncDelay(Duration),
    SetClockAhead(Duration),
    SetClockBehind(Duration),
    /// A pause in which the monotonic clock stands still. [`Action::Resume`] ends it.
    Suspend,
    FlipBits(u64),
    CopyDisk,
    /// Puts the last copy back, while the node does not run.
    RevertDisk,
}
