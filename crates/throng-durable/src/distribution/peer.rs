//! A peer: what a host knows of another node, and when that node gets an announcement (K32). Pure.
//!
//! An announcement is repeated until it is answered. After that, steady heartbeats of the node show that both
//! announcements still hold. A host without them is asked each second: it runs release 0.1.2, or its link has
//! a fault.

use std::{sync::Arc, time::Duration};

use tokio::time::Instant;

use super::{
    hosts::{HostHeartbeat, HostNode, HostPeer},
    wire::Announcement,
};

pub(super) const REPEAT_INTERVAL: Duration = Duration::from_secs(1);
/// How long a starting host waits for the answer of a node. A node of a release without ports never answers.
const FIRST_ANSWER_TIME: Duration = Duration::from_secs(1);
/// A host that has not been heard for this long owns no keys, although its node is up.
const SILENCE_MAX: Duration = Duration::from_secs(5);
/// A link on which an announcement has had no answer for this long is bypassed, if the node answers through
/// another host. The cluster takes longer than the timeout of a call to give such a link up.
const LINK_SILENCE: Duration = Duration::from_millis(750);

pub(super) struct Peer {
    pub(super) node: HostNode,
    pub(super) heartbeat: Option<HostHeartbeat>,
    /// When it came up, or when its last announcement arrived.
    heard_at: Instant,
    pub(super) has_answered: bool,
    /// It is missing if the node runs no host.
    pub(super) announcement: Option<Announcement>,
    /// When the oldest announcement was sent that has had no answer on the link itself.
    pub(super) unanswered_since: Option<Instant>,
    pub(super) is_link_bypassed: bool,
    /// Whether it may get keys whose processes this host is still moving.
    pub(super) gains_keys: bool,
    exchange: Exchange,
    /// When it got the last announcement.
    sent_at: Instant,
}

/// How far this host and a peer have exchanged their current announcements.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Exchange {
    Due,
    /// It awaits the answer to the announcement of this sequence number, or to a later one.
    Begun(u64),
    Done,
}

impl Peer {
    pub(super) fn new(node: HostNode, now: Instant) -> Peer {
        Peer {
            node,
            heartbeat: None,
            heard_at: now,
            has_answered: false,
            announcement: None,
            unanswered_since: None,
            is_link_bypassed: false,
            gains_keys: false,
            exchange: Exchange::Due,
            sent_at: now,
        }
    }

    /// Takes what the cluster knows of the node.
    pub(super) fn update(&mut self, HostPeer { node, heartbeat }: &HostPeer, now: Instant) {
        let epoch = |heartbeat: &Option<HostHeartbeat>| heartbeat.as_ref().map(|heartbeat| heartbeat.epoch);
        if self.node != *node || epoch(&self.heartbeat) != epoch(heartbeat) {
            self.node = node.clone();
            self.exchange_again();
        }
        self.heartbeat = heartbeat.clone();
        self.has_answered |= now >= self.heard_at + FIRST_ANSWER_TIME;
        if self.is_silent(now) && self.announcement.take().is_some() {
            self.exchange_again();
        }
        // Otherwise each host would keep the names of all nodes for each node.
        if let (Some(host), Some(_)) = (&mut self.announcement, heartbeat) {
            host.links = Vec::new();
        }
    }

    pub(super) fn hear(&mut self, announcement: Announcement, now: Instant) {
        let incarnation = self.announcement.as_ref().map(|known| known.incarnation);
        // It may be a late announcement of a host that has ended.
        if incarnation != Some(announcement.incarnation) && self.exchange == Exchange::Done {
            self.exchange_again();
        }
        self.announcement = Some(announcement);
        self.heard_at = now;
        self.has_answered = true;
    }

    /// Notes that an announcement did not reach a host, unless that host has been heard since.
    pub(super) fn miss(&mut self, sent_at: Instant) {
        self.has_answered = true;
        if self.announcement.take_if(|_| self.heard_at < sent_at).is_some() && self.exchange == Exchange::Done
        {
            self.exchange_again();
        }
    }

    pub(super) fn exchange_again(&mut self) {
        self.exchange = Exchange::Due;
    }

    pub(super) fn note_sent(&mut self, sequence: u64, now: Instant) {
        if !matches!(self.exchange, Exchange::Begun(_)) {
            self.exchange = Exchange::Begun(sequence);
        }
        self.sent_at = now;
        if self.node.is_linked {
            self.unanswered_since.get_or_insert(now);
        }
    }

    pub(super) fn note_answered(&mut self, sequence: u64) {
        if matches!(self.exchange, Exchange::Begun(first) if first <= sequence) {
            self.exchange = Exchange::Done;
        }
    }

    /// Whether it gets an announcement now.
    pub(super) fn is_due(&self, now: Instant) -> bool {
        if self.is_quiet() {
            return false;
        }
        let has_fallen_silent = self.is_link_silent(now) && !self.is_link_silent(self.sent_at);
        self.exchange == Exchange::Due || now >= self.sent_at + REPEAT_INTERVAL || has_fallen_silent
    }

    /// Whether it needs no announcement until something changes. A host that starts announces itself.
    pub(super) fn is_quiet(&self) -> bool {
        // A host announces the end of a move only to the hosts that gain keys.
        let holds = |host: &Announcement| self.is_steady() && !host.is_moving;
        self.exchange == Exchange::Done
            && self.has_working_link()
            && self.unanswered_since.is_none()
            && self.announcement.as_ref().is_none_or(holds)
    }

    /// Whether it is a host that learns of links only from announcements.
    pub(super) fn needs_links(&self) -> bool {
        self.announcement.is_some() && self.heartbeat.is_none()
    }

    /// The links that it has listed. With heartbeats, it lists only links that differ from this node's.
    pub(super) fn listed_links(&self) -> impl Iterator<Item = &Arc<str>> {
        let by_heartbeat = self.heartbeat.iter().filter_map(|heartbeat| heartbeat.links.as_deref());
        let announced = self.announcement.iter().filter(|_| self.heartbeat.is_none());
        by_heartbeat.flatten().chain(announced.flat_map(|host| &host.links))
    }

    /// Whether it has a link with a node, which is up for this node or not.
    pub(super) fn has_link_with(&self, node: &str, is_up: bool) -> bool {
        match &self.heartbeat {
            Some(heartbeat) => heartbeat.links.as_ref().map_or(is_up, |links| links.contains(node)),
            None => self.listed_links().any(|linked| **linked == *node),
        }
    }

    pub(super) fn has_working_link(&self) -> bool {
        self.node.is_linked && !self.is_link_bypassed
    }

    pub(super) fn is_link_silent(&self, now: Instant) -> bool {
        self.unanswered_since.is_some_and(|since| now >= since + LINK_SILENCE)
    }

    /// Whether its heartbeats are late, or it misses those of this node.
    pub(super) fn is_unsteady(&self) -> bool {
        self.heartbeat.is_some() && !self.is_steady()
    }

    fn is_steady(&self) -> bool {
        self.heartbeat.as_ref().is_some_and(|heartbeat| heartbeat.is_steady)
    }

    fn is_silent(&self, now: Instant) -> bool {
        let is_old = |at: Instant| now >= at + SILENCE_MAX;
        !self.is_steady()
            && is_old(self.heard_at)
            && self.heartbeat.as_ref().is_none_or(|heartbeat| is_old(heartbeat.at.into()))
    }
}
