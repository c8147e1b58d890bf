//! Scans all entries of some slots, with a cursor from which any node can continue.

use super::PAGE_ENTRIES;
use crate::{
    format::{self, SLOT_SPACES, SlotId, name_prefix},
    shards::{
        Sharding,
        format::{MOVES, ScanCursor},
        slot_map::Slots,
    },
    store::{Entry, KeyRange, Revision, Space, StoreError, last_if_full},
};

pub(super) struct SlotPage {
    pub(super) space: &'static Space,
    pub(super) entries: Vec<Entry>,
    /// The size of all entries that were read, also of other slots.
    pub(super) bytes: usize,
}

impl ScanCursor {
    pub(super) fn has_ended(&self) -> bool {
        self.space >= SLOT_SPACES.len()
    }
}

impl Sharding {
    /// Returns a move's cursor, and the stored entry's revision. Another move's cursor counts as the start.
    pub(in crate::shards) async fn read_cursor(
        &self,
        shard: &str,
        key: &[u8],
        move_id: u64,
    ) -> Result<(ScanCursor, Option<Revision>), StoreError> {
        let entry = self.get_on(shard, &MOVES, key).await?;
        let stored = entry.as_ref().map(|entry| format::decode::<ScanCursor>(&entry.value)).transpose()?;
        let cursor = stored.filter(|cursor| cursor.move_id == move_id);
        Ok((
            cursor.unwrap_or(ScanCursor { move_id, ..ScanCursor::default() }),
            entry.map(|entry| entry.revision),
        ))
    }

    /// Reads the next page, and advances a cursor that has not ended. It passes over empty spaces.
    pub(super) async fn scan_slots(
        &self,
        shard: &str,
        durable: &str,
        slots: &Slots,
        cursor: &mut ScanCursor,
    ) -> Result<SlotPage, StoreError> {
        loop {
            let space = SLOT_SPACES[cursor.space];
            let mut range = KeyRange::prefix(name_prefix(durable));
            if let Some(after) = cursor.after.take() {
                range = range.after(&*after);
            }
            let mut entries = self.scan_on(shard, space, range, PAGE_ENTRIES).await?;
            match last_if_full(&entries, PAGE_ENTRIES) {
                Some(last) => cursor.after = Some(last.key.clone().into()),
                None => cursor.space += 1,
            }
            if !entries.is_empty() || cursor.has_ended() {
                let bytes = entries.iter().map(Entry::bytes).sum();
                entries
                    .retain(|entry| SlotId::of(space, &entry.key).is_some_and(|id| slots.contains(&id.slot)));
                return Ok(SlotPage { space, entries, bytes });
            }
        }
    }
}
