//! Counts the occasions on which this node may have missed broadcasts of other nodes.
//!
//! Transports and [broadcast counts](crate::transport) write here, and the history reads. Recording a loss
//! takes constant time: each log and each subscriber compares the count of its lane when it is next used.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::SeqCst};

use crate::lane::Lane;

pub(crate) struct Losses {
    lanes: [AtomicU64; Lane::COUNT],
    /// Nodes that have connected, and have not yet said how many broadcasts they have sent.
    unconfirmed_nodes: AtomicUsize,
}

impl Losses {
    pub(crate) fn record(&self, lane: Lane) {
        self.lanes[lane.index()].fetch_add(1, SeqCst);
    }

    pub(crate) fn record_everywhere(&self) {
        Lane::all().for_each(|lane| self.record(lane));
    }

    pub(crate) fn change_unconfirmed(&self, before: usize, after: usize) {
        // If `after` is smaller, this wraps around and so subtracts.
        self.unconfirmed_nodes.fetch_add(after.wrapping_sub(before), SeqCst);
    }

    pub(crate) fn count(&self, lane: Lane) -> u64 {
        self.lanes[lane.index()].load(SeqCst)
    }

    pub(crate) fn total(&self) -> u64 {
        Lane::all().map(|lane| self.count(lane)).sum()
    }

    /// Whether it is not yet known if broadcasts were missed.
    pub(crate) fn is_in_doubt(&self) -> bool {
        self.unconfirmed_nodes.load(SeqCst) > 0
    }
}

impl Default for Losses {
    fn default() -> Losses {
        Losses { lanes: [const { AtomicU64::new(0) }; Lane::COUNT], unconfirmed_nodes: AtomicUsize::new(0) }
    }
}
