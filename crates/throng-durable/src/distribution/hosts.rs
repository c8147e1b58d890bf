//! What distributed durable processes need of a cluster.
//!
//! This crate defines `Hosts` and `throng-cluster` implements it, so a program on one node compiles no TLS.

use std::{collections::BTreeSet, pin::Pin, sync::Arc, time::Instant};

/// A future of a [`HostPort`].
pub type HostFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// The response to a request. Dropping it only stops waiting.
pub type HostResponse = HostFuture<'static, Result<Vec<u8>, LinkError>>;

/// Sends the response to one request. If it is dropped, the sender gets [`LinkError::Lost`].
pub type HostResponder = Box<dyn FnOnce(&[u8]) + Send>;

/// Takes a request, with the name of its node. It must not block.
pub type HostListener = Box<dyn Fn(&str, &[u8], HostResponder) + Send + Sync>;

/// The nodes on which a [`Durable`](crate::Durable) is [distributed](crate::Durable::distributed).
///
/// `throng::cluster::Cluster` implements it.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be used as a cluster for durable processes",
    note = "pass a `Cluster`; if you depend on throng-cluster directly, enable its `durable` feature"
)]
pub trait Hosts {
    /// Opens this node's port for the `Durable` of a name, which has at most 128 bytes.
    fn port(&self, name: &str) -> Box<dyn HostPort>;
}

/// Connects a `Durable` with the `Durable`s of the same name on the other nodes.
///
/// A request arrives at most once. Nothing is repeated, and nothing times out.
pub trait HostPort: Send + Sync + 'static {
    /// The name of this node.
    fn node(&self) -> &str;

    /// The other nodes that are up.
    fn nodes(&self) -> Vec<HostNode>;

    /// The [`nodes`](HostPort::nodes) with their heartbeats. A running host calls it ten times a second, and
    /// skips its work if it gets the same allocation again.
    #[doc(hidden)]
    fn peers(&self) -> Arc<[HostPeer]> {
        self.nodes().into_iter().map(|node| HostPeer { node, heartbeat: None }).collect()
    }

    /// Resolves at the first change of [`nodes`](HostPort::nodes) after this call. It may miss a change of a
    /// link.
    fn next_change(&self) -> HostFuture<'_, ()>;

    /// Whether this node has ended its search for the others, and enough of them are up.
    fn is_formed(&self) -> bool;

    /// The size of the largest request or response.
    fn message_bytes_max(&self) -> usize;

    /// Sends a request now. Requests of one stream arrive in order. A request without a stream overtakes all
    /// streams.
    ///
    /// # Errors
    ///
    /// The request was not sent.
    fn request(&self, node: &str, stream: Option<u64>, body: &[u8]) -> Result<HostResponse, LinkError>;

    /// Sends a request whose response is dropped.
    ///
    /// # Errors
    ///
    /// The request was not sent.
    fn notify(&self, node: &str, stream: Option<u64>, body: &[u8]) -> Result<(), LinkError>;

    /// Delivers the requests of the other nodes from now on. Returns false if the name has another listener.
    fn listen(&self, listener: HostListener) -> bool;

    /// Drops the listener of this port.
    fn stop_listening(&self);
}

/// Another node that is up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostNode {
    /// Its name.
    pub name: Arc<str>,
    /// A number that changes with each start of the node.
    pub incarnation: u64,
    /// Whether this node has a link with it. Without a link, only other nodes reach it.
    pub is_linked: bool,
}

/// Another node that is up, with a recent heartbeat.
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct HostPeer {
    pub node: HostNode,
    /// A node without hosts sends none, and neither does release 0.1.2.
    pub heartbeat: Option<HostHeartbeat>,
}

/// What a node says each second for all its hosts (K32).
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct HostHeartbeat {
    /// Whether heartbeats arrive in time, in both directions.
    pub is_steady: bool,
    /// It changes when one of its hosts ends.
    pub epoch: u32,
    /// The nodes with which it has working links, if these are known to differ from the nodes that are up.
    pub links: Option<Arc<BTreeSet<Arc<str>>>>,
    /// Its wall clock, in microseconds since 1970.
    pub clock: u64,
    /// When the heartbeat arrived, by this node's clock.
    pub at: Instant,
}

/// Why a request has no response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LinkError {
    /// The request was not delivered: there is no link, its queue is full, or nothing listens.
    #[error("the request was not delivered")]
    NotDelivered,
    /// The request was not delivered, and never will be.
    #[error("the message exceeds `queue_bytes_max` or `message_bytes_max` of the cluster")]
    TooLarge,
    /// The request may have been delivered.
    #[error("the connection to the node or the reply was lost; the request may have been delivered")]
    Lost,
}
