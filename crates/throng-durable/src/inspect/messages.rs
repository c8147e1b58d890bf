//! Lists and drops timers and posted messages (U17).

use std::time::SystemTime;

use serde_json::Value;

use super::{key_messages::KeyMessages, pages::Pages};
use crate::{
    format::{
        self, EXPIRY, Expiry, ExpiryKey, FAILING, MESSAGES, MessageId, MessageKey, MessageRecord, PROCESSES,
        Record, json, name_prefix, process_key,
    },
    store::{Entry, Scan, Space, Store, StoreError, Transaction},
};

/// A process that commits all the time can win every race, so the attempts have a limit.
const DROP_ATTEMPTS_MAX: usize = 1_000;

/// A timer or a posted message that has not taken effect. It is delivered until it succeeds or is dropped.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct StoredMessage {
    /// Its id, for [`drop_message`] and [`retry_message`](super::retry_message).
    pub id: MessageId,
    /// The name of the receiver's `Durable`.
    pub name: String,
    /// The receiver's key, as JSON.
    pub key: String,
    /// The name of the message.
    pub message: String,
    /// Its arguments as JSON, in the form of a [state](super::ProcessState). They are missing if they are
    /// damaged.
    pub arguments: Option<Value>,
    /// The name of its timer, unless it was posted.
    pub timer: Option<String>,
    /// The number of failed deliveries.
    pub attempts: u32,
    /// When it is or was due, or is delivered again after a failure.
    pub next_attempt: SystemTime,
    /// Why the last delivery failed, if one has.
    pub reason: Option<String>,
}

/// The failing messages of one name or of all names, sorted by name and next attempt.
///
/// A message that fails again while the list is read can be in it twice.
pub fn failing(store: &Store, name: Option<&str>) -> Pages<StoredMessage> {
    let scan = Scan::new(store, &FAILING, name.map(name_prefix).unwrap_or_default());
    Pages::new(scan, |entry| decode(entry).map(Some))
}

/// The messages that have not failed, sorted by name and due time.
///
/// A message that was due long ago has a handler that hangs or aborts the program, or its `Durable` does not
/// run.
pub fn waiting(store: &Store, name: Option<&str>) -> Pages<StoredMessage> {
    let scan = Scan::new(store, &MESSAGES, name.map(name_prefix).unwrap_or_default());
    Pages::new(scan, |entry| decode(entry).map(Some))
}

/// As [`failing`], for one key. It reads the failing messages of all keys of the name.
pub fn failing_for(store: &Store, name: &str, key: &str) -> Pages<StoredMessage> {
    Pages::of_key(KeyMessages::failing(store, name, key), |entry| decode(entry).map(Some))
}

/// As [`waiting`], for one key. Of other keys, it reads only the messages that are due within five minutes.
pub fn waiting_for(store: &Store, name: &str, key: &str) -> Pages<StoredMessage> {
    Pages::of_key(KeyMessages::waiting(store, name, key), |entry| decode(entry).map(Some))
}

/// Removes a waiting or failing message for good, and returns it. The result is `None` if no message has this
/// id.
///
/// The message of a timer is removed with its timer. If that process runs, its next commit or check
/// conflicts: it ends, and its next message loads it again.
///
/// # Errors
///
/// The store fails or is damaged. [`Conflict`](StoreError::Conflict) means that the process was changed
/// during each of 1,000 attempts.
///
/// # Cancel safety
///
/// The message and its timer are removed together, or not at all.
pub async fn drop_message(store: &Store, id: MessageId) -> Result<Option<StoredMessage>, StoreError> {
    let mut found = find(store, id).await?;
    for _ in 0..DROP_ATTEMPTS_MAX {
        let Some((space, entry)) = found else { return Ok(None) };
        let message = decode(&entry)?;
        let record = match message.timer {
            Some(_) => store.get(&PROCESSES, &process_key(&message.name, &message.key)).await?,
            None => None,
        };
        match store.commit_from_reserve(removal(space, &entry, &message, record)?).await {
            Err(StoreError::Conflict) => {}
            Err(error) => return Err(error),
            Ok(_) => {
                log_change("dropped a durable message", &message);
                return Ok(Some(message));
            }
        }
        found = match store.get(space, &entry.key).await? {
            // Another failure has moved it, or it was delivered.
            None => find(store, id).await?,
            Some(unmoved) => Some((space, unmoved)),
        };
    }
    Err(StoreError::Conflict)
}

/// It searches the spaces in the order in which a message passes them.
pub(super) async fn find(
    store: &Store,
    id: MessageId,
) -> Result<Option<(&'static Space, Entry)>, StoreError> {
    let has_id = |entry: &Entry| MessageKey::decode(&entry.key).is_ok_and(|(_, key)| key.id == id);
    for space in [&MESSAGES, &FAILING] {
        let mut scan = Scan::new(store, space, Vec::new());
        while let Some(entries) = scan.next_page().await? {
            if let Some(entry) = entries.into_iter().find(has_id) {
                return Ok(Some((space, entry)));
            }
        }
    }
    Ok(None)
}

/// The transaction that removes a message, and its timer if the receiver's record still lists that. Pure.
fn removal(
    space: &Space,
    entry: &Entry,
    message: &StoredMessage,
    record: Option<Entry>,
) -> Result<Transaction, StoreError> {
    let transaction = Transaction::new().require(space, &*entry.key, Some(entry.revision));
    let transaction = transaction.remove(space, &*entry.key);
    let (Some(timer), Some(Entry { key, value, revision })) = (&message.timer, record) else {
        return Ok(transaction);
    };
    let mut record: Record = format::decode(&value)?;
    if record.timers.remove(timer).is_none_or(|timer| timer.id != message.id) {
        return Ok(transaction);
    }
    let transaction = transaction.require(&PROCESSES, &*key, Some(revision));
    Ok(match (record.has_only_calls(), record.calls.expires()) {
        (false, _) => transaction.put(&PROCESSES, key, format::encode(&record)),
        (true, None) => transaction.remove(&PROCESSES, key),
        (true, Some(time)) => {
            let expiry = ExpiryKey { time, key: &message.key, of: Expiry::Record }.encode(&message.name);
            transaction.put(&PROCESSES, key, format::encode(&record)).put(&EXPIRY, expiry, [])
        }
    })
}

pub(super) fn decode(entry: &Entry) -> Result<StoredMessage, StoreError> {
    let (name, MessageKey { due, id, key }) = MessageKey::decode(&entry.key)?;
    let MessageRecord { name: message, body, timer, failure, .. } = format::decode(&entry.value)?;
    let (attempts, reason) = failure.map_or((0, None), |(attempts, reason)| (attempts, Some(reason)));
    let name = name.to_owned();
    let key = key.to_string();
    let next_attempt = due.to_system_time();
    Ok(StoredMessage {
        id,
        name,
        key,
        message,
        arguments: json::decode(&body),
        timer,
        attempts,
        next_attempt,
        reason,
    })
}

pub(super) fn log_change(change: &str, StoredMessage { id, name, key, message, .. }: &StoredMessage) {
    tracing::warn!(%id, name, key, message_name = message, "an operator {change}");
}
