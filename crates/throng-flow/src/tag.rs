//! Tags: where an item came from, and how it is acknowledged.

use std::sync::Arc;

use crate::ack::{Ack, AckWatch};

/// The index of a source within its pipeline.
pub(crate) type SourceId = u32;

/// The place and acknowledgement of one item.
pub(crate) struct Tag {
    pub(crate) place: Place,
    pub(crate) ack: Ack,
    /// Present if the item is a list from `batch`.
    list: Option<Arc<List>>,
}

/// The place of an item in its source.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Place {
    pub(crate) source: SourceId,
    /// The index among the files of its source.
    pub(crate) file: u32,
    /// The item's number, or its byte in a file.
    pub(crate) offset: u64,
    /// The first line of a file has the number 1.
    pub(crate) line: u64,
}

/// How far into an item one of its parts begins.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Distance {
    pub(crate) bytes: u64,
    pub(crate) lines: u64,
}

struct List {
    members: Vec<Member>,
    weight: usize,
}

/// An item within a list. The list's acknowledgement includes its own.
pub(crate) struct Member {
    pub(crate) place: Place,
    pub(crate) weight: usize,
    pub(crate) ack: AckWatch,
}

impl Place {
    /// The place of a result, which has no source.
    pub(crate) const NONE: Self = Self::numbered(SourceId::MAX, 0);

    #[inline]
    pub(crate) const fn numbered(source: SourceId, number: u64) -> Self {
        Self { source, file: 0, offset: number, line: 0 }
    }

    #[inline]
    pub(crate) fn after(self, distance: Distance) -> Self {
        Self { offset: self.offset + distance.bytes, line: self.line + distance.lines, ..self }
    }
}

impl Tag {
    #[inline]
    pub(crate) fn new(place: Place, ack: Ack) -> Self {
        Self { place, ack, list: None }
    }

    pub(crate) fn of_result(ack: Ack) -> Self {
        Self::new(Place::NONE, ack)
    }

    /// The tag of items that became a list: the place of the first, and all acknowledgements.
    pub(crate) fn of_list(tags: Vec<Tag>) -> Self {
        let place = tags.first().map_or(Place::NONE, |tag| tag.place);
        let member = |tag: &Tag| Member { place: tag.place, weight: tag.weight(), ack: tag.ack.watch() };
        let list =
            List { members: tags.iter().map(member).collect(), weight: tags.iter().map(Tag::weight).sum() };
        let acks = tags.into_iter().map(|tag| tag.ack).filter(|ack| ack.handles() > 0);
        Self { place, ack: Ack::group(acks.collect()), list: Some(Arc::new(list)) }
    }

    /// The tag of a part of this item.
    #[inline]
    pub(crate) fn part(&self, distance: Distance) -> Self {
        Self::new(self.place.after(distance), self.ack.share())
    }

    /// The tag of a copy of this item.
    pub(crate) fn share(&self) -> Self {
        Self { place: self.place, ack: self.ack.share(), list: self.list.clone() }
    }

    /// The number of items that it stands for: more than one for a list.
    pub(crate) fn weight(&self) -> usize {
        self.list.as_ref().map_or(1, |list| list.weight)
    }

    /// The items of its list.
    pub(crate) fn members(&self) -> &[Member] {
        self.list.as_ref().map_or(&[], |list| &list.members)
    }
}
