//! Hooks for a bridge to another publish-subscribe system, which each node runs for itself.

use std::{
    fmt,
    sync::{
        Arc, Weak,
        atomic::{AtomicBool, Ordering},
    },
};

use parking_lot::RwLock;
use serde::Serialize;
use tokio::sync::{Mutex, OwnedMutexGuard};

use crate::{Broadcast, BroadcastError, Payload, PubSub, transport::SideChannel};

/// What a [`PubSub`] tells a bridge. The methods must not block.
pub trait BridgeHooks: Send + Sync {
    /// A process of this node has sent a broadcast to all nodes.
    fn broadcast_began(&self, broadcast: &Broadcast);

    /// The bridge of another node has called [`BridgePort::relay`].
    fn relayed(&self, from: &str, body: &Payload);
}

/// The connection between a bridge and a [`PubSub`].
#[derive(Debug)]
pub struct BridgePort {
    pubsub: PubSub,
    channel: String,
    hooks: Arc<Hooks>,
    turn: Arc<Mutex<()>>,
}

/// The hooks of a bridge are called for broadcasts until this is dropped.
#[derive(Debug)]
pub struct Attachment {
    pubsub: PubSub,
    hooks: Arc<Hooks>,
    _turn: OwnedMutexGuard<()>,
}

struct Hooks(Weak<dyn BridgeHooks>);

/// The attached bridges of a [`PubSub`].
#[derive(Default)]
pub(crate) struct Bridges {
    /// Spares a broadcast the lock in programs without a bridge.
    was_used: AtomicBool,
    attached: RwLock<Vec<Arc<Hooks>>>,
}

impl BridgePort {
    /// Makes a port. The bridges of all nodes that have the same `channel` can relay messages to each other.
    pub fn new(pubsub: &PubSub, channel: String, hooks: Weak<dyn BridgeHooks>) -> BridgePort {
        BridgePort { pubsub: pubsub.clone(), channel, hooks: Arc::new(Hooks(hooks)), turn: Arc::default() }
    }

    /// Waits until an earlier attachment of this port has ended. Returns `None` if another port has the
    /// channel.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future attaches nothing.
    pub async fn attach(&self) -> Option<Attachment> {
        let turn = self.turn.clone().lock_owned().await;
        if !self.pubsub.peers().open_side_channel(&self.channel, Arc::<Hooks>::downgrade(&self.hooks)) {
            return None;
        }
        self.pubsub.share_history();
        self.pubsub.bridges().attached.write().push(self.hooks.clone());
        self.pubsub.bridges().was_used.store(true, Ordering::Release);
        Some(Attachment { pubsub: self.pubsub.clone(), hooks: self.hooks.clone(), _turn: turn })
    }

    /// Sends a JSON object to the bridges of the other nodes, if there may be any.
    ///
    /// # Errors
    ///
    /// As [`PubSub::broadcast`].
    pub fn relay<T: Serialize>(&self, body: impl FnOnce() -> T) -> Result<(), BroadcastError> {
        if self.pubsub.peers().has_transport() {
            self.pubsub.peers().send_to_side_channel(None, &self.channel, &Payload::new(body())?)?;
        }
        Ok(())
    }

    /// Makes the history report a gap, because this node may have missed broadcasts of the other system.
    pub fn report_missed_broadcasts(&self) {
        self.pubsub.peers().messages_lost();
    }

    /// Makes the history of a topic report a gap, because the bridge has dropped one of its broadcasts.
    pub fn report_dropped_broadcast(&self, topic: &str) {
        self.pubsub.peers().broadcast_lost(topic);
    }
}

impl Drop for Attachment {
    fn drop(&mut self) {
        self.pubsub.bridges().attached.write().retain(|hooks| !Arc::ptr_eq(hooks, &self.hooks));
    }
}

impl Bridges {
    pub(crate) fn broadcast_began(&self, broadcast: &Broadcast) {
        if self.was_used.load(Ordering::Acquire) {
            // They run without the lock, because a log subscriber may broadcast what a bridge logs.
            let bridges = Vec::from_iter(self.attached.read().iter().filter_map(|hooks| hooks.0.upgrade()));
            for bridge in bridges.iter() {
                bridge.broadcast_began(broadcast);
            }
        }
    }
}

impl SideChannel for Hooks {
    fn receive(&self, from: &str, body: &Payload) {
        if let Some(bridge) = self.0.upgrade() {
            bridge.relayed(from, body);
        }
    }

    fn node_connected(&self, _: &str) {}

    fn node_failed(&self, _: &str) {}
}

impl fmt::Debug for Hooks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Hooks")
    }
}
