//! Registry of an endpoint's open connections and running channels.

use std::{
    collections::HashMap,
    net::IpAddr,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use parking_lot::Mutex;
use tokio::{sync::Notify, time::Instant};

use super::{
    Limits,
    peer_limit::{PeerLimit, PeerPermit},
};
use crate::{OutboundCounts, connection::Outbox};

/// The open connections of an endpoint.
#[derive(Debug)]
pub(crate) struct Connections {
    open: Mutex<OpenConnections>,
    max: usize,
    /// Limits the connections of each peer.
    peers: Arc<PeerLimit>,
    /// Notified when a connection ends.
    ended: Notify,
}

#[derive(Debug, Default)]
struct OpenConnections {
    next: u64,
    outboxes: HashMap<u64, Arc<Outbox>>,
    /// Totals of connections that have ended.
    counts: OutboundCounts,
    /// Since when new connections are refused.
    closed_at: Option<Instant>,
}

impl Connections {
    pub(crate) fn new(limits: &Limits) -> Arc<Connections> {
        let peers = PeerLimit::new(limits.sockets_per_peer_max);
        Arc::new(Connections { open: Mutex::default(), max: limits.sockets_max, peers, ended: Notify::new() })
    }

    /// Registers a connection, if no limit is reached.
    pub(crate) fn register(
        self: &Arc<Self>,
        outbox: Outbox,
        peer: Option<IpAddr>,
    ) -> Result<Registration, RegisterError> {
        let mut open = self.open.lock();
        if open.closed_at.is_some() {
            return Err(RegisterError::Draining);
        }
        if open.outboxes.len() >= self.max {
            return Err(RegisterError::Full);
        }
        let peer = peer.map(|peer| self.peers.acquire(peer).ok_or(RegisterError::PeerLimit)).transpose()?;
        open.next += 1;
        let key = open.next;
        let outbox = Arc::new(outbox);
        open.outboxes.insert(key, outbox.clone());
        Ok(Registration { connections: self.clone(), key, outbox, _peer: peer })
    }

    /// Refuses new connections from now on; returns the open ones, and since when new ones are refused.
    pub(crate) fn close(&self) -> (Vec<Arc<Outbox>>, Instant) {
        let mut open = self.open.lock();
        let closed_at = *open.closed_at.get_or_insert_with(Instant::now);
        (open.outboxes.values().cloned().collect(), closed_at)
    }

    /// Accepts connections again, after a restart of the listener.
    pub(crate) fn open(&self) {
        self.open.lock().closed_at = None;
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.open.lock().closed_at.is_some()
    }

    pub(crate) fn count(&self) -> usize {
        self.open.lock().outboxes.len()
    }

    /// Bytes that wait to be written, over all connections.
    pub(crate) fn queued_bytes(&self) -> usize {
        let outboxes: Vec<_> = self.open.lock().outboxes.values().cloned().collect();
        outboxes.iter().map(|outbox| outbox.queued_bytes()).sum()
    }

    /// What was done with events for slow clients, including connections that have ended.
    pub(crate) fn outbound_counts(&self) -> OutboundCounts {
        let open = self.open.lock();
        let (mut counts, outboxes) = (open.counts, open.outboxes.values().cloned().collect::<Vec<_>>());
        drop(open);
        for outbox in outboxes.iter() {
            counts.add(outbox.counts());
        }
        counts
    }

    /// Resolves when no connection is open.
    pub(crate) async fn all_ended(&self) {
        wait_for_zero(&self.ended, || self.count()).await;
    }
}

/// Why a connection could not be registered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RegisterError {
    /// The endpoint is shutting down.
    Draining,
    /// The limit of all connections is reached.
    Full,
    /// The limit of the peer's connections is reached.
    PeerLimit,
}

/// A registered connection; dropping it removes it from the registry.
#[derive(Debug)]
pub(crate) struct Registration {
    connections: Arc<Connections>,
    key: u64,
    outbox: Arc<Outbox>,
    _peer: Option<PeerPermit>,
}

impl Registration {
    pub(crate) fn outbox(&self) -> &Arc<Outbox> {
        &self.outbox
    }
}

impl Drop for Registration {
    /// Closes the outbox, however the connection ended: channels must not wait for it or queue more.
    fn drop(&mut self) {
        self.outbox.shut();
        let mut open = self.connections.open.lock();
        open.outboxes.remove(&self.key);
        open.counts.add(self.outbox.counts());
        drop(open);
        self.connections.ended.notify_waiters();
    }
}

/// Counts running channel processes.
#[derive(Debug, Default)]
pub(crate) struct ChannelCount {
    running: AtomicUsize,
    ended: Notify,
}

impl ChannelCount {
    pub(crate) fn opened(&self) {
        self.running.fetch_add(1, Ordering::AcqRel);
    }

    pub(crate) fn closed(&self) {
        self.running.fetch_sub(1, Ordering::AcqRel);
        self.ended.notify_waiters();
    }

    pub(crate) fn get(&self) -> usize {
        self.running.load(Ordering::Acquire)
    }

    /// Resolves when no channel is running.
    pub(crate) async fn all_ended(&self) {
        wait_for_zero(&self.ended, || self.get()).await;
    }
}

/// Resolves when the count is zero; `ended` must notify all waiters after each decrement.
async fn wait_for_zero(ended: &Notify, count: impl Fn() -> usize) {
    loop {
        // Created before the count is read, so that it receives a notification that comes in between.
        let notified = ended.notified();
        if count() == 0 {
            return;
        }
        notified.await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::endpoint::Limits;

    fn outbox() -> Outbox {
        Outbox::new(&Limits::default())
    }

    fn connections(sockets_max: usize, sockets_per_peer_max: usize) -> Arc<Connections> {
        Connections::new(&Limits::default().with(|limits| {
            limits.sockets_max = sockets_max;
            limits.sockets_per_peer_max = sockets_per_peer_max;
        }))
    }

    #[test]
    fn connections_are_limited() {
        let connections = connections(2, 2);
        let first = connections.register(outbox(), None).unwrap();
        let _second = connections.register(outbox(), None).unwrap();
        assert_eq!(connections.register(outbox(), None).unwrap_err(), RegisterError::Full);
        drop(first);
        assert!(connections.register(outbox(), None).is_ok());
    }

    #[test]
    fn connections_of_one_peer_are_limited() {
        let connections = connections(9, 1);
        let (one, other) = (Some([192, 0, 2, 1].into()), Some([192, 0, 2, 2].into()));
        let place = connections.register(outbox(), one).unwrap();
        assert_eq!(connections.register(outbox(), one).unwrap_err(), RegisterError::PeerLimit);
        assert!(connections.register(outbox(), other).is_ok());
        drop(place);
        assert!(connections.register(outbox(), one).is_ok());
    }

    /// A channel that sent history to its client waited forever when the connection was killed: nothing read
    /// the outbox any more, and the channel was not notified.
    #[test]
    fn a_sender_that_waits_for_room_is_woken_when_the_connection_ends() {
        use futures_util::FutureExt;
        let place = connections(1, 1).register(outbox(), None).unwrap();
        let outbox = place.outbox().clone();
        while outbox.wait_for_room().now_or_never().is_some() {
            outbox.send((&*"x".repeat(100_000)).into());
        }
        drop(place);
        assert!(outbox.wait_for_room().now_or_never().is_some(), "it waits forever");
        assert_eq!(outbox.queued_bytes(), 0);
    }

    #[test]
    fn c16_2_new_connections_are_refused_while_draining() {
        let connections = connections(2, 2);
        let place = connections.register(outbox(), None).unwrap();
        assert_eq!(connections.close().0.len(), 1);
        assert_eq!(connections.register(outbox(), None).unwrap_err(), RegisterError::Draining);
        drop(place);
        assert_eq!(connections.count(), 0);
        connections.open();
        assert!(connections.register(outbox(), None).is_ok());
    }
}
