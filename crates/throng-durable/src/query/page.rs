//! The results of queries.

use std::fmt;

use serde::{Deserialize, Serialize};
use throng_runtime::{
    __private::{has_new_defaults, warn_limited},
    Node,
};

use super::{cursor::Cursor, error::UnreadableRow};

/// Consecutive rows of a [query](crate::queries::Query), or items of a
/// [collection](crate::queries::Collection).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Page<R> {
    /// The rows, in order. A page ends early at 1 MiB or at the scan limit of a filter, so only `next` says
    /// whether more follow.
    pub rows: Vec<R>,
    /// Where the next page begins, unless this is the last.
    pub next: Option<Cursor>,
    /// The rows of this page that do not match the program's types.
    pub unreadable: Vec<UnreadableRow>,
    /// The cursor for [`before`](crate::queries::Query::before), unless this is the first page. The page of a
    /// collection has none.
    pub previous: Option<Cursor>,
}

/// An entry of an [index](crate::queries::Index).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Row<K, V, Summary> {
    /// The key of its process.
    pub key: K,
    /// The indexed value.
    pub value: V,
    /// The summary.
    pub summary: Summary,
}

/// The result of [`Query::count`](crate::queries::Query::count). It is displayed as `17` or `more than 1000`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Count {
    /// The number of entries.
    Exactly(usize),
    /// There are more entries than this maximum.
    MoreThan(usize),
}

/// A page without its types.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct EncodedPage {
    /// Each stored key after the prefix of its index or collection, with the stored value.
    pub(crate) rows: Vec<(Vec<u8>, Vec<u8>)>,
    pub(crate) next: Option<Cursor>,
    pub(crate) previous: Option<Cursor>,
    /// The row that has shown that another page follows. No later row affects this page.
    pub(crate) read_until: Option<Cursor>,
}

impl EncodedPage {
    pub(crate) fn decode<R>(&self, row: impl Fn(&[u8], &[u8]) -> Result<R, UnreadableRow>) -> Page<R> {
        let mut page = Page {
            rows: Vec::with_capacity(self.rows.len()),
            next: self.next.clone(),
            previous: self.previous.clone(),

            unreadable: Vec::new(),
        };
        for (position, stored) in &self.rows {
            match row(position, stored) {
                Ok(row) => page.rows.push(row),
                Err(unreadable) => page.unreadable.push(unreadable),
            }
        }
        page
    }
}

impl fmt::Display for Count {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Count::Exactly(count) => count.fmt(f),
            Count::MoreThan(max) => write!(f, "more than {max}"),
        }
    }
}

/// Reports a page of an index or a collection that ends at a limit which the application has not chosen.
pub(crate) fn warn_of_cut_page(node: &Node, list: &str, limit: &str) {
    if has_new_defaults(node) {
        let advice = format_args!("more rows may follow; read on with `after(page.next)`, or set `{limit}`");
        warn_limited(list, "a page ends at a default limit", &advice);
    }
}
