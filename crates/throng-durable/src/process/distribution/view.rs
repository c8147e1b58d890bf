//! The view: what this node knows of the hosts, and which of them owns a key (pure).

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use throng_codec::key::rendezvous_score;
use tokio::time::Instant;

use super::{HostNode, wire::Announcement};
use crate::{store::StoreError, time::Timestamp};

/// How long a starting host waits for the answer of a node. A node of a release without ports never answers.
const FIRST_ANSWER_TIME: Duration = Duration::from_secs(1);
/// A host that has not been heard for this long owns no keys, although its node is up.
const SILENCE_MAX: Duration = Duration::from_secs(5);
/// After a change of owners, the previous owner of a key may need this long to say that it is moving processes.
const NEWS_TIME: Duration = Duration::from_secs(2);

pub(super) struct View {
    me: Arc<str>,
    pub(super) own: Announcement,
    peers: BTreeMap<Arc<str>, Peer>,
    /// Whether this node has heard the others since its start. Until then it sends and delivers nothing.
    is_settled: bool,
    /// The hosts that take keys.
    owners: Vec<Owner>,
    changed_at: Option<Instant>,
}

struct Peer {
    node: HostNode,
    /// When it came up, or when its last announcement arrived.
    heard_at: Instant,
    has_answered: bool,
    /// It is missing if the node runs no host.
    announcement: Option<Announcement>,
}

#[derive(PartialEq, Eq)]
struct Owner {
    node: Arc<str>,
    weight: u32,
    version: u32,
}

impl View {
    pub(super) fn new(me: Arc<str>, own: Announcement) -> View {
        View { me, own, peers: BTreeMap::new(), is_settled: false, owners: Vec::new(), changed_at: None }
    }

    /// Forgets the other nodes, for a start.
    pub(super) fn reset(&mut self) {
        *self = View::new(self.me.clone(), self.own.clone());
    }

    /// Takes the nodes that are up. Returns whether one of them is new.
    pub(super) fn set_nodes(&mut self, nodes: Vec<HostNode>, now: Instant) -> bool {
        let (mut before, mut has_new) = (std::mem::take(&mut self.peers), false);
        for node in nodes {
            let known = before.remove(&node.name).filter(|peer| peer.node.incarnation == node.incarnation);
            has_new |= known.as_ref().is_none_or(|peer| peer.node != node);
            let peer = match known {
                Some(peer) => Peer { node, ..peer },
                None => Peer { node, heard_at: now, has_answered: false, announcement: None },
            };
            self.peers.insert(peer.node.name.clone(), peer);
        }
        for peer in self.peers.values_mut() {
            peer.has_answered |= now >= peer.heard_at + FIRST_ANSWER_TIME;
            peer.announcement.take_if(|_| now >= peer.heard_at + SILENCE_MAX);
        }
        has_new
    }

    /// Takes the announcement of a node, unless a later one has arrived before.
    pub(super) fn hear(&mut self, node: &str, announcement: Announcement, now: Instant) {
        let Some(peer) = self.peers.get_mut(node) else { return };
        let is_later = |known: &Announcement| {
            known.incarnation == announcement.incarnation && known.sequence > announcement.sequence
        };
        if !peer.announcement.as_ref().is_some_and(is_later) {
            (peer.announcement, peer.heard_at, peer.has_answered) = (Some(announcement), now, true);
        }
    }

    /// Notes that an announcement did not reach a host on a node, unless that host has been heard since.
    pub(super) fn miss(&mut self, node: &str, sent_at: Instant) {
        if let Some(peer) = self.peers.get_mut(node) {
            peer.has_answered = true;
            peer.announcement.take_if(|_| peer.heard_at < sent_at);
        }
    }

    /// Applies the changes before. Returns whether keys may have other owners now.
    pub(super) fn place(&mut self, is_formed: bool, now: Instant) -> bool {
        let owner = |(node, host): (&Arc<str>, &Announcement)| {
            (host.weight > 0).then(|| Owner {
                node: node.clone(),
                weight: host.weight,
                version: host.version,
            })
        };
        let owners = Vec::from_iter(self.hosts().chain([(&self.me, &self.own)]).filter_map(owner));
        let is_settled = self.is_settled || (is_formed && self.peers.values().all(|peer| peer.has_answered));
        let is_changed = owners != self.owners || is_settled != self.is_settled;
        if is_changed {
            (self.owners, self.is_settled, self.changed_at) = (owners, is_settled, Some(now));
        }
        is_changed
    }

    /// The owner of a key among the hosts with at least this version, or else among all hosts.
    pub(super) fn owner(&self, key: &str, version_min: u32) -> Option<&Arc<str>> {
        self.best(key, |owner| owner.version >= version_min).or_else(|| self.best(key, |_| true))
    }

    pub(super) fn owns(&self, key: &str, version_min: u32) -> bool {
        self.owner(key, version_min) == Some(&self.me)
    }

    pub(super) fn has_version(&self, version_min: u32) -> bool {
        self.owners.iter().any(|owner| owner.version >= version_min)
    }

    /// The other nodes on which the process of a key may still run.
    pub(super) fn previous_owners(&self, key: &str, now: Instant) -> Vec<Arc<str>> {
        let is_recent = self.changed_at.is_some_and(|at| now < at + NEWS_TIME);
        let next_best = is_recent.then(|| self.best(key, |owner| owner.node != self.me)).flatten();
        let may_run = |peer: &&Peer| match &peer.announcement {
            // Its processes cannot commit.
            Some(host) if host.outage.is_some() => false,
            Some(host) => host.is_moving || next_best == Some(&peer.node.name),
            None => !peer.has_answered,
        };
        self.peers.values().filter(may_run).map(|peer| peer.node.name.clone()).collect()
    }

    /// Whether this node is the first by name of the hosts that take keys.
    pub(super) fn is_first(&self) -> bool {
        self.is_settled && self.owners.iter().map(|owner| &owner.node).min() == Some(&self.me)
    }

    pub(super) fn is_settled(&self) -> bool {
        self.is_settled
    }

    /// Whether a node has a host that reaches the store.
    pub(super) fn can_commit(&self, node: &str) -> bool {
        let host = if *self.me == *node { Some(&self.own) } else { self.announcement(node) };
        host.is_some_and(|host| host.outage.is_none())
    }

    /// Why one of the other hosts has given up its keys.
    pub(super) fn outage(&self) -> Option<StoreError> {
        self.hosts().find_map(|(_, host)| Some(host.outage.clone()?.0))
    }

    /// What the wall clock of another node shows at an instant, at least.
    pub(super) fn clock_of(&self, node: &str, at: Instant) -> Option<Timestamp> {
        let peer = self.peers.get(node)?;
        Some(peer.announcement.as_ref()?.clock.plus(at.saturating_duration_since(peer.heard_at)))
    }

    /// A host that can pass messages on to a node without a link. `turn` chooses among several.
    pub(super) fn relay_to(&self, node: &str, turn: u64) -> Option<Arc<str>> {
        self.peers.get(node).filter(|peer| !peer.node.is_linked)?;
        let can_relay = |peer: &&Peer| peer.node.is_linked && peer.announcement.is_some();
        let relays = Vec::from_iter(self.peers.values().filter(can_relay));
        Some(relays[turn.checked_rem(relays.len() as u64)? as usize].node.name.clone())
    }

    pub(super) fn nodes(&self) -> Vec<Arc<str>> {
        self.peers.keys().cloned().collect()
    }

    fn announcement(&self, node: &str) -> Option<&Announcement> {
        self.peers.get(node)?.announcement.as_ref()
    }

    fn hosts(&self) -> impl Iterator<Item = (&Arc<str>, &Announcement)> {
        self.peers.iter().filter_map(|(node, peer)| Some((node, peer.announcement.as_ref()?)))
    }

    fn best(&self, key: &str, is_eligible: impl Fn(&Owner) -> bool) -> Option<&Arc<str>> {
        let eligible = self.owners.iter().filter(|owner| is_eligible(owner));
        let scored = eligible.map(|owner| (rendezvous_score(key, &owner.node, owner.weight), &owner.node));
        scored.max_by(|a, b| a.0.total_cmp(&b.0).then_with(|| a.1.cmp(b.1))).map(|(_, node)| node)
    }
}
