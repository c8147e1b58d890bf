//! Leases and claims: let one node at a time run an exclusive process (U21, U22).
//!
//! ```text
//!   keeper of a key ─► claim ─► lease of its node ◄─ renewer        watcher of each node ─► revokes silent leases
//! ```
//!
//! A claim counts until it is released or its lease is gone. Both are entries of the store, in the format of
//! [processes](crate::format):
//!
//! | space | key | value |
//! |---|---|---|
//! | `throng.leases` | the name of the node, `/`, and 16 random hexadecimal digits | empty |
//! | `throng.claims` | `name 0 key` | a [`claim::ClaimRecord`] |

mod claim;
mod clock;
mod renewer;
mod timing;
mod watcher;

use std::sync::Weak;

use parking_lot::Mutex;
use tokio::sync::Notify;

pub(crate) use self::{
    claim::{Claim, ClaimError, holder_of},
    renewer::Lease,
    watcher::Watcher,
};
use crate::store::Space;

static LEASES: Space = Space::of_throng("throng.leases");
static CLAIMS: Space = Space::of_throng("throng.claims");

/// What a store has of leases on this node.
#[derive(Default)]
pub(crate) struct Leases {
    /// The lease of this node, while it has claims. Its lock is held while a lease is being created.
    own: tokio::sync::Mutex<Weak<Lease>>,
    watcher: Mutex<Weak<Watcher>>,
    /// Wakes those who wait for a claim, when a lease is gone.
    pub(crate) gone: Notify,
}
