//! Queries over the indexes and the states of a `Durable` (U37, U38, U42, U43). They start no process.

mod cursor;
mod error;
mod filter;
mod page;
mod reader;
mod selection;
mod states;
mod watch;

use std::{
    any::TypeId,
    fmt,
    marker::PhantomData,
    ops::{Bound, RangeBounds},
    sync::Arc,
};

use futures_util::{
    StreamExt,
    stream::{self, BoxStream},
};
use serde::{Serialize, de::DeserializeOwned};
use throng_codec::{key, ordered};

use self::selection::COUNT_MAX;
pub use self::{
    cursor::Cursor,
    error::{QueryError, UnreadableRow},
    page::{Count, Page, Row},
    states::States,
    watch::Watch,
};
pub(crate) use self::{
    page::{EncodedPage, warn_of_cut_page},
    reader::IndexReader,
    selection::Selection,
    watch::{Answer, Registries, Subject},
};
use crate::{
    format::IndexEntry,
    process::Namespace,
    server::{Index, Persist, Storable, decode_pair},
};

/// Selects entries of an index, from [`Durable::query`](crate::Durable::query). The example is at [`Index`].
///
/// Entries are sorted by their values, and then by the JSON of their keys. Strings sort by their bytes,
/// variants by their names, and `None` comes first. A mistake in a query is reported when it runs.
#[must_use = "a query does nothing until `page`, `count` or `watch`"]
pub struct Query<K, V, Summary> {
    pub(crate) reader: Result<IndexReader, QueryError>,
    rows: PhantomData<fn(K, V) -> Summary>,
}

impl<K: DeserializeOwned + 'static, V: Storable, Summary: Storable> Query<K, V, Summary> {
    pub(crate) fn new<S: Persist>(
        namespace: &Arc<Namespace>,
        index: &Index<S, V, Summary, impl Sized>,
    ) -> Self {
        let id = index.id();
        let types = TypeId::of::<(V, Summary)>();
        let reader =
            IndexReader::new(namespace, &id.name, |declared| declared.id == id && declared.types == types);
        Query { reader, rows: PhantomData }.change(|reader| reader.is_single_page = true)
    }

    /// Fixes the next part of the value, or the next parts with a tuple.
    pub fn eq(self, part: impl Serialize) -> Self {
        self.try_change(|reader| reader.fix(&[encode_parts(&part)?]))
    }

    /// As [`eq`](Query::eq), for any of these parts. The rows are sorted by the parts that are not fixed.
    ///
    /// Each part needs a read of its own, so a query has at most 100 combinations, and a page shows several
    /// moments.
    pub fn one_of(self, parts: impl IntoIterator<Item: Serialize>) -> Self {
        let alternatives = Result::<Vec<_>, _>::from_iter(parts.into_iter().map(|part| encode_parts(&part)));
        self.try_change(|reader| reader.fix(&alternatives?))
    }

    /// Limits the part after the fixed parts. Reversed bounds select nothing.
    pub fn range<T: Serialize>(self, range: impl RangeBounds<T>) -> Self {
        self.try_change(|reader| {
            reader.limit_to(encode_bound(range.start_bound())?, encode_bound(range.end_bound())?)
        })
    }

    /// Limits the string after the fixed parts to those with a prefix.
    pub fn starts_with(self, prefix: &str) -> Self {
        self.try_change(|reader| reader.limit_to_prefix(prefix))
    }

    /// Keeps only the rows for which a pure function holds. All filters of a query apply.
    ///
    /// A page ends at the [scan limit](Query::scan_limit), so it may be short although more rows follow. It
    /// may show several moments.
    pub fn filter(self, keeps: impl Fn(&Row<K, V, Summary>) -> bool + Send + Sync + 'static) -> Self {
        // An unreadable row stays, so that its page reports it.
        let keeps = move |position: &[u8], stored: &[u8]| {
            decode_row(position, stored).map_or(true, |row| keeps(&row))
        };
        self.change(|reader| reader.filters.push(Arc::new(keeps)))
    }

    /// Sets how many entries the filters judge for one page or count: 1 to 100,000. Default: 10,000. Under
    /// the new defaults, a page without a match then goes on to the first match, within 100,000 entries.
    pub fn scan_limit(self, entries: usize) -> Self {
        self.try_change(|reader| {
            if !(1..=COUNT_MAX).contains(&entries) {
                return Err(QueryError::invalid(format_args!(
                    "the scan limit is {entries}; expected 1 to {COUNT_MAX}"
                )));
            }
            reader.scan_limit = Some(entries);
            Ok(())
        })
    }

    /// Reverses the order.
    pub fn rev(self) -> Self {
        self.change(|reader| reader.selection.is_reversed ^= true)
    }

    /// Sets the rows of a page: 1 to 1,000. Default: 100. Under the new defaults, a query without a limit or
    /// a cursor logs a warning if it has more rows.
    pub fn limit(self, rows: usize) -> Self {
        self.change(|reader| {
            reader.selection.limit = rows;
            reader.has_limit = true;
        })
    }

    /// Continues after the page that had this [cursor](Page::next). With `None`, it begins with the first
    /// page.
    pub fn after(self, cursor: impl Into<Option<Cursor>>) -> Self {
        let cursor = cursor.into();
        self.change(|reader| {
            reader.is_single_page = false;
            // A form passes both of its cursors, in either order, and one of them is `None`.
            if cursor.is_some() || !reader.is_backward {
                reader.selection.after = cursor.unwrap_or_default();
                reader.is_backward = false;
            }
        })
    }

    /// Selects the page before the page that had this [cursor](Page::previous). With `None`, it changes
    /// nothing, and an empty cursor selects the last page. A query has one cursor: the last that it was
    /// given.
    pub fn before(self, cursor: impl Into<Option<Cursor>>) -> Self {
        let cursor = cursor.into();
        self.change(|reader| {
            reader.is_single_page = false;
            if let Some(cursor) = cursor {
                reader.selection.after = cursor;
                reader.is_backward = true;
            }
        })
    }

    /// Also reads an index that is building, whose entries may be missing or outdated.
    pub fn allow_stale(self) -> Self {
        self.change(|reader| reader.allows_stale = true)
    }

    /// Reads a page. It shows one moment, with all calls that were answered before.
    ///
    /// # Errors
    ///
    /// [`QueryError`]: the query or its cursor is invalid, the index is still building after 5 s, the
    /// `Durable` does not run, or the store fails or is overloaded.
    ///
    /// # Cancel safety
    ///
    /// A query changes nothing.
    pub async fn page(&self) -> Result<Page<Row<K, V, Summary>>, QueryError> {
        let reader = self.reader.as_ref().map_err(Clone::clone)?;
        let page = reader.admitted("throng.page", |reader| async move { reader.page().await }).await?;
        Ok(page.decode(decode_row))
    }

    /// Streams the rows of this page and of all later pages, each unchanged row exactly once.
    ///
    /// # Errors
    ///
    /// An [unreadable](QueryError::Unreadable) row is one item. An error of [`page`](Query::page) is the last
    /// item. A query with [`before`](Query::before) is invalid.
    pub fn rows(&self) -> BoxStream<'static, Result<Row<K, V, Summary>, QueryError>>
    where
        K: Send,
    {
        let first = self.clone().try_change(|reader| {
            reader.is_single_page = false;
            if reader.is_backward {
                return Err(QueryError::invalid("`rows` takes no `before`; use `rev` and `after`"));
            }
            Ok(())
        });
        let pages = stream::unfold(Some(first), |query| async {
            let query = query?;
            let page = match query.page().await {
                Ok(page) => page,
                Err(error) => return Some((vec![Err(error)], None)),
            };
            let unreadable = page.unreadable.into_iter().map(|row| Err(QueryError::Unreadable(row)));
            let items = page.rows.into_iter().map(Ok).chain(unreadable).collect();
            Some((items, page.next.map(|next| query.after(next))))
        });
        pages.flat_map(stream::iter).fuse().boxed()
    }

    /// Counts the entries up to a maximum of at most 100,000. Its cost grows with the count.
    ///
    /// # Errors
    ///
    /// As [`page`](Query::page).
    ///
    /// # Cancel safety
    ///
    /// A query changes nothing.
    pub async fn count(&self, max: usize) -> Result<Count, QueryError> {
        let reader = self.reader.as_ref().map_err(Clone::clone)?;
        reader.admitted("throng.count", |reader| async move { reader.count(max).await }).await
    }

    /// Follows the [page](Query::page). Equal watches of a node share their reads.
    pub fn watch(&self) -> Watch<Page<Row<K, V, Summary>>> {
        Watch::new(self.reader.clone().map(Subject::Page), |answer| match answer {
            Answer::Page(page) => Ok(page.decode(decode_row)),
            _ => unreachable!("a watch of pages has a reader of pages"),
        })
    }

    /// Follows the [count](Query::count), as [`watch`](Query::watch) follows the page.
    pub fn watch_count(&self, max: usize) -> Watch<Count> {
        Watch::new(self.reader.clone().map(|reader| Subject::Count(reader, max)), |answer| match answer {
            Answer::Count(count) => Ok(*count),
            _ => unreachable!("a watch of counts has a reader of counts"),
        })
    }

    fn change(mut self, change: impl FnOnce(&mut IndexReader)) -> Self {
        if let Ok(reader) = &mut self.reader {
            change(reader);
        }
        self
    }

    fn try_change(self, change: impl FnOnce(&mut IndexReader) -> Result<(), QueryError>) -> Self {
        Query { reader: self.reader.and_then(|mut reader| change(&mut reader).map(|()| reader)), ..self }
    }
}

impl<K, V, Summary> Clone for Query<K, V, Summary> {
    fn clone(&self) -> Self {
        Query { reader: self.reader.clone(), rows: PhantomData }
    }
}

impl<K, V, Summary> fmt::Debug for Query<K, V, Summary> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Query").finish_non_exhaustive()
    }
}

pub(crate) fn encode_parts(parts: &(impl Serialize + ?Sized)) -> Result<Vec<u8>, QueryError> {
    let mut bytes = Vec::new();
    ordered::encode(parts, &mut bytes).map_err(QueryError::invalid)?;
    Ok(bytes)
}

pub(crate) fn encode_bound(bound: Bound<&impl Serialize>) -> Result<Bound<Vec<u8>>, QueryError> {
    Ok(match bound {
        Bound::Included(parts) => Bound::Included(encode_parts(parts)?),
        Bound::Excluded(parts) => Bound::Excluded(encode_parts(parts)?),
        Bound::Unbounded => Bound::Unbounded,
    })
}

pub(crate) fn split_entry<'a>(position: &'a [u8], stored: &'a [u8]) -> Result<IndexEntry<'a>, UnreadableRow> {
    let malformed =
        || UnreadableRow { key: "?".to_owned(), cause: "the index entry is malformed".to_owned() };
    IndexEntry::decode(position, stored).ok_or_else(malformed)
}

fn decode_row<K: DeserializeOwned, V: Storable, Summary: Storable>(
    position: &[u8],
    stored: &[u8],
) -> Result<Row<K, V, Summary>, UnreadableRow> {
    let entry = split_entry(position, stored)?;
    let unreadable = |cause| UnreadableRow { key: key::text(entry.key).to_owned(), cause };
    let (value, summary) = decode_pair(entry.value, entry.summary).map_err(unreadable)?;
    Ok(Row { key: key::decode(entry.key).map_err(unreadable)?, value, summary })
}
