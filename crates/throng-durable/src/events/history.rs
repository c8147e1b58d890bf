//! Reads the events of one aggregate.

use std::{fmt, marker::PhantomData, ops::Bound};

use super::{
    PAGE_EVENTS_MAX,
    aggregate::Aggregate,
    error::EventError,
    recorded::{RecordedEvent, decode, stream_name},
};
use crate::{
    format::{EventKey, Layout},
    store::{KeyRange, Store, StoreError},
};

/// The events of one aggregate, in pages, from [`Aggregates::history`](super::Aggregates::history).
pub struct History<A> {
    store: Store,
    layout: Layout,
    /// The JSON of the id, or why it is no id.
    id: Result<String, String>,
    /// The version of the last event that was returned.
    after: u64,
    /// The version of the last event to read.
    through: u64,
    aggregate: PhantomData<fn() -> A>,
}

impl<A: Aggregate> History<A> {
    pub(super) fn new(store: &Store, layout: Layout, id: Result<String, String>, through: u64) -> Self {
        History { store: store.clone(), layout, id, after: 0, through, aggregate: PhantomData }
    }

    /// Begins after the event with this version.
    #[must_use]
    pub fn after(self, version: u64) -> Self {
        History { after: version, ..self }
    }

    /// Reads the next events, at most 1,000, or `None` if there are no more.
    ///
    /// # Errors
    ///
    /// The store fails, or the next event cannot be decoded. The events before it have all been returned.
    ///
    /// # Cancel safety
    ///
    /// A dropped future loses no event.
    pub async fn next_page(&mut self) -> Result<Option<Vec<RecordedEvent<A::Event>>>, EventError> {
        let id = self.id.as_deref().map_err(StoreError::invalid)?;
        self.layout.check(&self.store, A::KIND).await?;
        let feed = self.layout.feed_of(id);
        let key = |version| EventKey { kind: A::KIND, id, version };
        let range = KeyRange {
            start: Bound::Excluded(key(self.after).encode()),
            end: Bound::Included(key(self.through).encode()),
        };
        let mut events = Vec::new();
        for entry in self.store.scan(&feed.space(A::KIND), range, PAGE_EVENTS_MAX).await? {
            let expected = key(self.after + 1);
            let event = match entry.key == expected.encode() {
                true => decode::<A>(expected, &entry.value, feed.public_position(entry.revision)),
                false => Err(EventError::Missing { stream: stream_name::<A>(id), version: expected.version }),
            };
            match event {
                Ok(event) => events.push(event),
                Err(error) if events.is_empty() => return Err(error),
                Err(_) => break,
            }
            self.after += 1;
        }
        Ok(Some(events).filter(|events| !events.is_empty()))
    }
}

impl<A: Aggregate> fmt::Debug for History<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("History").field("kind", &A::KIND).field("after", &self.after).finish_non_exhaustive()
    }
}
