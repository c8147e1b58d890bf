//! Follows the events of all aggregates of one kind.

use std::{fmt, marker::PhantomData, sync::Arc};

use tokio::time::timeout;

use super::{
    PAGE_EVENTS_MAX,
    aggregate::Aggregate,
    error::EventError,
    recorded::{RecordedEvent, decode_change},
};
use crate::{
    event_log::{POLL_INTERVAL, projectors::checkpoint_of},
    format::{Checkpoint, EVENTS, EventKey, Feed, Layout, name_prefix},
    store::{Change, Revision, Store, StoreError, Subscription},
};

/// The events of one kind in the order of their commits, from
/// [`Aggregates::events`](super::Aggregates::events).
///
/// It returns each event once, and skips only those that an [erasure](super::Aggregates::erase) has removed.
pub struct EventFeed<A> {
    store: Store,
    layout: Layout,
    /// It exists from the first read on.
    news: Option<Arc<Subscription>>,
    checkpoint: Checkpoint,
    aggregate: PhantomData<fn() -> A>,
}

impl<A: Aggregate> EventFeed<A> {
    pub(super) fn new(store: &Store, layout: Layout, position: u64) -> Self {
        let checkpoint = Checkpoint { position, fingerprint: None };
        EventFeed { store: store.clone(), layout, news: None, checkpoint, aggregate: PhantomData }
    }

    /// Waits for the next events, and returns 1 to 1,000 of them.
    ///
    /// # Errors
    ///
    /// The store fails or has lost the feed's position, or the next event cannot be decoded. The events
    /// before it have all been returned, and the next call tries again. It always fails for a
    /// [sharded](super::Aggregates::sharded) kind.
    ///
    /// # Cancel safety
    ///
    /// A dropped future loses no event.
    pub async fn next_page(&mut self) -> Result<Vec<RecordedEvent<A::Event>>, EventError> {
        if self.layout == Layout::Slots {
            let reason = format!(
                "the aggregates {:?} are sharded, so their events have no single order; follow them with a \
                 `Projector`, or read one aggregate with `history`",
                A::KIND
            );
            return Err(StoreError::invalid(reason).into());
        }
        let news = self.news.get_or_insert_with(|| self.store.subscribe(&EVENTS)).clone();
        loop {
            news.clear();
            self.layout.check(&self.store, A::KIND).await?;
            let changes = read_after(&self.store, A::KIND, self.checkpoint, PAGE_EVENTS_MAX).await?;
            let events = self.take(&changes)?;
            if !events.is_empty() {
                return Ok(events);
            }
            if changes.is_empty() {
                let _ = timeout(POLL_INTERVAL, news.until_news_after(self.position())).await;
            }
        }
    }

    /// The position up to which it has returned all events of its kind.
    pub fn position(&self) -> u64 {
        self.checkpoint.position
    }

    /// Advances up to the first event that cannot be decoded.
    fn take(&mut self, changes: &[Change]) -> Result<Vec<RecordedEvent<A::Event>>, EventError> {
        let prefix = name_prefix(A::KIND);
        let mut events = Vec::new();
        for change in changes {
            let is_event = change.value.is_some() && !EventKey::is_marker(&change.key);
            let is_wanted = is_event && change.key.starts_with(&prefix);
            match is_wanted.then(|| decode_change::<A>(change)).transpose() {
                Ok(event) => events.extend(event),
                Err(error) if events.is_empty() => return Err(error),
                Err(_) => break,
            }
            self.checkpoint = checkpoint_of(change);
        }
        Ok(events)
    }
}

impl<A: Aggregate> fmt::Debug for EventFeed<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut feed = f.debug_struct("EventFeed");
        feed.field("kind", &A::KIND).field("position", &self.position()).finish_non_exhaustive()
    }
}

/// Reads the next events, markers and removals of all kinds. The result is empty only at the end of the feed.
pub(super) async fn read_after(
    store: &Store,
    kind: &str,
    last: Checkpoint,
    limit: usize,
) -> Result<Vec<Change>, EventError> {
    let page = store.changes(&EVENTS, Revision(last.position.saturating_sub(1)), limit + 1).await?;
    let mut changes = continue_after(store, kind, Feed::Common, last, page).await?;
    changes.truncate(limit);
    Ok(changes)
}

/// Returns the new changes of a page that begins at a checkpoint, which shows that the store still has it.
pub(super) async fn continue_after(
    store: &Store,
    kind: &str,
    feed: Feed,
    last: Checkpoint,
    mut page: Vec<Change>,
) -> Result<Vec<Change>, EventError> {
    let is_last = |found: Checkpoint| found == last || Checkpoint { fingerprint: None, ..found } == last;
    if page.first().map(checkpoint_of).is_some_and(is_last) {
        page.remove(0);
    } else if last.position > 0 && !was_removed(store, kind, feed, last).await? {
        return Err(EventError::PositionLost { position: feed.public_position(Revision(last.position)).0 });
    }
    Ok(page)
}

/// Whether an erasure has removed this event, and not another event that got its position after a restore.
async fn was_removed(store: &Store, kind: &str, feed: Feed, event: Checkpoint) -> Result<bool, StoreError> {
    let (space, key) = feed.removed_key(kind, event.position);
    let removed = store.get(space, &key).await?;
    Ok(removed.is_some_and(|removed| event.short_fingerprint().is_none_or(|own| removed.value == own)))
}
