//! What passes through steps and buffers: batches, and markers between them.

use crate::batch::{Batch, SourceId};

pub(crate) enum Element<T> {
    Items(Batch<T>),
    Marker(Marker),
}

/// An event that keeps its place among the items.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Marker {
    /// A source has reached this event time.
    Reached(SourceId, i64),
    /// A source has had no items for a while, or has ended.
    Silent(SourceId),
    /// A source waits at this limit of unacknowledged items.
    AckLimit(usize),
    /// A step's timer has expired. It stays within its stage.
    Tick,
    /// The stage has no more input. It stays within its stage.
    End,
}

impl<T> Element<T> {
    /// The number of items.
    #[inline]
    pub(crate) fn len(&self) -> usize {
        match self {
            Self::Items(batch) => batch.len(),
            Self::Marker(_) => 0,
        }
    }

    /// The number of items, with those of lists counted singly.
    pub(crate) fn weight(&self) -> usize {
        if let Self::Items(batch) = self { batch.weight() } else { 0 }
    }

    /// Whether it is sent to the next buffer.
    #[inline]
    pub(crate) fn leaves_stage(&self) -> bool {
        match self {
            Self::Items(batch) => !batch.is_empty(),
            Self::Marker(marker) => !matches!(marker, Marker::Tick | Marker::End),
        }
    }
}
