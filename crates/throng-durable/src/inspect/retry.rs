//! Makes a stored message due now (U17).
//!
//! Only the message moves. A record knows its timers by their ids, so it stays as it is, and its process does
//! not conflict. If the timer is cancelled meanwhile, the deliverer removes the message as unlisted.

use std::time::Duration;

use super::{
    messages::{StoredMessage, decode, find, log_change},
    running::{delivery_time, wake_deliverer},
};
use crate::{
    format::{self, CLEANUP, MessageId, MessageKey, MessageRecord, process_prefix},
    store::{Entry, Space, Store, StoreError, Transaction},
    time::Timestamp,
};

/// A message that is due this soon stays in place: its handler may begin, and would then conflict.
const DUE_SOON: Duration = Duration::from_secs(1);
const ATTEMPTS_MAX: usize = 10;

/// Makes a waiting or failing message due now, and returns it. The result is `None` if no message has this
/// id.
///
/// The message is delivered within a second if its `Durable` runs, and takes effect once. A timer fires
/// early, and not again. This does not wait for the handler, and leaves a message that is already due alone.
///
/// # Errors
///
/// The store fails or is damaged, or the receiver is being erased.
///
/// # Cancel safety
///
/// The message keeps its time, or gets the new time.
pub async fn retry_message(store: &Store, id: MessageId) -> Result<Option<StoredMessage>, StoreError> {
    for _ in 0..ATTEMPTS_MAX {
        let Some((space, entry)) = find(store, id).await? else { return Ok(None) };
        let mut message = decode(&entry)?;
        let now = delivery_time(store, &message.name);
        if message.next_attempt > now.plus(DUE_SOON).to_system_time() {
            match move_to(store, space, &entry, now).await {
                Ok(()) => message.next_attempt = now.to_system_time(),
                Err(StoreError::Conflict) => continue,
                Err(error) => return Err(error),
            }
        }
        wake_deliverer(store, &message.name);
        log_change("made a durable message due now", &message);
        return Ok(Some(message));
    }
    Err(StoreError::Conflict)
}

async fn move_to(store: &Store, space: &Space, entry: &Entry, due: Timestamp) -> Result<(), StoreError> {
    let (name, message) = MessageKey::decode(&entry.key)?;
    // The scan of an erasure would miss a message that moves behind it.
    let erasure = process_prefix(name, &message.key);
    if store.get(&CLEANUP, &erasure).await?.is_some() {
        return Err(StoreError::invalid("the receiver is being erased, together with its messages"));
    }
    let mut record: MessageRecord = format::decode(&entry.value)?;
    record.first_revision.get_or_insert(entry.revision.0);
    let transaction = Transaction::new()
        .require(&CLEANUP, erasure, None)
        .require(space, &*entry.key, Some(entry.revision))
        .remove(space, &*entry.key)
        .put(space, MessageKey { due, ..message }.encode(name), format::encode(&record));
    store.commit_from_reserve(transaction).await.map(drop)
}
