//! Spaces, their entries and their changes.

use std::{borrow::Cow, fmt, ops::Bound};

use super::limits::PAGE_BYTES;

/// A named, ordered map from bytes to a value and a [`Revision`]. It exists from its first write.
///
/// A space with a feed and a space without one are different spaces, even under one name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Space {
    name: Cow<'static, str>,
    has_feed: bool,
}

impl Space {
    /// Names a space without a change feed. Names that begin with `throng.` belong to Throng.
    pub fn new(name: impl Into<Cow<'static, str>>) -> Space {
        Space { name: name.into(), has_feed: false }
    }

    /// Names a space whose [changes](crate::Store::changes) can be read in order. A
    /// [shared table](crate::SharedTable) is the space with a feed that has its name.
    pub fn with_feed(name: impl Into<Cow<'static, str>>) -> Space {
        Space { name: name.into(), has_feed: true }
    }

    /// A space of one of Throng's own crates.
    #[doc(hidden)]
    pub const fn of_throng(name: &'static str) -> Space {
        Space { name: Cow::Borrowed(name), has_feed: false }
    }

    pub(crate) const fn feed_of_throng(name: &'static str) -> Space {
        Space { name: Cow::Borrowed(name), has_feed: true }
    }

    /// The name of the space.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Whether the space has a change feed.
    pub fn has_feed(&self) -> bool {
        self.has_feed
    }
}

/// Identifies one write of a key. The revisions of a key only grow, also across its removal.
///
/// In a space with a feed, the revision is also the position of the change: its writes count from 1, without
/// gaps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Revision(pub u64);

impl fmt::Display for Revision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A key with its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The key.
    pub key: Vec<u8>,
    /// The value.
    pub value: Vec<u8>,
    /// The revision of the key's last write.
    pub revision: Revision,
}

impl Entry {
    /// The size of its key and its value, which counts against [`PAGE_BYTES`].
    pub fn bytes(&self) -> usize {
        self.key.len() + self.value.len()
    }
}

/// The last write of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The key.
    pub key: Vec<u8>,
    /// The value, or `None` if the key was removed. Only spaces with a feed remember removals.
    pub value: Option<Vec<u8>>,
    /// The revision of the write.
    pub revision: Revision,
}

/// The changes of a feed after a position, and the state of the feed at the same moment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FeedPage {
    /// The position of the last change of the space.
    pub head: Revision,
    /// Removals up to this position may be missing, after a [purge](crate::Transaction::purge) or an import.
    pub purged: Revision,
    /// The last change of each key, in the order of positions.
    pub changes: Vec<Change>,
}

impl FeedPage {
    /// Reads feeds one after the other, until the pages have `limit` changes or [`PAGE_BYTES`].
    ///
    /// `read` gets a feed, a position, and how many changes and bytes are left. For back ends.
    ///
    /// # Errors
    ///
    /// Those of `read`.
    pub fn read_all<E>(
        feeds: &[(Space, Revision)],
        mut limit: usize,
        mut read: impl FnMut(&Space, Revision, usize, usize) -> Result<FeedPage, E>,
    ) -> Result<Vec<FeedPage>, E> {
        let mut pages = Vec::new();
        let mut bytes = PAGE_BYTES;
        for (space, after) in feeds {
            let page = read(space, *after, limit, bytes)?;
            limit -= page.changes.len();
            bytes = bytes.saturating_sub(page.changes.iter().map(Change::bytes).sum());
            pages.push(page);
            if limit == 0 || bytes == 0 {
                break;
            }
        }
        Ok(pages)
    }
}

impl Change {
    /// The size of its key and its value.
    pub fn bytes(&self) -> usize {
        self.key.len() + self.value.as_ref().map_or(0, Vec::len)
    }
}

/// A range of keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyRange {
    /// The lower bound.
    pub start: Bound<Vec<u8>>,
    /// The upper bound.
    pub end: Bound<Vec<u8>>,
}

impl KeyRange {
    /// All keys that begin with `prefix`. The empty prefix gives all keys.
    pub fn prefix(prefix: impl Into<Vec<u8>>) -> KeyRange {
        let prefix = prefix.into();
        let end = prefix.iter().rposition(|byte| *byte < u8::MAX).map(|last| {
            let mut end = prefix[..=last].to_vec();
            end[last] += 1;
            end
        });
        KeyRange { start: Bound::Included(prefix), end: end.map_or(Bound::Unbounded, Bound::Excluded) }
    }

    /// The rest of the range after `key`, for the next page of a scan.
    #[must_use]
    pub fn after(self, key: impl Into<Vec<u8>>) -> KeyRange {
        KeyRange { start: Bound::Excluded(key.into()), end: self.end }
    }

    /// The rest of the range before `key`, for the next page of a reverse scan.
    #[must_use]
    pub fn before(self, key: impl Into<Vec<u8>>) -> KeyRange {
        KeyRange { start: self.start, end: Bound::Excluded(key.into()) }
    }

    /// The bounds as slices.
    pub fn bounds(&self) -> (Bound<&[u8]>, Bound<&[u8]>) {
        (self.start.as_ref().map(Vec::as_slice), self.end.as_ref().map(Vec::as_slice))
    }

    /// Whether the bounds exclude each other.
    pub(crate) fn is_empty(&self) -> bool {
        match self.bounds() {
            (Bound::Included(start), Bound::Included(end)) => start > end,
            (
                Bound::Included(start) | Bound::Excluded(start),
                Bound::Included(end) | Bound::Excluded(end),
            ) => start >= end,
            _ => false,
        }
    }
}
