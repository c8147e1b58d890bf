//! Where the events of a kind are: in the one feed, or in a feed for each slot (Z6).
//!
//! A conditional commit stores the choice before the kind's first event, and it never changes. So two
//! programs that disagree during a deploy cannot both write events.

use std::collections::{BTreeMap, BTreeSet};

use parking_lot::Mutex;

use crate::{
    format::{self, EVENTS, Feed, LAYOUTS, Layout, SLOTS, name_prefix, slot_of},
    shards,
    store::{KeyRange, Store, StoreError, Transaction},
};

/// What this node has read or written, by kind.
#[derive(Default)]
struct KnownLayouts {
    stored: Mutex<BTreeMap<String, Layout>>,
    registered: Mutex<BTreeSet<String>>,
}

impl Layout {
    /// The layout that the store has, unless the kind is new.
    pub(crate) async fn stored(store: &Store, kind: &str) -> Result<Option<Layout>, StoreError> {
        let known = store.local::<KnownLayouts>();
        if let Some(layout) = known.stored.lock().get(kind) {
            return Ok(Some(*layout));
        }
        let layout = match store.get(&LAYOUTS, kind.as_bytes()).await? {
            Some(entry) => format::decode(&entry.value)?,
            // Releases without shards store no layout.
            None if has_events_in_one_feed(store, kind).await? => Layout::OneFeed,
            None => return Ok(None),
        };
        known.stored.lock().insert(kind.to_owned(), layout);
        Ok(Some(layout))
    }

    /// Fails if the store has the other layout. Call it before a read.
    pub(crate) async fn check(self, store: &Store, kind: &str) -> Result<(), StoreError> {
        let reason = match (self, Layout::stored(store, kind).await?) {
            (Layout::Slots, Some(Layout::OneFeed)) => format!(
                "the aggregates {kind:?} cannot be sharded, because this store already keeps their events in \
                 one feed; remove `.sharded()`, or give the sharded aggregates a new `KIND`"
            ),
            (Layout::OneFeed, Some(Layout::Slots)) => format!(
                "the aggregates {kind:?} are sharded in this store, but not in this program; call \
                 `.sharded()` right after `Aggregates::new`"
            ),
            _ => return Ok(()),
        };
        Err(StoreError::invalid(reason))
    }

    /// As [`check`](Self::check), and stores the layout of a new kind. Call it before a write.
    pub(crate) async fn establish(self, store: &Store, kind: &str) -> Result<(), StoreError> {
        while Layout::stored(store, kind).await?.is_none() {
            let choice = Transaction::new().require(&LAYOUTS, kind, None);
            match store.commit_from_reserve(choice.put(&LAYOUTS, kind, format::encode(&self))).await {
                Ok(_) | Err(StoreError::Conflict) => {}
                // The caller's own write has not begun.
                Err(StoreError::Unconfirmed(cause)) => return Err(StoreError::Unavailable(cause)),
                Err(error) => return Err(error),
            }
        }
        self.check(store, kind).await?;
        let known = store.local::<KnownLayouts>();
        if self == Layout::Slots && !known.registered.lock().contains(kind) {
            shards::register(store, kind).await?;
            known.registered.lock().insert(kind.to_owned());
        }
        Ok(())
    }

    /// The step of a start. It leaves a kind without commands free to become sharded later.
    pub(crate) async fn prepare(self, store: &Store, kind: &str) -> Result<(), StoreError> {
        match self {
            Layout::OneFeed => self.check(store, kind).await,
            Layout::Slots => self.establish(store, kind).await,
        }
    }

    /// The feed of an aggregate, by the JSON of its id.
    pub(crate) fn feed_of(self, id: &str) -> Feed {
        match self {
            Layout::OneFeed => Feed::Common,
            Layout::Slots => Feed::Slot(slot_of(id)),
        }
    }

    /// The reverse of [`Feed::public_position`].
    pub(crate) fn split_position(self, position: u64) -> (Feed, u64) {
        let slots = u64::from(SLOTS);
        match self {
            Layout::OneFeed => (Feed::Common, position),
            Layout::Slots => (Feed::Slot((position % slots) as u16), position / slots),
        }
    }
}

pub(crate) async fn has_events_in_one_feed(store: &Store, kind: &str) -> Result<bool, StoreError> {
    Ok(store.count(&EVENTS, KeyRange::prefix(name_prefix(kind)), 1).await? > 0)
}
