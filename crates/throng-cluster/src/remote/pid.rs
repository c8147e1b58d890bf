//! `RemotePid`: one process of any node.

use std::{
    fmt,
    hash::{Hash, Hasher},
    marker::PhantomData,
    sync::Arc,
};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use throng_runtime::{Ctx, Down, Exit, GenServer, Handler, MonitorRef, Pid, ProcessId, ProxyProcess};

use super::{
    Destination, RemoteAddress, RemoteServer, Route,
    destination::NameOrId,
    signal::{GlobalProcessId, Reason, Signal},
    values,
};
use crate::{link::frame::SIGNAL, remote::Remoting};

/// The address of one process that runs `S`, on any node of the cluster.
///
/// It can be sent in messages and replies, and is valid until the process ends. Created by
/// [`Cluster::remote_pid`](crate::Cluster::remote_pid) and [`RemoteVia::resolve`](crate::RemoteVia::resolve).
///
/// ```
/// use serde::{Deserialize, Serialize};
/// # use throng_cluster::{RemoteMessage, RemotePid, RemoteServer};
/// # use throng_runtime::Message;
///
/// /// A player enters a game on another node, which will cast its events to the player.
/// #[derive(Serialize, Deserialize)]
/// #[serde(bound = "")]
/// struct Enter<Player: RemoteServer> {
///     player: RemotePid<Player>,
/// }
///
/// impl<Player: RemoteServer> Message for Enter<Player> {
///     type Reply = ();
/// }
/// impl<Player: RemoteServer> RemoteMessage for Enter<Player> {
///     const NAME: &'static str = "game.enter";
/// }
/// ```
pub struct RemotePid<S> {
    destination: Destination,
    pub(super) process: GlobalProcessId,
    server: PhantomData<fn() -> S>,
}

impl<S: GenServer> RemotePid<S> {
    /// The address of a process of this node.
    pub(crate) fn of_local(remoting: Arc<Remoting>, pid: Pid<S>) -> RemotePid<S> {
        let (node, process) = (remoting.links.node.clone(), remoting.global_id(pid.id()));
        RemotePid::new(remoting, node, process)
    }

    /// The name of its node.
    pub fn node(&self) -> &str {
        &self.destination.node
    }

    /// The process, if it runs on this node.
    pub fn local(&self) -> Option<Pid<S>> {
        self.destination.is_local().then(|| self.destination.remoting.local_pid(self.process)).flatten()
    }

    /// Monitors the process: a [`Down`] message with this reference comes when it ends, or with the reason
    /// [`Exit::NoConnection`] when the connection to its node is lost. The end of a process comes after all
    /// messages that it has sent. After a lost connection, earlier ones can still arrive.
    ///
    /// Tell several monitors apart by this reference: [`Down::pid`] is not the id that the process has on its
    /// node.
    pub fn monitor<T: GenServer + Handler<Down>>(&self, ctx: &Ctx<T>) -> MonitorRef {
        let Destination { remoting, node, .. } = &self.destination;
        match self.local() {
            Some(pid) => ctx.monitor(pid),
            None if self.destination.is_local() => observe_ended(|id| ctx.monitor(id)),
            None => {
                remoting.proxies.with_proxy(remoting, node, self.process, |proxy| ctx.monitor(proxy.id()))
            }
        }
    }

    /// Links the process with this one: when one ends, or the connection is lost, the other gets an exit
    /// signal.
    ///
    /// Returns the id that [`Exited`](throng_runtime::Exited) messages have for it.
    pub fn link<T>(&self, ctx: &Ctx<T>) -> ProcessId {
        let Destination { remoting, node, .. } = &self.destination;
        let link = |id: ProcessId| {
            // An error means that this process ends.
            let _ = ctx.link(id);
            id
        };
        if self.destination.is_local() {
            let linked = self.local().filter(|pid| ctx.link(*pid).is_ok());
            return linked.map_or_else(|| observe_ended(link), Pid::id);
        }
        let (from, to) = (remoting.global_id(ctx.id()), self.process);
        remoting.proxies.with_proxy(remoting, node, to, |proxy| {
            if let Some(outbox) = remoting.links.reachable(node) {
                // The other node does not need to ask for it, and so gets the reason of an end that comes at
                // once.
                remoting.monitoring_nodes.add(&remoting.links.runtime, ctx.id(), node, &outbox);
                remoting.signal(node, to, &Signal::Link { from, to });
            }
            link(proxy.id())
        })
    }

    /// Removes a link on both sides.
    pub fn unlink<T>(&self, ctx: &Ctx<T>) {
        let Destination { remoting, node, .. } = &self.destination;
        if self.destination.is_local() {
            if let Some(pid) = self.local() {
                ctx.unlink(pid);
            }
            return;
        }
        let (from, to) = (remoting.global_id(ctx.id()), self.process);
        remoting.proxies.unlink(node, to, ctx.id());
        remoting.signal(node, to, &Signal::Unlink { from, to });
    }

    /// Sends an exit signal to the process. It is dropped, and counted, when too many bytes wait for the
    /// node.
    pub fn exit(&self, reason: Exit) {
        let Destination { remoting, node, .. } = &self.destination;
        if self.destination.is_local() {
            if let Some(pid) = self.local() {
                remoting.links.runtime.exit(pid, reason.clone());
            }
        } else if let Some(outbox) = remoting.links.reachable(node) {
            let signal = Signal::Exit { to: self.process, reason: Reason::from(&reason) };
            let _ = outbox.send(self.process.stream(), SIGNAL, &signal.encode().into());
        }
    }
}

impl<S> RemotePid<S> {
    pub(crate) fn new(remoting: Arc<Remoting>, node: Arc<str>, process: GlobalProcessId) -> RemotePid<S> {
        let destination = Destination::new(remoting, node, NameOrId::Id(process));
        RemotePid { destination, process, server: PhantomData }
    }
}

/// Lets a process observe one that has ended: it is told at once.
fn observe_ended<R>(observe: impl FnOnce(ProcessId) -> R) -> R {
    let proxy = ProxyProcess::new();
    let observed = observe(proxy.id());
    proxy.end(Exit::NoProcess);
    observed
}

impl<S: RemoteServer> RemoteAddress<S> for RemotePid<S> {
    fn route(&self) -> Route<'_> {
        Route::to_node(&self.destination)
    }
}

/// A process as it is in messages and in the groups of a cluster.
#[derive(Serialize, Deserialize)]
pub(crate) struct EncodedPid<Node> {
    pub(crate) node: Node,
    #[serde(flatten)]
    pub(crate) process: GlobalProcessId,
}

impl<S> Serialize for RemotePid<S> {
    fn serialize<To: Serializer>(&self, to: To) -> Result<To::Ok, To::Error> {
        values::note_remoting(&self.destination.remoting);
        EncodedPid { node: &*self.destination.node, process: self.process }.serialize(to)
    }
}

/// Works only in messages and replies that the cluster decodes.
impl<'de, S> Deserialize<'de> for RemotePid<S> {
    fn deserialize<From: Deserializer<'de>>(from: From) -> Result<Self, From::Error> {
        let EncodedPid::<String> { node, process } = EncodedPid::deserialize(from)?;
        let remoting = values::remoting().ok_or_else(|| {
            From::Error::custom("a `RemotePid` can only be deserialized from a message between cluster nodes")
        })?;
        Ok(RemotePid::new(remoting, node.into(), process))
    }
}

impl<S> Clone for RemotePid<S> {
    fn clone(&self) -> Self {
        RemotePid { destination: self.destination.clone(), process: self.process, server: PhantomData }
    }
}

impl<S> PartialEq for RemotePid<S> {
    fn eq(&self, other: &Self) -> bool {
        (&self.destination.node, self.process) == (&other.destination.node, other.process)
    }
}

impl<S> Eq for RemotePid<S> {}

impl<S> Hash for RemotePid<S> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (&self.destination.node, self.process).hash(state);
    }
}

impl<S> fmt::Display for RemotePid<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.destination, f)
    }
}

impl<S> fmt::Debug for RemotePid<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "RemotePid({})", self.destination)
    }
}
