//! The claim of an exclusive process (U22).
//!
//! It is an entry of its own, and its revision is a condition of the process's commits and checks. So a later claim
//! fences the process without a write to its record.

use std::{
    future::pending,
    sync::{Arc, Weak},
    time::Duration,
};

use serde::{Deserialize, Serialize};
use throng_runtime::ProcessId;
use tokio::{
    sync::oneshot,
    time::{sleep, timeout},
};

use super::{CLAIMS, LEASES, Lease, renewer::TICK};
use crate::{
    format,
    random::ascending_id,
    store::{Condition, Revision, Store, StoreError, Transaction},
};

/// How long the end of a process waits for its release, which goes on afterwards.
const RELEASE_WAIT: Duration = Duration::from_secs(1);

#[derive(Serialize, Deserialize)]
pub(super) struct ClaimRecord {
    /// The key of its lease.
    lease: String,
    node: String,
    /// Tells the claims of one lease apart.
    number: u64,
}

/// It is released when it is dropped, once its process has ended.
pub(crate) struct Claim {
    /// The fencing token.
    pub(crate) token: Revision,
    /// It is missing if no other program can use the store.
    held: Option<(Arc<Lease>, Release)>,
}

/// Removes a claim that may exist.
pub(super) struct Release {
    key: Vec<u8>,
    value: Vec<u8>,
    /// It is missing while the claim's commit is not confirmed.
    revision: Option<Revision>,
    process: Option<ProcessId>,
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
        if !store.backend().is_shared() {
            let token = Transaction::new().put(&CLAIMS, key.clone(), []).remove(&CLAIMS, key);
            return Ok(Claim { token: store.commit_in_turn(token).await?[0], held: None });
        }
        let (before, holder) = read(store, &key).await?;
        holder.map_or(Ok(()), |node| Err(ClaimError::Held(node)))?;
        let lease = Lease::of(store).await?;
        let record = ClaimRecord {
            lease: lease.id().to_owned(),
            node: store.node().name().to_owned(),
            number: ascending_id(),
        };
        let value = format::encode(&record);
        let transaction =
            Transaction::new().require(&CLAIMS, key.clone(), before).put(&CLAIMS, key.clone(), value.clone());
        // Before the commit, which goes on if this future is dropped.
        let release = Release { key, value, revision: None, process: None, _done: None };
        let mut claim = Claim { token: Revision(0), held: Some((lease, release)) };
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

    /// The condition of its process's commits.
    pub(crate) fn condition(&self) -> Option<Condition> {
        let (_, release) = self.held.as_ref()?;
        Some(Condition::Key { space: CLAIMS.clone(), key: release.key.clone(), revision: Some(self.token) })
    }

    pub(crate) fn lease(&self) -> Weak<Lease> {
        self.held.as_ref().map(|(lease, _)| Arc::downgrade(lease)).unwrap_or_default()
    }

    /// The claim is not released before this process has ended.
    pub(crate) fn attach(&mut self, process: ProcessId) {
        self.held.iter_mut().for_each(|(_, release)| release.process = Some(process));
    }

    /// Waits until its process has to end.
    pub(crate) async fn until_lost(&self) {
        match &self.held {
            Some((lease, _)) => lease.until_lost().await,
            None => pending().await,
        }
    }

    pub(crate) async fn release(mut self) {
        let Some((_, release)) = &mut self.held else { return };
        let (done, isdone) = oneshot::channel();
        release._done = Some(done);
        drop(self);
        drop(timeout(RELEASE_WAIT, isdone).await);
    }

    fn confirm(&mut self, token: Revision) -> Result<(), StoreError> {
        self.token = token;
        self.held.iter_mut().for_each(|(_, release)| release.revision = Some(token));
        match self.held.as_ref().is_none_or(|(lease, _)| lease.is_valid()) {
            true => Ok(()),
            false => {
                Err(StoreError::unavailable("the lease of this node ran out before its claim was confirmed"))
            }
        }
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        if let Some((lease, release)) = self.held.take() {
            // An error means that the lease is long lost, and its claims with it.
            drop(lease.releases.send(release));
        }
    }
}

impl Release {
    /// It does not give up: the claim would block its key for as long as the lease is renewed.
    pub(super) async fn run(self, store: &Store) -> Release {
        if let Some(process) = self.process {
            store.node().wait(process).await;
        }
        while !matches!(self.attempt(store).await, Ok(()) | Err(StoreError::Conflict)) {
            sleep(TICK).await;
        }
        self
    }

    async fn attempt(&self, store: &Store) -> Result<(), StoreError> {
        let mut revision = self.revision;
        if revision.is_none() {
            // After a later write, the unconfirmed commit cannot be applied any more. No claim has the empty key.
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

/// Returns the revision of the claim, and its holder. A lease that is gone never returns.
async fn read(store: &Store, key: &[u8]) -> Result<(Option<Revision>, Option<String>), StoreError> {
    let Some(entry) = store.get(&CLAIMS, key).await? else { return Ok((None, None)) };
    let ClaimRecord { lease, node, .. } = format::decode(&entry.value)?;
    Ok((Some(entry.revision), store.get(&LEASES, lease.as_bytes()).await?.map(|_| node)))
}
