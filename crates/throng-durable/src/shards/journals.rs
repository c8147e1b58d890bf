//! Reads the journals of all shards as one (U81).
//!
//! A move of slots only adds keys to the journals, because readers get the values through the router. The
//! home's journal reveals each change of the shards, by the key of its record.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, timeout};

use super::HOME;
use crate::store::{JournalKey, JournalPage, JournalPosition, JournalSpace, Store, StoreError};

/// The shards that are not needed yet are read this often, so that their first slots cause no gap.
pub(super) const SPARE_INTERVAL: Duration = Duration::from_secs(5);
const SPARE_TIMEOUT: Duration = Duration::from_millis(500);

/// How far the journal of each shard has been read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct JournalPositions(BTreeMap<Arc<str>, ShardPosition>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct ShardPosition {
    position: JournalPosition,
    /// Whether followed keys may come after the position, even if the shard has been retired since.
    was_needed: bool,
}

/// A reader of the journals that can have keys of some `Durable`s.
#[derive(Debug)]
pub struct Journals {
    store: Store,
    durables: Vec<Arc<str>>,
    positions: JournalPositions,
    /// The shards that can have such keys. It is empty before the first read.
    needed: Vec<Arc<str>>,
    spares_due: Instant,
}

/// One page of each journal.
#[derive(Debug, Default)]
pub struct JournalPages {
    /// The keys of all `Durable`s.
    pub keys: Vec<JournalKey>,
    /// Whether keys are missing.
    pub has_gap: bool,
    /// As in a [`JournalPage`].
    pub has_more: bool,
}

impl Journals {
    /// Continues after these positions.
    pub fn new(store: &Store, durables: Vec<Arc<str>>, positions: JournalPositions) -> Journals {
        Journals { store: store.clone(), durables, positions, needed: Vec::new(), spares_due: Instant::now() }
    }

    /// The positions after all keys that it has returned.
    pub fn positions(&self) -> JournalPositions {
        self.positions.clone()
    }

    /// Reads the next keys.
    ///
    /// # Errors
    ///
    /// A needed shard fails.
    ///
    /// # Cancel safety
    ///
    /// After an error or a dropped future, the next call reads the same keys.
    pub async fn read(&mut self) -> Result<JournalPages, StoreError> {
        loop {
            if self.needed.is_empty() {
                self.needed = self.find_needed().await?;
            }
            let shards = self.shards_to_read();
            let pages = join_all(shards.iter().map(|shard| self.read_shard(shard))).await;
            // The key of the record may be on a later page, while a spare already has slots.
            let is_in_doubt =
                shards.len() > self.needed.len() || pages.iter().flatten().any(may_change_shards);
            if is_in_doubt && self.find_needed().await? != self.needed {
                self.needed.clear();
                continue;
            }
            return self.advance(shards.into_iter().zip(pages));
        }
    }

    fn advance(
        &mut self,
        pages: impl Iterator<Item = (Arc<str>, Result<JournalPage, StoreError>)>,
    ) -> Result<JournalPages, StoreError> {
        let mut positions = self.positions.0.clone();
        let mut all = JournalPages::default();
        for (shard, page) in pages {
            let is_needed = self.needed.contains(&shard);
            let matters = is_needed || positions.get(&shard).is_some_and(|known| known.was_needed);
            match page {
                Ok(JournalPage { keys, position, has_more }) => {
                    all.has_gap |= matters && keys.is_none();
                    all.has_more |= matters && has_more;
                    all.keys.extend(keys.into_iter().flatten());
                    positions.insert(
                        shard,
                        ShardPosition { position, was_needed: is_needed || (matters && has_more) },
                    );
                }
                Err(error) if is_needed => {
                    // The shard may have been retired.
                    self.needed.clear();
                    return Err(error);
                }
                Err(_) if matters => {
                    all.has_gap = true;
                    positions.remove(&shard);
                }
                Err(_) => {}
            }
        }
        self.positions.0 = positions;
        Ok(all)
    }

    fn shards_to_read(&mut self) -> Vec<Arc<str>> {
        let mut shards = self.needed.clone();
        shards.extend(
            self.positions.0.iter().filter(|(_, known)| known.was_needed).map(|(shard, _)| shard.clone()),
        );
        if self.spares_due <= Instant::now()
            && let Ok(sharding) = self.store.sharding()
        {
            self.spares_due = Instant::now() + SPARE_INTERVAL;
            let is_available =
                |shard: &&Arc<str>| sharding.shard(shard).is_some_and(|store| store.outage().is_none());
            shards.extend(sharding.state.names().iter().filter(is_available).cloned());
        }
        shards.sort();
        shards.dedup();
        shards
    }

    async fn find_needed(&self) -> Result<Vec<Arc<str>>, StoreError> {
        if let Ok(sharding) = self.store.sharding() {
            sharding.current(HOME).await?;
            if self.durables.iter().any(|durable| self.store.has_moved_slots(durable)) {
                return Ok(sharding.names());
            }
        }
        Ok(vec![HOME.into()])
    }

    async fn read_shard(&self, shard: &Arc<str>) -> Result<JournalPage, StoreError> {
        let known = self.positions.0.get(shard);
        let is_needed = self.needed.contains(shard);
        // A spare only needs a recent position.
        let since = known.filter(|known| is_needed || known.was_needed).map(|known| known.position.clone());
        let read = |store: Store| async move { store.backend().read_journal(since).await };
        let Ok(sharding) = self.store.sharding() else { return read(self.store.clone()).await };
        if is_needed {
            return sharding.on(shard, read).await;
        }
        timeout(SPARE_TIMEOUT, sharding.on(shard, read)).await.map_err(StoreError::unavailable)?
    }
}

fn may_change_shards(page: &JournalPage) -> bool {
    page.keys.as_ref().is_none_or(|keys| keys.iter().any(|(space, _)| *space == JournalSpace::Slots))
}
