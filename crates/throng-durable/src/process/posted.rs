//! Prepares durable messages for the commit of their sender (U16).

use std::sync::{Arc, atomic::Ordering::Relaxed};

use super::{DurableError, DurableMessage, DurableVia, namespace::Namespace, persist::encode_checked};
use crate::{
    format::{MessageKey, MessageRecord},
    store::Store,
    time::Timestamp,
};

/// A message that is due at once.
pub(super) struct Posted {
    pub(super) receiver: Receiver,
    /// The key of its entry in the store.
    pub(super) key: Vec<u8>,
    pub(super) record: MessageRecord,
}

/// The process that gets a posted message.
pub(super) struct Receiver {
    namespace: Arc<Namespace>,
    key: Arc<str>,
    due: Timestamp,
}

impl Receiver {
    /// Tells its deliverer that the message was committed.
    pub(super) fn wake(&self) {
        self.namespace.posted_until.fetch_max(self.due.0, Relaxed);
        wake_deliverer(&self.namespace, &self.key);
    }
}

impl Posted {
    /// `store` is that of the commit. The id of the message comes from `source`.
    pub(super) fn new<S, M: DurableMessage>(
        store: &Store,
        source: &Namespace,
        DurableVia { namespace: to, key, .. }: &DurableVia<S>,
        message: &M,
    ) -> Result<Posted, DurableError> {
        if !to.store.is_same(store) {
            return Err(DurableError::undeliverable(
                M::NAME,
                format_args!("the receiver {:?} uses a different store than the sender", to.name),
            ));
        }
        let key = key.clone().map_err(|cause| DurableError::undeliverable(M::NAME, cause))?;
        let entry = MessageKey { due: to.earliest_time(), id: source.new_message_id(), key };
        Ok(Posted {
            key: entry.encode(&to.name),
            record: message_record(to, message)?,
            receiver: Receiver { namespace: to.clone(), key: entry.key, due: entry.due },
        })
    }
}

pub(super) fn message_record<M: DurableMessage>(
    to: &Namespace,
    message: &M,
) -> Result<MessageRecord, DurableError> {
    if !to.server.tickets.contains_key(M::NAME) {
        let cause = "it is not listed in `DurableServer::accept` or `Aggregate::commands`";
        return Err(DurableError::undeliverable(M::NAME, cause));
    }
    let body = encode_checked("the message", message)?;
    Ok(MessageRecord { name: M::NAME.to_owned(), body, timer: None, failure: None })
}

/// Tells the deliverer of a key that a message was committed.
pub(super) fn wake_deliverer(receiver: &Arc<Namespace>, key: &Arc<str>) {
    match receiver.host() {
        Some(host) => host.wake_deliverer_of(key),
        None => receiver.message_due.notify_one(),
    }
}
