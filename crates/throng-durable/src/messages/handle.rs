//! What other processes share with the deliverer of a `Durable`.

use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
};

use tokio::sync::{Mutex, Notify};

use super::delivery_claim::DeliveryClaim;
use crate::process::Namespace;

#[derive(Default)]
pub(crate) struct DelivererHandle {
    pub(super) wakeup: Notify,
    /// Whether the deliverer has been asked to scan the store since it last looked.
    pub(super) is_own_scan_requested: AtomicBool,
    /// The latest due time of the messages that were posted since the deliverer last looked, in microseconds.
    pub(super) posted_until: AtomicU64,
    /// The deliverer has it locked. It outlives the deliverer, so that a stop releases it after the drain.
    pub(crate) claim: Arc<Mutex<DeliveryClaim>>,
}

impl DelivererHandle {
    /// Wakes the deliverer for a message that is due before its next scan.
    pub(crate) fn wake(&self) {
        self.wakeup.notify_one();
    }

    /// Makes the deliverer scan the store for a while, even if there is a scanner.
    pub(crate) fn request_own_scan(&self) {
        self.is_own_scan_requested.store(true, Relaxed);
        self.wake();
    }
}

impl Namespace {
    pub(crate) fn deliverer(&self) -> &DelivererHandle {
        self.extension()
    }
}
