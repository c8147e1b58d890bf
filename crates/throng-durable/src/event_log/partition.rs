//! The part of a projector that one runner does (Z6). Pure.

use crate::format::{Feed, Layout, SLOTS};

/// The stored records depend on this number.
const PARTITIONS: u8 = 8;
const PARTITION_SLOTS: u16 = SLOTS / PARTITIONS as u16;

/// Some feeds, with one record and one runner.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Partition {
    /// The one feed of the kinds that are not sharded.
    Whole,
    /// The range of slots with this index.
    Slots(u8),
}

impl Partition {
    pub(crate) fn all(layout: Layout) -> Vec<Partition> {
        match layout {
            Layout::OneFeed => vec![Partition::Whole],
            Layout::Slots => (0..PARTITIONS).map(Partition::Slots).collect(),
        }
    }

    pub(crate) fn of(feed: Feed) -> Partition {
        match feed {
            Feed::Common => Partition::Whole,
            Feed::Slot(slot) => Partition::Slots((slot / PARTITION_SLOTS) as u8),
        }
    }

    /// The reverse of [`record_key`](Self::record_key).
    pub(super) fn split_record_key(key: &[u8]) -> (String, Partition) {
        let (name, partition) = match key {
            [name @ .., 0, index @ 0..PARTITIONS] => (name, Partition::Slots(*index)),
            name => (name, Partition::Whole),
        };
        (String::from_utf8_lossy(name).into_owned(), partition)
    }

    pub(crate) fn layout(self) -> Layout {
        match self {
            Partition::Whole => Layout::OneFeed,
            Partition::Slots(_) => Layout::Slots,
        }
    }

    /// The partition of the same projector that empties the tables for a rebuild.
    pub(crate) fn first(self) -> Partition {
        match self {
            Partition::Whole => Partition::Whole,
            Partition::Slots(_) => Partition::Slots(0),
        }
    }

    pub(crate) fn feeds(self) -> Vec<Feed> {
        let Partition::Slots(index) = self else { return vec![Feed::Common] };
        let start = u16::from(index) * PARTITION_SLOTS;
        (start..start + PARTITION_SLOTS).map(Feed::Slot).collect()
    }

    pub(crate) fn record_key(self, name: &str) -> Vec<u8> {
        match self {
            Partition::Whole => name.into(),
            Partition::Slots(index) => [name.as_bytes(), &[0, index]].concat(),
        }
    }

    /// The key of its runner, whose hash selects the node.
    pub(crate) fn runner_key(self, name: &str) -> String {
        match self {
            Partition::Whole => name.to_owned(),
            Partition::Slots(index) => format!("{name}/{index}"),
        }
    }
}

pub(crate) fn all_feeds(layout: Layout) -> Vec<Feed> {
    Partition::all(layout).into_iter().flat_map(Partition::feeds).collect()
}
