//! Flushes the outboxes of all shards towards one shard.
//!
//! An outbox has posted messages, which an erasure has to wait for. It also has the writes of `CommitPart`s,
//! such as enqueues, on their way to the *home*: the shard with all that is not sharded.

use std::{sync::Arc, time::Duration};

use futures_util::future::try_join_all;
use tokio::time::sleep;

use super::{HOME, Sharding, format::Lane};
use crate::{
    format::{PROCESSES, name_prefix, process_key},
    store::{KeyRange, Store, StoreError},
};

/// A flush skips a shard after an outage of this length. It waits out a shorter outage, such as an election.
const OUTAGE_WAIT: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// What [`flush_parts`] has achieved.
#[derive(Debug)]
pub enum PartsFlush {
    /// The store has no further shards, so each part has arrived with its commit.
    NotNeeded,
    /// All parts that were committed before have arrived.
    Complete,
    /// Parts may still wait on a shard with this outage.
    Partial(StoreError),
}

/// Relays the committed parts that are still on their way to the home (Z5).
///
/// # Errors
///
/// A shard without a known outage fails.
///
/// # Cancel safety
///
/// Dropping the future only stops waiting.
pub async fn flush_parts(store: &Store) -> Result<PartsFlush, StoreError> {
    if !store.has_further_shards() {
        return Ok(PartsFlush::NotNeeded);
    }
    let sharding = store.sharding()?;
    let outage_before = sharding.outages().pop();
    Box::pin(sharding.flush_to(HOME)).await?;
    let outage = outage_before.or_else(|| sharding.outages().pop());
    Ok(outage.map_or(PartsFlush::Complete, |(_, error)| PartsFlush::Partial(error)))
}

impl Store {
    /// Relays the messages that are under way to the shard of a key. Returns a shard that it has skipped,
    /// because that is down.
    pub(crate) async fn flush_posts(&self, name: &str, key: &str) -> Result<Option<Arc<str>>, StoreError> {
        if !self.has_further_shards() {
            return Ok(None);
        }
        let sharding = self.sharding()?;
        let mut skipped = None;
        if self.has_moved_slots(name) {
            // A message may be addressed to the key's earlier shard.
            skipped = sharding.flush_all(KeyRange::prefix([])).await?;
            // Reading the key updates this node's view of where it is.
            self.get(&PROCESSES, &process_key(name, key)).await?;
        }
        Ok(sharding.flush_to(&sharding.shard_of(name, key)).await?.or(skipped))
    }
}

impl Sharding {
    /// The keys of an outbox begin with the name of their target.
    async fn flush_to(&self, target: &str) -> Result<Option<Arc<str>>, StoreError> {
        self.flush_all(KeyRange::prefix(name_prefix(target))).await
    }

    async fn flush_all(&self, range: KeyRange) -> Result<Option<Arc<str>>, StoreError> {
        let flushes = self.names().into_iter().map(|source| self.flush_unless_down(source, range.clone()));
        Ok(try_join_all(flushes).await?.into_iter().flatten().next())
    }

    async fn flush_unless_down(
        &self,
        source: Arc<str>,
        range: KeyRange,
    ) -> Result<Option<Arc<str>>, StoreError> {
        while !self.is_down(&source) {
            let is_wanted = |lane: &Lane| !self.is_down(&lane.target);
            let result = tokio::select! {
                biased;
                outage = self.until_outage(&source) => Err(outage),
                result = self.flush_lanes(&source, range.clone(), is_wanted) => result,
            };
            if result.is_ok() || self.outage_of(&source).is_none() {
                return result.map(|_| None);
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(Some(source))
    }

    fn is_down(&self, name: &str) -> bool {
        let Ok(shard) = self.state.shard(name) else { return true };
        self.outage_of(name).is_some()
            && shard.outage_since.lock().is_some_and(|since| since.elapsed() >= OUTAGE_WAIT)
    }
}
