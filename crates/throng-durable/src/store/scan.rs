//! Reads a range of any length in pages.

use super::{Entry, KeyRange, Space, Store, StoreError, limits::PAGE_BYTES};

const PAGE_ENTRIES: usize = 1_000;

/// Reads a range of a space, page by page.
#[derive(Debug)]
pub struct Scan {
    pub(crate) store: Store,
    space: &'static Space,
    /// It is missing after the last page.
    rest: Option<KeyRange>,
    page_entries: usize,
}

impl Scan {
    /// Reads the entries that have a prefix.
    pub(crate) fn new(store: &Store, space: &'static Space, prefix: Vec<u8>) -> Scan {
        Scan::of_range(store, space, KeyRange::prefix(prefix), PAGE_ENTRIES)
    }

    /// Reads a range in pages of at most `page_entries`.
    pub fn of_range(store: &Store, space: &'static Space, range: KeyRange, page_entries: usize) -> Scan {
        Scan { store: store.clone(), space, rest: Some(range), page_entries }
    }

    pub(crate) fn after(self, key: Vec<u8>) -> Scan {
        Scan { rest: self.rest.map(|rest| rest.after(key)), ..self }
    }

    pub(crate) fn before(self, key: Vec<u8>) -> Scan {
        Scan { rest: self.rest.map(|rest| rest.before(key)), ..self }
    }

    /// Reads the next page, which is never empty.
    ///
    /// # Errors
    ///
    /// The store fails. The next call reads the same page.
    ///
    /// # Cancel safety
    ///
    /// No page is skipped.
    pub async fn next_page(&mut self) -> Result<Option<Vec<Entry>>, StoreError> {
        let Some(rest) = &self.rest else { return Ok(None) };
        let entries = self.store.scan(self.space, rest.clone(), self.page_entries).await?;
        self.rest =
            last_if_full(&entries, self.page_entries).map(|last| rest.clone().after(last.key.clone()));
        Ok((!entries.is_empty()).then_some(entries))
    }

    /// Reads a range that is known to be small.
    ///
    /// # Errors
    ///
    /// The store fails.
    ///
    /// # Cancel safety
    ///
    /// It changes nothing.
    pub async fn read_all(mut self) -> Result<Vec<Entry>, StoreError> {
        let mut all = Vec::new();
        while let Some(page) = self.next_page().await? {
            all.extend(page);
        }
        Ok(all)
    }

    /// Whether its last read has reached the end of the range.
    pub fn has_ended(&self) -> bool {
        self.rest.is_none()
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
