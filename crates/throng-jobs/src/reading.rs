//! Reads the store's ranges in pages, and its clock.

use throng_durable::{
    __private::{Scan, is_full_page},
    Entry, KeyRange, Space, Store, StoreError,
};

use crate::format::Timestamp;

pub(crate) const PAGE_ENTRIES: usize = 256;
/// The most reads at the same time. Each may return 2 MiB.
pub(crate) const CONCURRENT_READS: usize = 32;

pub(crate) fn scan(store: &Store, space: &'static Space, range: KeyRange) -> Scan {
    Scan::of_range(store, space, range, PAGE_ENTRIES)
}

/// Returns the first entries of a range, and whether it may have more.
pub(crate) async fn first_page(
    store: &Store,
    space: &Space,
    range: KeyRange,
) -> Result<(Vec<Entry>, bool), StoreError> {
    let entries = store.scan(space, range, PAGE_ENTRIES).await?;
    let has_more = is_full_page(&entries, PAGE_ENTRIES);
    Ok((entries, has_more))
}

pub(crate) fn now(store: &Store) -> Timestamp {
    Timestamp::now(&store.node().clock())
}
