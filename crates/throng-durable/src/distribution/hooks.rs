//! Connects the distribution to the keepers below it, and to the background work above it.

use std::{sync::Arc, time::Duration};

use futures_util::future::BoxFuture;
use tokio::time::Instant;

use super::{Host, offers::NearTimers, state::Distribution};
use crate::{
    format::{Blob, IndexId},
    process::{Effect, KeyQueue, Namespace, OtherHosts},
    store::Transaction,
    time::Timestamp,
};

/// Tells the background processes of a `Durable` what the host has learned.
pub(crate) trait Workers: Sync {
    /// The owners of keys have changed.
    fn on_new_owners(&self, namespace: &Namespace);

    /// The scanner's role or digest has changed.
    fn on_new_scanner(&self, namespace: &Namespace);

    /// This host delivers the stored messages of a key whose owner has an older version.
    fn on_adopted_key(&self, namespace: &Namespace);

    /// The inbox has new messages.
    fn on_offered_messages(&self, namespace: &Namespace);

    /// This host has to look for its messages itself, even if there is a scanner.
    fn on_scan_request(&self, namespace: &Namespace);

    /// Another host has announced the indexes that it declares.
    fn on_announced_indexes(&self, namespace: &Namespace, indexes: &[IndexId]);

    /// Sweeps the expiries with these keys and revisions, which the scanner has read.
    fn sweep(&self, namespace: Arc<Namespace>, expiries: Vec<(Blob, u64)>) -> BoxFuture<'static, ()>;
}

impl OtherHosts for Distribution {
    fn wait_for_release<'a>(&'a self, namespace: &'a Arc<Namespace>, key: &'a Arc<str>) -> BoxFuture<'a, ()> {
        Box::pin(Host { namespace, state: self }.wait_for_release(key))
    }

    fn end_if_unreachable(&self, namespace: &Arc<Namespace>, queue: &KeyQueue) {
        Host { namespace, state: self }.end_if_unreachable(queue);
    }

    fn is_foreign(&self, namespace: &Arc<Namespace>, key: &str) -> bool {
        let owner = Host { namespace, state: self }.owner(key, 0);
        owner.is_some_and(|owner| *owner != *namespace.node().name())
    }

    fn refer(&self, namespace: &Arc<Namespace>, key: &Arc<str>, version: u32) -> bool {
        Host { namespace, state: self }.refer(key, version)
    }

    fn offer_of(&self, namespace: &Arc<Namespace>, transaction: &Transaction) -> Option<Effect> {
        let timers = NearTimers::of(transaction, namespace)?;
        let namespace = namespace.clone();
        Some(Box::new(move || timers.update_inbox(&namespace)))
    }

    fn clock_correction(&self, own: Timestamp, now: Instant) -> Option<Timestamp> {
        self.view.read().clocks.correction(own, now)
    }

    fn slowest_clock(&self, now: Instant) -> Option<Timestamp> {
        self.view.read().clocks.slowest(now)
    }

    fn clock_jumps(&self) -> Duration {
        self.view.read().clocks.jumped()
    }
}
