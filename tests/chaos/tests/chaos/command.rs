//! What the driver asks of a cluster, be it one of programs or a simulated one.

use std::time::Duration;

use throng_chaos::{Event, Request, RunId};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};

use crate::schedule::{NodeId, Seeds};

/// A command for a run that has ended has no effect.
#[derive(Debug)]
pub(crate) enum Command {
    /// Runs are started in the order of their numbers.
    Start(NodeId, Seeds),
    Ask(Request),
    Stop,
    Kill,
    Pause,
    Resume,
    /// Sets the delay of the node's links.
    Delay(Duration),
}

pub(crate) type Commands = UnboundedReceiver<(RunId, Command)>;
pub(crate) type Events = UnboundedSender<(RunId, Event)>;
