//! Lets one program deliver the stored messages of a `Durable`, where several share a store without a cluster
//! (U17).
//!
//! Otherwise each program would run each handler, and its commits would end the process on the program that
//! gets the key's requests. So a program with requests is preferred: it takes a second claim to say that it
//! waits, and a program without requests then steps back. The claims are held only around due messages, so an
//! idle program renews no lease.

use std::{
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};

use tokio::time::Instant;

use crate::{
    format::process_key,
    lease::{Claim, ClaimError, Watcher, holder_of},
    process::Namespace,
    store::StoreError,
};

/// The keys of the claims. No process has them, because they are not JSON.
const DELIVERING: &str = "#delivering";
const WAITING: &str = "#waiting";

/// A program with requests takes the claim this long before a message is due, so before the others do.
pub(super) const LEAD_TIME: Duration = Duration::from_secs(3);
/// The claims are released when no message has been near for this long.
const LINGER_TIME: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(crate) struct DeliveryClaim {
    delivering: Option<Claim>,
    waiting: Option<Claim>,
    /// Revokes the lease of a dead holder, while this program waits.
    watcher: Option<Arc<Watcher>>,
    needed_at: Option<Instant>,
    requested_at: Option<Instant>,
}

/// What the deliverer has found.
#[derive(Clone, Copy)]
pub(crate) struct Demand {
    /// Otherwise a message is due within the lead time.
    pub(super) is_due: bool,
    /// Whether this program has messages in delivery.
    pub(super) is_delivering: bool,
}

impl Namespace {
    /// Hosts divide the keys among them, and an exclusive process has a claim of its own.
    pub(crate) fn needs_delivery_claim(&self) -> bool {
        self.store.is_shared() && !self.is_distributed() && !self.settings.read().is_exclusive
    }
}

impl DeliveryClaim {
    /// Returns whether this program may deliver now.
    pub(super) async fn acquire(
        &mut self,
        namespace: &Namespace,
        demand: Demand,
    ) -> Result<bool, StoreError> {
        self.needed_at = Some(Instant::now());
        self.delivering.take_if(|claim| !claim.is_valid());
        self.waiting.take_if(|claim| !claim.is_valid());
        let may_deliver = match self.has_requests(namespace) {
            true => self.take_or_wait(namespace).await?,
            false if demand.is_due => self.take_unless_wanted(namespace, demand).await?,
            false => return Ok(false),
        };
        self.watcher = (!may_deliver).then(|| Watcher::of(&namespace.store));
        Ok(may_deliver)
    }

    /// Call it after each scan that leaves no message in delivery.
    pub(super) async fn release_if_unused(&mut self, namespace: &Namespace) {
        self.has_requests(namespace);
        if self.needed_at.is_some_and(|at| at.elapsed() >= LINGER_TIME) {
            self.release().await;
        }
    }

    pub(crate) async fn release(&mut self) {
        release(&mut self.delivering).await;
        release(&mut self.waiting).await;
        self.watcher = None;
        self.needed_at = None;
    }

    /// Whether a process that has had a request may still run.
    fn has_requests(&mut self, namespace: &Namespace) -> bool {
        if namespace.has_requests.swap(false, Relaxed) {
            self.requested_at = Some(Instant::now());
        }
        self.requested_at
            .is_some_and(|at| at.elapsed() < namespace.options().passivate_after.max(LINGER_TIME))
    }

    async fn take_or_wait(&mut self, namespace: &Namespace) -> Result<bool, StoreError> {
        if take(&mut self.delivering, namespace, DELIVERING).await? {
            release(&mut self.waiting).await;
            return Ok(true);
        }
        take(&mut self.waiting, namespace, WAITING).await?;
        Ok(false)
    }

    async fn take_unless_wanted(
        &mut self,
        namespace: &Namespace,
        demand: Demand,
    ) -> Result<bool, StoreError> {
        release(&mut self.waiting).await;
        if holder_of(&namespace.store, &process_key(&namespace.name, WAITING)).await?.is_none() {
            return take(&mut self.delivering, namespace, DELIVERING).await;
        }
        if !demand.is_delivering {
            release(&mut self.delivering).await;
        }
        Ok(false)
    }
}

/// Returns whether this program has the claim now.
async fn take(claim: &mut Option<Claim>, namespace: &Namespace, key: &str) -> Result<bool, StoreError> {
    if claim.is_none() {
        match Claim::take(&namespace.store, process_key(&namespace.name, key)).await {
            Ok(taken) => *claim = Some(taken),
            Err(ClaimError::Held(_)) => {}
            Err(ClaimError::Store(error)) => return Err(error),
        }
    }
    Ok(claim.is_some())
}

async fn release(claim: &mut Option<Claim>) {
    if let Some(mut claim) = claim.take() {
        claim.release().await;
    }
}
