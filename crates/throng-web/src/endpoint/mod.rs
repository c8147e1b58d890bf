//! An endpoint: sockets mounted at paths, with common limits and rules.
//!
//! An [`Endpoint`] is a value. [`Endpoint::router`] mounts in an axum router of your own;
//! [`Endpoint::listen`] is a child for a supervisor, with its own accept loop and a graceful shutdown.
//!
//! ```text
//!   listener ─► routes ─► upgrade, or longpoll ─► admission (the checks, then the application's connect) ─► connection
//! ```

mod admission;
mod build;
mod client_session;
mod connect;
mod descriptors;
mod drain;
mod error;
mod gate;
mod handover;
pub(crate) mod handshake;
mod health;
mod limits;
mod listener;
mod mount;
mod mounted_socket;
mod normalize_path;
mod not_found;
mod origins;
mod paths;
mod peer_limit;
mod proxies;
mod registry;
mod request_log;
mod request_timeout;
mod revocations;
mod route_guard;
mod router;
mod session_cookie;
mod subprotocol;
mod upgrade;

use std::{
    fmt,
    net::{SocketAddr, TcpListener},
    sync::Arc,
};

use parking_lot::Mutex;
use throng_pubsub::{BroadcastError, IntoPayload, PubSub};
use throng_runtime::{ChildSpec, GenServer, Node, overload::LoadShedder};

pub use self::build::own_paths;
pub(crate) use self::{
    admission::{ConnectError, ConnectRequest},
    mounted_socket::MountedSocket,
    proxies::TrustedProxies,
    registry::{ChannelCount, Connections, Registration},
    request_log::QuietFlag,
    request_timeout::TimedStream,
    router::{Session, SocketType},
};
pub use self::{
    build::EndpointBuilder,
    connect::{ConnectInfo, Refusal},
    error::EndpointError,
    gate::TokenGate,
    limits::{Drain, Limits},
    listener::{ListenError, Listener},
    mount::Mount,
    revocations::Revocations,
    router::SocketRouter,
    session_cookie::Cookies,
};
use self::{not_found::NotFoundLog, request_log::RequestLog};
use crate::{OutboundCounts, fastlane, protocol::Payload, telemetry::Observers};

/// Sockets mounted at paths, with the clients that are connected. Clones share the same state.
#[derive(Clone)]
pub struct Endpoint {
    shared: Arc<Shared>,
    guard: Arc<route_guard::RouteGuard>,
    router: axum::Router,
    not_found: Arc<NotFoundLog>,
    /// The socket of [`Endpoint::listen_on`], in the clone that is the argument of that listener. It is kept
    /// here because the arguments of `Listener` are released API.
    inherited: Option<Arc<TcpListener>>,
}

/// State that the connections of an endpoint share.
pub(crate) struct Shared {
    pub(crate) node: Node,
    pub(crate) pubsub: PubSub,
    pub(crate) limits: Limits,
    pub(crate) drain: Drain,
    /// Rejects messages while the node is overloaded, if set.
    pub(crate) shedder: Option<LoadShedder>,
    pub(crate) observers: Observers,
    pub(crate) scheme: &'static str,
    pub(crate) proxies: TrustedProxies,
    pub(crate) connections: Arc<Connections>,
    pub(crate) channels: Arc<ChannelCount>,
    pub(crate) addr: Mutex<Option<SocketAddr>>,
    request_log: RequestLog,
    /// Tells the endpoints of a program apart.
    number: u64,
}

impl Endpoint {
    /// Configures an endpoint whose processes run on `node`, and whose channels join the topics of `pubsub`.
    ///
    /// Other users of the same `PubSub` broadcast to clients and receive their broadcasts. A
    /// [`Presence`](throng_pubsub::Presence) for these topics must use the same one.
    pub fn builder(node: &Node, pubsub: &PubSub) -> EndpointBuilder {
        EndpointBuilder::new(node, pubsub)
    }

    /// The endpoint's routes: the sockets, `/health/live`, `/health/ready`, and those of the application.
    ///
    /// Serve it with `into_make_service_with_connect_info::<SocketAddr>()` if the endpoint needs to know the
    /// addresses of clients.
    ///
    /// Sockets are also found at paths with extra slashes, even if this router is nested or merged. A request
    /// for a socket that does not exist is logged, unless your router has a fallback that answers it.
    pub fn router(&self) -> axum::Router {
        self.router.clone()
    }

    /// Adds routes to a built endpoint, such as those of a [`ServerApi`](crate::ServerApi), which needs the
    /// endpoint.
    ///
    /// # Panics
    ///
    /// When the endpoint has one of these routes already.
    #[must_use]
    pub fn with_routes(self, routes: axum::Router) -> Endpoint {
        let routes = self.shared.request_log.wrap(self.guard.wrap(routes));
        // Of two routers without a fallback, axum keeps that of the second one: it has to be this endpoint's.
        Endpoint { router: routes.merge(self.router), ..self }
    }

    /// A child that listens on an address and serves the routes; it stops after a graceful shutdown.
    ///
    /// When it starts, it raises the process's soft limit of open files to the hard one, and warns if that is
    /// less than what [`Limits`] allow.
    ///
    /// Listeners on different addresses need no ids. The first one in a supervisor has its type as its id,
    /// and the others have ids such as `listener 127.0.0.1:9100`.
    pub fn listen(&self, addr: impl Into<SocketAddr>) -> ChildSpec<Listener> {
        self.clone().listener(addr.into())
    }

    /// As [`listen`](Endpoint::listen), on a socket that outlives the program: socket activation.
    ///
    /// The socket is made non-blocking, and stays open while the listener is restarted. A shutdown stops
    /// accepting first and skips [`Drain::notice`], so that new connections wait in the kernel's queue for
    /// the next program. Connections that were accepted have [`Drain::first_request_grace`] to send their
    /// first request, which is answered with `Connection: close`. WebSockets are then closed with 1012,
    /// without pauses between the batches.
    ///
    /// ```
    /// # use throng_runtime::{Node, Supervisor};
    /// # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let node = Node::new("shop");
    /// # let endpoint = throng_web::Endpoint::builder(&node, &throng_pubsub::PubSub::new()).build()?;
    /// // Under systemd, the crate `listenfd` takes the socket from `LISTEN_FDS`.
    /// let socket = std::net::TcpListener::bind("127.0.0.1:0")?;
    /// node.start(Supervisor::one_for_one("shop").child(endpoint.listen_on(socket))).await?;
    /// # Ok(()) }
    /// ```
    pub fn listen_on(&self, socket: TcpListener) -> ChildSpec<Listener> {
        // Only for the id: the listener asks again, and reports an error.
        let addr = socket.local_addr().unwrap_or(SocketAddr::from(([0, 0, 0, 0], 0)));
        Endpoint { inherited: Some(Arc::new(socket)), ..self.clone() }.listener(addr)
    }

    fn listener(self, addr: SocketAddr) -> ChildSpec<Listener> {
        let drain = &self.shared.drain;
        // The shutdown timeout covers all batches: a supervisor must not kill the listener while clients are
        // being closed.
        let batches = self.shared.limits.sockets_max.div_ceil(drain.batch_size.max(1));
        let pauses = drain.batch_interval.saturating_mul(u32::try_from(batches).unwrap_or(u32::MAX));
        let grace =
            pauses.saturating_add(drain.patience.saturating_mul(3)).saturating_add(drain.request_grace);
        let before_batches = if self.inherited.is_some() { drain.request_grace } else { drain.notice };
        let grace = grace.saturating_add(before_batches);
        let id = |(endpoint, addr): &(Endpoint, SocketAddr)| match addr.port() {
            0 => format!("listener {addr} of endpoint {}", endpoint.shared.number),
            _ => format!("listener {addr}"),
        };
        Listener::child((self, addr)).fallback_id(id).shutdown(grace)
    }

    /// The address it listens on, with the actual port if 0 was requested; `None` while it does not listen.
    pub fn local_addr(&self) -> Option<SocketAddr> {
        *self.shared.addr.lock()
    }

    /// The [`PubSub`] whose topics its channels join.
    pub fn pubsub(&self) -> &PubSub {
        &self.shared.pubsub
    }

    /// Sends an event to all subscribers of a topic, on all nodes.
    ///
    /// # Errors
    ///
    /// When the payload is neither a JSON object nor bytes, or other nodes cannot be reached. Then no
    /// subscriber gets it.
    pub fn broadcast(
        &self,
        topic: &str,
        event: &str,
        payload: impl IntoPayload,
    ) -> Result<(), BroadcastError> {
        self.shared.pubsub.broadcast(topic, event, payload)
    }

    /// Closes all connections with a socket id, and their channels, on all nodes.
    ///
    /// # Errors
    ///
    /// When other nodes cannot be reached. Then no connection is closed.
    pub fn disconnect(&self, id: &str) -> Result<(), BroadcastError> {
        self.shared.pubsub.broadcast(id, fastlane::DISCONNECT, Payload::empty())
    }

    /// Whether a shutdown has begun, so that new clients are refused. `/health/ready` then answers 503.
    pub fn is_draining(&self) -> bool {
        self.shared.connections.is_closed()
    }

    /// Number of open connections.
    pub fn connection_count(&self) -> usize {
        self.shared.connections.count()
    }

    /// Number of running channels, over all connections.
    pub fn channel_count(&self) -> usize {
        self.shared.channels.get()
    }

    /// Bytes that wait to be written, over all connections.
    ///
    /// Each connection counts for at most [its limit](Limits::outbound_bytes_max), and a broadcast counts for
    /// each client that it waits for. The call visits every connection, so use it for a dashboard and not in
    /// a hot path.
    pub fn queued_bytes(&self) -> usize {
        self.shared.connections.queued_bytes()
    }

    /// How many events were dropped, replaced or led to a close because a client was slow, since the endpoint
    /// was built.
    ///
    /// The call visits every connection, as [`Endpoint::queued_bytes`] does.
    pub fn outbound_counts(&self) -> OutboundCounts {
        self.shared.connections.outbound_counts()
    }

    /// Refuses new clients and closes all connections in batches; call it before your own server stops.
    ///
    /// Resolves when all connections and channels have ended, or after [`Drain::patience`].
    ///
    /// # Cancel safety
    ///
    /// Dropping the future leaves the endpoint closed to new clients, and the remaining connections open.
    pub async fn drain(&self) {
        drain::drain(&self.shared, &self.shared.drain).await;
    }
}

/// Changes the router of an endpoint, with its sockets.
pub fn wrap_endpoint(endpoint: Endpoint, wrap: impl FnOnce(axum::Router) -> axum::Router) -> Endpoint {
    Endpoint { router: wrap(endpoint.router), ..endpoint }
}

impl fmt::Debug for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Endpoint")
            .field("addr", &self.local_addr())
            .field("connections", &self.connection_count())
            .finish_non_exhaustive()
    }
}
