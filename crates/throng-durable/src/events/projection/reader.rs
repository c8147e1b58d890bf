//! Reads the next batch of a partition. Its slots take turns.

use std::{collections::BTreeSet, time::Duration};

use tokio::time::{Instant, sleep_until};

use super::feeds::{Positions, read_heads, read_pages};
use crate::{
    event_log::Partition,
    events::{
        error::EventError,
        feed::{continue_after, read_after},
    },
    format::{Feed, ProjectionRecord},
    store::{Change, PAGE_BYTES, Store, StoreError},
};

const PAUSE_MIN: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_millis(500);
/// A pause is this many times as long as the read before it.
const PAUSE_FACTOR: u32 = 8;

pub(super) struct Reader {
    store: Store,
    kind: &'static str,
    /// The feeds, in the order of their turns.
    feeds: Vec<Feed>,
    /// The feeds that were seen to have the event of their checkpoint.
    verified: BTreeSet<Feed>,
    paused_until: Option<Instant>,
    /// Why the last read has left out some slots.
    pub(super) outage: Option<StoreError>,
}

impl Reader {
    pub(super) fn new(store: &Store, kind: &'static str, partition: Partition) -> Reader {
        let feeds = partition.feeds();
        Reader {
            store: store.clone(),
            kind,
            feeds,
            verified: BTreeSet::new(),
            paused_until: None,
            outage: None,
        }
    }

    /// Waits after a read of slots that has filled no batch. So a busy store gets fewer, larger batches.
    pub(super) async fn pause(&mut self) {
        if let Some(end) = self.paused_until.take() {
            sleep_until(end).await;
        }
    }

    /// Reads at most `limit` changes after the checkpoints of a record. Those of one feed follow each other.
    ///
    /// Until [`pass`](Self::pass), the next read begins with the same change. So the attempts at a failing
    /// event are counted while other slots get events.
    pub(super) async fn read(
        &mut self,
        from: &ProjectionRecord,
        limit: usize,
    ) -> Result<Vec<(Feed, Change)>, EventError> {
        if self.feeds == [Feed::Common] {
            let changes = read_after(&self.store, self.kind, from.checkpoint, limit).await?;
            return Ok(changes.into_iter().map(|change| (Feed::Common, change)).collect());
        }
        let began = Instant::now();
        let mut batch = self.read_slots(from, limit).await?;
        let bytes: usize = batch.iter().map(|(_, change)| change.bytes()).sum();
        if batch.len() < limit && bytes < PAGE_BYTES / 2 {
            let pause = (began.elapsed() * PAUSE_FACTOR).clamp(PAUSE_MIN, PAUSE_MAX);
            self.paused_until = Some(Instant::now() + pause);
        }
        batch.truncate(limit);
        if let Some((first, _)) = batch.first() {
            self.turn_to(*first);
        }
        Ok(batch)
    }

    /// Gives the turn to the feed after the last feed of a committed batch.
    pub(super) fn pass(&mut self, last: Feed) {
        self.turn_to(last);
        self.feeds.rotate_left(1);
    }

    fn turn_to(&mut self, feed: Feed) {
        let index = self.feeds.iter().position(|own| *own == feed).unwrap_or_default();
        self.feeds.rotate_left(index);
    }

    /// Reads the heads first, so that a poll of idle slots transfers no event.
    async fn read_slots(
        &mut self,
        from: &ProjectionRecord,
        limit: usize,
    ) -> Result<Vec<(Feed, Change)>, EventError> {
        let heads = read_heads(&self.store, self.kind, &self.feeds).await;
        let selected = self.select(from, &heads.feeds, limit);
        let mut pages = read_pages(&self.store, self.kind, &selected, limit + selected.len()).await;
        self.outage = heads.failure.or(pages.failure);
        let mut batch = Vec::new();
        for (feed, _) in selected {
            let Some(page) = pages.feeds.remove(&feed) else { continue };
            let last = from.checkpoint_in(feed);
            let changes = continue_after(&self.store, self.kind, feed, last, page.changes).await?;
            self.verified.insert(feed);
            batch.extend(changes.into_iter().map(|change| (feed, change)));
        }
        Ok(batch)
    }

    /// The feeds that fill the next batch, each with the position before its checkpoint.
    fn select(&self, from: &ProjectionRecord, heads: &Positions, limit: usize) -> Vec<(Feed, u64)> {
        let mut selected = Vec::new();
        let mut changes = 0;
        for &feed in &self.feeds {
            let Some(&head) = heads.get(&feed) else { continue };
            let position = from.checkpoint_in(feed).position;
            if head != position || (position > 0 && !self.verified.contains(&feed)) {
                selected.push((feed, position.saturating_sub(1)));
                changes += head.saturating_sub(position);
            }
            if changes >= limit as u64 {
                break;
            }
        }
        selected
    }
}
