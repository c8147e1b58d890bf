//! Durable processes on several nodes (U13, U17 to U20).
//!
//! ```text
//!   via ─► route of the key ──attempt──► admission ─► queue of the key
//!              ▲    │ owner?                 │ owner?        ▲
//!   router ────┘    └──────► view ◄──────────┘             mover
//!   (answers, timers)          ▲
//!                          announcer ◄──► the other hosts
//! ```
//!
//! Each node computes the owner of a key from the hosts that it sees, and no node records it. Two nodes may
//! disagree and run the same key. That costs conflicts and retries, but the store's conditions keep it safe.

mod admission;
mod announcer;
mod carrier;
mod clocks;
mod hooks;
mod hosts;
mod inbox;
mod link;
mod mover;
mod offers;
mod outages;
mod outgoing;
mod peer;
mod route;
mod router;
mod routes;
mod scans;
mod state;
mod view;
mod wire;
mod wire_error;

use std::{
    any::Any,
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};

use tokio::time::Instant;

pub use self::hosts::{
    HostFuture, HostHeartbeat, HostListener, HostNode, HostPeer, HostPort, HostResponder, HostResponse,
    Hosts, LinkError,
};
pub(crate) use self::{
    hooks::Workers,
    inbox::MessageHeader,
    outgoing::Outgoing,
    scans::{Offer, ScanRole},
    state::Distribution,
};
use self::{view::View, wire::Message};
use crate::{
    format::IndexId,
    process::{Departure, Namespace},
};

/// The most keys whose stored messages this host delivers for owners with an older version.
const ADOPTED_MAX: usize = 4_096;
/// The owner asks again at each of its scans.
const ADOPTION_TIME: Duration = Duration::from_secs(3);

/// A namespace with its distribution.
#[derive(Clone, Copy)]
pub(crate) struct Host<'a> {
    namespace: &'a Arc<Namespace>,
    state: &'a Distribution,
}

impl Namespace {
    /// This node's host, if the namespace is distributed.
    pub(crate) fn host(self: &Arc<Self>) -> Option<Host<'_>> {
        let hosts: &dyn Any = &**self.hosts.get()?;
        let state = hosts.downcast_ref().expect("only the distribution implements `OtherHosts`");
        Some(Host { namespace: self, state })
    }
}

impl Host<'_> {
    /// Takes messages from now on. Returns false if the cluster has another host of this name on this node.
    pub(crate) fn start(self) -> bool {
        let namespace = Arc::downgrade(self.namespace);
        let is_listening = self.state.port.listen(Box::new(move |node, bytes, responder| {
            if let Some(host) = namespace.upgrade().as_ref().and_then(Namespace::host) {
                host.receive(node, bytes, responder);
            }
        }));
        if is_listening {
            self.state.is_draining.store(false, Relaxed);
            self.state.is_stopping.store(false, Relaxed);
            self.state.view.write().reset();
            self.state.router.open();
            self.look_around(self.outages());
        }
        is_listening
    }

    /// Does the work of the host, and never returns.
    pub(crate) async fn run(self) {
        tokio::join!(self.keep_routing(), self.keep_announcing(), self.keep_moving());
    }

    /// Gives up all keys until the next start. The mover ends their processes.
    pub(crate) fn begin_drain(self) {
        self.state.is_draining.store(true, Relaxed);
        self.change_view(|view| view.own.weight = 0);
        self.notify_all();
    }

    /// Gives up all keys, and asks all their processes to end now.
    pub(crate) fn begin_stop(self) {
        self.state.is_stopping.store(true, Relaxed);
        self.begin_drain();
        self.state.router.replan();
        for queue in self.namespace.directory.queues().iter() {
            queue.depart(Departure::Move);
        }
    }

    /// Takes no further messages, and fails those that wait.
    pub(crate) fn end(self) {
        self.state.is_draining.store(true, Relaxed);
        self.change_view(|view| view.own.weight = 0);
        self.state.view.write().own.is_moving = false;
        self.notify_all();
        self.state.port.stop_listening();
        self.close_routes();
        self.state.view.write().reset();
    }

    /// The node that gets the messages for a key now.
    pub(crate) fn owner(self, key: &str, version_min: u32) -> Option<Arc<str>> {
        let view = self.state.view.read();
        view.owner(key, version_min).filter(|_| view.is_settled()).cloned()
    }

    /// Whether this node takes keys, and knows which.
    pub(crate) fn is_active(self) -> bool {
        let view = self.state.view.read();
        view.is_settled() && view.own.weight > 0
    }

    /// Whether this node leaves its keys to others, because its clock is wrong (U56).
    pub(crate) fn leaves_for_clock(self) -> bool {
        self.namespace.clock_correction().is_some() && self.state.view.read().has_other_owners()
    }

    /// Whether this node has heard the other hosts.
    pub(crate) fn is_settled(self) -> bool {
        self.state.view.read().is_settled()
    }

    /// The hosts that lack an index, and whether this host repairs it.
    pub(crate) fn hosts_of_index(self, index: &IndexId) -> (Vec<String>, bool) {
        let view = self.state.view.read();
        (view.hosts_by_index(index, false).map(|(node, _)| node.to_string()).collect(), view.repairs(index))
    }

    /// Whether another host declares an index.
    pub(crate) fn has_heard_of(self, index: &IndexId) -> bool {
        self.state.view.read().hosts_by_index(index, true).next().is_some()
    }

    /// The name of this host, and those of the others.
    pub(crate) fn names(self) -> (Arc<str>, Vec<Arc<str>>) {
        (self.state.me.clone(), self.state.view.read().hosts().map(|(node, _)| node.clone()).collect())
    }

    pub(crate) fn all_send_notices(self) -> bool {
        self.state.view.read().hosts().all(|(_, host)| host.sends_notices)
    }

    /// The hosts that run release 0.1.2, once this node has heard the other hosts.
    pub(crate) fn released_hosts(self) -> Option<Vec<String>> {
        let view = self.state.view.read();
        view.is_settled().then(|| view.released_hosts())
    }

    pub(crate) fn is_first(self) -> bool {
        self.state.view.read().is_first()
    }

    /// Whether this node delivers the stored messages of a key.
    pub(crate) fn delivers_to(self, key: &str) -> bool {
        self.is_active()
            && (self.state.view.read().owns(key, 0) || self.state.adopted.lock().contains_key(key))
    }

    /// Asks a host that knows a version to deliver the stored messages of a key. Returns false if there is
    /// none.
    fn refer(self, key: &Arc<str>, version: u32) -> bool {
        let has_version = self.state.view.read().has_version(version);
        let owner = self.owner(key, version).filter(|_| has_version);
        owner.inspect(|owner| self.notify(owner, Some(0), &Message::Adopt { key: key.clone() })).is_some()
    }

    fn adopt(self, key: Arc<str>) {
        let mut adopted = self.state.adopted.lock();
        if adopted.len() < ADOPTED_MAX {
            adopted.insert(key, self.now() + ADOPTION_TIME);
        }
        self.state.workers.on_adopted_key(self.namespace);
    }

    /// Changes the view, and wakes all that depends on the owners of keys.
    fn change_view<T>(self, change: impl FnOnce(&mut View) -> T) -> T {
        let is_formed = self.state.port.is_formed();
        let mut view = self.state.view.write();
        let changed = change(&mut view);
        if view.place(is_formed, self.now()) {
            view.own.is_moving |= self.namespace.directory.len() > 0;
            self.state.must_move.store(true, Relaxed);
            drop(view);
            self.state.router.replan();
            self.state.wake_mover.notify_one();
            self.state.wake_announcer.notify_one();
            self.state.workers.on_new_owners(self.namespace);
        }
        changed
    }

    fn now(self) -> Instant {
        self.namespace.instant()
    }
}
