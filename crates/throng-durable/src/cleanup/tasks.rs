//! The cleanup: removes hidden items, and what an interrupted erasure has left (U44 to U46).
//!
//! Each task is an entry of the store, which goes last. Any number of nodes may work on it.

use std::{sync::Arc, time::Duration};

use futures_util::future::try_join_all;
use throng_runtime::{__private::warn_limited, Backoff};
use tokio::{sync::Notify, time::timeout};

use super::{erasures, events, files};
use crate::{
    event_log::WrittenFeeds,
    format::{
        self, CLEANUP, Cleanup, EXPIRY, Expiry, ExpiryKey, FAILING, ITEMS, KeyedReply, MESSAGES, MessageKey,
        PROCESSES, REPLIES, Record, name_prefix, process_key, process_prefix, references::CREATION_KEY,
    },
    process::Namespace,
    store::{Entry, Revision, Scan, Space, Store, StoreError, Transaction},
    time::Timestamp,
};

const INTERVAL: Duration = Duration::from_secs(60);
/// The first pause while tasks are left. It doubles up to the interval.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// A posted message is due at once, by the clock of its sender. Later messages are timers, which the record
/// lists.
const POSTED_AHEAD_MAX: Duration = Duration::from_secs(300);

#[derive(Default)]
pub(crate) struct CleanupWakeup(Notify);

/// Wakes the cleanup after a commit that has left it a task.
pub(crate) fn wake(namespace: &Namespace) {
    namespace.extension::<CleanupWakeup>().0.notify_one();
}

pub(crate) async fn run(namespace: Arc<Namespace>) {
    repeat(&namespace, &namespace.extension::<CleanupWakeup>().0, || finish_or_warn(&namespace)).await;
}

/// Runs passes on the first host, and on a host that was woken. A pass returns whether no task is left.
pub(crate) async fn repeat<F: Future<Output = bool>>(
    namespace: &Arc<Namespace>,
    wakeup: &Notify,
    pass: impl Fn() -> F,
) {
    let mut has_own_task = false;
    let mut unfinished_passes = 0;
    loop {
        let is_done = match namespace.host() {
            Some(host) if !has_own_task && !host.is_first() => host.is_settled(),
            _ => pass().await,
        };
        has_own_task &= !is_done;
        unfinished_passes = if is_done { 0 } else { unfinished_passes + 1 };
        let wait =
            if is_done { INTERVAL } else { Backoff::new(RETRY_PAUSE, INTERVAL).delay(unfinished_passes) };
        has_own_task |= timeout(wait, wakeup.notified()).await.is_ok();
    }
}

async fn finish_or_warn(namespace: &Namespace) -> bool {
    let Namespace { store, name, .. } = namespace;
    // The tasks of an unavailable shard wait for a later pass.
    let tasks = Scan::new(&store.available_shards(), &CLEANUP, name_prefix(name));
    finish_all(store, tasks).await.unwrap_or_else(|error| {
        warn_limited(name, "failed to remove deleted data from the store; retrying later", &error);
        false
    })
}

/// Finishes the tasks of one key.
pub(crate) async fn finish_key(store: &Store, name: &str, key: &str) -> Result<(), StoreError> {
    let tasks = Scan::new(&store.within_key(key), &CLEANUP, process_prefix(name, key));
    finish_all(store, tasks).await.map(drop)
}

/// Returns false if some tasks wait for projectors.
async fn finish_all(store: &Store, mut tasks: Scan) -> Result<bool, StoreError> {
    let mut is_done = true;
    while let Some(page) = tasks.next_page().await? {
        // Together, so that the removals of many deleted processes share their syncs.
        for some in page.chunks(32) {
            let finished = try_join_all(some.iter().map(|task| finish(store, task))).await?;
            is_done &= !finished.contains(&false);
        }
    }
    Ok(is_done)
}

/// Removes the messages and replies that an erasure has left. Returns whether it had such a task.
pub(crate) async fn finish_erasure(store: &Store, name: &str, key: &str) -> Result<bool, StoreError> {
    match store.get(&CLEANUP, &process_prefix(name, key)).await? {
        Some(task) => finish(store, &task).await,
        None => Ok(false),
    }
}

/// Commits also on a nearly full disk, and wakes the readers of the events.
pub(crate) async fn commit(store: &Store, transaction: Transaction) -> Result<(), StoreError> {
    let feeds = WrittenFeeds::of(&transaction);
    let revisions = store.commit_from_reserve(transaction).await?;
    feeds.announce(store, &revisions);
    Ok(())
}

/// After a conflict, another node has finished the task, or the next pass finds it.
pub(crate) async fn remove_task(store: &Store, last: Transaction, task: &Entry) -> Result<(), StoreError> {
    match commit(store, with_removal(last, &CLEANUP, task)).await {
        Err(StoreError::Conflict) => Ok(()),
        result => result,
    }
}

/// Returns false if the task waits for projectors.
async fn finish(store: &Store, task: &Entry) -> Result<bool, StoreError> {
    match Cleanup::decode(&task.key) {
        Some((_, key, Cleanup::Items)) => {
            remove_items(&store.within_key(key), task.key.clone()).await?;
            remove_task(store, Transaction::new(), task).await?;
        }
        Some((name, key, Cleanup::Erasure)) => {
            // A conflict means that a message or a reply has moved, or has gone.
            while let Err(error) = remove_messages_and_replies(store, name, key, task).await {
                if error != StoreError::Conflict {
                    return Err(error);
                }
            }
            files::note_erasure(store, name, key).await?;
            erasures::list(store, name, key).await?;
            remove_task(store, record_removal(store, name, key).await?, task).await?;
        }
        Some((kind, id, Cleanup::Events)) => {
            return Ok(events::try_finish(store, kind, id, task).await?.is_empty());
        }
        // The cascade finishes it. But an operator's command cannot tell a record from another process.
        Some((name, _, Cleanup::References)) if is_no_target(store, name) => {
            remove_task(store, Transaction::new(), task).await?;
        }
        Some((.., Cleanup::References)) | None => {}
    }
    Ok(true)
}

fn is_no_target(store: &Store, name: &str) -> bool {
    Namespace::running(store, name).is_some_and(|running| !running.server.relations.is_target)
}

/// Removes the cleared record, or leaves that to the sweeper while it has calls.
async fn record_removal(store: &Store, name: &str, key: &str) -> Result<Transaction, StoreError> {
    let transaction = Transaction::new();
    let Some(entry) = store.get(&PROCESSES, &process_key(name, key)).await? else { return Ok(transaction) };
    let record: Record = format::decode(&entry.value)?;
    Ok(match record.calls.expires() {
        _ if !record.has_only_calls() => transaction,
        Some(time) => transaction.put(&EXPIRY, ExpiryKey { time, key, of: Expiry::Record }.encode(name), []),
        None => with_removal(transaction, &PROCESSES, &entry),
    })
}

async fn remove_items(store: &Store, prefix: Vec<u8>) -> Result<(), StoreError> {
    remove(Scan::new(store, &ITEMS, prefix), |removals, item| removals.remove(&ITEMS, &*item.key)).await
}

/// The key may have started anew, and what it has got since has higher revisions than the task.
async fn remove_messages_and_replies(
    store: &Store,
    name: &str,
    key: &str,
    task: &Entry,
) -> Result<(), StoreError> {
    let store = &store.within_key(key);
    let before = task.revision;
    let now = Timestamp::now(&store.node().clock());
    let end = [&name_prefix(name)[..], &now.plus(POSTED_AHEAD_MAX).0.to_be_bytes()].concat();
    let is_for_key =
        |entry: &Entry| MessageKey::decode(&entry.key).is_ok_and(|(_, message)| *message.key == *key);
    let mut messages = Scan::new(store, &MESSAGES, name_prefix(name));
    if task.value != Cleanup::TIMERS_UNKNOWN {
        messages = messages.before(end);
    }
    remove_if(messages, &MESSAGES, |entry| entry.revision < before && is_for_key(entry)).await?;
    let failing = Scan::new(store, &FAILING, name_prefix(name));
    remove_if(failing, &FAILING, |entry| is_for_key(entry) && first_revision(entry) < before).await?;
    remove_replies(store, name, key, before).await
}

/// A failing message is written again after each attempt.
fn first_revision(entry: &Entry) -> Revision {
    let record = format::decode::<format::MessageRecord>(&entry.value).ok();
    record.and_then(|record| record.first_revision).map_or(entry.revision, Revision)
}

/// Removes their expiries too, which would otherwise remove later replies with the same idempotency keys.
async fn remove_replies(store: &Store, name: &str, key: &str, before: Revision) -> Result<(), StoreError> {
    let prefix = process_prefix(name, key);
    let expiry_of = |reply: &Entry| {
        let time = format::decode::<KeyedReply>(&reply.value).ok()?.expires?;
        let idempotency_key = str::from_utf8(&reply.key[prefix.len()..]).ok()?;
        Some(ExpiryKey { time, key, of: Expiry::Reply { idempotency_key } }.encode(name))
    };
    let replies = || Scan::new(store, &REPLIES, prefix.clone());
    let mut has_unknown_expiry = false;
    remove(replies(), |removals, reply| match expiry_of(reply) {
        _ if reply.revision >= before => removals,
        // It has no data, and keeps a repeated request from creating the record again (U117).
        _ if reply.key[prefix.len()..] == *CREATION_KEY.as_bytes() => removals,
        Some(expiry) => with_removal(removals, &REPLIES, reply).remove(&EXPIRY, expiry),
        None => {
            has_unknown_expiry = true;
            removals
        }
    })
    .await?;
    if has_unknown_expiry {
        let is_of_reply = |entry: &Entry| {
            ExpiryKey::decode(&entry.key).is_ok_and(|expiry| expiry.key == key && expiry.of != Expiry::Record)
        };
        let expiries = Scan::new(store, &EXPIRY, name_prefix(name));
        remove_if(expiries, &EXPIRY, |entry| entry.revision < before && is_of_reply(entry)).await?;
        remove_if(replies(), &REPLIES, |reply| reply.revision < before).await?;
    }
    Ok(())
}

async fn remove_if(scan: Scan, space: &Space, is_removed: impl Fn(&Entry) -> bool) -> Result<(), StoreError> {
    remove(
        scan,
        |removals, entry| if is_removed(entry) { with_removal(removals, space, entry) } else { removals },
    )
    .await
}

/// Commits the removals of each page.
async fn remove(
    mut scan: Scan,
    mut add: impl FnMut(Transaction, &Entry) -> Transaction,
) -> Result<(), StoreError> {
    while let Some(entries) = scan.next_page().await? {
        let removals = entries.iter().fold(Transaction::new(), &mut add);
        if !removals.is_check() {
            scan.store.commit_from_reserve(removals).await?;
        }
    }
    Ok(())
}

fn with_removal(transaction: Transaction, space: &Space, entry: &Entry) -> Transaction {
    transaction.require(space, &*entry.key, Some(entry.revision)).remove(space, &*entry.key)
}
