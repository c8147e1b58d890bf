//! Reverse scans and counts for back ends that can only scan forwards.
//!
//! Only an empty page ends a range here, because earlier releases let a back end shorten any page.

use std::{collections::VecDeque, ops::Bound};

use super::{Backend, BackendFuture, Entry, KeyRange, Space, StoreError, limits::PAGE_BYTES};

/// The most entries that one scan asks for.
const PAGE_ENTRIES_MAX: usize = 10_000;
/// How often a reverse scan tries to read its result again with a single scan.
const REREADS_MAX: usize = 3;

/// The last entries of a range that fit a page, in ascending order.
struct Tail {
    entries: VecDeque<Entry>,
    limit: usize,
    bytes: usize,
    /// The number of scans that returned entries.
    scans: usize,
}

/// For back ends that need the defaults at times. Not public API: it may change in any release.
#[doc(hidden)]
impl dyn Backend {
    pub fn default_scan_reverse<'a>(
        &'a self,
        space: &'a Space,
        range: KeyRange,
        limit: usize,
    ) -> BackendFuture<'a, Vec<Entry>> {
        Box::pin(scan_reverse(self, space, range, limit))
    }

    pub fn default_count<'a>(
        &'a self,
        space: &'a Space,
        range: KeyRange,
        max: usize,
    ) -> BackendFuture<'a, usize> {
        Box::pin(count(self, space, range, max))
    }
}

/// The default of [`Backend::scan_reverse`], which holds at most three pages in memory.
pub(super) async fn scan_reverse(
    backend: &(impl Backend + ?Sized),
    space: &Space,
    range: KeyRange,
    limit: usize,
) -> Result<Vec<Entry>, StoreError> {
    let mut tail = Tail::read(backend, space, range.clone(), limit).await?;
    // Several scans see several moments, so an entry that has moved could be in the page twice.
    for _ in 0..REREADS_MAX {
        if tail.scans <= 1 {
            break;
        }
        if let Some(first) = tail.entries.front()
            && tail.is_full()
        {
            let end_of_range = KeyRange { start: Bound::Included(first.key.clone()), end: range.end.clone() };
            tail = Tail::read(backend, space, end_of_range, limit).await?;
        }
        if !tail.is_full() {
            tail = Tail::read(backend, space, range.clone(), limit).await?;
        }
    }
    Ok(tail.entries.into_iter().rev().collect())
}

/// The default of [`Backend::count`], which holds one page in memory.
pub(super) async fn count(
    backend: &(impl Backend + ?Sized),
    space: &Space,
    mut range: KeyRange,
    max: usize,
) -> Result<usize, StoreError> {
    let mut count = 0;
    while count < max && !range.is_empty() {
        let mut page = backend.scan(space, range.clone(), PAGE_ENTRIES_MAX.min(max - count)).await?;
        count += page.len();
        let Some(last) = page.pop() else { break };
        range = range.after(last.key);
    }
    Ok(count)
}

impl Tail {
    async fn read(
        backend: &(impl Backend + ?Sized),
        space: &Space,
        mut range: KeyRange,
        limit: usize,
    ) -> Result<Tail, StoreError> {
        let mut tail = Tail { entries: VecDeque::new(), limit, bytes: 0, scans: 0 };
        while !range.is_empty() {
            let page = backend.scan(space, range.clone(), PAGE_ENTRIES_MAX).await?;
            let Some(last) = page.last() else { break };
            range = range.after(last.key.clone());
            tail.scans += 1;
            for entry in page {
                tail.push(entry);
            }
        }
        Ok(tail)
    }

    fn push(&mut self, entry: Entry) {
        self.bytes += entry.bytes();
        self.entries.push_back(entry);
        while let Some(first) = self.entries.front()
            && (self.entries.len() > self.limit || self.bytes - first.bytes() >= PAGE_BYTES)
        {
            self.bytes -= first.bytes();
            self.entries.pop_front();
        }
    }

    fn is_full(&self) -> bool {
        self.entries.len() == self.limit || self.bytes >= PAGE_BYTES
    }
}
