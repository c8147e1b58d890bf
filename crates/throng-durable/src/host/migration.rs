//! `migrate_all`: saves the states of older versions (U49).
//!
//! Each state is saved by its own process. A write from outside would conflict with a running process, which
//! would lose its casts.

use std::{sync::Arc, time::Duration};

use futures_util::{StreamExt, future::BoxFuture, stream};
use throng_codec::key;
use tokio::time::Instant;

use crate::{
    calls::{DurableVia, send_call},
    format::{self, PROCESSES, Record, name_prefix},
    process::Namespace,
    store::{Entry, Rank, Scan, Store, StoreError},
};

const CALLS_MAX: usize = 64;
const CALL_TIMEOUT: Duration = Duration::from_secs(30);
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

/// Why [`migrate_all`](crate::Durable::migrate_all) has left states of older versions.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum MigrateAllError {
    /// The states cannot be listed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// Some states were not saved. All others were.
    #[error(
        "{failed} state(s) were not migrated, and {migrated} were; the first is that of {key:?}: {cause}"
    )]
    #[non_exhaustive]
    Incomplete {
        /// The number of states that were saved.
        migrated: u64,
        /// The number of states that were not.
        failed: u64,
        /// The first key that failed.
        key: String,
        /// Why it failed.
        cause: String,
    },
}

/// As [`Durable::migrate_all`](crate::Durable::migrate_all). `progress` gets the number of saved states.
///
/// # Errors
///
/// As that method, or this node does not run the `Durable`.
///
/// # Cancel safety
///
/// The states that were saved stay saved.
pub async fn migrate_states(
    store: &Store,
    name: &str,
    progress: impl FnMut(u64) + Send,
) -> Result<u64, MigrateAllError> {
    let not_running =
        || StoreError::invalid(format_args!("the Durable {name:?} is not running on this node"));
    let namespace = Namespace::running(store, name).ok_or_else(not_running)?;
    tracing::warn!(name, "an operator began to migrate all states");
    migrate_all(namespace, Box::new(progress)).await
}

pub(super) fn migrate_all<'a>(
    namespace: Arc<Namespace>,
    mut progress: Box<dyn FnMut(u64) + Send + 'a>,
) -> BoxFuture<'a, Result<u64, MigrateAllError>> {
    Box::pin(async move {
        let mut scan = Scan::new(&namespace.store, &PROCESSES, name_prefix(&namespace.name));
        let mut migrated = 0;
        let mut failed = 0;
        let mut first_failure = None;
        let mut logged_at = Instant::now();
        while let Some(entries) = scan.next_page().await? {
            let keys = Vec::from_iter(entries.iter().filter_map(|entry| outdated_key(&namespace, entry)));
            let calls = stream::iter(keys).map(|key| async { (migrate(&namespace, &key).await, key) });
            let mut results = calls.buffer_unordered(CALLS_MAX);
            while let Some((result, key)) = results.next().await {
                match result {
                    Ok(()) => {
                        migrated += 1;
                        progress(migrated);
                    }
                    Err(cause) => {
                        failed += 1;
                        first_failure.get_or_insert((key::text(&key).to_owned(), cause));
                    }
                }
            }
            if logged_at.elapsed() >= PROGRESS_INTERVAL {
                logged_at = Instant::now();
                tracing::info!(name = &*namespace.name, migrated, failed, "migrating stored states");
            }
        }
        match first_failure {
            Some((key, cause)) => Err(MigrateAllError::Incomplete { migrated, failed, key, cause }),
            None => Ok(migrated),
        }
    })
}

/// An unreadable record counts as outdated, so that its call reports it.
fn outdated_key(namespace: &Namespace, entry: &Entry) -> Option<Arc<str>> {
    let is_outdated = match format::decode::<Record>(&entry.value) {
        Ok(record) => record.state?.version < namespace.server.version,
        Err(_) => true,
    };
    is_outdated.then(|| String::from_utf8_lossy(&entry.key[namespace.name.len() + 1..]).into())
}

async fn migrate(namespace: &Arc<Namespace>, key: &Arc<str>) -> Result<(), String> {
    let via = DurableVia::<()>::new(namespace.clone(), Ok(key.to_string()));
    let prepared = Ok((key, namespace.server.migrate_payload(), None));
    let call = Rank::Background.run(|| send_call(&via, prepared, CALL_TIMEOUT));
    let version: u32 = call.await.map_err(|error| error.to_string())?;
    if version < namespace.server.version {
        return Err(format!("its node still writes version {version}; finish the deploy first"));
    }
    Ok(())
}
