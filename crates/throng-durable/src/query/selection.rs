//! Which rows of an index or a collection are read, without their types (U37, U38).

use std::{
    collections::BTreeSet,
    ops::{Bound, Range},
};

use futures_util::future::try_join_all;
use throng_codec::ordered;

use super::{
    cursor::Cursor,
    error::QueryError,
    page::{Count, EncodedPage},
};
use crate::store::{Entry, KEY_BYTES_MAX, KeyRange, PAGE_BYTES, Space, Store, StoreError, is_full_page};

const DEFAULT_ROWS: usize = 100;
pub(super) const ROWS_MAX: usize = 1_000;
const BRANCHES_MAX: usize = 100;
pub(super) const COUNT_MAX: usize = 100_000;
/// It is higher than what follows a part, and than each byte of a string.
const END: u8 = 0xff;

/// A *position* is a stored key after the prefix of its index or collection.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Selection {
    /// The name of the index or the collection.
    list: String,
    /// The leading parts that `eq` and `one_of` have fixed: each combination is a *branch*. Rows are sorted
    /// by the rest of their positions, and then by their branches.
    pub(crate) branches: BTreeSet<Vec<u8>>,
    /// The first rest of a position, and the first rest after the range.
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
            branches: BTreeSet::from([Vec::new()]),
            start: Vec::new(),
            end: vec![END],
            is_limited: false,
            is_reversed: false,
            limit: DEFAULT_ROWS,
            after: Cursor::default(),
        }
    }

    /// Fixes the next parts to any of these alternatives.
    pub(crate) fn fix(&mut self, alternatives: &[Vec<u8>]) -> Result<(), QueryError> {
        if self.is_limited {
            return Err(QueryError::invalid("`eq` has to come before `range` and `starts_with`"));
        }
        let count = self.branches.len() * alternatives.len();
        if count > BRANCHES_MAX {
            return Err(QueryError::invalid(format_args!(
                "`one_of` has {count} combinations; expected at most {BRANCHES_MAX}"
            )));
        }
        let longer = self
            .branches
            .iter()
            .flat_map(|fixed| alternatives.iter().map(|parts| [&fixed[..], parts].concat()));
        self.branches = longer.collect();
        Ok(())
    }

    /// Limits the parts after the fixed parts. Further limits narrow the range.
    pub(crate) fn limit_to(&mut self, start: Bound<Vec<u8>>, end: Bound<Vec<u8>>) {
        let position = |parts: &[u8], rest: &[u8]| [parts, rest].concat();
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

    /// The stored keys of each branch that remain after the cursor.
    pub(crate) fn ranges(&self, prefix: &[u8]) -> Result<Vec<KeyRange>, QueryError> {
        // All stored keys are shorter, so a cut bound selects the same keys.
        let key = |position: &[u8]| prefix.iter().chain(position).take(KEY_BYTES_MAX).copied().collect();
        let to_keys = |range: Range<Vec<u8>>| KeyRange {
            start: Bound::Included(key(&range.start)),
            end: Bound::Excluded(key(&range.end)),
        };
        Ok(self.positions(None)?.into_iter().map(to_keys).collect())
    }

    /// The positions of each branch after the cursor, up to and including a later cursor.
    pub(super) fn positions(&self, until: Option<&Cursor>) -> Result<Vec<Range<Vec<u8>>>, QueryError> {
        if !(1..=ROWS_MAX).contains(&self.limit) {
            return Err(QueryError::invalid(format_args!(
                "the limit is {}; expected 1 to {ROWS_MAX}",
                self.limit
            )));
        }
        let after = self.after.position(&self.list)?;
        let until = until.map_or(Ok(None), |until| until.position(&self.list))?;
        let (lower, upper) = if self.is_reversed { (until, after) } else { (after, until) };
        let mut ranges = Vec::new();
        for fixed in &self.branches {
            let mut start = [&fixed[..], &self.start].concat();
            let mut end = [&fixed[..], &self.end].concat();
            if let Some(lower) = &lower {
                start = start.max(self.boundary(fixed, lower));
            }
            if let Some(upper) = &upper {
                end = end.min(self.boundary(fixed, upper));
            }
            ranges.push(start..end);
        }
        Ok(ranges)
    }

    pub(super) fn cursor(&self, position: &[u8]) -> Cursor {
        Cursor::new(&self.list, position)
    }

    /// Where a branch is divided into the rows up to and including `last`, and the rows that follow it.
    fn boundary(&self, fixed: &[u8], last: &[u8]) -> Vec<u8> {
        let (rest, branch) = self.sort_key(last);
        // A cursor of another query is in no branch.
        let is_foreign = !self.branches.contains(branch);
        let mut boundary = if is_foreign { last.to_vec() } else { [fixed, rest].concat() };
        let is_equal_rest_below =
            if is_foreign || fixed == branch { !self.is_reversed } else { fixed < branch };
        boundary.extend(is_equal_rest_below.then_some(0));
        boundary
    }

    /// Splits a position into its rest and its branch.
    fn sort_key<'a>(&self, position: &'a [u8]) -> (&'a [u8], &'a [u8]) {
        let nearest =
            self.branches.range::<[u8], _>((Bound::Unbounded, Bound::Included(position))).next_back();
        let (branch, rest) =
            position.split_at(nearest.filter(|fixed| position.starts_with(fixed)).map_or(0, Vec::len));
        (rest, branch)
    }

    /// Reads a page in one scan of each branch. So a single branch shows one moment.
    pub(crate) async fn page(
        &self,
        store: &Store,
        space: &Space,
        prefix: &[u8],
    ) -> Result<EncodedPage, QueryError> {
        let scans =
            self.ranges(prefix)?.into_iter().map(|range| self.scan(store, space, range, self.limit + 1));
        let scans = try_join_all(scans).await?;
        let may_have_more = scans.iter().any(|(_, may_have_more)| *may_have_more);
        // A scan ends only at the limits of a page, so the merged page ends before any row that is unread.
        let mut entries = Vec::from_iter(scans.into_iter().flat_map(|(entries, _)| entries));
        if self.branches.len() > 1 {
            entries.sort_by(|a, b| {
                self.sort_key(&a.key[prefix.len()..]).cmp(&self.sort_key(&b.key[prefix.len()..]))
            });
            if self.is_reversed {
                entries.reverse();
            }
        }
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
        let counts = self.ranges(prefix)?.into_iter().map(|range| store.count(space, range, max + 1));
        let count: usize = try_join_all(counts).await?.into_iter().sum();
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
        let read_until = stored.next().map(|(key, _)| self.cursor(&key[prefix.len()..]));
        let last = rows.last().filter(|_| may_have_more || read_until.is_some());
        EncodedPage {
            next: last.map(|(position, _)| self.cursor(position)),
            previous: None,
            read_until,
            rows,
        }
    }
}
