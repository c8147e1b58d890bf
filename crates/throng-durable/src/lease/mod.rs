//! Leases and claims: let one node at a time run an exclusive process (U21, U22).
//!
//! ```text
//!   keeper of a key ─► claim ─► lease of its node ◄─ renewer        watcher of each node ─► revokes silent
//! leases
//! ```
//!
//! A claim counts until it is released or its lease is gone. Both are entries of the store, in the format of
//! [processes](crate::format):
//!
//! | space | key | value |
//! |---|---|---|
//! | `throng.leases` | the name of the node, `/`, and 16 random hexadecimal digits | a [`LeaseRecord`] |
//! | `throng.claims` | `name 0 key`, or `0 name` of a [`NamedClaim`] | a [`claim::ClaimRecord`] |
//!
//! # Why two nodes never use one claim
//!
//! A revocation is a compare-and-set on a revision of the lease, and so is each renewal. A removed lease
//! never returns. So once a renewal is confirmed, no revocation of an earlier revision can succeed, and only
//! the revisions from that one on matter. There are three cases.
//!
//! - **An active lease** is revoked only after its stored hold time and a margin. Its holder stops before
//!   that: see [`timing`].
//! - **An idle lease** may be revoked at any time, because no exclusive work runs under it. Such work has a
//!   [`LeaseUse`]. The holder counts its lease as idle from before it *sends* an idle record, which it does
//!   only without uses, until an active record is *confirmed*. A new use waits for that. So heartbeats and
//!   other hints decide only how soon a dead node is noticed.
//! - **A protected lease** does not run out. All commits pass through its node, whose
//!   [back end](crate::Backend::protect) makes each revocation conflict. The protection counts from the
//!   confirmation of a write that was sent under it. When the back end withdraws it, the hold time of the
//!   last confirmed renewal applies again. The holder returns the protection only while that time has not run
//!   out, or after it has killed its processes.
//!
//! Earlier releases wait for the stored hold time of an idle lease too, and their revocations pass through
//! the same back end. Their leases have no [`Heartbeat`], and no lease becomes idle beside such a lease.

mod claim;
mod idle_poll;
mod named;
mod observer;
mod renewer;
mod timing;
mod tree;
mod watcher;

use std::{
    sync::{
        Arc, Weak,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use throng_runtime::Backoff;
use tokio::sync::Notify;

pub(crate) use self::{
    claim::{Claim, ClaimError, holder_of},
    idle_poll::IdlePoll,
    renewer::Lease,
    tree::ProcessTree,
    watcher::Watcher,
};
pub use self::{named::NamedClaim, renewer::LeaseUse};
use crate::{
    format::{CLAIMS, LEASES},
    store::Store,
};

/// The hint that a lease has become active, which ends the long pauses of the watchers.
const ACTIVATED: &str = "throng.leases.activated";
/// The hint that a heartbeat is missing. The holders of idle leases answer with an active record.
const PROBE: &str = "throng.leases.probe";

const RETRY_PAUSE_MIN: Duration = Duration::from_millis(100);
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(1);

/// What a store has of leases on this node.
#[derive(Default)]
pub(crate) struct Leases {
    /// The lease of this node, while it has claims. Its lock is held while a lease is being created.
    own: tokio::sync::Mutex<Weak<Lease>>,
    /// The key of this node's latest lease.
    latest_id: Mutex<Option<String>>,
    /// The setting, if there is one.
    hold_time: Mutex<Option<Duration>>,
    watcher: Mutex<Weak<Watcher>>,
    /// Whether the watcher has found that all holders exchange heartbeats.
    may_idle: AtomicBool,
    /// Whether the watcher has found only idle leases, and hears their heartbeats.
    are_all_idle: AtomicBool,
    /// Wakes those who wait for a claim, when a lease is gone.
    pub(crate) gone: Notify,
}

/// It tells the other nodes how long to wait, so their settings may differ.
#[derive(Clone, Copy, Serialize, Deserialize)]
struct LeaseRecord {
    hold_millis: u32,
    /// It is missing if the holder receives no hints, or runs an earlier release.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    heartbeat: Option<Heartbeat>,
}

/// How the holder of an idle lease shows that it is alive, without commits.
#[derive(Clone, Copy, Serialize, Deserialize)]
struct Heartbeat {
    /// Whether the lease is idle now. Otherwise its holder sends no heartbeats.
    is_idle: bool,
    interval_millis: u32,
    /// The time that the holder gets to answer a [`PROBE`].
    answer_millis: u32,
}

impl LeaseRecord {
    fn hold_time(self) -> Duration {
        Duration::from_millis(self.hold_millis.into())
    }

    /// The heartbeat, if the lease is idle.
    fn idle(self) -> Option<Heartbeat> {
        self.heartbeat.filter(|heartbeat| heartbeat.is_idle)
    }
}

impl Heartbeat {
    /// The name of the hint that is the heartbeat of a lease.
    fn hint_of(lease: &[u8]) -> String {
        format!("throng.leases.alive.{}", String::from_utf8_lossy(lease))
    }

    fn interval(self) -> Duration {
        Duration::from_millis(self.interval_millis.into())
    }

    fn answer_time(self) -> Duration {
        Duration::from_millis(self.answer_millis.into())
    }
}

impl Store {
    pub(crate) fn leases(&self) -> Arc<Leases> {
        self.local()
    }

    /// Sets how long this node's exclusive processes and singletons go on without a confirmed renewal of
    /// their lease.
    ///
    /// The default is 2.7 s, and the range 1 s to an hour. Raise it to more than twice your slowest commits,
    /// and above your elections. If this node fails, the others wait 1.22 times as long. It holds for the
    /// leases that begin after this call.
    pub fn set_lease_time(&self, time: Duration) {
        let millis = time.as_millis().clamp(1_000, 3_600_000) as u64;
        *self.leases().hold_time.lock() = Some(Duration::from_millis(millis));
    }
}

/// Whether no node uses its lease, and the hints of all holders arrive here. Polls can be rare then.
pub fn are_leases_idle(store: &Store) -> bool {
    store.leases().are_all_idle.load(Relaxed)
}

/// The pause before a retry, after this number of earlier retries. It doubles, and has jitter.
pub fn retry_pause(store: &Store, retries: u32) -> Duration {
    let pause = Backoff::new(RETRY_PAUSE_MIN, RETRY_PAUSE_MAX).delay(retries.saturating_add(1));
    store.jitter().shorten(pause, 0.5).max(RETRY_PAUSE_MIN)
}
