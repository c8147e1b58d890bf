//! Records: durable processes that exist only after they were created. Begin with [`Records`].
//!
//! A record is the state of a [`Durable`](crate::Durable) whose server is a [`RecordServer`]. Its unique
//! fields and its references are [indexes](crate::queries::Index).
//!
//! The guide is `docs/data/model.md`.

mod checks;
mod create;
mod existence;
mod field_error;
mod handle;
mod id;
mod id_source;
#[cfg(feature = "json-schema")]
mod json_schema;
mod messages;
mod nested_ids;
mod record;
mod references;
mod server;
mod tenants;
mod turn;
mod with_id;

pub use self::{
    create::Create,
    field_error::FieldError,
    handle::Records,
    id::{Id, InvalidId},
    record::Record,
    references::{Item, Referable},
    server::RecordServer,
    with_id::WithId,
};

/// For the code that the macros generate. Not public API: it may change in any release.
#[doc(hidden)]
pub mod __private {
    pub use crate::format::references::{
        ItemRelations, Reference, ReferenceField, Relations, Row, Target, Tenant,
    };
    pub use crate::records::{
        messages::{Delete, Get, Insert},
        nested_ids::warn_of_nested_ids,
        record::{Methods, NoMethods, creation_time, join_name},
        references::{
            Clear, FieldOf, HasNoIds, Ids, NoTable, add_references, check_item, clear, clear_in_item,
            find_in_item, reference_field,
        },
    };
}
