//! The transport: the handle that topics send with, and its options.

use std::{
    error::Error,
    fmt,
    sync::{
        Arc, Weak,
        atomic::{AtomicUsize, Ordering},
    },
};

use bytes::Bytes;
use fred::types::config::Config;
use parking_lot::Mutex;
use serde::Deserialize;
use throng_pubsub::{Receiver, Transport, TransportError};

use crate::{
    frame::Frame,
    link_state::LinkState,
    outbox::{Destination, Outbox},
};

/// The longest name of a node and of a cluster, in bytes.
const NAME_BYTES_MAX: usize = 255;

/// Shares topics and presences with the other nodes that use the same Redis. See the [crate](crate) for an example.
///
/// Cloning gives another handle. It connects when its process runs: [add it to your supervisor](throng_runtime::IntoChild) with
/// `.child(&redis)`.
#[derive(Clone)]
pub struct RedisTransport {
    pub(crate) shared: Arc<Shared>,
}

pub(crate) struct Shared {
    pub(crate) config: Config,
    node: Box<str>,
    pub(crate) incarnation: u64,
    channels: Channels,
    pub(crate) outbox: Outbox,
    pub(crate) state: LinkState,
    /// The number of connected nodes when Redis was last asked.
    pub(crate) nodes: AtomicUsize,
    receiver: Mutex<Option<Weak<dyn Receiver>>>,
}

/// The names of the channels on Redis.
struct Channels {
    all_nodes: Box<str>,
    /// The name of a node follows.
    node_prefix: Box<str>,
}

/// Options of a [`RedisTransport`].
///
/// ```
/// # use throng_redis::{RedisOptions, RedisTransport};
/// // Two applications on one Redis do not hear each other.
/// let options = RedisOptions::default().with(|options| options.cluster = "shop".to_owned());
/// let redis = RedisTransport::with_options("redis://127.0.0.1", "shop-1", options)?;
/// # Ok::<(), throng_redis::RedisError>(())
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct RedisOptions {
    /// The name of the cluster, with which the names of its channels on Redis begin: `throng`. Only nodes of one cluster share topics.
    pub cluster: String,
    /// The memory of the messages that wait while Redis is down, in bytes: 32 MiB. When it is full, the oldest are dropped.
    pub queue_bytes_max: usize,
}

impl RedisOptions {
    /// Changes some of the options.
    #[must_use]
    pub fn with(mut self, change: impl FnOnce(&mut RedisOptions)) -> RedisOptions {
        change(&mut self);
        self
    }
}

impl Default for RedisOptions {
    fn default() -> RedisOptions {
        RedisOptions { cluster: "throng".to_owned(), queue_bytes_max: 32 << 20 }
    }
}

/// Why a [`RedisTransport`] could not be made.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RedisError {
    /// The URL is not one of Redis.
    #[error("the URL of Redis is not valid: write redis://user:password@host:port")]
    Url(#[source] Option<Box<dyn Error + Send + Sync>>),
    /// The URL begins with `rediss://`, and the feature `redis-tls` of `throng` is off.
    #[error("a rediss:// URL needs the feature `redis-tls` of throng")]
    NeedsTls,
    /// The name of the node or the cluster is empty or too long.
    #[error("{0:?} is no name of a node or a cluster: it has 1 to {NAME_BYTES_MAX} bytes")]
    Name(String),
}

impl RedisTransport {
    /// Makes a transport over the Redis at `url`, such as `redis://:password@host:6379`. It does not connect yet.
    ///
    /// `node` is the name of this node. No two nodes of a cluster may have the same.
    ///
    /// # Errors
    ///
    /// [`RedisError`].
    pub fn new(url: &str, node: impl Into<String>) -> Result<RedisTransport, RedisError> {
        Self::with_options(url, node, RedisOptions::default())
    }

    /// Like [`RedisTransport::new`], with other options.
    ///
    /// # Errors
    ///
    /// [`RedisError`].
    pub fn with_options(
        url: &str,
        node: impl Into<String>,
        options: RedisOptions,
    ) -> Result<RedisTransport, RedisError> {
        let config = config(url.trim())?;
        let (node, cluster) = (node.into(), options.cluster);
        let is_name = |name: &String| (1..=NAME_BYTES_MAX).contains(&name.len());
        if let Some(name) = [&node, &cluster].into_iter().find(|name| !is_name(name)) {
            return Err(RedisError::Name(name.clone()));
        }
        let hosts: Vec<_> = config.server.hosts().iter().map(ToString::to_string).collect();
        let state = LinkState::new(hosts.join(", "));
        let shared = Shared {
            config,
            node: node.into(),
            incarnation: getrandom::u64().unwrap_or_else(|_| u64::from(std::process::id())),
            channels: Channels {
                all_nodes: format!("{cluster}:nodes").into(),
                node_prefix: format!("{cluster}:node:").into(),
            },
            outbox: Outbox::new(options.queue_bytes_max),
            state,
            nodes: AtomicUsize::new(0),
            receiver: Mutex::default(),
        };
        Ok(RedisTransport { shared: Arc::new(shared) })
    }

    /// The number of nodes in the cluster, with this one, as Redis last said. It may be a second old, and stays during an outage.
    pub fn node_count(&self) -> usize {
        self.shared.nodes.load(Ordering::Relaxed)
    }

    /// Whether the node is connected to Redis now.
    pub fn is_connected(&self) -> bool {
        self.shared.state.is_up()
    }
}

/// Parses a URL. Other schemes than those of Redis and Valkey, which has the same protocol, are refused.
fn config(url: &str) -> Result<Config, RedisError> {
    let scheme = url.split_once("://").map_or("", |(scheme, _)| scheme);
    if !(scheme.starts_with("redis") || scheme.starts_with("valkey")) {
        return Err(RedisError::Url(None));
    }
    let uses_tls = scheme.starts_with("rediss") || scheme.starts_with("valkeys");
    if uses_tls && !cfg!(feature = "tls") {
        return Err(RedisError::NeedsTls);
    }
    Config::from_url(url).map_err(|error| RedisError::Url(Some(error.into())))
}

impl Shared {
    pub(crate) fn node(&self) -> &str {
        &self.node
    }

    /// The channel that all nodes of the cluster subscribe to.
    pub(crate) fn channel_of_all(&self) -> &str {
        &self.channels.all_nodes
    }

    pub(crate) fn channel(&self, destination: &Destination) -> String {
        match destination {
            Destination::AllNodes => self.channels.all_nodes.to_string(),
            Destination::Node(node) => format!("{}{node}", self.channels.node_prefix),
        }
    }

    /// The channel of messages for this node alone.
    pub(crate) fn own_channel(&self) -> String {
        self.channel(&Destination::Node(self.node.clone()))
    }

    pub(crate) fn receiver(&self) -> Option<Arc<dyn Receiver>> {
        self.receiver.lock().as_ref().and_then(Weak::upgrade)
    }

    fn push(&self, to: Destination, message: &[u8]) {
        let (node, incarnation) = (&*self.node, self.incarnation);
        self.outbox.push(to, |number| Frame { node, incarnation, number, message }.encode());
    }
}

impl Transport for RedisTransport {
    fn node(&self) -> &str {
        self.shared.node()
    }

    fn broadcast(&self, message: Bytes) -> Result<(), TransportError> {
        self.shared.push(Destination::AllNodes, &message);
        Ok(())
    }

    fn send(&self, node: &str, message: Bytes) -> Result<(), TransportError> {
        self.shared.push(Destination::Node(node.into()), &message);
        Ok(())
    }

    fn is_binary(&self) -> bool {
        true
    }

    fn attach(&self, receiver: Weak<dyn Receiver>) {
        *self.shared.receiver.lock() = Some(receiver);
    }
}

impl fmt::Debug for RedisTransport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Not the client, whose URL contains the password.
        f.debug_struct("RedisTransport").field("node", &self.shared.node).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrong_settings_are_refused_with_their_cause_and_without_the_password() {
        let refused = |url: &str, node: &str| RedisTransport::new(url, node).unwrap_err().to_string();
        assert!(refused("http://u:secret@host", "a").starts_with("the URL of Redis is not valid"));
        assert!(!refused("http://u:secret@host", "a").contains("secret"));
        assert!(refused("redis://host", "").contains("is no name of a node"));
        if !cfg!(feature = "tls") {
            assert!(refused("rediss://host", "a").contains("`redis-tls`"));
        }
    }

    #[test]
    fn the_password_is_not_shown() {
        let redis = RedisTransport::new(" redis://:secret@host:7 ", "a").unwrap();
        assert!(!format!("{redis:?} {:?}", redis.shared.state).contains("secret"));
    }
}
