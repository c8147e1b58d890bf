//! The CRDT and the gossip of presences as a plain map, for the registries of a cluster (pure).

use std::{mem, sync::Arc};

use serde::Serialize;

use super::{
    diff::{Change, Changes},
    gossip::{Action, Gossip, GossipTimeouts, PeerMessage, greet},
    meta::MetaFields,
    replica::Replica,
    state::State,
};
use crate::payload::{Payload, PayloadError};

/// A node that missed more removals is sent all entries.
const REMOVALS_MAX: usize = 10_000;

/// A lost change is requested within three ticks. Silence has no effect: the owner of the map [forgets](ReplicatedMap::forget) nodes.
const TIMEOUTS: GossipTimeouts =
    GossipTimeouts { heartbeat: 2, comparison: 1, down: u32::MAX, forget: u32::MAX };

/// A map of which each node writes its own entries, and learns those of the others. Entries have a section and a key.
#[derive(Debug)]
pub struct ReplicatedMap {
    state: State<()>,
    gossip: Gossip,
    changes: Changes,
}

/// A message for the maps of other nodes.
#[derive(Debug)]
pub struct GossipMessage {
    to: Vec<Arc<str>>,
    message: PeerMessage,
}

/// An entry that was added or removed. An update is a removal and an addition.
#[derive(Debug)]
pub struct MapChange {
    /// What happened to it.
    pub kind: MapChangeKind,
    /// The node that wrote it.
    pub node: Arc<str>,
    /// Grows with each entry that the node writes.
    pub version: u64,
    /// Its section.
    pub section: Arc<str>,
    /// Its key.
    pub key: Arc<str>,
    /// Its value: a JSON object.
    pub value: Payload,
}

/// What happened to an entry, in the order in which changes are listed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum MapChangeKind {
    /// Its node was forgotten, or restarted.
    Lost,
    /// Its node has added it.
    Added,
    /// Its node has removed or replaced it.
    Removed,
}

impl ReplicatedMap {
    /// The empty map of a node.
    pub fn new(node: &str) -> ReplicatedMap {
        let state = State::new(Replica::unique(node), REMOVALS_MAX);
        ReplicatedMap { state, gossip: Gossip::new(TIMEOUTS), changes: Changes::default() }
    }

    /// Adds or replaces an entry of this node.
    ///
    /// # Errors
    ///
    /// The value is no JSON object.
    pub fn insert(
        &mut self,
        section: &Arc<str>,
        key: &Arc<str>,
        value: impl Serialize,
    ) -> Result<(), PayloadError> {
        let fields = MetaFields::new(value)?;
        self.remove(section, key);
        // It is not present any more.
        let _ = self.state.join((), section, key, fields, &mut self.changes);
        Ok(())
    }

    /// Removes an entry of this node.
    pub fn remove(&mut self, section: &Arc<str>, key: &Arc<str>) {
        self.state.leave((), section, key, &mut self.changes);
    }

    /// Removes the entries of another node, until it sends a message.
    pub fn forget(&mut self, node: &str) {
        self.gossip.forget(node, &mut self.state, &mut self.changes);
    }

    /// Handles a message of another node, and returns the replies.
    pub fn receive(
        &mut self,
        node: &str,
        GossipMessage { message, .. }: GossipMessage,
    ) -> Vec<GossipMessage> {
        if &*message.from().name != node {
            return Vec::new();
        }
        let actions = self.gossip.receive(message, &mut self.state, &mut self.changes);
        self.address(actions.into_iter().map(without_third_nodes))
    }

    /// The changes of this node that were not sent yet.
    pub fn flush(&mut self) -> Vec<GossipMessage> {
        let actions = self.gossip.send_now(&self.state);
        self.address(actions)
    }

    /// Anti-entropy, once in each period: heartbeats, and requests for lost changes.
    pub fn tick(&mut self) -> Vec<GossipMessage> {
        let actions = self.gossip.tick(&mut self.state, &mut self.changes);
        self.address(actions)
    }

    /// The changes of all nodes since the last call. Call it after each operation.
    pub fn take_changes(&mut self) -> Vec<MapChange> {
        let describe = |Change { joins, tag, entry }| {
            let kind = match joins {
                true => MapChangeKind::Added,
                false if self.state.is_up(&tag.replica) => MapChangeKind::Removed,
                false => MapChangeKind::Lost,
            };
            MapChange {
                kind,
                node: tag.replica.name,
                version: tag.clock,
                section: entry.topic,
                key: entry.key,
                value: entry.meta,
            }
        };
        let mut changes: Vec<_> = mem::take(&mut self.changes).into_changes().map(describe).collect();
        changes.sort_by_key(|change| change.kind);
        changes
    }

    /// The messages that begin an exchange with a node.
    pub fn greet(&self, node: &Arc<str>) -> Vec<GossipMessage> {
        self.address(greet(node, &self.state).into_iter().map(without_third_nodes))
    }

    /// The other nodes whose entries are known.
    pub fn nodes(&self) -> Vec<Arc<str>> {
        self.gossip.nodes().cloned().collect()
    }

    /// Grows with each change of this node.
    pub fn version(&self) -> u64 {
        self.state.clock()
    }

    fn address(&self, actions: impl IntoIterator<Item = Action>) -> Vec<GossipMessage> {
        let address = |action| match action {
            Action::ToAll(message) => GossipMessage { to: self.nodes(), message },
            Action::To(node, message) => GossipMessage { to: vec![node], message },
        };
        actions.into_iter().map(address).filter(|message| !message.to.is_empty()).collect()
    }
}

/// Asks a node for its own entries only. Otherwise each node would send those of all others to a new one.
fn without_third_nodes(mut action: Action) -> Action {
    if let Action::To(node, PeerMessage::Request { context, .. }) = &mut action {
        context.clocks.retain(|replica, _| replica.name == *node);
    }
    action
}

impl GossipMessage {
    /// Parses a message of another node.
    ///
    /// # Errors
    ///
    /// It is malformed.
    pub fn decode(text: &str) -> Result<GossipMessage, PayloadError> {
        Ok(GossipMessage { to: Vec::new(), message: serde_json::from_str(text)? })
    }

    /// Its receivers.
    pub fn to(&self) -> &[Arc<str>] {
        &self.to
    }

    /// Whether it asks for lost changes.
    pub fn is_request(&self) -> bool {
        matches!(self.message, PeerMessage::Request { .. })
    }

    /// The text for [`GossipMessage::decode`].
    pub fn encode(&self) -> String {
        // Cannot fail: it has numbers, strings and JSON only.
        serde_json::to_string(&self.message).unwrap_or_default()
    }
}
