//! Connects the workers and the commits of a host with its [inbox](super::inbox) and the scanner (K38).

use std::sync::{Arc, atomic::Ordering::Relaxed};

use super::{
    inbox::{HORIZON, MessageHeader},
    scans::ScanRole,
};
use crate::{
    format::{self, MESSAGES, MessageKey, MessageRecord},
    process::Namespace,
    store::Transaction,
};

/// The timers within the inbox's horizon that a commit sets or removes. The scanner may have passed their
/// times.
#[derive(Default)]
pub(crate) struct NearTimers {
    set: Vec<MessageHeader>,
    removed: Vec<MessageKey>,
}

impl Namespace {
    pub(crate) fn add_to_inbox(&self, headers: Vec<MessageHeader>) {
        let now = self.now();
        let mut inbox = self.inbox.lock();
        for header in headers {
            inbox.add(header, now);
        }
        drop(inbox);
        self.message_due.notify_one();
    }

    pub(crate) async fn until_inbox_has_room(&self) {
        loop {
            let has_room = self.inbox_has_room.notified();
            if !self.inbox.lock().is_busy() {
                return;
            }
            has_room.await;
        }
    }

    /// Makes the deliverer scan the store for a while, even if there is a scanner.
    pub(crate) fn request_own_scan(&self) {
        self.is_own_scan_requested.store(true, Relaxed);
        self.message_due.notify_one();
    }

    /// Wakes the workers that rely on the scanner, after a change of its announcement.
    pub(crate) fn wake_readers(&self) {
        self.message_due.notify_one();
        self.starter_due.notify_one();
        self.indexes.due.notify_one();
    }

    /// The scanner's digest of the permanent keys and the status of the indexes. Without it, their readers
    /// poll.
    pub(crate) fn lists_digest(self: &Arc<Self>) -> Option<u64> {
        match self.host()?.scanner()? {
            ScanRole::Scanner { lists, .. } => Some(lists),
            ScanRole::Unsupported | ScanRole::Follower => None,
        }
    }
}

impl NearTimers {
    pub(crate) fn of(transaction: &Transaction, namespace: &Namespace) -> Option<Box<NearTimers>> {
        namespace.distribution.get()?;
        let mut timers: Option<Box<NearTimers>> = None;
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
    pub(crate) fn update_inbox(self, namespace: &Arc<Namespace>) {
        let Some(host) = namespace.host() else { return };
        for message in &self.removed {
            namespace.inbox.lock().remove(message);
        }
        for header in self.set {
            host.offer(header);
        }
    }
}
