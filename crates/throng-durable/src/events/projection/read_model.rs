//! What a runner needs of the place where events take effect.

use std::{future::ready, pin::Pin, time::SystemTime};

use crate::{
    events::{
        aggregate::Aggregate,
        error::EventError,
        recorded::{ErasedAggregate, RecordedEvent, decode_change, decode_marker},
    },
    format::{Checkpoint, EventKey, Feed},
    store::{Change, Store, StoreError, Transaction},
    table::SharedTableError,
};

/// The result of an operation of a read model.
pub type ModelFuture<'a, T> = Pin<Box<dyn Future<Output = Result<T, Failure>> + Send + 'a>>;

/// Why events have not taken effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Failure {
    /// The position has changed since it was read.
    Conflict,
    /// The store or the database is at fault, so the attempts have no limit.
    Unavailable(String),
    /// An event or the application's code is at fault.
    Failed(String),
    /// The tables, their limits or the rights to them are at fault, so skipping the event would not help.
    Misconfigured(String),
    /// An event cannot be decoded. The text names it.
    Undecodable(String),
    /// The tables may no longer match the position, so another attempt would do harm.
    Damaged(String),
}

/// What a read model gets from the feed.
#[derive(Debug)]
pub enum ModelInput<E> {
    /// An event.
    Event(RecordedEvent<E>),
    /// The marker of an erasure.
    Erased(ErasedAggregate),
}

/// The step that a batch makes in one feed.
#[derive(Clone, Copy, Debug)]
pub struct Advance {
    /// The feed.
    pub feed: Feed,
    /// The checkpoint before the batch.
    pub from: Checkpoint,
    /// The checkpoint after the batch.
    pub to: Checkpoint,
}

/// Events that take effect together.
pub(super) struct Batch {
    /// Their revisions are [public positions](Feed::public_position).
    pub(super) events: Vec<Change>,
    /// Earlier events are left out.
    pub(super) since: Option<SystemTime>,
    pub(super) advances: Vec<Advance>,
    /// Replaces the record of the projection.
    pub(super) record: Transaction,
}

pub(super) trait ReadModel: Send + Sync + 'static {
    /// Commits the effects of a batch and its record.
    fn project<'a>(&'a self, store: &'a Store, batch: Batch) -> ModelFuture<'a, ()>;

    /// Removes entries. It commits the record `last` if it is empty then, and otherwise the record `more`.
    fn clear<'a>(&'a self, store: &'a Store, more: Transaction, last: Transaction) -> ModelFuture<'a, ()>;

    /// Its own position in each of these feeds, if it is outside of the store. The record then has only a
    /// copy, which may be outdated.
    fn own_checkpoints<'a>(&'a self, _feeds: &'a [Feed]) -> ModelFuture<'a, Vec<(Feed, Checkpoint)>> {
        Box::pin(ready(Ok(Vec::new())))
    }

    /// Waits until this node's reads find all that is committed.
    fn refresh(&self) -> ModelFuture<'_, ()> {
        Box::pin(ready(Ok(())))
    }

    /// The names of its shared tables.
    fn table_names(&self) -> Vec<String> {
        Vec::new()
    }

    /// Whether one of its shared tables has entries.
    fn has_entries(&self) -> ModelFuture<'_, bool> {
        Box::pin(ready(Ok(false)))
    }

    /// Why it can never work, if that is known before the first event.
    fn defect(&self) -> Option<String> {
        None
    }

    /// Whether it may change something outside of the store.
    fn is_external(&self) -> bool {
        self.is_handler()
    }

    fn is_handler(&self) -> bool {
        false
    }
}

impl Batch {
    pub(super) fn decode<A: Aggregate>(&self) -> Result<Vec<ModelInput<A::Event>>, Failure> {
        let decode = |change: &Change| match EventKey::is_marker(&change.key) {
            true => decode_marker(change).map(ModelInput::Erased),
            false => decode_change::<A>(change).map(ModelInput::Event),
        };
        let events = self.events.iter().map(decode).collect::<Result<Vec<_>, EventError>>();
        let mut events = events.map_err(|error| Failure::Undecodable(error.to_string()))?;
        if let Some(since) = self.since {
            events.retain(|input| match input {
                ModelInput::Event(event) => event.time >= since,
                ModelInput::Erased(erased) => erased.time >= since,
            });
        }
        Ok(events)
    }
}

impl Failure {
    pub(super) fn into_text(self) -> String {
        match self {
            Failure::Conflict => StoreError::Conflict.to_string(),
            Failure::Unavailable(text)
            | Failure::Failed(text)
            | Failure::Misconfigured(text)
            | Failure::Undecodable(text)
            | Failure::Damaged(text) => text,
        }
    }
}

impl From<StoreError> for Failure {
    fn from(error: StoreError) -> Failure {
        match error {
            StoreError::Conflict => Failure::Conflict,
            StoreError::TooLarge { .. } => Failure::Failed(error.to_string()),
            _ => Failure::Unavailable(error.to_string()),
        }
    }
}

impl From<SharedTableError> for Failure {
    fn from(error: SharedTableError) -> Failure {
        use SharedTableError::{Encode, Full, TooLarge};
        match error {
            Encode(_) | TooLarge { .. } => Failure::Failed(error.to_string()),
            Full { .. } => Failure::Misconfigured(error.to_string()),
            _ => Failure::Unavailable(error.to_string()),
        }
    }
}
