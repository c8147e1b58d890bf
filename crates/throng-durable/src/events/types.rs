//! Describes the types of aggregates for the [schema](crate::Schema).

#[cfg(feature = "schema")]
use throng_schema::{ItemKind, Part, Role, TracedType, Versions};

use super::{aggregate::Aggregate, recorded::decode_body, server::AggregateServer};
use crate::{
    schema::ProcessTypes,
    server::{Stored, of_server},
};

pub(super) fn of_aggregate<A: Aggregate>() -> ProcessTypes {
    let mut types = of_server::<AggregateServer<A>, String>();
    types.event = Some(|schema, bytes| decode_body::<A>(schema, Stored(bytes)).map(drop));
    #[cfg(feature = "schema")]
    {
        let schemas = format!("{}.{}", A::EVENT_SCHEMA, A::SNAPSHOT_SCHEMA);
        types.traced.kind = ItemKind::Aggregate;
        types.traced.parts.push(Part::of::<A>(Role::Snapshot, &schemas));
        types.traced.versions = Some(Versions {
            role: Role::Event,
            traced: TracedType::of::<A::Event>(),
            current: A::EVENT_SCHEMA,
            max: A::EVENT_SCHEMA_MAX,
            convert: |schema| A::upcast(schema, Stored(&[])).is_ok(),
        });
    }
    types
}

/// The lock file has only the name of a projector, because the types of its process are Throng's own.
#[cfg(feature = "schema")]
pub(super) fn of_projector<S: crate::Persist>() -> ProcessTypes {
    let traced = crate::schema::TracedTypes { kind: ItemKind::Projector, parts: Vec::new(), versions: None };
    ProcessTypes { traced, ..of_server::<S, String>() }
}
