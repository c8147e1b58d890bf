//! The messages that wait on this node while their processes start or move.

use std::collections::BTreeMap;

use parking_lot::Mutex;

use super::{key::Key, protocol::Failure};
use crate::remote::Destination;

/// Messages that wait for the processes of a namespace. Further ones are refused.
const WAITING_MAX: usize = 100_000;

/// The messages that wait for processes, in order. While a key has a queue, later messages join it.
#[derive(Default)]
pub(super) struct Queues {
    /// The mutex is never contended: messages need not be `Sync`.
    by_key: BTreeMap<Key, Mutex<Queue>>,
    messages: usize,
    bytes: usize,
}

#[derive(Default)]
struct Queue {
    messages: Vec<QueuedMessage>,
    /// The length of the messages when they are encoded.
    bytes: usize,
}

/// Sends a message that has waited, or learns why there is no process.
pub(super) type QueuedMessage = Box<dyn FnOnce(Result<&Destination, &Failure>) + Send>;

impl Queues {
    /// Returns whether it is the first message of its key.
    pub(super) fn push(&mut self, key: &Key, message: QueuedMessage, bytes: usize) -> bool {
        self.bytes += bytes;
        self.messages += 1;
        let queue = self.by_key.entry(key.clone()).or_default().get_mut();
        queue.messages.push(message);
        queue.bytes += bytes;
        queue.messages.len() == 1
    }

    pub(super) fn has(&self, key: &Key) -> bool {
        self.by_key.contains_key(key)
    }

    /// A single message may exceed `bytes_max`: its process may start on this node, where no limit applies.
    pub(super) fn has_room(&self, bytes: usize, bytes_max: usize) -> bool {
        self.messages < WAITING_MAX && (bytes == 0 || self.bytes == 0 || self.bytes + bytes <= bytes_max)
    }

    pub(super) fn take(&mut self, key: &Key) -> Vec<QueuedMessage> {
        let queue = self.by_key.remove(key).unwrap_or_default().into_inner();
        self.messages -= queue.messages.len();
        self.bytes -= queue.bytes;
        queue.messages
    }
}
