//! What keepers and gates need of the higher layers, which implement these traits.

use std::{any::Any, sync::Arc, time::Duration};

use futures_util::future::BoxFuture;
use tokio::time::Instant;

use super::{changes::Effect, namespace::Namespace, queue::KeyQueue, request::Call};
use crate::{
    format::Record,
    store::{BackendFuture, Revision, Transaction},
    time::Timestamp,
};

/// State that a higher layer keeps with a `Durable` or a process. This layer does not look into it.
pub(crate) type Extension = Box<dyn Any + Send + Sync>;

/// What a process begins with.
pub(crate) struct Loaded {
    pub(crate) stored: Option<(Record, Revision)>,
    pub(crate) extension: Option<Extension>,
}

/// Reads and removes all that the store has of a key. No process of the key runs on this node meanwhile.
pub(crate) trait KeyStorage: Sync {
    fn load<'a>(&self, namespace: &'a Namespace, queue: &'a KeyQueue) -> BackendFuture<'a, Loaded>;

    /// Answers the call of an erasure, or queues it again after a passing error.
    fn erase<'a>(
        &self,
        namespace: &'a Namespace,
        queue: &'a KeyQueue,
        call: Box<Call>,
    ) -> BackendFuture<'a, ()>;
}

/// The other hosts of a distributed `Durable`.
pub(crate) trait OtherHosts: Any + Send + Sync {
    /// Waits until the previous owner of a key has ended its process.
    fn wait_for_release<'a>(&'a self, namespace: &'a Arc<Namespace>, key: &'a Arc<str>) -> BoxFuture<'a, ()>;

    /// Ends the process of a key that this host has given up because of an outage.
    fn end_if_unreachable(&self, namespace: &Arc<Namespace>, queue: &KeyQueue);

    /// Whether a key belongs to another host.
    fn is_foreign(&self, namespace: &Arc<Namespace>, key: &str) -> bool;

    /// Asks a host that knows a version to deliver a key's stored messages. Returns false if there is none.
    fn refer(&self, namespace: &Arc<Namespace>, key: &Arc<str>, version: u32) -> bool;

    /// The function that offers the near timers of a transaction to their owners, after its commit.
    fn offer_of(&self, namespace: &Arc<Namespace>, transaction: &Transaction) -> Option<Effect>;

    /// The time of the majority of the hosts, if this node's wall clock disagrees with it (U56).
    fn clock_correction(&self, own: Timestamp, now: Instant) -> Option<Timestamp>;

    /// A time that each other host with keys has reached.
    fn slowest_clock(&self, now: Instant) -> Option<Timestamp>;

    /// The sum of the forward jumps of the other hosts' clocks.
    fn clock_jumps(&self) -> Duration;
}
