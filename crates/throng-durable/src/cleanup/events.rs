//! Removes the events of an erased aggregate, once its projectors have passed the marker (U46).

use super::tasks;
use crate::{
    event_log::projectors::{checkpoint_of, projectors_behind},
    format::{CLEANUP, Cleanup, EventKey, Feed, Layout, process_prefix},
    store::{Change, Entry, KeyRange, Store, StoreError, Transaction},
};

const PAGE_EVENTS: usize = 1_000;

/// The feed of an aggregate by the stored layout, because this node may not run its kind.
pub(crate) async fn feed_of(store: &Store, kind: &str, id: &str) -> Result<Feed, StoreError> {
    Ok(Layout::stored(store, kind).await?.unwrap_or_default().feed_of(id))
}

/// Lets the cleanup wait for no projector, also after a crash.
pub(crate) async fn force(store: &Store, kind: &str, id: &str) -> Result<(), StoreError> {
    let task = Cleanup::events_key(kind, id);
    tasks::commit(store, Transaction::new().put(&CLEANUP, task, Cleanup::FORCED)).await
}

/// Finishes a task, or returns the projectors for which it waits.
pub(crate) async fn try_finish(
    store: &Store,
    kind: &str,
    id: &str,
    task: &Entry,
) -> Result<Vec<String>, StoreError> {
    let feed = feed_of(store, kind, id).await?;
    let marker = store.get(&feed.space(kind), &EventKey::marker(kind, id).encode()).await?;
    let marker = marker.ok_or_else(|| StoreError::damaged("the marker of an erased aggregate is missing"))?;
    if task.value != Cleanup::FORCED {
        let behind = projectors_behind(store, kind, feed, marker.revision.0).await?;
        if !behind.is_empty() {
            return Ok(behind);
        }
    }
    remove(store, kind, feed, KeyRange::prefix(process_prefix(kind, id)).before(marker.key)).await?;
    tasks::remove_task(store, Transaction::new(), task).await?;
    Ok(Vec::new())
}

/// Removes the latest events first, so that no reader gets an event without the events before it.
async fn remove(store: &Store, kind: &str, feed: Feed, mut range: KeyRange) -> Result<(), StoreError> {
    let space = feed.space(kind);
    loop {
        let page = store.scan_reverse(&space, range.clone(), PAGE_EVENTS).await?;
        let (Some(latest), Some(earliest)) = (page.first(), page.last()) else { return Ok(()) };
        let rest = range.clone().before(earliest.key.clone());
        // A second removal would move the first in the feed, where it may be the checkpoint of a reader.
        let mut transaction = Transaction::new().require(&space, &*latest.key, Some(latest.revision));
        for event in &page {
            transaction = transaction.remove(&space, &*event.key);
        }
        for Entry { key, value, revision } in page {
            let checkpoint = checkpoint_of(&Change { key, value: Some(value), revision });
            let fingerprint = checkpoint.short_fingerprint().unwrap_or_default();
            let (removed, key) = feed.removed_key(kind, checkpoint.position);
            transaction = transaction.put(removed, key, fingerprint);
        }
        match tasks::commit(store, transaction).await {
            Ok(()) => range = rest,
            Err(StoreError::Conflict) => {}
            Err(error) => return Err(error),
        }
    }
}
