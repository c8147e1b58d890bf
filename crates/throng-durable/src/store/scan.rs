//! Reads a range of any length in pages.

use super::{Entry, KeyRange, Space, Store, StoreError, limits::PAGE_BYTES};

const PAGE_ENTRIES: usize = 1_000;

/// Reads the entries of a space that have a prefix.
pub(crate) struct Scan {
    pub(crate) store: Store,
    space: &'static Space,
    rest: KeyRange,
}

impl Scan {
    pub(crate) fn new(store: &Store, space: &'static Space, prefix: Vec<u8>) -> Scan {
        Scan { store: store.clone(), space, rest: KeyRange::prefix(prefix) }
    }

    pub(crate) fn after(self, key: Vec<u8>) -> Scan {
        Scan { rest: self.rest.after(key), ..self }
    }

    pub(crate) fn before(self, key: Vec<u8>) -> Scan {
        Scan { rest: self.rest.before(key), ..self }
    }

    pub(crate) async fn next_page(&mut self) -> Result<Option<Vec<Entry>>, StoreError> {
        let entries = self.store.scan(self.space, self.rest.clone(), PAGE_ENTRIES).await?;
        let Some(last) = entries.last() else { return Ok(None) };
        self.rest = self.rest.clone().after(last.key.clone());
        Ok(Some(entries))
    }

    /// Reads a range that is known to be small.
    pub(crate) async fn read_all(mut self) -> Result<Vec<Entry>, StoreError> {
        let mut all = Vec::new();
        while let Some(page) = self.next_page().await? {
            let is_last = !is_full_page(&page, PAGE_ENTRIES);
            all.extend(page);
            if is_last {
                break;
            }
        }
        Ok(all)
    }
}

/// Whether a scan has ended at a limit, so that its range may have more entries.
pub fn is_full_page(entries: &[Entry], limit: usize) -> bool {
    entries.len() >= limit || entries.iter().map(Entry::bytes).sum::<usize>() >= PAGE_BYTES
}

/// The entry after which a scan has to continue, if it has ended at a limit.
pub(crate) fn last_if_full(entries: &[Entry], limit: usize) -> Option<&Entry> {
    if is_full_page(entries, limit) { entries.last() } else { None }
}
