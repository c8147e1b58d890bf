//! What passes through steps and buffers: batches, and markers between them.

use crate::batch::{Batch, SourceId};

pub(crate) enum Message<T> {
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
    /// A time has come for which a step asked. It stays within its stage.
    Tick,
    /// The stage has no more input. It stays within its stage.
    End,
}

impl<T> Message<T> {
    /// The number of items.
    #[inline]
    pub(crate) fn len(&self) -> usize {
        match self {
            Self::Items(batch) => batch.len(),
            Self::Marker(_) => 0,
        }
    }

    /// Whether it is worth a place in a buffer.
    #[inline]
    pub(crate) fn leaves_stage(&self) -> bool {
        match self {
            Self::Items(batch) => !batch.is_empty(),
            Self::Marker(marker) => !matches!(marker, Marker::Tick | Marker::End),
        }
    }
}
