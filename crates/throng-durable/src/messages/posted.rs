//! Prepares durable messages for the commit of their sender (U16).

use std::sync::{Arc, atomic::Ordering::Relaxed};

use crate::{
    calls::DurableVia,
    distribution::MessageHeader,
    format::{self, MESSAGES, MessageId, MessageKey, MessageRecord},
    process::{Changes, DurableError, Namespace},
    server::{DurableMessage, encode_checked},
    store::{Store, Write},
};

/// A message that is due at once. `store` is that of the commit. The id of the message comes from `source`.
pub(crate) fn post<S, M: DurableMessage>(
    store: &Store,
    source: &Namespace,
    DurableVia { namespace: to, key, .. }: &DurableVia<S>,
    message: &M,
    effect_id: impl FnOnce(&[&[u8]]) -> Option<MessageId>,
) -> Result<Changes, DurableError> {
    if !to.store.is_same(store) {
        return Err(DurableError::undeliverable(
            M::NAME,
            format_args!("the receiver {:?} uses a different store than the sender", to.name),
        ));
    }
    let key = key.clone().map_err(|cause| DurableError::undeliverable(M::NAME, cause))?;
    let mut record = message_record(to, message)?;
    record.cause = effect_id(&[b"post", to.name.as_bytes(), key.as_bytes(), M::NAME.as_bytes()]);
    let entry = MessageKey { due: to.earliest_time(), id: source.new_message_id(), key };
    Ok(store_and_wake(store, to.clone(), entry, record))
}

/// Tells the receivers of posted messages that a sharded store has put them on their shards.
pub(crate) fn wake_receivers(store: &Store, writes: &[&Write]) {
    let mut receiver: Option<Arc<Namespace>> = None;
    for (name, header) in writes.iter().filter_map(|write| posted_header(write)) {
        receiver = receiver.filter(|last| *last.name == *name).or_else(|| Namespace::running(store, name));
        if let Some(receiver) = &receiver {
            wake(receiver, header);
        }
    }
}

/// Also returns the name of the receiver's `Durable`. A process offers its timers itself.
fn posted_header(write: &Write) -> Option<(&str, MessageHeader)> {
    let (name, message) = MessageKey::decode(&write.key).ok()?;
    let record: MessageRecord = format::decode(write.value.as_deref()?).ok()?;
    record.timer.is_none().then(|| (name, MessageHeader::new(&MESSAGES, message, record)))
}

fn store_and_wake(
    store: &Store,
    receiver: Arc<Namespace>,
    entry: MessageKey,
    record: MessageRecord,
) -> Changes {
    let changes = Changes::insertion(&MESSAGES, entry.encode(&receiver.name), format::encode(&record));
    if store.has_further_shards() {
        // The message may still be in an outbox after the commit.
        return changes;
    }
    let header = MessageHeader::new(&MESSAGES, entry, record);
    changes.after_commit(move || wake(&receiver, header))
}

fn wake(receiver: &Arc<Namespace>, header: MessageHeader) {
    receiver.deliverer().posted_until.fetch_max(header.due.0, Relaxed);
    match receiver.host() {
        Some(host) => host.offer(header),
        None => receiver.deliverer().wake(),
    }
}

pub(crate) fn message_record<M: DurableMessage>(
    to: &Namespace,
    message: &M,
) -> Result<MessageRecord, DurableError> {
    if !to.server.tickets.contains_key(M::NAME) {
        let cause = "it is not listed in `DurableServer::accept` or `Aggregate::commands`";
        return Err(DurableError::undeliverable(M::NAME, cause));
    }
    let body = encode_checked("the message", message)?;
    Ok(MessageRecord {
        name: M::NAME.to_owned(),
        body,
        timer: None,
        failure: None,
        first_revision: None,
        cause: None,
    })
}
