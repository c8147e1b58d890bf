//! Scans and counts over shards: reads the entries that each shard owns, and merges them (U47).

use std::{cmp::Ordering, ops::Bound, sync::Arc, time::Duration};

use futures_util::future::{join_all, try_join_all};
use throng_runtime::__private::warn_limited;
use tokio::time::sleep;

use super::{
    HOME, Sharding,
    route::stored_space,
    view::{Obstacle, View},
};
use crate::{
    format::{SlotId, name_prefix, process_prefix, split_name},
    store::{
        Entry, KeyRange, Order, Scope, Space, StoreError, is_full_page, last_if_full, limits::PAGE_BYTES,
    },
};

const OUTAGE_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Each shard is first asked for twice its even share of a page, and this many entries more.
const SHARE_MARGIN: usize = 16;
const COUNT_PAGE_ENTRIES: usize = 4_096;

/// The arguments of a scan or a count.
#[derive(Clone)]
pub(super) struct RangeRead {
    pub(super) space: Space,
    pub(super) range: KeyRange,
    pub(super) order: Order,
    pub(super) scope: Scope,
}

/// A page. If it is short although the range may have more, also the key up to which it is complete.
type Merged = (Vec<Entry>, Option<Vec<u8>>);

impl Sharding {
    pub(super) async fn scan(&self, read: &RangeRead, limit: usize) -> Result<Vec<Entry>, StoreError> {
        let shards = read.shards(&self.view()).len();
        let share = limit.min((limit / shards).saturating_mul(2).saturating_add(SHARE_MARGIN));
        let (mut page, end) = self.scan_merged(read, share, limit).await?;
        let Some(end) = end else { return Ok(page) };
        if read.scope == Scope::All {
            // A shard has more than its share. The page is read again, so that it shows one moment.
            return Ok(self.scan_merged(read, limit, limit).await?.0);
        }
        let rest = RangeRead { range: read.beyond(end), ..read.clone() };
        let missing = limit - page.len();
        page.extend(self.scan_merged(&rest, missing, missing).await?.0);
        Ok(page)
    }

    pub(super) async fn count(&self, read: &RangeRead, max: usize) -> Result<usize, StoreError> {
        self.retrying(|view| async move {
            let counts =
                read.shards(&view).into_iter().map(|shard| self.count_owned(&view, shard, read, max));
            Ok(max.min(try_join_all(counts).await?.into_iter().sum()))
        })
        .await
    }

    /// Reads a page of a shard's entries as they are stored.
    pub(super) async fn scan_on(
        &self,
        shard: &str,
        space: &Space,
        range: KeyRange,
        limit: usize,
    ) -> Result<Vec<Entry>, StoreError> {
        self.on(shard, |store| async move { store.scan(space, range, limit).await }).await
    }

    /// Waits until a shard has an outage.
    pub(super) async fn until_outage(&self, shard: &str) -> StoreError {
        loop {
            if let Some(outage) = self.outage_of(shard) {
                return outage;
            }
            sleep(OUTAGE_POLL_INTERVAL).await;
        }
    }

    /// Reads up to `share` entries of each shard.
    async fn scan_merged(&self, read: &RangeRead, share: usize, limit: usize) -> Result<Merged, StoreError> {
        let pages = match read.scope {
            Scope::Available | Scope::WithoutOutage => self.scan_available(read, share).await?,
            _ => self.scan_all(read, share).await?,
        };
        Ok(read.merge(pages, share, limit))
    }

    /// Reads a page from each shard of the range. All reads use one view, so each slot is read once.
    async fn scan_all(&self, read: &RangeRead, limit: usize) -> Result<Vec<Vec<Entry>>, StoreError> {
        self.retrying(|view| async move {
            let shards = read.shards(&view).into_iter();
            try_join_all(shards.map(|shard| self.scan_owned(view.clone(), shard, read, limit))).await
        })
        .await
    }

    /// Reads a page from each shard that answers, and fails if none does (Z8). It can miss a moving slot.
    /// With `Scope::WithoutOutage`, it also fails if a shard without a known outage fails.
    async fn scan_available(&self, read: &RangeRead, limit: usize) -> Result<Vec<Vec<Entry>>, StoreError> {
        if !self.view().records.contains_key(HOME) {
            self.current(HOME).await?;
        }
        let shards = read.shards(&self.view());
        let has_others = shards.len() > 1;
        let scans = shards.clone().into_iter().map(|shard| async move {
            tokio::select! {
                biased;
                outage = self.until_outage(&shard), if has_others => Err(outage),
                page = self.retrying(|view| self.scan_owned(view, shard.clone(), read, limit)) => page,
            }
        });
        let mut results = join_all(scans).await;
        if results.iter().any(Result::is_ok) {
            for (shard, result) in shards.iter().zip(&results) {
                let Err(error) = result else { continue };
                if self.outage_of(shard).is_some() {
                    continue;
                }
                if read.scope == Scope::WithoutOutage {
                    return Err(error.clone());
                }
                warn_limited(shard, "failed to scan a shard, so its timers may be delayed; retrying", error);
            }
            results.retain(Result::is_ok);
        }
        results.into_iter().collect()
    }

    /// Reads a page of the entries that a shard owns.
    async fn scan_owned(
        &self,
        view: Arc<View>,
        shard: Arc<str>,
        read: &RangeRead,
        limit: usize,
    ) -> Result<Vec<Entry>, Obstacle> {
        let known = view.record(&shard)?;
        self.confirm_before_range(known).await?;
        let space = &read.stored_space(&view);
        let mut owned = Vec::new();
        let mut rest = read.range.clone();
        let mut wanted = limit;
        loop {
            let range = rest.clone();
            let page = match read.order {
                Order::Ascending => self.scan_on(&shard, space, range, wanted).await?,
                Order::Descending => {
                    self.on(&shard, |store| async move { store.scan_reverse(space, range, wanted).await })
                        .await?
                }
            };
            let last = last_if_full(&page, wanted).map(|last| last.key.clone());
            // A higher limit of entries helps only if the page is below the limit of bytes.
            let can_grow = !is_full_page(&page, usize::MAX);
            let earlier = owned.len();
            owned.extend(page.into_iter().filter_map(|entry| read.if_owned(&view, &shard, entry)));
            let Some(last) = last else { break };
            if is_full_page(&owned, limit) {
                break;
            }
            if can_grow {
                // Entries of moving slots have taken the room. One larger page still shows one moment.
                owned.truncate(earlier);
                wanted = wanted.saturating_mul(4);
            } else {
                rest = read.beyond(last);
            }
        }
        self.confirm_after_range(known).await?;
        Ok(owned)
    }

    async fn count_owned(
        &self,
        view: &View,
        shard: Arc<str>,
        read: &RangeRead,
        max: usize,
    ) -> Result<usize, Obstacle> {
        let known = view.record(&shard)?;
        self.confirm_before_range(known).await?;
        let space = &read.stored_space(view);
        let mut range = read.range.clone();
        let moving = known.record.transfer.as_ref().map(|transfer| &transfer.durable);
        let mut count = 0;
        if read.only_slot().is_some()
            || moving.is_none_or(|moving| read.durable().is_some_and(|own| own != moving))
        {
            count = self.on(&shard, |store| async move { store.count(space, range, max).await }).await?;
        } else {
            while count < max {
                let page = self.scan_on(&shard, space, range.clone(), COUNT_PAGE_ENTRIES).await?;
                let is_owned =
                    |entry: &&Entry| view.maps.of(SlotId::of(&read.space, &entry.key)).shard == shard;
                count += page.iter().filter(is_owned).count();
                let Some(last) = last_if_full(&page, COUNT_PAGE_ENTRIES) else {
                    break;
                };
                range = range.after(last.key.clone());
            }
        }
        self.confirm_after_range(known).await?;
        Ok(count)
    }
}

impl RangeRead {
    /// The shards that can have entries of the range.
    fn shards(&self, view: &View) -> Vec<Arc<str>> {
        let slot = match (self.scope, self.durable()) {
            (Scope::Slot(slot), Some(durable)) => Some(SlotId { durable, slot }),
            _ => None,
        };
        match self.only_slot().or(slot) {
            Some(slot) => vec![view.maps.get(slot).shard.clone()],
            None => Vec::from_iter(view.maps.shards(self.durable())),
        }
    }

    fn stored_space(&self, view: &View) -> Space {
        stored_space(&self.space, view.maps.of(SlotId::of_feed(&self.space)))
    }

    fn if_owned(&self, view: &View, shard: &str, entry: Entry) -> Option<Entry> {
        let placement = view.maps.of(SlotId::of(&self.space, &entry.key));
        (*placement.shard == *shard)
            .then(|| if self.space.has_feed() { entry } else { placement.decode(entry) })
    }

    /// Merges pages that were read with the limit `share`.
    fn merge(&self, pages: Vec<Vec<Entry>>, share: usize, limit: usize) -> Merged {
        let ends = pages.iter().filter(|page| is_full_page(page, share)).filter_map(|page| page.last());
        let end = ends.map(|last| &last.key).min_by(|a, b| self.compare(a, b)).cloned();
        let mut entries = Vec::from_iter(pages.into_iter().flatten());
        entries.sort_by(|a, b| self.compare(&a.key, &b.key));
        let mut bytes = 0;
        let mut page = Vec::new();
        for entry in entries {
            if end.as_ref().is_some_and(|end| self.compare(&entry.key, end).is_gt()) {
                break;
            }
            bytes += entry.bytes();
            page.push(entry);
            if page.len() == limit || bytes >= PAGE_BYTES {
                return (page, None);
            }
        }
        (page, end)
    }

    /// The rest of the range, after a page that has ended with this key.
    fn beyond(&self, key: Vec<u8>) -> KeyRange {
        let range = self.range.clone();
        if self.order == Order::Ascending { range.after(key) } else { range.before(key) }
    }

    fn compare(&self, a: &[u8], b: &[u8]) -> Ordering {
        if self.order == Order::Ascending { a.cmp(b) } else { b.cmp(a) }
    }

    /// The `Durable` of all keys in the range.
    fn durable(&self) -> Option<&str> {
        let (name, _) = split_name(self.start()?)?;
        self.ends_within(name_prefix(name)).then_some(name)
    }

    /// The slot of all keys in the range.
    fn only_slot(&self) -> Option<SlotId<'_>> {
        if !SlotId::groups_by_process(&self.space) {
            return SlotId::of_feed(&self.space);
        }
        let (name, rest) = split_name(self.start()?)?;
        let (key, _) = split_name(rest)?;
        if self.ends_within(process_prefix(name, key)) {
            SlotId::of(&self.space, self.start()?)
        } else {
            None
        }
    }

    fn start(&self) -> Option<&[u8]> {
        match &self.range.start {
            Bound::Included(key) | Bound::Excluded(key) => Some(key),
            Bound::Unbounded => None,
        }
    }

    fn ends_within(&self, prefix: Vec<u8>) -> bool {
        match (&self.range.end, KeyRange::prefix(prefix).end) {
            (Bound::Included(end), Bound::Excluded(limit)) => *end < limit,
            (Bound::Excluded(end), Bound::Excluded(limit)) => *end <= limit,
            _ => false,
        }
    }
}
