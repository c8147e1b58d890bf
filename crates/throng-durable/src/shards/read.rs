//! Reads keys and feeds on their shards. A check of the shard's record follows each read (Z3).

use std::{collections::BTreeMap, sync::Arc, vec};

use futures_util::future::try_join_all;
use throng_runtime::__private::planted;

use super::{
    Sharding,
    route::stored_space,
    view::{KnownRecord, Obstacle, View},
};
use crate::{
    format::SlotId,
    store::{Change, Entry, FeedPage, Revision, Space, StoreError, limits::PAGE_BYTES},
};

impl Sharding {
    pub(super) async fn get(&self, space: &Space, key: &[u8]) -> Result<Option<Entry>, StoreError> {
        self.retrying(|view| async move {
            let placement = view.maps.of_key(space, key);
            let known = view.record(&placement.shard)?;
            let entry = self.get_on(&placement.shard, &stored_space(space, placement), key).await?;
            self.confirm_read(known).await?;
            Ok(entry.map(|entry| self.decode_and_cache(space, placement, entry)))
        })
        .await
    }

    /// Reads feeds from their shards, in the order of `feeds`. The feeds of one shard are read at one moment.
    pub(super) async fn read_feeds(
        &self,
        feeds: &[(Space, Revision)],
        limit: usize,
    ) -> Result<Vec<FeedPage>, StoreError> {
        self.retrying(|view| async move {
            let mut shards = Vec::new();
            let mut shares = BTreeMap::<_, Vec<_>>::new();
            for (space, after) in feeds {
                let placement = view.maps.of(SlotId::of_feed(space));
                shards.push(placement.shard.clone());
                shares
                    .entry(placement.shard.clone())
                    .or_default()
                    .push((stored_space(space, placement), *after));
            }
            let reads = shares.into_iter().map(|(shard, feeds)| self.read_share(&view, shard, feeds, limit));
            let mut pages = BTreeMap::from_iter(try_join_all(reads).await?);
            Ok(first_pages(shards.iter().map_while(|shard| pages.get_mut(shard)?.next()), limit))
        })
        .await
    }

    pub(super) async fn read_feeds_on(
        &self,
        shard: &str,
        feeds: Vec<(Space, Revision)>,
        limit: usize,
    ) -> Result<Vec<FeedPage>, StoreError> {
        self.on(shard, |store| async move { store.read_feeds(feeds, limit).await }).await
    }

    /// Confirms a shard's record before a range is read, if the shard takes part in a move. The read can take
    /// longer than the time between two handovers, so confirming afterwards might never succeed. Slots that
    /// leave during the read are read as they were when they left.
    pub(super) async fn confirm_before_range(&self, known: &KnownRecord) -> Result<(), Obstacle> {
        if known.record.transfer.is_some() { self.confirm_read(known).await } else { Ok(()) }
    }

    /// Confirms a shard's record after a range was read. During a move, it only checks that the move and its
    /// phase are unchanged, so that no cleaning has begun during the read.
    pub(super) async fn confirm_after_range(&self, known: &KnownRecord) -> Result<(), Obstacle> {
        if known.record.transfer.is_none() {
            return self.confirm_read(known).await;
        }
        let stage = |known: &KnownRecord| (known.record.last_move, known.record.phase());
        let now = self.current(&known.shard).await?;
        if stage(&now) == stage(known) { Ok(()) } else { Err(known.obstacle()) }
    }

    async fn confirm_read(&self, known: &KnownRecord) -> Result<(), Obstacle> {
        if planted!(self.fault(), NoReadCheck) { Ok(()) } else { self.confirm(known).await }
    }

    async fn read_share(
        &self,
        view: &View,
        shard: Arc<str>,
        feeds: Vec<(Space, Revision)>,
        limit: usize,
    ) -> Result<(Arc<str>, vec::IntoIter<FeedPage>), Obstacle> {
        let known = view.record(&shard)?;
        let pages = self.read_feeds_on(&shard, feeds, limit).await?;
        self.confirm_read(known).await?;
        Ok((shard, pages.into_iter()))
    }
}

/// Takes pages until they have `limit` changes or [`PAGE_BYTES`].
fn first_pages(pages: impl Iterator<Item = FeedPage>, mut limit: usize) -> Vec<FeedPage> {
    let mut first = Vec::new();
    let mut bytes = 0;
    for mut page in pages {
        page.changes.truncate(limit);
        limit -= page.changes.len();
        bytes += page.changes.iter().map(Change::bytes).sum::<usize>();
        first.push(page);
        if limit == 0 || bytes >= PAGE_BYTES {
            break;
        }
    }
    first
}
