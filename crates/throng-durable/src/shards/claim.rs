//! The claim of the coordinator: an entry at the home, which its holder rewrites each second.
//!
//! Two coordinators are safe, so the claim is not a lease, which each node would read ten times a second.

use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};

use super::{
    HOME, Sharding,
    format::{COORDINATOR_KEY, MOVES},
};
use crate::store::{Revision, StoreError, Transaction};

const RENEW_INTERVAL: Duration = Duration::from_secs(1);
/// A claim that has not been rewritten for this long is free.
const SILENCE_MAX: Duration = Duration::from_secs(3);

/// What one node knows of the claim.
pub(super) struct CoordinatorClaim<'a> {
    sharding: &'a Sharding,
    revision: Option<Revision>,
    /// When this node first saw that revision.
    seen: Instant,
    is_held: bool,
}

impl<'a> CoordinatorClaim<'a> {
    pub(super) fn new(sharding: &'a Sharding) -> CoordinatorClaim<'a> {
        CoordinatorClaim { sharding, revision: None, seen: Instant::now(), is_held: false }
    }

    /// Takes the claim if it is free or has expired, and otherwise fails with a conflict.
    pub(super) async fn take(&mut self) -> Result<(), StoreError> {
        let revision = self.sharding.get_on(HOME, &MOVES, COORDINATOR_KEY).await?.map(|entry| entry.revision);
        if revision != self.revision {
            self.revision = revision;
            self.seen = Instant::now();
        }
        if revision.is_some() && self.seen.elapsed() < SILENCE_MAX {
            return Err(StoreError::Conflict);
        }
        self.renew().await
    }

    /// Renews the claim until another node has taken it. An outage of the home does not end it.
    pub(super) async fn hold(&mut self) {
        while self.is_held {
            sleep(RENEW_INTERVAL).await;
            self.is_held = self.renew().await != Err(StoreError::Conflict);
        }
    }

    /// Gives up the claim. If its entry cannot be removed, the claim expires.
    pub(super) async fn release(&mut self) {
        if self.is_held && self.sharding.home.outage().is_none() {
            let removal = self.unchanged().remove(&MOVES, COORDINATOR_KEY);
            drop(timeout(RENEW_INTERVAL, self.sharding.commit_on(HOME, removal)).await);
        }
        self.is_held = false;
    }

    async fn renew(&mut self) -> Result<(), StoreError> {
        let renewal = self.unchanged().put(&MOVES, COORDINATOR_KEY, self.sharding.home.node().name());
        self.revision = self.sharding.commit_on(HOME, renewal).await?.pop();
        self.is_held = true;
        Ok(())
    }

    fn unchanged(&self) -> Transaction {
        Transaction::new().require(&MOVES, COORDINATOR_KEY, self.revision)
    }
}
