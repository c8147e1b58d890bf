//! Lists and drops the durable messages whose handlers fail (U17).

use std::time::SystemTime;

use super::pages::{Pages, Scan};
use crate::{
    format::{
        self, EXPIRY, Expiry, ExpiryKey, FAILING, MessageId, MessageKey, MessageRecord, PROCESSES, Record,
        name_prefix, process_key,
    },
    store::{Entry, Store, StoreError, Transaction},
};

/// A process that commits all the time can win every race, so the attempts have a limit.
const DROP_ATTEMPTS_MAX: usize = 1_000;

/// A timer or a posted message whose handler has failed. It is delivered again until it succeeds or is dropped.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FailingMessage {
    /// Its id, for [`drop_failing`].
    pub id: MessageId,
    /// The name of the receiver's `Durable`.
    pub name: String,
    /// The receiver's key, as JSON.
    pub key: String,
    /// The name of the message.
    pub message: String,
    /// The name of its timer, unless it was posted.
    pub timer: Option<String>,
    /// The number of failed deliveries.
    pub attempts: u32,
    /// When it is delivered again.
    pub next_attempt: SystemTime,
    /// Why the last delivery failed.
    pub reason: String,
}

/// The failing messages of one name or of all names, sorted by name and next attempt.
///
/// A message that fails again while the list is read can be in it twice.
pub fn failing(store: &Store, name: Option<&str>) -> Pages<FailingMessage> {
    let scan = Scan::new(store, &FAILING, name.map(name_prefix).unwrap_or_default());
    Pages::new(scan, |entry| decode(entry).map(Some))
}

/// Removes a failing message for good, and returns it. The result is `None` if no failing message has this id.
///
/// The message of a timer is removed with its timer. If that process runs, its next commit or check conflicts: it ends,
/// and its next message loads it again.
///
/// # Errors
///
/// The store fails or is damaged. [`Conflict`](StoreError::Conflict) means that the process was changed during each of
/// 1,000 attempts.
///
/// # Cancel safety
///
/// The message and its timer are removed together, or not at all.
pub async fn drop_failing(store: &Store, id: MessageId) -> Result<Option<FailingMessage>, StoreError> {
    let mut found = find(store, id).await?;
    for _ in 0..DROP_ATTEMPTS_MAX {
        let Some(entry) = found else { return Ok(None) };
        let message = decode(&entry)?;
        let record = match message.timer {
            Some(_) => store.get(&PROCESSES, &process_key(&message.name, &message.key)).await?,
            None => None,
        };
        match store.commit_in_turn(removal(&entry, &message, record)?).await {
            Err(StoreError::Conflict) => {}
            committed => return committed.map(|_| Some(message)),
        }
        found = match store.get(&FAILING, &entry.key).await? {
            // Another failure has moved it, or it was delivered.
            None => find(store, id).await?,
            unmoved => unmoved,
        };
    }
    Err(StoreError::Conflict)
}

async fn find(store: &Store, id: MessageId) -> Result<Option<Entry>, StoreError> {
    let has_id = |entry: &Entry| MessageKey::decode(&entry.key).is_ok_and(|(_, key)| key.id == id);
    let mut scan = Scan::new(store, &FAILING, Vec::new());
    while let Some(entries) = scan.next_page().await? {
        if let Some(entry) = entries.into_iter().find(has_id) {
            return Ok(Some(entry));
        }
    }
    Ok(None)
}

/// The transaction that removes a message, and its timer if the receiver's record still lists that. Pure.
fn removal(
    entry: &Entry,
    message: &FailingMessage,
    record: Option<Entry>,
) -> Result<Transaction, StoreError> {
    let transaction = Transaction::new().require(&FAILING, &*entry.key, Some(entry.revision));
    let transaction = transaction.remove(&FAILING, &*entry.key);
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

fn decode(entry: &Entry) -> Result<FailingMessage, StoreError> {
    let (name, MessageKey { due, id, key }) = MessageKey::decode(&entry.key)?;
    let MessageRecord { name: message, timer, failure, .. } = format::decode(&entry.value)?;
    let (attempts, reason) = failure.unwrap_or_default();
    let (name, key, next_attempt) = (name.to_owned(), key.to_string(), due.to_system_time());
    Ok(FailingMessage { id, name, key, message, timer, attempts, next_attempt, reason })
}
