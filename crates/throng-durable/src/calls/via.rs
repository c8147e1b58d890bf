//! The address of a durable process: its key.

use std::{fmt, marker::PhantomData, sync::Arc};

use throng_runtime::{CallError, CastError, GenServer, Handler, Message, PendingReply, Target};

use super::call::{DurableCall, send_call};
use crate::{
    distribution::Outgoing,
    process::{DurableError, Namespace, Payload, Refusal, Request, enqueue},
    server::{DurableMessage, encode},
};

/// The address of a durable process, from [`Durable::via`](crate::Durable::via). A message to it starts the
/// process.
pub struct DurableVia<S> {
    pub(crate) namespace: Arc<Namespace>,
    /// The key as JSON, or why the value is no key.
    pub(crate) key: Result<Arc<str>, Arc<str>>,
    server: PhantomData<fn() -> S>,
}

/// What messages for a durable process can be sent to. The client traits of `#[server(durable = "…")]` extend
/// it.
pub trait DurableAddress<S: GenServer>: Send + Sync {
    /// The address itself.
    fn durable_via(&self) -> &DurableVia<S>;

    /// Sends a message, and waits for its reply, which leaves when the handler's changes are saved. Timeout:
    /// 5 s.
    ///
    /// If the process ends before the reply for another reason than this handler, the call is retried within
    /// its timeout. It takes effect once.
    ///
    /// # Errors
    ///
    /// See [`DurableCall`].
    ///
    /// # Cancel safety
    ///
    /// Dropping the call stops waiting: the message is still handled within its timeout, and its reply
    /// dropped.
    fn call<M: DurableMessage>(&self, message: M) -> DurableCall<S, M>
    where
        S: Handler<M>,
        Self: Sized,
    {
        DurableCall::new(self.durable_via().clone(), message)
    }

    /// Sends a message without waiting. Its changes are saved, but nothing tells the sender if they are lost.
    ///
    /// # Errors
    ///
    /// Returns the message if the [`Durable`](crate::Durable) does not run, if too many messages wait, or if
    /// the key or the message cannot be encoded.
    fn cast<M: DurableMessage + Message<Reply = ()>>(&self, message: M) -> Result<(), CastError<M>>
    where
        S: Handler<M>,
        Self: Sized,
    {
        let via = self.durable_via();
        let (key, payload) = match via.prepare(&message) {
            Ok(prepared) => prepared,
            Err(reason) => return Err(CastError::NotAccepted { target: via.target(), reason, message }),
        };
        via.send_cast(key, payload).map_err(|refusal| match refusal {
            Refusal::NotRunning | Refusal::Departing => {
                CastError::NoProcess { target: via.absent_target(), message }
            }
            Refusal::Overloaded | Refusal::CallingSelf => CastError::Full { target: via.target(), message },
        })
    }

    /// Waits until the messages that were sent to the key before are handled, and their commits have ended;
    /// 5 s at most. For tests.
    ///
    /// # Errors
    ///
    /// As [`call`](DurableAddress::call).
    ///
    /// # Cancel safety
    ///
    /// Dropping the future only stops waiting.
    fn sync(&self) -> PendingReply<()> {
        let via = self.durable_via();
        let payload = via.namespace.server.sync_payload();
        let prepared = via.key.as_ref().map(|key| (key, payload, None)).map_err(Arc::clone);
        send_call(via, prepared, throng_runtime::DEFAULT_CALL_TIMEOUT)
    }
}

/// The name of [`DurableAddress::sync`] in debuggers.
pub(crate) struct SyncMessage;

impl<S> DurableVia<S> {
    pub(crate) fn new(namespace: Arc<Namespace>, key: Result<String, String>) -> Self {
        DurableVia { namespace, key: key.map(Arc::from).map_err(Arc::from), server: PhantomData }
    }

    /// Encodes a message. The error says why it is not accepted.
    pub(crate) fn prepare<M: DurableMessage>(&self, message: &M) -> Result<(&Arc<str>, Payload), Arc<str>> {
        self.prepare_erased(M::NAME, M::IS_READ_ONLY, &|| encode("the message", message, 0))
    }

    /// The part of `prepare` that is compiled once for all messages.
    fn prepare_erased(
        &self,
        name: &'static str,
        is_read_only: bool,
        encode: &dyn Fn() -> Result<Vec<u8>, DurableError>,
    ) -> Result<(&Arc<str>, Payload), Arc<str>> {
        let key = self.key.as_ref().map_err(Arc::clone)?;
        let Some(&send_ticket) = self.namespace.server.tickets.get(name) else {
            let lists = "`DurableServer::accept` or `Aggregate::commands`";
            return Err(format!("the message {name} is not listed in {lists}").into());
        };
        let body = encode().map_err(|error| error.to_string())?;
        let limit = self.namespace.options().queue_bytes_max;
        if body.len() > limit {
            return Err(format!(
                "the message ({} bytes) exceeds the `queue_bytes_max` limit of {limit} bytes",
                body.len()
            )
            .into());
        }
        Ok((key, Payload { name, body: body.into(), is_read_only, send_ticket }))
    }

    fn send_cast(&self, key: &Arc<str>, payload: Payload) -> Result<(), Refusal> {
        let Some(host) = self.namespace.host() else {
            return enqueue(&self.namespace, key, Request::Cast(payload, None))
                .map_err(|(refusal, _)| refusal);
        };
        let now = self.namespace.instant();
        host.submit(key, Outgoing::cast(payload, self.target(), now)).map_err(|(refusal, _)| refusal)
    }

    pub(super) fn call_error(&self, refusal: Refusal) -> CallError {
        match refusal {
            Refusal::NotRunning | Refusal::Departing => CallError::NoProcess { target: self.absent_target() },
            Refusal::Overloaded => CallError::Overloaded { target: self.target() },
            Refusal::CallingSelf => CallError::CallingSelf { target: self.target() },
        }
    }

    pub(crate) fn target(&self) -> Target {
        Target::Name(self.label().into())
    }

    fn label(&self) -> String {
        self.namespace.label(self.key.as_deref().unwrap_or("?"))
    }

    fn absent_target(&self) -> Target {
        let name = &self.namespace.name;
        Target::Name(
            format!(
                "{self} (the Durable {name:?} has not started yet, has stopped, or is not in a supervision \
                 tree)"
            )
            .into(),
        )
    }
}

impl<S: GenServer> DurableAddress<S> for DurableVia<S> {
    fn durable_via(&self) -> &DurableVia<S> {
        self
    }
}

impl<S> Clone for DurableVia<S> {
    fn clone(&self) -> Self {
        DurableVia { namespace: self.namespace.clone(), key: self.key.clone(), server: PhantomData }
    }
}

/// Writes the name and the key: `carts[alice]`.
impl<S> fmt::Display for DurableVia<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.label())
    }
}

impl<S> fmt::Debug for DurableVia<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "DurableVia({self})")
    }
}
