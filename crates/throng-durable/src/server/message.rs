//! The messages that a durable server accepts by key.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;
use throng_codec::stored;
use throng_runtime::{GenServer, Handler, Message};
#[cfg(feature = "schema")]
use throng_schema::{Part, Role};

use super::{
    dispatch::{self, Handle},
    fields::AnyField,
    persist::encode,
};
use crate::{
    process::{FromJson, Namespace, SendTicket},
    schema::Decode,
};

/// A message that can be stored and retried. `#[server(durable = "…")]` implements it for each method.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a message of a durable server",
    note = "make it a method of the `impl` block marked `#[server(durable = \"name\")]`"
)]
pub trait DurableMessage:
    Message<Reply: Serialize + DeserializeOwned> + Serialize + DeserializeOwned
{
    /// The name under which timers and posted messages of this type are stored. It has to stay while the
    /// store has them.
    const NAME: &'static str;

    /// Whether the handler changes nothing, so that the state need not be encoded after it.
    const IS_READ_ONLY: bool = false;

    /// Whether the handler's changes are saved also if its reply is an `Err`, as a count of failed logins
    /// has to be. `#[call(save_on_err)]` sets it. Without [`Defaults::V0_1_5`], all handlers behave so.
    ///
    /// [`Defaults::V0_1_5`]: throng_runtime::Defaults::V0_1_5
    const SAVES_ON_ERR: bool = false;
}

/// A server with a list of [durable messages](DurableMessage). `#[server(durable = "…")]` implements it.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a durable server",
    note = "write `#[server(durable = \"name\")]` above the `impl` block with its methods"
)]
pub trait DurableServer: GenServer {
    /// The name of the server type.
    const NAME: &'static str;

    /// Lists the messages that it accepts by key.
    fn accept(messages: &mut AcceptedMessages<Self>);

    /// The fields that its methods name, always in the same order.
    #[doc(hidden)]
    fn fields(&mut self) -> Vec<&mut dyn AnyField> {
        Vec::new()
    }
}

/// The handler of each message name. A server has few, and a map would be compiled again for each server.
pub(crate) type Handlers<S> = Vec<(&'static str, Handle<S>)>;

/// The messages that a server accepts by key, for [`DurableServer::accept`].
pub struct AcceptedMessages<S> {
    pub(crate) handlers: Handlers<S>,
    pub(crate) names: MessageNames,
    pub(crate) types: MessageTypes,
}

/// The messages, for the schema.
#[derive(Default)]
pub(crate) struct MessageTypes {
    pub(super) decoders: Vec<(&'static str, Decode)>,
    #[cfg(feature = "schema")]
    pub(crate) parts: Vec<Part>,
}

/// The part of [`AcceptedMessages`] that is the same for all types of servers.
#[derive(Default)]
pub(crate) struct MessageNames {
    pub(crate) tickets: BTreeMap<&'static str, SendTicket>,
    pub(crate) from_json: BTreeMap<&'static str, FromJson>,
    pub(crate) read_only: BTreeSet<&'static str>,
    /// A name that two messages have.
    pub(crate) repeated: Option<&'static str>,
}

impl MessageNames {
    fn add(&mut self, name: &'static str, send_ticket: SendTicket, from_json: FromJson, is_read_only: bool) {
        self.from_json.insert(name, from_json);
        if is_read_only {
            self.read_only.insert(name);
        }
        if self.tickets.insert(name, send_ticket).is_some() {
            self.repeated = Some(name);
        }
    }
}

impl<S: DurableServer> AcceptedMessages<S> {
    pub(crate) fn of_server() -> Self {
        let mut messages = AcceptedMessages {
            handlers: Vec::new(),
            names: MessageNames::default(),
            types: MessageTypes::default(),
        };
        S::accept(&mut messages);
        messages
    }

    /// Accepts a message.
    pub fn add<M: DurableMessage>(&mut self) -> &mut Self
    where
        S: Handler<M>,
    {
        self.add_as::<M, M, M::Reply>()
    }

    /// Accepts a message that needs another dispatch.
    pub(crate) fn add_with<M: DurableMessage>(&mut self, handle: Handle<S>) {
        self.add_unlocked::<M>(handle);
        self.lock::<M, M::Reply>(M::NAME);
    }

    /// Accepts a message of Throng's own, which is not in the lock file.
    pub(crate) fn add_unlocked<M: DurableMessage>(&mut self, handle: Handle<S>) {
        let decode: Decode = |bytes| stored::decode::<M>(bytes).map(drop).map_err(|error| error.to_string());
        self.types.decoders.push((M::NAME, decode));
        self.handlers.push((M::NAME, handle));
        self.names.add(M::NAME, dispatch::send_ticket::<S, M>, from_json::<M>, M::IS_READ_ONLY);
    }

    /// Accepts a message that wraps the application's arguments and reply. The lock file has only those.
    pub(crate) fn add_as<M: DurableMessage, Arguments, Reply>(&mut self) -> &mut Self
    where
        S: Handler<M>,
        Arguments: Serialize + DeserializeOwned,
        Reply: Serialize + DeserializeOwned,
    {
        self.add_unlocked::<M>(dispatch::handle::<S, M>);
        self.lock::<Arguments, Reply>(M::NAME);
        self
    }

    #[cfg_attr(
        not(feature = "schema"),
        allow(unused_variables, clippy::extra_unused_type_parameters, reason = "only tests trace")
    )]
    fn lock<Arguments, Reply>(&mut self, name: &'static str)
    where
        Arguments: Serialize + DeserializeOwned,
        Reply: Serialize + DeserializeOwned,
    {
        #[cfg(feature = "schema")]
        self.types
            .parts
            .extend([Part::of::<Arguments>(Role::Arguments, name), Part::of::<Reply>(Role::Reply, name)]);
    }
}

impl<S> fmt::Debug for AcceptedMessages<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.names.tickets.keys()).finish()
    }
}

impl Namespace {
    /// The handlers by the names of their messages, if the server is an `S`.
    pub(crate) fn handlers<S: 'static>(&self) -> Option<&Handlers<S>> {
        self.server.handlers.downcast_ref()
    }

    pub(crate) fn handler<S: 'static>(&self, message: &str) -> Option<Handle<S>> {
        let (_, handler) = self.handlers::<S>()?.iter().find(|(name, _)| *name == message)?;
        Some(*handler)
    }
}

fn from_json<M: DurableMessage>(arguments: &Value) -> Result<Vec<u8>, String> {
    match M::deserialize(arguments) {
        Ok(message) => encode("the message", &message, 0).map_err(|error| error.to_string()),
        Err(error) => Err(error.to_string()),
    }
}
