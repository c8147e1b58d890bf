//! `Record`: what `#[derive(Record)]` declares.

use std::time::SystemTime;

use serde::{Serialize, de::DeserializeOwned};
use throng_runtime::Handler;

use super::{references::Item, server::RecordServer, turn};
use crate::{
    format::references::Relations,
    host::Durable,
    server::{AcceptedMessages, AnyCollection, AnyIndex, DurableMessage, MigrateError, Stored},
};

/// A type whose values are created, changed and deleted by key. `#[derive(Record)]` implements it.
///
/// The example is at [`Records`](super::Records). Only the derive may implement this trait.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a record",
    note = "add `#[derive(Clone, Serialize, Deserialize, Record)]` and `#[record(\"name\")]` to `{Self}`"
)]
pub trait Record: Item + Clone + Serialize + DeserializeOwned + Send + 'static {
    /// The name of these records in the store, and of their table.
    const NAME: &'static str;

    /// Its key: an [`Id`](super::Id), unless the option `key` names another type.
    type Key: Clone + Serialize + DeserializeOwned + Send + Sync + 'static;

    /// What its methods get from `ctx.env()`.
    type Env;

    #[doc(hidden)]
    const VERSION: u32 = 1;
    #[doc(hidden)]
    const VERSION_MAX: u32 = Self::VERSION;
    #[doc(hidden)]
    const REMOVED: &'static [&'static str] = &[];
    #[doc(hidden)]
    const INDEXES: &'static [&'static dyn AnyIndex<RecordServer<Self>>];
    #[doc(hidden)]
    const COLLECTIONS: &'static [&'static dyn AnyCollection<RecordServer<Self>>];
    #[doc(hidden)]
    const RELATIONS: Relations;

    #[doc(hidden)]
    fn accept(methods: &mut Methods<'_, Self>);

    #[doc(hidden)]
    fn set_creation_time(&mut self, _now: SystemTime) {}

    #[doc(hidden)]
    fn migrate(_from: u32, stored: Stored<'_>) -> Result<Option<Self>, MigrateError> {
        stored.decode().map(Some)
    }

    #[doc(hidden)]
    fn configure(durable: Durable<RecordServer<Self>>) -> Durable<RecordServer<Self>> {
        durable
    }
}

/// Collects the messages of a record.
#[derive(Debug)]
pub struct Methods<'a, T>(pub(super) &'a mut AcceptedMessages<RecordServer<T>>);

impl<T: Record> Methods<'_, T> {
    /// Accepts a message. One that `CREATES` needs a missing record, and all others an existing one.
    pub fn add<M: DurableMessage, const CREATES: bool>(&mut self)
    where
        RecordServer<T>: Handler<M>,
    {
        self.0.add_with::<M>(turn::handle::<T, M, CREATES>);
    }
}

/// The methods of a record without `#[methods]`. That attribute adds an inherent function of this name, which
/// the compiler prefers.
pub trait NoMethods: Record {
    /// Adds nothing.
    fn __accept_methods(_: &mut Methods<'_, Self>) {}
}

impl<T: Record> NoMethods for T {}

/// The value of a field with `#[record(created_at)]`.
///
/// # Panics
///
/// If the type cannot have this time.
pub fn creation_time<Time: TryFrom<SystemTime>>(now: SystemTime) -> Time {
    Time::try_from(now).unwrap_or_else(|_| panic!("the field `created_at` cannot have the time {now:?}"))
}

/// Joins the name of a record and that of a method, at compile time.
pub const fn join_name<const BYTES: usize>(record: &str, method: &str) -> [u8; BYTES] {
    let mut name = [0; BYTES];
    let (first, second) = name.split_at_mut(record.len());
    first.copy_from_slice(record.as_bytes());
    second.copy_from_slice(method.as_bytes());
    name
}
