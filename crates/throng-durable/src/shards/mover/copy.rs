//! Copies entries and feeds from the source of a move to its target.

use std::{iter, mem, ops::Bound};

use futures_util::future::{join_all, try_join_all};
use throng_runtime::__private::planted;

use super::{PAGE_ENTRIES, cursor::SlotPage};
use crate::{
    format::{self, SlotId},
    shards::{
        Sharding,
        format::{CURSOR_KEY, MOVES, Move, NOTES, Phase, ScanCursor, noted_key},
        slot_map::Slots,
        view::KnownRecord,
    },
    store::{
        Change, Entry, KeyRange, Revision, Space, StoreError, Transaction, Write, last_if_full,
        limits::PAGE_BYTES,
    },
};

/// The most noted keys that are read at a time.
const READS_MAX: usize = 32;
/// The most entries that are copied while their slots are frozen.
const FROZEN_ENTRIES_MAX: usize = 4 * READS_MAX;
/// A position after all changes of a feed. Reading from here returns only the feed's head.
pub(super) const FEED_END: Revision = Revision(i64::MAX.unsigned_abs());

/// Copies for one step of a move. Each of its commits requires the target's record and the cursor.
///
/// The cursor is read before the source, so a rival's older copy cannot overwrite a newer copy.
pub(super) struct Copier<'a> {
    pub(super) sharding: &'a Sharding,
    pub(super) planned: &'a Move,
    pub(super) source: &'a KnownRecord,
    pub(super) target: &'a KnownRecord,
    pub(super) cursor: ScanCursor,
    /// The revision of the stored cursor.
    pub(super) revision: Option<Revision>,
}

/// The amount of one pass.
#[derive(Clone, Copy, Default)]
pub(super) struct Copied {
    pub(super) entries: usize,
    pub(super) bytes: usize,
}

/// What happens to the notes whose keys were copied.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Notes {
    Remove,
    /// They stay for the cleaning, which keeps a freeze short.
    Keep,
}

impl Copied {
    pub(super) fn plus(self, other: Copied) -> Copied {
        Copied { entries: self.entries + other.entries, bytes: self.bytes + other.bytes }
    }

    /// Whether this amount could be copied during a freeze.
    pub(super) fn fits_freeze(self) -> bool {
        self.entries <= FROZEN_ENTRIES_MAX && self.bytes < PAGE_BYTES
    }
}

impl Copier<'_> {
    /// Copies the entries of these slots in the next page of the scan. Returns the size of that page.
    pub(super) async fn copy_page(&mut self, slots: &Slots) -> Result<usize, StoreError> {
        let Move { from, durable, .. } = self.planned;
        let SlotPage { space, entries, bytes } =
            self.sharding.scan_slots(from, durable, slots, &mut self.cursor).await?;
        let writes =
            entries.into_iter().map(|entry| self.copy_of(space, entry.key.clone(), Some(entry))).collect();
        self.commit(Transaction { writes, ..Transaction::new() }).await?;
        Ok(bytes)
    }

    /// Copies each noted key of these slots once. They are the lowest slots that are left.
    pub(super) async fn copy_noted(
        &mut self,
        slots: &Slots,
        after_copy: Notes,
    ) -> Result<Copied, StoreError> {
        let mut copied = Copied::default();
        let Some((first, last)) = slots.first().zip(slots.last()) else { return Ok(copied) };
        let start = Bound::Included(first.to_be_bytes().to_vec());
        let mut range = KeyRange { start, ..KeyRange::prefix(last.to_be_bytes()) };
        while !planted!(self.sharding.fault(), NoNotes) {
            let notes =
                self.sharding.scan_on(&self.planned.from, &NOTES, range.clone(), PAGE_ENTRIES).await?;
            copied.entries += notes.len();
            copied.bytes += self.copy_keys(&notes).await?;
            if after_copy == Notes::Remove {
                self.remove_notes(&notes).await?;
            }
            let Some(last) = last_if_full(&notes, PAGE_ENTRIES) else { break };
            range = range.after(last.key.clone());
        }
        Ok(copied)
    }

    /// The most writes that copying these slots' feeds takes, without later changes.
    pub(super) async fn feed_backlog(&self, slots: &Slots) -> Result<usize, StoreError> {
        let Move { durable, from, .. } = self.planned;
        let feeds = Vec::from_iter(
            slots.iter().map(|&slot| (self.original_feed(SlotId { durable, slot }), FEED_END)),
        );
        Ok(self.sharding.read_feeds_on(from, feeds, 1).await?.iter().map(|page| page.head.0 as usize).sum())
    }

    /// Copies the next page of the changes in these slots' feeds, each to its own position.
    pub(super) async fn copy_feeds(&mut self, slots: &Slots) -> Result<Copied, StoreError> {
        let Move { id, durable, from, to, .. } = self.planned;
        let slots = Vec::from_iter(slots.iter().map(|&slot| SlotId { durable, slot }));
        let copies = Vec::from_iter(slots.iter().map(|slot| (slot.stored_feed(*id), FEED_END)));
        let heads = self.sharding.read_feeds_on(to, copies, 1).await?;
        let originals = iter::zip(&slots, &heads).map(|(slot, copy)| (self.original_feed(*slot), copy.head));
        let originals = Vec::from_iter(originals);
        let pages = self.sharding.read_feeds_on(from, originals, PAGE_ENTRIES).await?;
        let mut transaction = Transaction::new();
        let mut room = PAGE_BYTES;
        for ((slot, copy), page) in iter::zip(slots, heads).zip(pages) {
            if !page.changes.is_empty() {
                let feed = slot.stored_feed(*id);
                transaction = transaction.require_position(&feed, copy.head);
                transaction.writes.extend(replay(&feed, copy.head, page.changes, &mut room));
            }
        }
        let copied = Copied { entries: transaction.writes.len(), bytes: transaction.bytes() };
        if copied.entries > 0 {
            self.commit(transaction).await?;
        }
        Ok(copied)
    }

    async fn copy_keys(&mut self, notes: &[Entry]) -> Result<usize, StoreError> {
        let mut transaction = Transaction::new();
        let mut bytes = 0;
        let mut committed_bytes = 0;
        for some in notes.chunks(READS_MAX) {
            let reads = Vec::from_iter(some.iter().map(|note| self.read_noted(note)));
            for write in try_join_all(reads).await? {
                bytes += write.bytes();
                transaction.writes.push(write);
                if bytes - committed_bytes >= PAGE_BYTES {
                    committed_bytes = bytes;
                    self.commit(mem::take(&mut transaction)).await?;
                }
            }
        }
        if !transaction.is_check() {
            self.commit(transaction).await?;
        }
        Ok(bytes)
    }

    async fn read_noted(&self, note: &Entry) -> Result<Write, StoreError> {
        let (space, key) = noted_key(&note.value)?;
        let entry = self.sharding.get_on(&self.planned.from, space, key).await?;
        Ok(self.copy_of(space, key.to_vec(), entry))
    }

    /// Removes notes from the source, except the notes that were written again since they were read.
    async fn remove_notes(&self, notes: &[Entry]) -> Result<(), StoreError> {
        let removals = Vec::from_iter(notes.iter().map(|note| {
            let unchanged = Transaction::new().require(&NOTES, &*note.key, Some(note.revision));
            self.sharding
                .commit_on(&self.planned.from, self.source.fence(unchanged.remove(&NOTES, &*note.key)))
        }));
        let mut errors = join_all(removals).await.into_iter().filter_map(Result::err);
        errors.find(|error| *error != StoreError::Conflict).map_or(Ok(()), Err)
    }

    fn original_feed(&self, slot: SlotId<'_>) -> Space {
        slot.stored_feed(self.source.record.maps.get(slot).move_id)
    }

    /// Returns the write that copies an entry to the target, or removes the key there if `entry` is `None`.
    fn copy_of(&self, space: &Space, key: Vec<u8>, entry: Option<Entry>) -> Write {
        let placement = self.source.record.maps.of(SlotId::of(space, &key));
        Write { space: space.clone(), key, value: entry.map(|entry| placement.value_to_move(entry)) }
    }

    async fn commit(&mut self, copies: Transaction) -> Result<(), StoreError> {
        let Copier { sharding, target, .. } = *self;
        assert_eq!(
            target.record.phase_in(self.planned.id),
            Some(Phase::Receiving),
            "a target expects its copies"
        );
        if let Some(shortage) = sharding.store_of(&target.shard)?.shortage() {
            return Err(sharding.name_error(&target.shard, shortage));
        }
        self.cursor.entries_copied += copies.writes.len() as u64;
        let transaction = target.fence(copies).require(&MOVES, CURSOR_KEY, self.revision);
        let transaction = transaction.put(&MOVES, CURSOR_KEY, format::encode(&self.cursor));
        self.revision = sharding.commit_on(&target.shard, transaction).await?.pop();
        Ok(())
    }
}

/// The writes that give changes their positions in a feed that ends at `head`, as far as there is room.
///
/// A feed shows only the last change of a key. So removals of the next key fill a gap, and leave no trace.
fn replay(feed: &Space, mut head: Revision, changes: Vec<Change>, room: &mut usize) -> Vec<Write> {
    let mut writes = Vec::new();
    for Change { key, mut value, revision } in changes {
        while head < revision && *room > 0 {
            head.0 += 1;
            let write =
                Write { space: feed.clone(), key: key.clone(), value: value.take_if(|_| head == revision) };
            *room = room.saturating_sub(write.bytes());
            writes.push(write);
        }
    }
    writes
}
