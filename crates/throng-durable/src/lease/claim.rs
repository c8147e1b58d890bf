//! The claim of an exclusive process (U22).
//!
//! It is an entry of its own, and its revision is a condition of the process's commits and checks. So a later
//! claim fences the process without a write to its record.

use std::{
    future::pending,
    sync::{Arc, Weak},
    time::Duration,
};

use serde::{Deserialize, Serialize};
use tokio::{
    sync::oneshot,
    time::{sleep, timeout},
};

use super::{ACTIVATED, CLAIMS, LEASES, Lease, LeaseUse, ProcessTree, retry_pause};
use crate::{
    format,
    random::ascending_id,
    store::{Condition, Revision, Scan, Store, StoreError, Transaction},
};

/// How long the end of a process waits for its release, which goes on afterwards.
const RELEASE_WAIT: Duration = Duration::from_secs(1);
/// How long a new claim waits for an idle lease to become active.
const ACTIVATION_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Serialize, Deserialize)]
pub(super) struct ClaimRecord {
    /// The key of its lease.
    lease: String,
    node: String,
    /// Tells the claims of one lease apart.
    number: u64,
}

/// Dropping it kills its processes, and releases it once they have ended.
pub(crate) struct Claim {
    /// The fencing token.
    pub(crate) token: Revision,
    pub(crate) processes: Arc<ProcessTree>,
    /// It is missing if no other program can use the store.
    held: Option<(Arc<Lease>, Release)>,
    /// Ends with the release, once that has begun.
    released: Option<oneshot::Receiver<()>>,
}

/// Removes a claim that may exist.
pub(super) struct Release {
    key: Vec<u8>,
    value: Vec<u8>,
    /// It is missing while the claim's commit is not confirmed.
    revision: Option<Revision>,
    processes: Arc<ProcessTree>,
    /// It is missing if the claim lets its lease become idle.
    lease_use: Option<LeaseUse>,
    /// Dropping it says that the claim is gone.
    _done: Option<oneshot::Sender<()>>,
}

pub(crate) enum ClaimError {
    /// The node of this name has the claim, or may have.
    Held(String),
    Store(StoreError),
}

impl Claim {
    /// Makes one attempt to claim the process of a key.
    pub(crate) async fn take(store: &Store, key: Vec<u8>) -> Result<Claim, ClaimError> {
        let processes = ProcessTree::new(store.node());
        if !store.backend().is_shared() {
            let token = Transaction::new().put(&CLAIMS, key.clone(), []).remove(&CLAIMS, key);
            return Ok(Claim {
                token: store.commit_in_turn(token).await?[0],
                processes,
                held: None,
                released: None,
            });
        }
        let (before, holder) = read(store, &key).await?;
        if let Some(node) = holder {
            // Earlier releases do not announce their leases, so the watcher may not know this one.
            store.announcements().announce(ACTIVATED, Revision(1));
            return Err(ClaimError::Held(node));
        }
        let lease = Lease::of(store).await?;
        let Ok(lease_use) = timeout(ACTIVATION_TIMEOUT, lease.begin_use()).await else {
            return Err(StoreError::unavailable("renewing this node's lease timed out").into());
        };
        let record = ClaimRecord {
            lease: lease.id().to_owned(),
            node: store.node().name().to_owned(),
            number: ascending_id(),
        };
        let value = format::encode(&record);
        let transaction =
            Transaction::new().require(&CLAIMS, key.clone(), before).put(&CLAIMS, key.clone(), value.clone());
        // Before the commit, which goes on if this future is dropped.
        let release = Release {
            key,
            value,
            revision: None,
            processes: processes.clone(),
            lease_use: Some(lease_use),
            _done: None,
        };
        let mut claim = Claim { token: Revision(0), processes, held: Some((lease, release)), released: None };
        match store.commit_in_turn(transaction).await {
            Ok(revisions) => claim.confirm(revisions[0])?,
            Err(error @ StoreError::Unconfirmed(_)) => return Err(error.into()),
            Err(error) => {
                claim.held = None;
                return Err(if error == StoreError::Conflict {
                    ClaimError::Held("another node".to_owned())
                } else {
                    error.into()
                });
            }
        }
        Ok(claim)
    }

    pub(super) fn allow_idle(&mut self) {
        if let Some((_, release)) = &mut self.held {
            release.lease_use = None;
        }
    }

    /// The condition of its process's commits.
    pub(crate) fn condition(&self) -> Option<Condition> {
        let (_, release) = self.held.as_ref()?;
        Some(Condition::Key { space: CLAIMS.clone(), key: release.key.clone(), revision: Some(self.token) })
    }

    pub(crate) fn lease(&self) -> Weak<Lease> {
        self.held.as_ref().map(|(lease, _)| Arc::downgrade(lease)).unwrap_or_default()
    }

    /// Whether its lease may still be used.
    pub(crate) fn is_valid(&self) -> bool {
        self.held.as_ref().is_none_or(|(lease, _)| lease.is_valid())
    }

    /// Waits until its process has to end.
    pub(crate) async fn until_lost(&self) {
        match &self.held {
            Some((lease, _)) => lease.until_lost().await,
            None => pending().await,
        }
    }

    /// Lets its processes end by themselves. Kills them when the time is over, or the lease is lost.
    pub(crate) async fn end_processes(&self, limit: Duration) {
        tokio::select! {
            biased;
            () = self.processes.until_ended() => {}
            _ = timeout(limit, self.until_lost()) => self.processes.kill(),
        }
    }

    /// Kills the processes that still run, and waits for the release. If it is cancelled, the next call goes
    /// on waiting.
    pub(crate) async fn release(&mut self) {
        self.begin_release();
        match &mut self.released {
            Some(released) => drop(timeout(RELEASE_WAIT, released).await),
            None => drop(timeout(RELEASE_WAIT, self.processes.until_ended()).await),
        }
        self.released = None;
    }

    fn begin_release(&mut self) {
        self.processes.kill();
        if let Some((lease, mut release)) = self.held.take() {
            let (done, released) = oneshot::channel();
            release._done = Some(done);
            self.released = Some(released);
            // An error means that the lease is long lost, and its claims with it.
            drop(lease.releases.send(release));
        }
    }

    fn confirm(&mut self, token: Revision) -> Result<(), StoreError> {
        self.token = token;
        if let Some((_, release)) = &mut self.held {
            release.revision = Some(token);
        }
        match self.is_valid() {
            true => Ok(()),
            false => Err(StoreError::unavailable(
                "this node's lease expired before its claim on the exclusive process was confirmed",
            )),
        }
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        self.begin_release();
    }
}

impl Release {
    /// It does not give up: the claim would block its key for as long as the lease is renewed.
    pub(super) async fn run(self, store: &Store) -> Release {
        self.processes.until_ended().await;
        let mut retries = 0;
        while !matches!(self.attempt(store).await, Ok(()) | Err(StoreError::Conflict)) {
            sleep(retry_pause(store, retries)).await;
            retries += 1;
        }
        self
    }

    async fn attempt(&self, store: &Store) -> Result<(), StoreError> {
        let mut revision = self.revision;
        if revision.is_none() {
            // After a later write, the unconfirmed commit cannot be applied any more. No claim has the empty
            // key.
            store.commit_in_turn(Transaction::new().remove(&CLAIMS, [])).await?;
            let found = store.get(&CLAIMS, &self.key).await?;
            let Some(own) = found.filter(|entry| entry.value == self.value) else { return Ok(()) };
            revision = Some(own.revision);
        }
        let removal = Transaction::new().require(&CLAIMS, &*self.key, revision).remove(&CLAIMS, &*self.key);
        store.commit_in_turn(removal).await.map(drop)
    }
}

impl From<StoreError> for ClaimError {
    fn from(error: StoreError) -> ClaimError {
        ClaimError::Store(error)
    }
}

/// The node that has the claim of a key, under a lease that is not revoked.
pub(crate) async fn holder_of(store: &Store, key: &[u8]) -> Result<Option<String>, StoreError> {
    Ok(read(store, key).await?.1)
}

/// The keys with this prefix whose claims count. It removes the other claims, which nobody may take again.
pub(super) async fn held_keys(store: &Store, prefix: Vec<u8>) -> Result<Vec<Vec<u8>>, StoreError> {
    // A lease is created before its claims, so the claims are read first.
    let claims = Scan::new(store, &CLAIMS, prefix).read_all().await?;
    let leases = Scan::new(store, &LEASES, Vec::new()).read_all().await?;
    let mut held = Vec::new();
    for claim in claims {
        let record: ClaimRecord = format::decode(&claim.value)?;
        if leases.binary_search_by_key(&record.lease.as_bytes(), |lease| &lease.key).is_ok() {
            held.push(claim.key);
        } else {
            let unchanged = Transaction::new().require(&CLAIMS, &*claim.key, Some(claim.revision));
            // The next reader repeats a removal that has failed.
            let _ = store.commit_in_turn(unchanged.remove(&CLAIMS, claim.key)).await;
        }
    }
    Ok(held)
}

/// Returns the revision of the claim, and its holder. A lease that is gone never returns.
async fn read(store: &Store, key: &[u8]) -> Result<(Option<Revision>, Option<String>), StoreError> {
    let Some(entry) = store.get(&CLAIMS, key).await? else { return Ok((None, None)) };
    let ClaimRecord { lease, node, .. } = format::decode(&entry.value)?;
    Ok((Some(entry.revision), store.get(&LEASES, lease.as_bytes()).await?.map(|_| node)))
}
