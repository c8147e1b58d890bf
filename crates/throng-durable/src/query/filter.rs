//! Reads the pages and counts of a query with a filter, or backwards from a cursor (U37, U38).

use std::{mem, sync::Arc};

use throng_runtime::__private::{catch, has_new_defaults};

use super::{
    Count, Cursor, EncodedPage, IndexReader, QueryError, Selection,
    selection::{COUNT_MAX, ROWS_MAX},
    split_entry, warn_of_cut_page,
};
use crate::{format::ENTRIES, store::PAGE_BYTES};

const DEFAULT_SCAN_LIMIT: usize = 10_000;

/// Judges an entry by its position and its stored value.
pub(super) type Filter = Arc<dyn Fn(&[u8], &[u8]) -> bool + Send + Sync>;

impl IndexReader {
    /// The selection in the direction in which it is read.
    pub(super) fn directed(&self) -> Selection {
        let mut selection = self.selection.clone();
        selection.is_reversed ^= self.is_backward;
        selection
    }

    pub(super) async fn read_page(&self) -> Result<EncodedPage, QueryError> {
        let selection = self.directed();
        let mut page = if self.filters.is_empty() {
            selection.page(&self.namespace.store, &ENTRIES, &self.prefix()).await?
        } else {
            self.read_matches(selection.limit).await?
        };
        if let Some(fixed) = selection.branches.first() {
            let index = &self.index().declaration;
            let first = page.rows.first().and_then(|(position, stored)| split_entry(position, stored).ok());
            let name = &index.id.name;
            let checked =
                index.order.check_page(self.namespace.node(), name, fixed, first.map(|entry| entry.value));
            checked
                .map_err(|unsorted| QueryError::invalid(format_args!("in the index {name:?}, {unsorted}")))?;
        }
        if self.is_single_page && page.next.is_some() {
            self.warn_of_default_limit(page.rows.len());
        }
        if !selection.after.is_empty() {
            // An empty cursor leads to the far end, which is the neighbour of a page without rows.
            let first = page.rows.first().map(|(position, _)| selection.cursor(position));
            page.previous = Some(first.or_else(|| page.next.clone()).unwrap_or_default());
        }
        if self.is_backward {
            page.rows.reverse();
            mem::swap(&mut page.next, &mut page.previous);
        }
        Ok(page)
    }

    pub(super) async fn read_count(&self, max: usize) -> Result<Count, QueryError> {
        if self.filters.is_empty() || max > COUNT_MAX {
            return self.directed().count(&self.namespace.store, &ENTRIES, &self.prefix(), max).await;
        }
        let mut count = 0;
        let rest = self
            .scan_matches(max + 1, 0, |_| {
                count += 1;
                count > max
            })
            .await?;
        match rest {
            _ if count > max => Ok(Count::MoreThan(max)),
            None => Ok(Count::Exactly(count)),
            Some(_) => Err(QueryError::invalid(format_args!(
                "counting with its filter needs more than {} entries; narrow it, or raise its `scan_limit`",
                self.scan_limit.unwrap_or(DEFAULT_SCAN_LIMIT)
            ))),
        }
    }

    fn warn_of_default_limit(&self, rows: usize) {
        let is_full = rows == self.selection.limit;
        let limit = match is_full || self.filters.is_empty() {
            true if !self.has_limit => "limit",
            false if self.scan_limit.is_none() => "scan_limit",
            _ => return,
        };
        warn_of_cut_page(self.namespace.node(), &self.index().declaration.id.name, limit);
    }

    async fn read_matches(&self, rows_max: usize) -> Result<EncodedPage, QueryError> {
        let mut rows = Vec::new();
        let mut bytes = 0;
        let add = |(position, stored): (Vec<u8>, Vec<u8>)| {
            bytes += position.len() + stored.len();
            rows.push((position, stored));
            rows.len() == rows_max || bytes >= PAGE_BYTES
        };
        let seeks_match = self.scan_limit.is_none() && has_new_defaults(self.namespace.node());
        let next = self.scan_matches(rows_max, if seeks_match { COUNT_MAX } else { 0 }, add).await?;
        Ok(EncodedPage { rows, read_until: next.clone(), next, previous: None })
    }

    /// Passes the matching entries to `take` until it returns true, or until the scan limit. Returns the
    /// cursor of the last entry that was judged, if more may follow. Without a match, it judges at least
    /// `search_limit` entries.
    async fn scan_matches(
        &self,
        expected: usize,
        search_limit: usize,
        mut take: impl FnMut((Vec<u8>, Vec<u8>)) -> bool,
    ) -> Result<Option<Cursor>, QueryError> {
        let mut selection = self.directed();
        selection.positions(None)?;
        let mut scanned = 0;
        let scan_limit = self.scan_limit.unwrap_or(DEFAULT_SCAN_LIMIT);
        let mut limit = scan_limit.max(search_limit);
        while scanned < limit {
            selection.limit = (expected + scanned).min(ROWS_MAX).min(limit - scanned);
            let page = selection.page(&self.namespace.store, &ENTRIES, &self.prefix()).await?;
            scanned += page.rows.len();
            let mut rows = page.rows.into_iter();
            while let Some((position, stored)) = rows.next() {
                if !self.matches(&position, &stored)? {
                    continue;
                }
                limit = scan_limit;
                if take((position.clone(), stored)) {
                    return Ok((rows.len() > 0 || page.next.is_some()).then(|| selection.cursor(&position)));
                }
            }
            let Some(next) = page.next else { return Ok(None) };
            selection.after = next;
        }
        Ok(Some(selection.after))
    }

    fn matches(&self, position: &[u8], stored: &[u8]) -> Result<bool, QueryError> {
        catch(|| self.filters.iter().all(|filter| filter(position, stored)))
            .map_err(|panic| QueryError::invalid(format_args!("its filter has failed: {panic}")))
    }
}
