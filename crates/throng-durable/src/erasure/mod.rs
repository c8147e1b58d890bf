//! Erasure: removes all that the store has of a key (U45) or of an aggregate (U46).
//!
//! It is a call that the key's keeper answers between two processes, so it needs no readable state and races
//! with no commit. One transaction removes the state and the entries, and leaves tasks for the [cleanup]. The
//! record stays until the messages and replies are gone, and tells a keeper to look for that task.
//!
//! For an aggregate, the same transaction appends the marker, and the record stays for good.

mod all;
pub(crate) mod cascade;
mod commit;
mod error;
mod keeper;
mod referrers;

use std::{sync::Arc, time::Duration};

use futures_util::future::BoxFuture;
use serde::de::IgnoredAny;
use throng_runtime::{Backoff, CallError, Target};
use tokio::time::{Instant, sleep};

pub use self::error::EraseError;
use self::keeper::{Kept, RequiredEntry};
pub(crate) use self::{
    all::erase_all,
    commit::Erasure,
    keeper::{answer_erasure, load_after_erasure},
};
use crate::{
    calls::{DurableVia, send_call},
    cleanup::{events, files, tasks},
    event_log::projectors::projected_kind,
    format::{self, CLEANUP, Cleanup, Layout},
    indexes::status::forget_skipped,
    process::Namespace,
    server::to_key,
    store::{Store, StoreError},
};

const CALL_TIMEOUT: Duration = Duration::from_secs(60);
const HOSTS_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// How the erasure of an aggregate waits for its projectors.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ProjectorWait {
    pub(crate) timeout: Duration,
    pub(crate) is_forced: bool,
}

impl Default for ProjectorWait {
    fn default() -> ProjectorWait {
        ProjectorWait { timeout: Duration::from_secs(10), is_forced: false }
    }
}

/// As [`Durable::erase`](crate::Durable::erase) or [`Aggregates::erase`](crate::events::Aggregates::erase),
/// for the JSON of a key.
///
/// With `force`, the events of an aggregate are removed without waiting for its projectors. If this node does
/// not run the name, it writes to the store directly: a process elsewhere ends at its next message, and the
/// releases of the hosts are not checked. So on a shared store, an aggregate then needs `force`.
///
/// # Errors
///
/// As those methods, or the name is that of a projector.
///
/// # Cancel safety
///
/// An erasure that has begun continues where the `Durable` runs.
pub async fn erase_key(store: &Store, name: &str, key: &str, force: bool) -> Result<(), EraseError> {
    if name.contains('\0') || serde_json::from_str::<IgnoredAny>(key).is_err() {
        let reason = format!("invalid name {name:?} or key {key:?}: a key is JSON, so a string has quotes");
        return Err(StoreError::invalid(reason).into());
    }
    if let Some(kind) = projected_kind(store, name).await? {
        return Err(EraseError::IsProjector { name: name.to_owned(), kind });
    }
    // It is logged first, because it continues after a crash.
    tracing::warn!(name, key, force, "an operator began the erasure of a key");
    let namespace = Namespace::running(store, name);
    let is_aggregate = match &namespace {
        Some(namespace) => namespace.settings.read().is_aggregate,
        None => Layout::stored(store, name).await?.is_some(),
    };
    // Projectors decode the id of the marker.
    let key = if is_aggregate { to_key::<String>(key).map_err(StoreError::invalid)? } else { key.to_owned() };
    let mut wait = ProjectorWait { is_forced: force, ..ProjectorWait::default() };
    if let Some(namespace) = namespace {
        return erase(namespace, Ok(key), wait).await;
    }
    if !store.is_shared() {
        // No other program can run the projectors meanwhile.
        wait.timeout = Duration::ZERO;
    } else if is_aggregate && !force {
        let reason = format!(
            "this node does not run {name:?}, so it cannot tell whether release 0.1.2 does; erase the aggregate \
             on a node that runs it, or force the erasure"
        );
        return Err(StoreError::invalid(reason).into());
    }
    let is_target = !is_aggregate && !referrers::stored_indexes(store).await?.is_empty();
    Erasure { store, name, key: &key, is_aggregate, is_target, call: None, notices: None }.commit().await?;
    finish(store, name, &key, is_aggregate.then_some(wait)).await
}

pub(crate) fn erase(
    namespace: Arc<Namespace>,
    key: Result<String, String>,
    wait: ProjectorWait,
) -> BoxFuture<'static, Result<(), EraseError>> {
    Box::pin(async move {
        erase_if(namespace.clone(), key.clone(), wait, None).await?;
        cascade::finish_erasures(&namespace, key.ok().as_deref()).await
    })
}

/// Returns false, and erases nothing, if the key no longer has the entry. It leaves the key's dependants.
fn erase_if(
    namespace: Arc<Namespace>,
    key: Result<String, String>,
    wait: ProjectorWait,
    entry: Option<RequiredEntry>,
) -> BoxFuture<'static, Result<bool, EraseError>> {
    Box::pin(async move {
        let key: Arc<str> = key.map_err(StoreError::invalid)?.into();
        let is_aggregate = namespace.settings.read().is_aggregate;
        if is_aggregate {
            check_hosts(&namespace, &key).await?;
            Layout::of(&namespace).establish(&namespace.store, &namespace.name).await?;
        }
        // The keeper would hold up the key for as long as a shard is down.
        let Namespace { store, name, .. } = &*namespace;
        let is_target = namespace.server.relations.is_target;
        Erasure { store, name, key: &key, is_aggregate, is_target, call: None, notices: None }
            .flush_posts()
            .await?;
        let via = DurableVia::<()>::new(namespace.clone(), Ok(key.to_string()));
        let body = entry.map(|entry| format::encode(&entry)).unwrap_or_default();
        let payload = namespace.server.erase_payload(body.into());
        let kept = send_call::<_, Option<Kept>>(&via, Ok((&key, payload, None)), CALL_TIMEOUT).await?;
        if kept.is_none() {
            finish(store, name, &key, is_aggregate.then_some(wait)).await?;
        }
        Ok(kept.is_none())
    })
}

/// Removes the items of a key, or with a wait the events of an aggregate.
async fn finish(store: &Store, name: &str, key: &str, wait: Option<ProjectorWait>) -> Result<(), EraseError> {
    let Some(ProjectorWait { timeout, is_forced }) = wait else {
        tasks::finish_key(store, name, key).await?;
        forget_skipped(store, name, key).await?;
        files::finish_erasure(store, name, key).await?;
        return Ok(());
    };
    if is_forced {
        events::force(store, name, key).await?;
    }
    finish_events(store, name, key, timeout).await
}

/// Waits until this node has heard the other hosts, and fails if one of them runs release 0.1.2.
async fn check_hosts(namespace: &Arc<Namespace>, key: &str) -> Result<(), EraseError> {
    let Some(host) = namespace.host() else { return Ok(()) };
    let target = Target::Name(namespace.label(key).into());
    let began = Instant::now();
    while began.elapsed() < CALL_TIMEOUT {
        match host.released_hosts() {
            Some(nodes) if nodes.is_empty() => return Ok(()),
            Some(nodes) => return Err(EraseError::OutdatedHosts { nodes }),
            None if !namespace.directory.is_open() => return Err(CallError::NoProcess { target }.into()),
            None => sleep(HOSTS_POLL_INTERVAL).await,
        }
    }
    Err(CallError::Timeout { target, after: CALL_TIMEOUT }.into())
}

/// Finishes the task of an aggregate, and waits for its projectors for at most `timeout`.
async fn finish_events(store: &Store, kind: &str, id: &str, timeout: Duration) -> Result<(), EraseError> {
    let began = Instant::now();
    let backoff = Backoff::new(Duration::from_millis(5), Duration::from_millis(500));
    let mut attempts = 0;
    while let Some(task) = store.get(&CLEANUP, &Cleanup::events_key(kind, id)).await? {
        let projectors = events::try_finish(store, kind, id, &task).await?;
        if projectors.is_empty() {
            break;
        }
        let remaining = timeout.saturating_sub(began.elapsed());
        if remaining.is_zero() {
            return Err(EraseError::Timeout { projectors });
        }
        attempts += 1;
        sleep(backoff.delay(attempts).min(remaining)).await;
    }
    Ok(())
}
