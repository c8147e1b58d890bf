//! The counters of one `Durable`, for its status tables.

use std::{
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
    time::Duration,
};

use parking_lot::Mutex;

use crate::format::{MessageKey, MessageRecord};

#[derive(Default)]
pub(crate) struct Statistics {
    pub(crate) retries: AtomicUsize,
    pub(crate) lost: AtomicUsize,
    pub(crate) delivered: AtomicUsize,
    pub(crate) incompatible: AtomicUsize,
    pub(crate) evicted: AtomicUsize,
    pub(crate) overdue: Mutex<Duration>,
    /// The first failing messages, without their bodies.
    pub(crate) failing: Mutex<Vec<(MessageKey, MessageRecord)>>,
}

impl Statistics {
    pub(crate) fn count_retries(&self, calls: usize) {
        self.retries.fetch_add(calls, Relaxed);
    }
}
