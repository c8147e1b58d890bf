//! The part of an erasure that runs in the keeper of its key (U45, U46).

use std::{ops::Bound::Included, sync::Arc, time::Duration};

use serde::{Deserialize, Serialize};
use throng_runtime::Exit;

use super::commit::Erasure;
use crate::{
    cleanup::tasks,
    format::{self, Blob, ENTRIES, PROCESSES, Record, process_key},
    process::{Call, KeyQueue, Namespace, Request, Step, expiry},
    server::encode_checked,
    store::{KeyRange, Revision, StoreError},
};

/// The argument of an erasure by a query: the index entry that the query has found. Release 0.1.3 ignores it.
#[derive(Serialize, Deserialize)]
pub(super) struct RequiredEntry {
    pub(super) key: Blob,
    pub(super) value: Blob,
}

/// The reply is an `Option<Kept>`, so that the unit of release 0.1.3 means that the key is erased.
#[derive(Serialize, Deserialize)]
pub(super) enum Kept {
    EntryChanged,
}

/// Answers the call, or queues it again after a passing error.
pub(crate) async fn answer_erasure(
    namespace: &Namespace,
    queue: &KeyQueue,
    mut call: Box<Call>,
) -> Result<(), StoreError> {
    let remaining = call.deadline.saturating_duration_since(namespace.instant());
    if remaining == Duration::ZERO || call.safe_until < namespace.elapsed() {
        call.give_up(&Exit::Timeout);
        return Ok(());
    }
    call.trace.enter(Step::Commit);
    call.is_retry = true;
    let erasure = Erasure {
        store: &namespace.store,
        name: &namespace.name,
        key: &queue.key,
        notices: Some(&namespace.notices),
        is_aggregate: namespace.settings.read().is_aggregate,
        is_target: namespace.server.relations.is_target,
        call: call.origin.as_ref().map(|origin| (origin, expiry(&call, namespace.latest_time()))),
    };
    let erased = tokio::time::timeout(remaining, commit_if(erasure, &call.payload.body)).await;
    // The caller finishes the cleanup too, unless it has gone.
    tasks::wake(namespace);
    match erased {
        Ok(Ok(kept @ Some(_))) => {
            call.answer(Ok(encode_checked("the reply", &kept).expect("a variant can be encoded")))
        }
        Ok(Ok(None)) => {
            // A removed message must not run `init`. The deliverer finds the other messages again.
            queue.postpone_deliveries();
            namespace.report_change(&queue.key, "erased");
            call.answer(Ok(encode_checked("the reply", &()).expect("a unit can be encoded")));
        }
        Ok(Err(error @ (StoreError::Damaged(_) | StoreError::Invalid(_)))) => call.fail(&error.into()),
        Ok(Err(error)) => {
            queue.retry([Request::Call(call)].into_iter());
            return Err(error);
        }
        Err(_) => call.give_up(&Exit::Timeout),
    }
    Ok(())
}

/// The key has no process meanwhile, so its entry cannot change between the check and the commit.
async fn commit_if(erasure: Erasure<'_>, argument: &[u8]) -> Result<Option<Kept>, StoreError> {
    if !argument.is_empty() {
        let RequiredEntry { key, value } = format::decode(argument)?;
        // The key of an entry does not tell its shard, and a scan asks all shards.
        let range = KeyRange { start: Included(key.to_vec()), end: Included(key.to_vec()) };
        let found = erasure.store.scan(&ENTRIES, range, 1).await?;
        if !found.iter().any(|entry| entry.value == *value) {
            return Ok(Some(Kept::EntryChanged));
        }
    }
    erasure.commit().await.map(|()| None)
}

/// Loads the record of a key. An interrupted erasure is finished first, or the new process would get the
/// messages and replies of the erased process.
pub(crate) async fn load_after_erasure(
    namespace: &Namespace,
    queue: &KeyQueue,
) -> Result<Option<(Record, Revision)>, StoreError> {
    let stored = load(namespace, &queue.key).await?;
    let Some((record, _)) = &stored else { return Ok(None) };
    if !record.has_only_calls() {
        return Ok(stored);
    }
    if Box::pin(tasks::finish_erasure(&namespace.store, &namespace.name, &queue.key)).await? {
        queue.postpone_deliveries();
    }
    // The end of an erasure removes a record without calls.
    if record.calls.is_empty() { load(namespace, &queue.key).await } else { Ok(stored) }
}

async fn load(namespace: &Namespace, key: &Arc<str>) -> Result<Option<(Record, Revision)>, StoreError> {
    namespace.directory.until_released(key).await;
    let entry = namespace.store.get(&PROCESSES, &process_key(&namespace.name, key)).await?;
    entry.map(|entry| Ok((format::decode(&entry.value)?, entry.revision))).transpose()
}
