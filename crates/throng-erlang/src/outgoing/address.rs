//! `ErlangAddress`: a process of an Erlang node, by its pid or its name (E19).

use std::{fmt, sync::Arc};

use serde::{Serialize, de::DeserializeOwned};
use throng_etf::{Atom, ErlangPid, Term, TermError, check, to_term, tuple};
use throng_runtime::{
    __private::current_process, CastError, Ctx, Down, Exit, Handler, MonitorRef, ProxyProcess, Target,
};

use super::{ErlangCall, call::Request};
use crate::{
    Erlang,
    connection::{
        Connection, Unsent, Watcher,
        frame::{self, Addressee, Control, Monitor},
    },
    shared::Shared,
};

/// The address of a process in the Erlang cluster, from [`Erlang::server`] or [`Erlang::process`].
///
/// Messages are converted by [`to_term`]. The messages of one process arrive in order.
#[derive(Clone)]
pub struct ErlangAddress {
    pub(super) shared: Arc<Shared>,
    pub(super) node: Arc<str>,
    pub(super) addressee: Addressee,
}

impl Erlang {
    /// Returns the address of the process that has a name on a node. A module's name begins with `Elixir.`.
    pub fn server(&self, node: &str, name: &str) -> ErlangAddress {
        ErlangAddress {
            shared: self.shared.clone(),
            node: node.into(),
            addressee: Addressee::Name(Atom::new(name)),
        }
    }

    /// Returns the address of a pid.
    pub fn process(&self, pid: &ErlangPid) -> ErlangAddress {
        ErlangAddress {
            shared: self.shared.clone(),
            node: pid.node().into(),
            addressee: Addressee::Pid(pid.clone()),
        }
    }
}

impl ErlangAddress {
    /// Calls it, as `GenServer.call` does. The timeout is 5 s.
    ///
    /// The server gets the pid of the calling process, and can then monitor it, link it and end it.
    ///
    /// # Errors
    ///
    /// As [`ErlangCall`].
    ///
    /// # Cancel safety
    ///
    /// Dropping the call stops waiting. The server may still handle the request.
    pub fn call<R: DeserializeOwned>(&self, request: impl Serialize) -> ErlangCall<R> {
        ErlangCall::new(self.clone(), self.convert(&request).map(Request::Call))
    }

    /// Sends a request without waiting, as `GenServer.cast` does. It is lost if the connection is lost.
    ///
    /// # Errors
    ///
    /// Returns the request if its node is not connected, if the queue to the node is full, or if it is too
    /// large or cannot be converted.
    pub fn cast<M: Serialize>(&self, request: M) -> Result<(), CastError<M>> {
        let prepared = self.prepare(&request, |request| tuple![Term::atom("$gen_cast"), request]);
        let sent = prepared.and_then(|(connection, frame)| Ok(connection.outbox.offer(&frame)?));
        sent.map_err(|failure| self.cast_error(failure, request))
    }

    /// Sends a plain message, as `send` does, and waits while the queue to the node is full.
    ///
    /// # Errors
    ///
    /// Returns the message if its node is not connected, or if it is too large or cannot be converted.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future withdraws the message, unless it is queued already.
    pub async fn send<M: Serialize>(&self, message: M) -> Result<(), CastError<M>> {
        let sent = match self.prepare(&message, |message| message) {
            Ok((connection, frame)) => connection.outbox.send(&frame).await.map_err(Failure::from),
            Err(failure) => Err(failure),
        };
        sent.map_err(|failure| self.cast_error(failure, message))
    }

    /// Monitors the process. A [`Down`] with the returned reference comes when it ends, or with
    /// [`Exit::NoConnection`] when its node is not connected. [`Ctx::demonitor`] ends the monitor.
    pub fn monitor<S: Handler<Down>>(&self, ctx: &Ctx<S>) -> MonitorRef {
        let proxy = ProxyProcess::new();
        let local = ctx.monitor(proxy.id());
        if self.check_name().is_err() {
            proxy.end(Exit::NoProcess);
        } else if let Some(connection) = self.connection() {
            let monitor = Monitor {
                watcher: self.shared.pid_of(ctx.id()),
                target: self.addressee.clone(),
                reference: self.shared.new_reference(),
            };
            connection.monitor(monitor, Watcher::Proxy(proxy));
        }
        local
    }

    pub(super) fn connection(&self) -> Option<Arc<Connection>> {
        self.shared.connections.to(&self.node)
    }

    pub(super) fn target(&self) -> Target {
        Target::Name(self.to_string().into())
    }

    fn check_name(&self) -> Result<(), TermError> {
        check(&self.addressee.clone().into())
    }

    fn convert(&self, message: &impl Serialize) -> Result<Term, TermError> {
        self.check_name().and_then(|()| to_term(message))
    }

    fn prepare(
        &self,
        message: &impl Serialize,
        wrap: fn(Term) -> Term,
    ) -> Result<(Arc<Connection>, Vec<u8>), Failure> {
        let message = wrap(self.convert(message)?);
        let from =
            current_process().map_or_else(|| self.shared.pid.clone(), |process| self.shared.pid_of(process));
        let frame =
            frame::encode(Control::Send { from: from.into(), to: self.addressee.clone() }, Some(&message));
        Ok((self.connection().ok_or(Unsent::Closed)?, frame))
    }

    fn cast_error<M>(&self, failure: Failure, message: M) -> CastError<M> {
        let target = self.target();
        match failure {
            Failure::Unsent(Unsent::Closed) => CastError::NoConnection { target, message },
            Failure::Unsent(Unsent::Full) => CastError::QueueFull { target, message },
            other => CastError::NotAccepted { target, reason: other.to_string().into(), message },
        }
    }
}

/// Why a message was not sent.
#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    #[error(transparent)]
    Unsent(#[from] Unsent),
    #[error("the message cannot be converted into a term: {0}")]
    Term(TermError),
}

impl From<TermError> for Failure {
    fn from(error: TermError) -> Self {
        Self::Term(error)
    }
}

impl fmt::Display for ErlangAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.addressee {
            Addressee::Pid(pid) => write!(f, "{pid}"),
            Addressee::Name(name) => write!(f, "{name} on {}", self.node),
        }
    }
}

impl fmt::Debug for ErlangAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ErlangAddress({self})")
    }
}
