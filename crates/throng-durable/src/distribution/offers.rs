//! Connects the workers and the commits of a host with its [inbox](super::inbox) and the scanner (K38).

use std::sync::Arc;

use tokio::time::Instant;

use super::{
    Host,
    inbox::{HORIZON, MessageHeader},
    scans::ScanRole,
};
use crate::{
    format::{self, MESSAGES, MessageKey, MessageRecord},
    process::Namespace,
    store::Transaction,
    time::Timestamp,
};

/// The timers within the inbox's horizon that a commit sets or removes. The scanner may have passed their
/// times.
#[derive(Default)]
pub(crate) struct NearTimers {
    set: Vec<MessageHeader>,
    removed: Vec<MessageKey>,
}

impl Namespace {
    /// The scanner's digest of the permanent keys and the status of the indexes. Without it, their readers
    /// poll.
    pub(crate) fn lists_digest(self: &Arc<Self>) -> Option<u64> {
        match self.host()?.scanner()? {
            ScanRole::Scanner { lists, .. } => Some(lists),
            ScanRole::Unsupported | ScanRole::Follower => None,
        }
    }
}

impl Host<'_> {
    pub(super) fn add_to_inbox(self, headers: Vec<MessageHeader>) {
        let now = self.namespace.now();
        let mut inbox = self.state.inbox.lock();
        for header in headers {
            inbox.add(header, now);
        }
        drop(inbox);
        self.state.workers.on_offered_messages(self.namespace);
    }

    pub(super) async fn until_inbox_has_room(self) {
        loop {
            let has_room = self.state.inbox_has_room.notified();
            if !self.state.inbox.lock().is_busy() {
                return;
            }
            has_room.await;
        }
    }

    /// Takes the next offered message that is due.
    pub(crate) fn pop_offered(self, now: Timestamp) -> Option<MessageHeader> {
        let mut inbox = self.state.inbox.lock();
        inbox.age(Instant::now());
        let header = inbox.pop_due(now);
        if !inbox.is_busy() {
            self.state.inbox_has_room.notify_waiters();
        }
        header
    }

    pub(crate) fn next_offered_due(self) -> Option<Timestamp> {
        self.state.inbox.lock().next_due()
    }

    /// Keeps a message that has left the store out of the inbox.
    pub(crate) fn remove_offered(self, message: &MessageKey) {
        self.state.inbox.lock().remove(message);
    }
}

impl NearTimers {
    pub(crate) fn of(transaction: &Transaction, namespace: &Namespace) -> Option<NearTimers> {
        let mut timers: Option<NearTimers> = None;
        for write in transaction.writes.iter().filter(|write| write.space == MESSAGES) {
            let Ok((name, message)) = MessageKey::decode(&write.key) else { continue };
            if *name != *namespace.name || message.due.since(namespace.now()) > HORIZON {
                continue;
            }
            match write.value.as_deref().map(format::decode::<MessageRecord>) {
                None => timers.get_or_insert_default().removed.push(message),
                Some(Ok(record)) if record.timer.is_some() => {
                    timers.get_or_insert_default().set.push(MessageHeader::new(&MESSAGES, message, record));
                }
                Some(_) => {}
            }
        }
        timers
    }

    /// Call it after the commit.
    pub(super) fn update_inbox(self, namespace: &Arc<Namespace>) {
        let Some(host) = namespace.host() else { return };
        for message in &self.removed {
            host.remove_offered(message);
        }
        for header in self.set {
            host.offer(header);
        }
    }
}
