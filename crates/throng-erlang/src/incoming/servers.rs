//! Servers of this node as GenServers for Erlang (E17).

use std::{fmt, slice, sync::Arc};

use serde::{Serialize, de::DeserializeOwned};
use throng_etf::{ErlangPid, Term, from_fields, to_term};
use throng_runtime::{__private::catch, Address, GenServer, Handler, Message, Name, Pid};

use super::{Caller, Inbox, Incoming, Owner};
use crate::Erlang;

/// The methods that take the calls, the casts and the other messages for which there is no method.
const HANDLE_CALL: &str = "handle_call";
const HANDLE_CAST: &str = "handle_cast";
const HANDLE_INFO: &str = "handle_info";

/// A server that Erlang nodes can call. `#[server(remote = "…")]` implements it.
#[diagnostic::on_unimplemented(
    message = "Erlang nodes cannot call `{Self}`",
    note = "write `#[server(remote = \"…\")]` above the `impl` with its methods, or `impl ErlangServer for {Self}`"
)]
pub trait ErlangServer: GenServer {
    /// Lists the messages that it accepts from Erlang nodes.
    fn methods(methods: &mut Methods<Self>);
}

/// The messages that a server accepts from Erlang nodes, by their atoms.
pub struct Methods<S>(Vec<(&'static str, Deliver<S>)>);

/// Sends a message to a server, and takes the caller if that has succeeded.
type Deliver<S> = fn(Pid<S>, &[Term], &mut Option<Caller>) -> Result<(), String>;

impl<S: GenServer> Methods<S> {
    /// Accepts `{:name, field, …}` as the message `M`, or `:name` if it has no fields.
    pub fn add<M>(&mut self, name: &'static str) -> &mut Self
    where
        S: Handler<M>,
        M: Message<Reply: Serialize> + DeserializeOwned,
    {
        self.0.push((name, deliver::<S, M>));
        self
    }

    fn find(&self, name: &str) -> Option<(&'static str, Deliver<S>)> {
        self.0.iter().copied().find(|(known, _)| *known == name)
    }
}

fn deliver<S: Handler<M>, M: Message<Reply: Serialize> + DeserializeOwned>(
    server: Pid<S>,
    fields: &[Term],
    caller: &mut Option<Caller>,
) -> Result<(), String> {
    let call = server.call(from_fields::<M>(fields).map_err(|error| error.to_string())?);
    let Some(caller) = caller.take() else { return call.send_only().map_err(|error| error.to_string()) };
    // Erlang does not say how long its caller waits.
    call.no_timeout().forward(|outcome| caller.finish(outcome.map(|reply| to_term(&reply))));
    Ok(())
}

impl Erlang {
    /// Publishes the server that has a name on this node under an Erlang name, in place of an earlier server.
    ///
    /// `GenServer.call({Shop.Stock, node}, {:take, 2})` then calls its method `take`, and `GenServer.cast`
    /// works alike. A method without arguments is an atom. Methods named `handle_call`, `handle_cast` and
    /// `handle_info`, with one argument, take all other calls, casts and messages.
    ///
    /// ```
    /// use throng::{erlang::Erlang, prelude::*};
    ///
    /// struct Stock(u64);
    /// const STOCK: Name<Stock> = Name::new("stock");
    /// # impl GenServer for Stock { type Args = u64; async fn init(count: u64, _: &mut Ctx<Self>) -> Init<Self> { Ok(Stock(count)) } }
    ///
    /// #[server(remote = "stock")]
    /// impl Stock {
    ///     #[call]
    ///     fn take(&mut self, count: u64) -> Option<u64> {
    ///         self.0 = self.0.checked_sub(count)?;
    ///         Some(self.0)
    ///     }
    /// }
    ///
    /// fn publish(erlang: &Erlang) {
    ///     erlang.serve("Elixir.Shop.Stock", STOCK);
    /// }
    /// ```
    pub fn serve<S: ErlangServer>(&self, erlang_name: &str, server: Name<S>) {
        self.shared.directory.add_name(erlang_name, Served::inbox(self.shared.node.via(server)));
    }

    /// Publishes one process, and returns its pid for messages to Erlang nodes.
    ///
    /// Until it ends, peers can use it like a [served](Erlang::serve) name. They can also link it and end it.
    pub fn pid<S: ErlangServer>(&self, process: Pid<S>) -> ErlangPid {
        self.shared.publish(process.id(), Some(Served::inbox(process)))
    }
}

struct Served<S> {
    address: Box<dyn Address<S>>,
    methods: Methods<S>,
}

impl<S: ErlangServer> Served<S> {
    fn inbox(address: impl Address<S> + 'static) -> Arc<dyn Inbox> {
        let mut methods = Methods(Vec::new());
        S::methods(&mut methods);
        Arc::new(Served { address: Box::new(address), methods })
    }

    fn invoke(&self, request: &Term, fallback: &str, caller: &mut Option<Caller>) -> Result<(), String> {
        let Some(server) = self.address.resolve() else {
            let error = throng_runtime::CallError::NoProcess { target: self.address.target() };
            return caller.take().ok_or_else(|| error.to_string()).map(|caller| caller.finish(Err(error)));
        };
        let tagged = request.as_tagged().filter(|_| fallback != HANDLE_INFO);
        let method = tagged.and_then(|(name, fields)| Some((self.methods.find(name)?, fields)));
        let method = method.or_else(|| Some((self.methods.find(fallback)?, slice::from_ref(request))));
        let ((name, deliver), fields) = method.ok_or_else(|| {
            let name = tagged.map_or(fallback, |(name, _)| name);
            format!("{} has no method `{name}`; it has {:?}", self.address.target(), self.methods)
        })?;
        let delivered =
            catch(|| deliver(server, fields, caller)).unwrap_or_else(|panic| Err(panic.to_string()));
        delivered.map_err(|cause| {
            format!("the method `{name}` of {} cannot accept the message: {cause}", self.address.target())
        })
    }
}

impl<S: ErlangServer> Inbox for Served<S> {
    fn owner(&self) -> Owner {
        Owner::Process(self.address.resolve().map(Pid::id))
    }

    fn deliver(&self, incoming: Incoming<'_>, message: Term) {
        let (request, fallback, mut caller) = match message.as_tagged() {
            Some(("$gen_call", [from, request])) => (request, HANDLE_CALL, Caller::new(incoming, from)),
            Some(("$gen_cast", [request])) => (request, HANDLE_CAST, None),
            Some(("system", [from, _])) if let Some(caller) = Caller::new(incoming, from) => {
                return caller.refuse("a Throng server does not support `:sys` or `GenServer.stop`");
            }
            _ => (&message, HANDLE_INFO, None),
        };
        if let Err(cause) = self.invoke(request, fallback, &mut caller) {
            incoming.report_dropped(&cause);
            if let Some(caller) = caller {
                caller.refuse(&cause);
            }
        }
    }
}

impl<S> fmt::Debug for Methods<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Vec::from_iter(self.0.iter().map(|(name, _)| *name)).join(", "))
    }
}
