//! The watcher: revokes the leases that are no longer renewed (U21).
//!
//! It watches all the time, and not only when a claim is wanted. So the wait for a dead node's lease begins
//! with its death, and not when the cluster has noticed that.

use std::{
    sync::{Arc, Weak},
    time::Duration,
};

use tokio::time::sleep;

use super::{
    LEASES, LeaseRecord,
    renewer::TICK,
    timing::{Observer, RENEW_INTERVAL},
};
use crate::{
    format,
    store::{Entry, KeyRange, Store, StoreError, Transaction},
};

/// More than the nodes of a cluster, so one page has all leases.
const LEASES_MAX: usize = 1_000;

/// The watcher of a store runs on this node until its last handle is dropped.
pub(crate) struct Watcher;

impl Watcher {
    pub(crate) fn of(store: &Store) -> Arc<Watcher> {
        let leases = store.leases();
        let mut running = leases.watcher.lock();
        running.upgrade().unwrap_or_else(|| {
            let watcher = Arc::new(Watcher);
            *running = Arc::downgrade(&watcher);
            let watched = store.clone();
            let handles = running.clone();
            store.node().spawn(async move |ctx| {
                ctx.set_label("lease watcher");
                watch(&watched, &handles).await;
            });
            watcher
        })
    }
}

async fn watch(store: &Store, handles: &Weak<Watcher>) {
    let mut observer = Observer::default();
    while handles.strong_count() > 0 {
        // Those who wait for a claim report the errors of the store.
        let result = look(store, &mut observer).await;
        sleep(if result.is_err() || observer.is_empty() { RENEW_INTERVAL } else { TICK }).await;
    }
}

/// It counts only the time that this node was awake, so a jump of its wall clock revokes no lease early.
async fn look(store: &Store, observer: &mut Observer) -> Result<(), StoreError> {
    let leases = store.scan(&LEASES, KeyRange::prefix([]), LEASES_MAX).await?;
    // A lease of a later format is left to the nodes that can read it.
    let read = |entry: Entry| {
        let LeaseRecord { hold_millis } = format::decode(&entry.value).ok()?;
        Some((entry.key, entry.revision, Duration::from_millis(hold_millis.into())))
    };
    if observer.see(leases.into_iter().filter_map(read).collect(), store.clock().awake()) {
        store.leases().gone.notify_waiters();
    }
    for (lease, revision) in observer.silent(store.clock().awake()) {
        match store
            .commit_urgently(
                Transaction::new().require(&LEASES, lease, Some(revision)).remove(&LEASES, lease),
            )
            .await
        {
            Ok(_) | Err(StoreError::Conflict) => store.leases().gone.notify_waiters(),
            Err(error) => return Err(error),
        }
    }
    Ok(())
}
