//! The inbox of a host: the stored messages that were offered to it, until they are due (K38). Pure.
//!
//! The store keeps each message until it is handled, and the [scanner](crate::messages::scanner) offers it
//! again. So the inbox may drop any message.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    sync::Arc,
    time::Duration,
};

use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::{
    format::{FAILING, MESSAGES, MessageId, MessageKey, MessageRecord},
    store::Space,
    time::Timestamp,
};

/// The inbox takes the messages that are due within this time.
pub(super) const HORIZON: Duration = Duration::from_secs(3);
/// From this number of messages on, the scanner waits.
const BUSY_MESSAGES: usize = 4_096;
const MESSAGES_MAX: usize = 16_384;
/// An offer may be older than the removal of its message. Removals are remembered for once to twice this
/// time.
const REMOVAL_MEMORY: Duration = Duration::from_secs(2);
const REMOVALS_MAX: usize = 65_536;

/// A stored message without its body. It is part of the messages between hosts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MessageHeader {
    pub(crate) due: Timestamp,
    pub(crate) id: MessageId,
    pub(crate) key: Arc<str>,
    pub(crate) name: String,
    pub(crate) timer: Option<String>,
    pub(crate) is_failing: bool,
}

type Position = (Timestamp, MessageId);

#[derive(Default)]
pub(crate) struct Inbox {
    waiting: BTreeMap<Position, MessageHeader>,
    removed: BTreeSet<Position>,
    removed_earlier: BTreeSet<Position>,
    aged_at: Option<Instant>,
}

impl MessageHeader {
    pub(crate) fn new(space: &Space, message: MessageKey, record: MessageRecord) -> MessageHeader {
        let MessageKey { due, id, key } = message;
        MessageHeader { due, id, key, name: record.name, timer: record.timer, is_failing: *space == FAILING }
    }

    pub(crate) fn space(&self) -> &'static Space {
        if self.is_failing { &FAILING } else { &MESSAGES }
    }
}

impl Inbox {
    /// A full inbox keeps the earliest messages.
    pub(crate) fn add(&mut self, header: MessageHeader, now: Timestamp) {
        let position = (header.due, header.id);
        let is_removed = self.removed.contains(&position) || self.removed_earlier.contains(&position);
        if is_removed || header.due.since(now) > HORIZON {
            return;
        }
        self.waiting.insert(position, header);
        if self.waiting.len() > MESSAGES_MAX {
            self.waiting.pop_last();
        }
    }

    /// Notes that a message has left the store.
    pub(crate) fn remove(&mut self, message: &MessageKey) {
        self.waiting.remove(&(message.due, message.id));
        if self.removed.len() >= REMOVALS_MAX {
            self.removed_earlier = mem::take(&mut self.removed);
        }
        self.removed.insert((message.due, message.id));
    }

    /// Forgets old removals.
    pub(super) fn age(&mut self, now: Instant) {
        if self.aged_at.is_none_or(|at| now >= at + REMOVAL_MEMORY) {
            self.aged_at = Some(now);
            self.removed_earlier = mem::take(&mut self.removed);
        }
    }

    pub(super) fn pop_due(&mut self, now: Timestamp) -> Option<MessageHeader> {
        let first = self.waiting.first_entry()?;
        (first.get().due <= now).then(|| first.remove())
    }

    pub(super) fn next_due(&self) -> Option<Timestamp> {
        self.waiting.values().next().map(|header| header.due)
    }

    pub(super) fn is_busy(&self) -> bool {
        self.waiting.len() >= BUSY_MESSAGES
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header(due: u64) -> MessageHeader {
        MessageHeader {
            due: Timestamp(due),
            id: MessageId(1, due),
            key: "1".into(),
            name: "ring".to_owned(),
            timer: None,
            is_failing: false,
        }
    }

    #[test]
    fn k38_a_full_inbox_keeps_the_earliest_messages_until_they_are_due() {
        let mut inbox = Inbox::default();
        for due in (1..20_000).rev() {
            inbox.add(header(due), Timestamp(0));
        }
        assert_eq!(inbox.waiting.len(), MESSAGES_MAX);
        assert_eq!(inbox.pop_due(Timestamp(0)), None);
        assert_eq!(inbox.pop_due(Timestamp(1)), Some(header(1)));
    }

    #[test]
    fn k38_a_removed_message_is_refused_for_a_while() {
        let mut inbox = Inbox::default();
        let began = Instant::now();
        inbox.add(header(1), Timestamp(0));
        inbox.remove(&MessageKey { due: Timestamp(1), id: MessageId(1, 1), key: "1".into() });
        for (seconds, next_due) in [(0, None), (1, None), (2, Some(Timestamp(1)))] {
            inbox.age(began + Duration::from_secs(seconds));
            inbox.add(header(1), Timestamp(0));
            assert_eq!(inbox.next_due(), next_due);
        }
    }
}
