//! The state of a distributed `Durable` on one node. The [host](super::Host) acts on it.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    sync::{Arc, atomic::AtomicBool},
    time::Duration,
};

use parking_lot::{Mutex, RwLock};
use tokio::{sync::Notify, time::Instant};

use super::{
    hosts::HostPort,
    routes::Router,
    scans::ScanRole,
    view::{ShardOf, View},
    wire::Announcement,
};
use crate::{format::IndexId, time::Timestamp};

pub(crate) struct Distribution {
    pub(super) port: Box<dyn HostPort>,
    pub(super) me: Arc<str>,
    pub(super) view: RwLock<View>,
    pub(super) router: Router,
    pub(super) refused: Mutex<RefusedRounds>,
    /// Until when each key is adopted.
    pub(super) adopted: Mutex<BTreeMap<Arc<str>, Instant>>,
    pub(super) is_draining: AtomicBool,
    pub(super) is_stopping: AtomicBool,
    /// Whether owners have changed since the mover began its last pass.
    pub(super) must_move: AtomicBool,
    pub(super) wake_mover: Notify,
    pub(super) wake_announcer: Notify,
}

/// The rounds of which an attempt was refused lately, with their senders.
#[derive(Default)]
pub(super) struct RefusedRounds {
    recent: BTreeSet<(u64, u64)>,
    older: BTreeSet<(u64, u64)>,
}

impl Distribution {
    pub(crate) fn new(
        port: Box<dyn HostPort>,
        incarnation: u64,
        version: u32,
        indexes: Vec<IndexId>,
        shard_of: ShardOf,
    ) -> Distribution {
        let me: Arc<str> = port.node().into();
        let own = Announcement {
            incarnation,
            version,
            indexes: Some(indexes),
            scan: ScanRole::Follower,
            ..Announcement::default()
        };
        Distribution {
            port,
            view: RwLock::new(View::new(me.clone(), own, shard_of)),
            me,
            router: Router::default(),
            refused: Mutex::default(),
            adopted: Mutex::default(),
            is_draining: AtomicBool::new(false),
            is_stopping: AtomicBool::new(false),
            must_move: AtomicBool::new(false),
            wake_mover: Notify::new(),
            wake_announcer: Notify::new(),
        }
    }

    /// The time of the majority of the hosts, if this node's wall clock disagrees with it (U56).
    pub(crate) fn clock_correction(&self, own: Timestamp, now: Instant) -> Option<Timestamp> {
        self.view.read().clocks.correction(own, now)
    }

    /// A time that each other host with keys has reached.
    pub(crate) fn slowest_clock(&self, now: Instant) -> Option<Timestamp> {
        self.view.read().clocks.slowest(now)
    }

    /// The sum of the forward jumps of the other hosts' clocks.
    pub(crate) fn clock_jumps(&self) -> Duration {
        self.view.read().clocks.jumped()
    }
}

impl RefusedRounds {
    /// Forgets the rounds that were refused before the previous call.
    pub(super) fn age(&mut self) {
        self.older = mem::take(&mut self.recent);
    }

    pub(super) fn insert(&mut self, round: (u64, u64)) {
        self.recent.insert(round);
    }

    pub(super) fn contains(&self, round: (u64, u64)) -> bool {
        self.recent.contains(&round) || self.older.contains(&round)
    }
}
