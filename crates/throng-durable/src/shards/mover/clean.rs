//! Removes what a move has left on a shard: its notes, and the entries of slots that the shard does not own.

use std::iter;

use super::{Mover, PAGE_ENTRIES, copy::FEED_END};
use crate::{
    format::{self, SlotId},
    shards::{
        Sharding,
        format::{CLEANED_KEY, MOVES, NOTES, Plan, Transfer},
        rebalance::BYTES_PER_SECOND,
        view::KnownRecord,
    },
    store::{Entry, KeyRange, Revision, Space, StoreError, Transaction, last_if_full},
};

impl Sharding {
    /// Cleans a shard that was unavailable when its move was cancelled.
    pub(in crate::shards) async fn clean_abandoned(&self, shard: &str) -> Result<(), StoreError> {
        // The record is read before the plan, so a transfer of a new plan is never taken for abandoned.
        let known = self.current(shard).await?;
        if known.record.transfer.is_none() || self.read_plan().await?.is_some() {
            return Ok(());
        }
        let known = self.replace(&known, known.record.cleaning()).await?;
        let plan = Plan { bytes_per_second_max: BYTES_PER_SECOND, ..Plan::default() };
        Mover::new(self, plan, Revision(0)).clean(&known).await
    }
}

impl Mover<'_> {
    pub(super) async fn clean(&self, known: &KnownRecord) -> Result<(), StoreError> {
        let Some(Transfer { durable, before, .. }) = &known.record.transfer else { return Ok(()) };
        let foreign = known.record.slots_to_clean(&known.shard);
        let (mut cursor, _) =
            self.sharding.read_cursor(&known.shard, CLEANED_KEY, known.record.last_move).await?;
        while !foreign.is_empty() && !cursor.has_ended() {
            let page = self.sharding.scan_slots(&known.shard, durable, &foreign, &mut cursor).await?;
            let removals =
                removals(page.space, &page.entries).put(&MOVES, CLEANED_KEY, format::encode(&cursor));
            self.commit_while_cleaning(known, |now| now.fence(removals.clone())).await?;
            self.pace(page.bytes).await;
        }
        let feeds = Vec::from_iter(foreign.iter().map(|&slot| {
            let slot = SlotId { durable, slot };
            let move_id = before.as_ref().map_or(known.record.last_move, |before| before.get(slot).move_id);
            (slot.stored_feed(move_id), FEED_END)
        }));
        let heads = self.sharding.read_feeds_on(&known.shard, feeds.clone(), 1).await?;
        for ((feed, _), page) in iter::zip(feeds, heads) {
            if page.head > Revision(0) {
                self.clear(known, &feed).await?;
            }
        }
        self.clear(known, &NOTES).await?;
        let end = |now: &KnownRecord| now.replacement(&now.record.finished());
        self.commit_while_cleaning(known, end).await?;
        tracing::debug!(shard = &*known.shard, move_id = known.record.last_move, "a shard was cleaned");
        Ok(())
    }

    /// Removes all entries of a space, and purges its feed if it has one.
    async fn clear(&self, known: &KnownRecord, space: &Space) -> Result<(), StoreError> {
        let mut range = KeyRange::prefix([]);
        let mut purges = 0;
        let mut head = None;
        loop {
            let page = self.sharding.scan_on(&known.shard, space, range.clone(), PAGE_ENTRIES).await?;
            let removals = removals(space, &page);
            if !removals.is_check() {
                head = self.commit_while_cleaning(known, |now| now.fence(removals.clone())).await?.pop();
                purges += usize::from(space.has_feed() && (removals.writes.len() > 1 || purges > 0));
            }
            self.pace(page.iter().map(Entry::bytes).sum()).await;
            let Some(last) = last_if_full(&page, PAGE_ENTRIES) else { break };
            range = range.after(last.key.clone());
        }
        // A feed keeps its removals until they are purged, and each purge covers one page. The feed's last
        // change always stays, so a single removal needs no purge.
        for _ in 0..purges {
            self.sharding
                .commit_on(&known.shard, Transaction::new().purge(space, head.unwrap_or_default()))
                .await?;
        }
        Ok(())
    }

    /// Commits a transaction built from the shard's latest record, and retries if the record changes, as it
    /// does in a backup. Fails with a conflict once the shard has finished this move.
    async fn commit_while_cleaning(
        &self,
        known: &KnownRecord,
        transaction: impl Fn(&KnownRecord) -> Transaction,
    ) -> Result<Vec<Revision>, StoreError> {
        loop {
            let now = self.sharding.current(&known.shard).await?;
            if now.record.last_move != known.record.last_move || now.record.transfer.is_none() {
                return Err(StoreError::Conflict);
            }
            match self.sharding.commit_on(&known.shard, transaction(&now)).await {
                Err(StoreError::Conflict) => {}
                result => return result,
            }
        }
    }
}

fn removals(space: &Space, entries: &[Entry]) -> Transaction {
    entries.iter().fold(Transaction::new(), |all, entry| all.remove(space, &*entry.key))
}
