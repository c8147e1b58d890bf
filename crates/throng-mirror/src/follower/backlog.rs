//! The keys that a mirror has yet to read (U82).
//!
//! It works in *rounds*. The keys that arrive during one round wait for the next, each of them once. So a
//! busy key cannot keep a round from ending.

use std::{collections::BTreeSet, mem, sync::atomic::Ordering::SeqCst};

use futures_util::{StreamExt, TryStreamExt, stream};
use throng_durable::{
    __private::{FollowedRange, JournalKey, JournalPositions, Journals},
    StoreError,
};
use tokio::time::Instant;

use super::{BATCH_BYTES_MAX, bytes_of};
use crate::{builder::Definition, state::Shared};

/// Further keys stay in the journal.
const ROUND_BYTES_MAX: usize = 32 << 20;
/// What a key takes in memory besides its bytes.
const KEY_OVERHEAD_BYTES: usize = 80;
const PAGES_PER_STEP_MAX: usize = 32;
const BATCH_KEYS_MAX: usize = 2_000;
/// Half of what a node may ask of a leader at once, so that processes can still start.
const CONCURRENT_READS: usize = 16;

pub(super) struct Backlog {
    journals: Journals,
    current: Option<Round>,
    next: Round,
    has_gap: bool,
    has_unread_pages: bool,
}

#[derive(Default)]
pub(super) struct Round {
    /// Each key with the index of its source.
    keys: BTreeSet<(usize, JournalKey)>,
    bytes: usize,
    pub(super) positions: JournalPositions,
    /// The last request, and the time, before a read that has reached the end of the journals.
    pub(super) end: Option<(u64, Instant)>,
    pub(super) has_erasure: bool,
}

impl Backlog {
    pub(super) fn new(definition: &Definition, positions: JournalPositions) -> Backlog {
        let names = definition.sources.iter().map(|source| source.followed.name.clone());
        let journals = Journals::new(&definition.store, names.collect(), positions);
        Backlog { journals, current: None, next: Round::default(), has_gap: false, has_unread_pages: false }
    }

    /// Takes new keys from the journals. Returns whether any are missing since its last success.
    pub(super) async fn fill(&mut self, shared: &Shared) -> Result<bool, StoreError> {
        self.has_unread_pages = true;
        for _ in 0..PAGES_PER_STEP_MAX {
            if !self.has_unread_pages || self.next.bytes > ROUND_BYTES_MAX {
                break;
            }
            let end = (shared.requests.load(SeqCst), Instant::now());
            let pages = self.journals.read().await?;
            self.has_gap |= pages.has_gap;
            self.has_unread_pages = pages.has_more;
            for key in &pages.keys {
                self.next.add(&shared.definition, key);
            }
            if !pages.has_more {
                self.next.end = Some(end);
            }
        }
        if self.current.is_none() {
            self.current = Some(Round { positions: self.journals.positions(), ..mem::take(&mut self.next) });
        }
        Ok(mem::take(&mut self.has_gap))
    }

    /// Reads the values of the round's next keys, which the caller has to write. An error loses no key.
    pub(super) async fn take_batch(
        &mut self,
        definition: &Definition,
    ) -> Result<Vec<(usize, FollowedRange)>, StoreError> {
        let mut ranges = Vec::new();
        let Some(round) = &mut self.current else { return Ok(ranges) };
        let keys = Vec::from_iter(round.keys.iter().take(BATCH_KEYS_MAX).cloned());
        let read = |(source, key): (usize, JournalKey)| async move {
            let range = definition.sources[source].followed.read(key).await?;
            Ok::<_, StoreError>(range.map(|range| (source, range)))
        };
        let mut reads = stream::iter(keys).map(read).buffered(CONCURRENT_READS).boxed();
        let mut count = 0;
        let mut bytes = 0;
        while bytes < BATCH_BYTES_MAX
            && let Some(read) = reads.try_next().await?
        {
            count += 1;
            bytes += read.as_ref().map_or(0, |(_, range)| bytes_of(range));
            ranges.extend(read);
        }
        for _ in 0..count {
            round.keys.pop_first();
        }
        Ok(ranges)
    }

    /// Returns the round, if all its keys are taken.
    pub(super) fn finish_round(&mut self) -> Option<Round> {
        self.current.take_if(|round| round.keys.is_empty())
    }

    pub(super) fn len(&self) -> usize {
        self.current.iter().chain([&self.next]).map(|round| round.keys.len()).sum()
    }

    pub(super) fn has_work(&self) -> bool {
        self.has_unread_pages || self.len() > 0 || self.next.end.is_some()
    }
}

impl Round {
    fn add(&mut self, definition: &Definition, key: &JournalKey) {
        for (index, source) in definition.sources.iter().enumerate() {
            self.has_erasure |= source.followed.is_erased_by(key);
            if source.followed.depends_on(key) && self.keys.insert((index, key.clone())) {
                self.bytes += key.1.len() + KEY_OVERHEAD_BYTES;
            }
        }
    }
}
