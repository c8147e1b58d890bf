//! Which rows of an index or a collection are read, without their types (U37, U38).

use std::ops::Bound;

use throng_codec::ordered;

use super::{
    cursor::Cursor,
    error::QueryError,
    page::{Count, EncodedPage},
};
use crate::store::{Entry, KEY_BYTES_MAX, KeyRange, PAGE_BYTES, Space, Store, StoreError, is_full_page};

const DEFAULT_ROWS: usize = 100;
const ROWS_MAX: usize = 1_000;
const COUNT_MAX: usize = 100_000;
/// It is higher than what follows a part, and than each byte of a string.
const END: u8 = 0xff;

/// A *position* is a stored key after the prefix of its index or collection.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Selection {
    /// The name of the index or the collection.
    list: String,
    /// The leading parts that `eq` has fixed.
    pub(crate) fixed: Vec<u8>,
    /// The first position, and the first position after the range.
    start: Vec<u8>,
    end: Vec<u8>,
    is_limited: bool,
    pub(crate) is_reversed: bool,
    pub(crate) limit: usize,
    pub(crate) after: Cursor,
}

impl Selection {
    pub(crate) fn new(list: &str) -> Selection {
        Selection {
            list: list.to_owned(),
            fixed: Vec::new(),
            start: Vec::new(),
            end: vec![END],
            is_limited: false,
            is_reversed: false,
            limit: DEFAULT_ROWS,
            after: Cursor::default(),
        }
    }

    pub(crate) fn fix(&mut self, parts: &[u8]) -> Result<(), QueryError> {
        if self.is_limited {
            return Err(QueryError::invalid("`eq` has to come before `range` and `starts_with`"));
        }
        self.fixed.extend(parts);
        self.start = self.fixed.clone();
        self.end = [&self.fixed[..], &[END]].concat();
        Ok(())
    }

    /// Limits the parts after the fixed parts. Further limits narrow the range.
    pub(crate) fn limit_to(&mut self, start: Bound<Vec<u8>>, end: Bound<Vec<u8>>) {
        let position = |parts: &[u8], rest: &[u8]| [&self.fixed, parts, rest].concat();
        let start = match start {
            Bound::Included(parts) => position(&parts, &[]),
            Bound::Excluded(parts) => position(&parts, &[END]),
            Bound::Unbounded => Vec::new(),
        };
        let end = match end {
            Bound::Included(parts) => position(&parts, &[END]),
            Bound::Excluded(parts) => position(&parts, &[]),
            Bound::Unbounded => vec![END],
        };
        self.start = start.max(self.start.clone());
        self.end = end.min(self.end.clone());
        self.is_limited = true;
    }

    pub(crate) fn limit_to_prefix(&mut self, prefix: &str) {
        let mut bytes = Vec::new();
        ordered::encode_string_prefix(prefix, &mut bytes);
        self.limit_to(Bound::Included(bytes.clone()), Bound::Included(bytes));
    }

    /// The stored keys that remain after the cursor.
    pub(crate) fn range(&self, prefix: &[u8]) -> Result<KeyRange, QueryError> {
        if !(1..=ROWS_MAX).contains(&self.limit) {
            return Err(QueryError::invalid(format_args!(
                "the limit is {}; expected 1 to {ROWS_MAX}",
                self.limit
            )));
        }
        let mut start = self.start.clone();
        let mut end = self.end.clone();
        match self.after.position(&self.list)? {
            Some(last) if self.is_reversed => end = end.min(last),
            Some(last) => start = start.max([last, vec![0]].concat()),
            None => {}
        }
        // All stored keys are shorter, so a cut bound selects the same keys.
        let key = |position: &[u8]| prefix.iter().chain(position).take(KEY_BYTES_MAX).copied().collect();
        Ok(KeyRange { start: Bound::Included(key(&start)), end: Bound::Excluded(key(&end)) })
    }

    /// Reads a page in one scan, so it shows one moment.
    pub(crate) async fn page(
        &self,
        store: &Store,
        space: &Space,
        prefix: &[u8],
    ) -> Result<EncodedPage, QueryError> {
        let (entries, may_have_more) = self.scan(store, space, self.range(prefix)?, self.limit + 1).await?;
        Ok(self.to_page(prefix, entries.into_iter().map(|entry| (entry.key, entry.value)), may_have_more))
    }

    pub(crate) async fn count(
        &self,
        store: &Store,
        space: &Space,
        prefix: &[u8],
        max: usize,
    ) -> Result<Count, QueryError> {
        if max > COUNT_MAX {
            return Err(QueryError::invalid(format_args!(
                "the maximum of a count is {max}; expected at most {COUNT_MAX}"
            )));
        }
        let count = store.count(space, self.range(prefix)?, max + 1).await?;
        Ok(if count > max { Count::MoreThan(max) } else { Count::Exactly(count) })
    }

    /// Also returns whether the range may have more entries.
    pub(crate) async fn scan(
        &self,
        store: &Store,
        space: &Space,
        range: KeyRange,
        limit: usize,
    ) -> Result<(Vec<Entry>, bool), StoreError> {
        let entries = match self.is_reversed {
            true => store.scan_reverse(space, range, limit).await?,
            false => store.scan(space, range, limit).await?,
        };
        let may_have_more = is_full_page(&entries, limit);
        Ok((entries, may_have_more))
    }

    /// Takes stored keys and values, in the order of the page, up to its limits.
    pub(crate) fn to_page(
        &self,
        prefix: &[u8],
        mut stored: impl Iterator<Item = (Vec<u8>, Vec<u8>)>,
        may_have_more: bool,
    ) -> EncodedPage {
        let mut rows = Vec::new();
        let mut bytes = 0;
        while rows.len() < self.limit
            && bytes < PAGE_BYTES
            && let Some((mut key, value)) = stored.next()
        {
            bytes += key.len() + value.len();
            key.drain(..prefix.len());
            rows.push((key, value));
        }
        let last = rows.last().filter(|_| may_have_more || stored.next().is_some());
        EncodedPage { next: last.map(|(position, _)| Cursor::new(&self.list, position)), rows }
    }
}
