//! The stored form of a sharded store's own records, version 1.
//!
//! | space | on | key | value |
//! |---|---|---|---|
//! | `throng.sharded` | the home | the name of a sharded `Durable` | empty |
//! | `throng.slots` | each shard | `map` | [`ShardRecord`] |
//! | `throng.moves` | the home | `plan` | [`Plan`] |
//! | `throng.moves` | the home | `coordinator` | the name of a node |
//! | `throng.moves` | the home | `layout` | see `layout/format` |
//! | `throng.moves` | the target of a move | `cursor` | [`ScanCursor`] |
//! | `throng.moves` | a shard that cleans | `cleaned` | [`ScanCursor`] |
//! | `throng.notes` | the source of a move | `slot hash` | the number of a space, and a key that was written |
//! | `throng.outbox` | each shard | `target 0 lane id` | [`OutboxItem`] |
//! | `throng.receipts` | each shard | `source 0 lane` | [`Receipt`] |
//!
//! Records are [encoded](crate::format) as those of processes. Only the first space is in backups.

use std::{collections::BTreeMap, sync::Arc};

use serde::{Deserialize, Serialize};
use siphasher::sip128::SipHasher13;

use super::slot_map::{SlotMaps, Slots};
use crate::{
    format::{Blob, SLOT_SPACES, name_prefix, split_name},
    store::{Space, StoreError, StoreId, Write},
};

pub(super) static SHARDED: Space = Space::of_throng("throng.sharded");
pub(super) static RECORDS: Space = Space::of_throng("throng.slots");
pub(super) static MOVES: Space = Space::of_throng("throng.moves");
pub(super) static NOTES: Space = Space::of_throng("throng.notes");
pub(super) static OUTBOX: Space = Space::of_throng("throng.outbox");
pub(super) static RECEIPTS: Space = Space::of_throng("throng.receipts");

pub(super) const RECORD_KEY: &[u8] = b"map";
pub(super) const PLAN_KEY: &[u8] = b"plan";
pub(super) const COORDINATOR_KEY: &[u8] = b"coordinator";
pub(super) const CURSOR_KEY: &[u8] = b"cursor";
pub(super) const CLEANED_KEY: &[u8] = b"cleaned";

/// The record on which each read and commit of a shard depends (Z3). A home without one has all slots.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct ShardRecord {
    /// In a further shard: the id of its home, and its own name.
    pub(super) identity: Option<(StoreId, Arc<str>)>,
    /// At the home: the further shards.
    pub(super) members: BTreeMap<Arc<str>, Member>,
    /// At the home: the id of the last move that was planned.
    pub(super) moves_planned: u64,
    /// The slots that it owns. The placements on other shards may be outdated.
    pub(super) maps: SlotMaps,
    /// The id of the last move that it has begun or ruled out.
    pub(super) last_move: u64,
    /// Its unfinished part of that move.
    pub(super) transfer: Option<Transfer>,
    /// The slots of the transfer that take no writes.
    pub(super) frozen: Slots,
    /// Whether no slot takes writes, because a backup begins.
    pub(super) is_paused: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Member {
    pub(super) id: StoreId,
    /// Whether it has ever had a slot. Otherwise it can be retired while it is unavailable.
    pub(super) was_used: bool,
}

/// One shard's part of a move. Meanwhile the shard may have entries of slots that it does not own.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Transfer {
    pub(super) durable: String,
    pub(super) slots: Slots,
    pub(super) phase: Phase,
    /// At the source: the placements before the move, which name its feeds.
    pub(super) before: Option<SlotMaps>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(super) enum Phase {
    /// Commits note the keys that they write in the slots.
    Sending,
    Receiving,
    /// The entries of the slots that it does not own are being removed.
    Cleaning,
}

/// A rebalance that has not ended.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Plan {
    /// The moves that are left. The first is running.
    pub(super) moves: Vec<Move>,
    pub(super) slots_total: usize,
    pub(super) retiring: Option<String>,
    pub(super) bytes_per_second_max: u64,
    pub(super) is_cancelled: bool,
    /// The last error of the mover, until it has made a step.
    pub(super) problem: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Move {
    pub(super) id: u64,
    pub(super) durable: String,
    pub(super) from: Arc<str>,
    pub(super) to: Arc<str>,
    pub(super) slots: Slots,
}

/// The progress of a scan that copies or cleans. Each copy requires and rewrites it, so a late copy
/// conflicts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ScanCursor {
    pub(super) move_id: u64,
    /// An index into `SLOT_SPACES`. It equals their number when the scan has ended.
    pub(super) space: usize,
    pub(super) after: Option<Blob>,
    pub(super) entries_copied: u64,
}

/// Writes of one commit for another shard: the name of a space without a feed, a key and a value each.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct OutboxItem {
    writes: Vec<(String, Blob, Option<Blob>)>,
}

/// The ids of the items that a shard has last taken from a lane.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Receipt {
    pub(super) ids: Vec<Blob>,
}

/// A queue in a shard's outbox. Each lane has its own receipt, so relays of different nodes seldom conflict.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Lane {
    pub(super) source: Arc<str>,
    pub(super) target: Arc<str>,
    pub(super) number: u8,
}

impl OutboxItem {
    pub(super) fn push(&mut self, Write { space, key, value }: &Write) {
        self.writes.push((space.name().to_owned(), key.clone().into(), value.clone().map(Blob::from)));
    }

    pub(super) fn into_writes(self) -> impl Iterator<Item = Write> {
        self.writes.into_iter().map(|(space, key, value)| Write {
            space: Space::new(space),
            key: key.to_vec(),
            value: value.map(|value| value.to_vec()),
        })
    }
}

impl Lane {
    /// The lanes below this number have posted messages, and are chosen by the sending node. The others have
    /// writes for the home, and are chosen by the sender's slot, so that they keep the order of its commits.
    pub(super) const FIRST_ORDERED: u8 = 128;

    pub(super) fn ordered_number(slot: u16) -> u8 {
        Lane::FIRST_ORDERED | slot as u8
    }

    /// Returns the lane and the id of an item.
    pub(super) fn of_item<'a>(source: &Arc<str>, key: &'a [u8]) -> Result<(Lane, &'a [u8]), StoreError> {
        let Some((target, [number, id @ ..])) = split_name(key) else {
            return Err(StoreError::damaged("the key of an item in a shard's outbox is malformed"));
        };
        Ok((Lane { source: source.clone(), target: target.into(), number: *number }, id))
    }

    pub(super) fn item_key(&self, id: &[u8]) -> Vec<u8> {
        [&name_prefix(&self.target)[..], &[self.number], id].concat()
    }

    pub(super) fn receipt_key(&self) -> Vec<u8> {
        [&name_prefix(&self.source)[..], &[self.number]].concat()
    }

    pub(super) fn is_ordered(&self) -> bool {
        self.number >= Lane::FIRST_ORDERED
    }
}

/// Makes a *note*, which tells the mover to copy a written key again. Returns `None` for a write to a feed.
/// The note's key contains a hash, because the written key may have the maximum size already.
pub(super) fn note(slot: u16, Write { space, key, .. }: &Write) -> Option<Write> {
    let number = SLOT_SPACES.iter().position(|known| *known == space)?;
    let value = [&[number as u8], &key[..]].concat();
    let key = [&slot.to_be_bytes()[..], &SipHasher13::new().hash(&value).as_bytes()].concat();
    Some(Write { space: NOTES.clone(), key, value: Some(value) })
}

pub(super) fn noted_key(note: &[u8]) -> Result<(&'static Space, &[u8]), StoreError> {
    let parts =
        note.split_first().and_then(|(number, key)| Some((*SLOT_SPACES.get(usize::from(*number))?, key)));
    parts.ok_or_else(|| StoreError::damaged("the note of a moving slot is malformed"))
}
