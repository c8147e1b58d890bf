//! Decodes stored events. Pure.

use std::{cmp::Ordering, sync::Arc, time::SystemTime};

use throng_codec::key;

use super::{aggregate::Aggregate, error::EventError};
use crate::{
    format::{self, EventKey, EventRecord},
    server::Stored,
    store::{Change, Revision, StoreError},
};

/// An event, with what the store knows of it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RecordedEvent<E> {
    /// The id of its aggregate.
    pub id: String,
    /// Its number among the events of its aggregate, from 1.
    pub version: u64,
    /// Its number among all events of the store, from 1, in the order of their commits.
    ///
    /// For a [sharded](super::Aggregates::sharded) kind it is unique within the kind, and grows with the
    /// version. It says nothing about the order of the events of different aggregates.
    pub position: u64,
    /// When its command was decided, by the clock of that node.
    pub time: SystemTime,
    /// The [causation id](super::Dispatch::causation_id) of its command.
    pub causation_id: Option<Arc<str>>,
    /// The [correlation id](super::Dispatch::correlation_id) of its command.
    pub correlation_id: Option<Arc<str>>,
    /// The event, in the current schema.
    pub event: E,
}

/// The marker of an [erased](super::Aggregates::erase) aggregate, which projectors get after its events.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ErasedAggregate {
    /// The id of the aggregate.
    pub id: String,
    /// The [position](RecordedEvent::position) of the marker.
    pub position: u64,
    /// When the erasure began, by the clock of that node.
    pub time: SystemTime,
}

pub(super) fn decode_marker(change: &Change) -> Result<ErasedAggregate, EventError> {
    let id = key::decode(EventKey::decode(&change.key)?.id).map_err(StoreError::damaged)?;
    let record: EventRecord = format::decode(change.value.as_deref().unwrap_or_default())?;
    Ok(ErasedAggregate { id, position: change.revision.0, time: record.time.to_system_time() })
}

pub(super) fn decode<A: Aggregate>(
    key: EventKey<'_>,
    value: &[u8],
    Revision(position): Revision,
) -> Result<RecordedEvent<A::Event>, EventError> {
    let undecodable = |cause: String| EventError::Undecodable {
        stream: stream_name::<A>(key.id),
        version: key.version,
        position,
        cause: cause.into(),
    };
    let record: EventRecord = format::decode(value).map_err(|error| undecodable(error.to_string()))?;
    Ok(RecordedEvent {
        id: key::decode(key.id).map_err(StoreError::damaged)?,
        version: key.version,
        position,
        time: record.time.to_system_time(),
        event: decode_body::<A>(record.schema, Stored(&record.body)).map_err(undecodable)?,
        causation_id: record.causation,
        correlation_id: record.correlation,
    })
}

/// Decodes a change of the feed.
pub(super) fn decode_change<A: Aggregate>(change: &Change) -> Result<RecordedEvent<A::Event>, EventError> {
    decode::<A>(EventKey::decode(&change.key)?, change.value.as_deref().unwrap_or_default(), change.revision)
}

/// The subject of a sentence about an event.
pub(super) fn event_name(change: &Change) -> String {
    let position = change.revision.0;
    EventKey::decode(&change.key).map_or_else(
        |_| format!("the event at position {position}"),
        |EventKey { kind, id, version }| {
            let what = match version {
                EventKey::MARKER_VERSION => "the erasure".to_owned(),
                _ => format!("event {version}"),
            };
            format!("{what} of {kind}[{}], at position {position},", key::text(id))
        },
    )
}

/// The name of an aggregate in errors: `account[alice]`.
pub(super) fn stream_name<A: Aggregate>(id: &str) -> Arc<str> {
    format!("{}[{}]", A::KIND, key::text(id)).into()
}

pub(super) fn decode_body<A: Aggregate>(schema: u32, body: Stored<'_>) -> Result<A::Event, String> {
    let known = A::EVENT_SCHEMA_MAX;
    match schema.cmp(&A::EVENT_SCHEMA) {
        Ordering::Greater if schema > known => Err(format!(
            "the event has schema {schema}, but this program supports only schemas up to {known}; run a \
             newer version of the program"
        )),
        Ordering::Less | Ordering::Greater => A::upcast(schema, body)
            .map_err(|cause| format!("{cause}; convert events of schema {schema} in `upcast`")),
        Ordering::Equal => body.decode().map_err(|cause| {
            format!("{cause}; if the event type has changed, raise `EVENT_SCHEMA` and convert it in `upcast`")
        }),
    }
}
