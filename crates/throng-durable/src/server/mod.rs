//! What a durable server declares: its state, messages, indexes and collections.
//!
//! The lower layers have no type parameters. They get these types as functions over bytes.

mod collection;
pub(crate) mod dispatch;
mod entries;
mod err_reply;
mod fields;
mod index;
mod message;
mod numeric;
mod overdue_timers;
mod persist;
pub(crate) mod types;

pub use self::{
    collection::{AnyCollection, Collection},
    err_reply::note_handled,
    fields::{AnyField, FieldsOf, OwnFields},
    index::{AnyIndex, Index, Storable},
    message::{AcceptedMessages, DurableMessage, DurableServer},
    numeric::Numeric,
    persist::{MigrateError, Persist, Stored},
};
pub(crate) use self::{
    entries::{Entries, Failures, decode_pair, encode_ordered},
    fields::restore_state,
    message::{Handlers, MessageNames},
    persist::{check_state_size, decode_state, encode, encode_checked, encode_state, migrated},
    types::{of_server, to_key},
};
