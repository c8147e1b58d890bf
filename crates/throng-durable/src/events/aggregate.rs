//! The traits that an application implements for an aggregate.

use std::fmt;

use serde::{Serialize, de::DeserializeOwned};

use super::server::{AggregateServer, Envelope};
use crate::server::{AcceptedMessages, MigrateError, Stored};

/// An entity whose state follows from its events. The example is at [`Aggregates`](super::Aggregates).
///
/// Its default is the state before the first event. It is serialized only for snapshots.
pub trait Aggregate: Default + Serialize + DeserializeOwned + Send + 'static {
    /// The name under which its events are stored. It has 1 to 128 bytes, has to stay, and belongs to no
    /// `Durable`.
    const KIND: &'static str;

    /// The version of the events' schema. Raise it when stored events no longer fit the type, one deploy
    /// after [`EVENT_SCHEMA_MAX`](Aggregate::EVENT_SCHEMA_MAX), and convert them in
    /// [`upcast`](Aggregate::upcast).
    const EVENT_SCHEMA: u32 = 1;

    /// The highest schema that [`upcast`](Aggregate::upcast) can convert. A program with a higher maximum
    /// than its schema reads the events of the next program, during its deploy and after its rollback.
    const EVENT_SCHEMA_MAX: u32 = Self::EVENT_SCHEMA;

    /// The version of the state's schema. Raise it when the fields or [`apply`](Aggregate::apply) change:
    /// snapshots of other versions are ignored, and the state is computed from the events.
    const SNAPSHOT_SCHEMA: u32 = 1;

    /// Its events, usually an enum. They are stored with the names of their variants and fields.
    type Event: Serialize + DeserializeOwned + Send + Sync + 'static;

    /// Changes the state by one event. It has to be pure, because it runs again for stored events.
    fn apply(&mut self, event: &Self::Event);

    /// Lists the commands that it accepts, so that they can arrive from other nodes.
    fn commands(commands: &mut Commands<'_, Self>);

    /// Converts an event of another [schema](Aggregate::EVENT_SCHEMA) when it is read. The stored event
    /// stays as it is.
    ///
    /// By default it decodes the event as the current type.
    ///
    /// # Errors
    ///
    /// The reader of the event stops with an [`EventError`](super::EventError).
    fn upcast(from: u32, stored: Stored<'_>) -> Result<Self::Event, MigrateError> {
        let _ = from;
        stored.decode()
    }
}

/// Decides a command of the type `C`.
#[diagnostic::on_unimplemented(
    message = "the aggregate `{Self}` does not handle the command `{C}`",
    note = "write `impl Decide<{C}> for {Self}`, and list the command in `Aggregate::commands`"
)]
pub trait Decide<C>: Aggregate {
    /// The name under which the command travels between nodes.
    const NAME: &'static str;

    /// Why a command is rejected.
    type Rejection: Serialize + DeserializeOwned + Send + 'static;

    /// Returns the events that follow from the command. It has to be pure, because it runs again after a
    /// conflict.
    ///
    /// # Errors
    ///
    /// The command is rejected, and no event is stored.
    fn decide(&self, command: C) -> Result<Vec<Self::Event>, Self::Rejection>;
}

/// A command of an aggregate: every type with these traits.
pub trait Command: Serialize + DeserializeOwned + Send + 'static {}

impl<C: Serialize + DeserializeOwned + Send + 'static> Command for C {}

/// The commands that an aggregate accepts, for [`Aggregate::commands`].
pub struct Commands<'a, A: Aggregate>(pub(super) &'a mut AcceptedMessages<AggregateServer<A>>);

impl<A: Aggregate> Commands<'_, A> {
    /// Accepts a command.
    pub fn add<C: Command>(&mut self) -> &mut Self
    where
        A: Decide<C>,
    {
        self.0.add_as::<Envelope<A, C>, C, A::Rejection>();
        self
    }
}

impl<A: Aggregate> fmt::Debug for Commands<'_, A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
