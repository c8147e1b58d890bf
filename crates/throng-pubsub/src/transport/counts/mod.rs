//! Broadcast counts: a node notices that it has missed broadcasts, whatever its transport reports.
//!
//! Each broadcast says how many its node had sent before on the same [`Lane`]. A lane keeps its order, so a
//! node that has received fewer has missed some. A loss that no broadcast follows is found by asking, when a
//! node connects and then periodically:
//!
//! ```text
//!    receiver                          sender
//!       ├── ask ─────────────────────────►│
//!       │◄──────────── totals of all lanes┤   may overtake broadcasts, so it is only a hint
//!       ├── confirm these lanes ─────────►│   only if some seem to lack broadcasts
//!       │◄────────────── count of one lane┤   on that lane, so after its broadcasts
//! ```
//!
//! Earlier releases skip the counts and do not answer. A node that connects and does not answer is assumed to
//! have sent something.

mod received;

use std::{
    hash::{BuildHasher, RandomState},
    sync::{
        Arc, OnceLock,
        atomic::{AtomicU64, Ordering::SeqCst},
    },
};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use self::received::Received;
use crate::{lane::Lane, losses::Losses};

/// The name of the side channel. A later format takes another name.
pub(super) const SIDE_CHANNEL: &str = "throng:counts:1";

/// Identifies a sender: a restarted node has another one, and counts from zero.
type SenderId = u64;

/// A sender, and the number of broadcasts that it had handed to its transport on a lane.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SentCount(pub(super) SenderId, pub(super) u64);

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum CountMessage {
    Ask {},
    Totals { sender: SenderId, lanes: Vec<(Lane, u64)> },
    Confirm { lanes: Vec<Lane> },
    Count { lane: Lane, sent: SentCount },
}

/// The broadcasts that this node has sent and received.
pub(super) struct Counts {
    id: SenderId,
    sent: [AtomicU64; Lane::COUNT],
    received: Mutex<Received>,
    /// Those of the history. Without one, received broadcasts are not counted.
    losses: OnceLock<Arc<Losses>>,
}

impl Counts {
    pub(super) fn report_to(&self, losses: Arc<Losses>) {
        self.losses.get_or_init(|| losses);
    }

    /// Call it after the transport has the broadcast. So concurrent senders need no lock: a count never
    /// includes a broadcast that is sent after it.
    pub(super) fn count_sent(&self, lane: Lane) {
        self.sent[lane.index()].fetch_add(1, SeqCst);
    }

    pub(super) fn sent(&self, lane: Lane) -> SentCount {
        SentCount(self.id, self.sent[lane.index()].load(SeqCst))
    }

    /// Call it before the broadcast is delivered, which must not get a position that hides the loss.
    pub(super) fn count_received(&self, lane: Lane, before: SentCount) {
        self.update(|received, losses| received.broadcast(lane, before, losses));
    }

    /// Returns the replies to a message of another node.
    pub(super) fn handle(&self, from: &str, message: CountMessage) -> Vec<CountMessage> {
        match message {
            CountMessage::Ask {} => {
                let lanes = Lane::all().map(|lane| (lane, self.sent(lane).1)).filter(|(_, sent)| *sent > 0);
                vec![CountMessage::Totals { sender: self.id, lanes: lanes.collect() }]
            }
            CountMessage::Totals { sender, lanes } => {
                let behind = self.update(|received, losses| received.totals(from, sender, &lanes, losses));
                let behind = behind.filter(|lanes| !lanes.is_empty());
                behind.map(|lanes| CountMessage::Confirm { lanes }).into_iter().collect()
            }
            CountMessage::Confirm { lanes } => {
                let lanes = lanes.into_iter().take(Lane::COUNT);
                lanes.map(|lane| CountMessage::Count { lane, sent: self.sent(lane) }).collect()
            }
            CountMessage::Count { lane, sent } => {
                self.update(|received, losses| *received.count(lane, sent, losses));
                Vec::new()
            }
        }
    }

    /// Returns whether the node has to be asked.
    pub(super) fn node_connected(&self, node: &str) -> bool {
        self.update(|received, _| received.node_connected(node)).is_some()
    }

    /// Returns whether all nodes have to be asked.
    pub(super) fn messages_lost(&self) -> bool {
        self.losses.get().inspect(|losses| losses.record_everywhere()).is_some()
    }

    pub(super) fn broadcast_lost(&self, lane: Lane) {
        self.losses.get().inspect(|losses| losses.record(lane));
    }

    pub(super) fn next_period(&self) {
        self.update(Received::next_period);
    }

    fn update<T>(&self, change: impl FnOnce(&mut Received, &Losses) -> T) -> Option<T> {
        let (losses, mut received) = (self.losses.get()?, self.received.lock());
        let before = received.unconfirmed_nodes();
        let result = change(&mut received, losses);
        if before != received.unconfirmed_nodes() {
            losses.change_unconfirmed(before, received.unconfirmed_nodes());
        }
        Some(result)
    }
}

impl Default for Counts {
    fn default() -> Counts {
        // Always 16 digits, so that the sizes of messages do not differ between runs of a simulation.
        const ID_MIN: u64 = 10_u64.pow(15);
        Counts {
            id: ID_MIN + RandomState::new().hash_one(()) % (8 * ID_MIN),
            sent: [const { AtomicU64::new(0) }; Lane::COUNT],
            received: Mutex::default(),
            losses: OnceLock::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wire_format_is_stable() {
        let lane = Lane::of("a");
        for (message, text) in [
            (CountMessage::Ask {}, r#"{"ask":{}}"#),
            (
                CountMessage::Totals { sender: 7, lanes: vec![(lane, 3)] },
                r#"{"totals":{"sender":7,"lanes":[[237,3]]}}"#,
            ),
            (CountMessage::Confirm { lanes: vec![lane] }, r#"{"confirm":{"lanes":[237]}}"#),
            (CountMessage::Count { lane, sent: SentCount(7, 3) }, r#"{"count":{"lane":237,"sent":[7,3]}}"#),
        ] {
            assert_eq!(serde_json::to_string(&message).unwrap(), text);
            assert_eq!(serde_json::from_str::<CountMessage>(text).unwrap(), message);
        }
    }
}
