//! Reads many feeds with one request for each shard, so that an outage hides only its own slots (Z8).

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures_util::future::join_all;
use tokio::time::sleep;

use crate::{
    format::Feed,
    store::{FeedPage, Revision, Store, StoreError},
};

const OUTAGE_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A position in each of some feeds.
pub(super) type Positions = BTreeMap<Feed, u64>;

/// What the available shards have answered.
pub(super) struct Answers<T> {
    pub(super) feeds: BTreeMap<Feed, T>,
    /// The error of one of the other shards.
    pub(super) failure: Option<StoreError>,
}

impl<T> Answers<T> {
    /// Fails unless all shards have answered.
    pub(super) fn all(self) -> Result<BTreeMap<Feed, T>, StoreError> {
        self.failure.map_or(Ok(self.feeds), Err)
    }

    /// Fails if the one feed has not answered. Slots may be missing.
    pub(super) fn available(self, asked: &[Feed]) -> Result<BTreeMap<Feed, T>, StoreError> {
        if asked == [Feed::Common] { self.all() } else { Ok(self.feeds) }
    }
}

/// Reads the position of the last change of each feed.
pub(super) async fn read_heads(store: &Store, kind: &str, feeds: &[Feed]) -> Answers<u64> {
    // Each back end can represent this position, and no event follows it.
    let ends = Vec::from_iter(feeds.iter().map(|feed| (*feed, i64::MAX.unsigned_abs())));
    let Answers { feeds, failure } = read_pages(store, kind, &ends, 1).await;
    Answers { feeds: feeds.into_iter().map(|(feed, page)| (feed, page.head.0)).collect(), failure }
}

/// Reads the changes after these positions. The limit holds for each shard, and earlier feeds come first.
pub(super) async fn read_pages(
    store: &Store,
    kind: &str,
    after: &[(Feed, u64)],
    limit: usize,
) -> Answers<FeedPage> {
    let mut shards = BTreeMap::<Option<Arc<str>>, Vec<(Feed, u64)>>::new();
    for &(feed, position) in after {
        let shard = match feed {
            Feed::Slot(slot) if store.has_further_shards() => Some(store.shard_of_slot(kind, slot)),
            _ => None,
        };
        shards.entry(shard).or_default().push((feed, position));
    }
    let mut reads = Vec::new();
    for (shard, after) in &shards {
        reads.push(read_shard(store, kind, shard.as_deref(), after, limit));
    }
    let results = join_all(reads).await;
    let mut answers = Answers { feeds: BTreeMap::new(), failure: None };
    for (after, result) in shards.values().zip(results) {
        match result {
            Ok(pages) => answers.feeds.extend(after.iter().map(|(feed, _)| *feed).zip(pages)),
            Err(error) => answers.failure = Some(error),
        }
    }
    answers
}

/// A back end may wait for the end of its outage, which would hold up the slots of the other shards.
async fn read_shard(
    store: &Store,
    kind: &str,
    shard: Option<&str>,
    after: &[(Feed, u64)],
    limit: usize,
) -> Result<Vec<FeedPage>, StoreError> {
    let feeds = after.iter().map(|(feed, position)| (feed.space(kind), Revision(*position))).collect();
    let read = store.read_feeds(feeds, limit);
    let Some(shard) = shard else { return read.await };
    tokio::select! {
        biased;
        error = until_outage(store, shard) => Err(error),
        pages = read => pages,
    }
}

async fn until_outage(store: &Store, shard: &str) -> StoreError {
    loop {
        let outages = store.sharding().map(|sharding| sharding.outages()).unwrap_or_default();
        if let Some((_, error)) = outages.into_iter().find(|(name, _)| **name == *shard) {
            return error;
        }
        sleep(OUTAGE_POLL_INTERVAL).await;
    }
}
