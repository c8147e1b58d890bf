//! Hands a few slots over: catches up with their writes, freezes them, and names their new shard.

use std::{collections::BTreeSet, ops::Bound, sync::Arc};

use tokio::time::{Instant, sleep};

use super::{
    HANDOVER_SLOTS_MAX, Mover,
    copy::{Copied, Copier, Notes},
};
use crate::{
    shards::{
        HOME,
        format::{CURSOR_KEY, Lane, Move},
        records::FREEZE_MAX,
        slot_map::Slots,
        view::KnownRecord,
    },
    store::{KeyRange, StoreError},
};

/// The most passes over new writes before a freeze.
const PASSES_MAX: usize = 4;

impl Mover<'_> {
    /// Copies one page of the scan, or after the scan hands over the first of the slots that are left.
    pub(super) async fn copy(
        &mut self,
        planned: &Move,
        source: &KnownRecord,
        target: &KnownRecord,
        left: Slots,
    ) -> Result<(), StoreError> {
        let (cursor, revision) = self.sharding.read_cursor(&planned.to, CURSOR_KEY, planned.id).await?;
        let mut copier = Copier { sharding: self.sharding, planned, source, target, cursor, revision };
        if !copier.cursor.has_ended() {
            self.pace(copier.copy_page(&left).await?).await;
            return Ok(());
        }
        let slots = Slots::from_iter(left.into_iter().take(self.handover_slots));
        // The next attempt has fewer slots, unless this one succeeds.
        self.handover_slots = slots.len().div_ceil(2);
        self.flush_ordered(&planned.from, &slots).await?;
        let last_pass = self.catch_up(&mut copier, &slots).await?;
        if !last_pass.fits_freeze() && slots.len() > 1 {
            return Ok(());
        }
        let began = Instant::now();
        let frozen = source.record.freezing(planned, slots.clone());
        let frozen = self.sharding.replace(source, frozen).await?;
        if let Err(error) = self.hand_over(&mut copier, &frozen).await {
            // If this fails too, the freeze expires.
            drop(self.sharding.replace(&frozen, frozen.record.thawed()).await);
            if error == StoreError::Conflict && slots.len() == 1 && began.elapsed() >= FREEZE_MAX {
                let cause = format!("handing over one slot took longer than {FREEZE_MAX:?}; reduce the load");
                return Err(StoreError::unavailable(cause));
            }
            return Err(error);
        }
        self.handover_slots = if last_pass.plus(last_pass).fits_freeze() {
            HANDOVER_SLOTS_MAX.min(2 * slots.len())
        } else {
            slots.len()
        };
        // Reading the target's record makes it adopt the slots.
        self.sharding.current(&planned.to).await?;
        // Each change of a record repeats the operations in flight, which need time to finish.
        sleep(began.elapsed()).await;
        Ok(())
    }

    /// Copies what was written since the scan, and returns the amount of its last pass.
    ///
    /// The plan's rate does not limit these passes, or a busy slot might never move.
    async fn catch_up(&self, copier: &mut Copier<'_>, slots: &Slots) -> Result<Copied, StoreError> {
        let mut backlog = copier.feed_backlog(slots).await?;
        while backlog > 0 {
            let copied = copier.copy_feeds(slots).await?;
            backlog = if copied.fits_freeze() { 0 } else { backlog.saturating_sub(copied.entries) };
            self.pace(copied.bytes).await;
        }
        let mut pass = Copied::default();
        for _ in 0..PASSES_MAX {
            let noted = copier.copy_noted(slots, Notes::Remove).await?;
            let changes = copier.copy_feeds(slots).await?;
            pass = noted.plus(changes);
            if pass.fits_freeze() {
                break;
            }
        }
        Ok(pass)
    }

    /// Relays these slots' writes for the home, so that later writes at the target do not overtake them.
    async fn flush_ordered(&self, source: &Arc<str>, slots: &Slots) -> Result<(), StoreError> {
        if **source == *HOME {
            return Ok(());
        }
        let numbers = BTreeSet::from_iter(slots.iter().copied().map(Lane::ordered_number));
        let Some((first, last)) = numbers.first().zip(numbers.last()) else {
            return Ok(());
        };
        let prefix = |number| Lane { source: source.clone(), target: HOME.into(), number }.item_key(&[]);
        let range = KeyRange { start: Bound::Included(prefix(*first)), ..KeyRange::prefix(prefix(*last)) };
        self.sharding.flush_lanes(source, range, |lane| numbers.contains(&lane.number)).await.map(drop)
    }

    /// Copies the last writes of the frozen slots, and commits their new owner.
    async fn hand_over(&self, copier: &mut Copier<'_>, frozen: &KnownRecord) -> Result<(), StoreError> {
        let Move { id, from, to, .. } = copier.planned;
        let slots = &frozen.record.frozen;
        copier.copy_noted(slots, Notes::Keep).await?;
        while copier.copy_feeds(slots).await?.entries > 0 {}
        self.flush_ordered(from, slots).await?;
        let frozen_at = frozen.revision.expect("a freeze is a stored record");
        let target_at = copier.target.revision.expect("a target that receives has a stored record");
        let record = frozen.record.handing_over(copier.planned, frozen_at, target_at);
        self.sharding.replace(frozen, record).await?;
        tracing::debug!(move_id = id, %from, %to, slots = slots.len(), "slots were handed over");
        Ok(())
    }
}
