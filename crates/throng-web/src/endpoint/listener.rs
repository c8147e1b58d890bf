//! The listening process: accepts connections and serves the endpoint's routes.

use std::{io, net::SocketAddr, sync::Arc, time::Duration};

use axum::{
    extract::ConnectInfo,
    http::{
        HeaderValue, StatusCode,
        header::{CONNECTION, UPGRADE},
    },
};
use futures_util::TryFutureExt;
use hyper::{
    body::Incoming,
    server::conn::http1,
    service::{Service, service_fn},
};
use hyper_util::{rt::TokioIo, service::TowerToHyperService};
use throng_runtime::{Ctx, Exit, GenServer, Init, Node, ProcessId};
use tokio::{
    net::{TcpListener, TcpSocket, TcpStream},
    sync::{Semaphore, watch},
};

use super::{
    Endpoint,
    descriptors::{self, Reserve},
    drain,
    handover::{Accepted, Handover},
    peer_limit::PeerLimit,
    request_timeout::{RequestTimer, TimedStream},
};
use crate::telemetry;

/// Pause after `accept` has failed: without file descriptors it fails until some are closed.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// Length of the kernel's accept queue, as far as the system allows.
///
/// When it is full, the kernel drops new connections, and clients retry after 1 s and 3 s: too late when all
/// clients of a failed node reconnect at once.
const BACKLOG: u32 = 4096;
/// Maximum size of a request's headers.
const HEADER_BYTES_MAX: usize = 16 << 10;

/// The listening process of an endpoint; [`Endpoint::listen`] and [`Endpoint::listen_on`] return its child
/// spec.
#[derive(Debug)]
pub struct Listener {
    endpoint: Endpoint,
    acceptor: ProcessId,
    /// One permit per open HTTP connection.
    permits: Arc<Semaphore>,
    /// Dropping it tells open HTTP connections to finish.
    finish: watch::Sender<()>,
    handover: Handover,
}

impl GenServer for Listener {
    type Args = (Endpoint, SocketAddr);

    async fn init((endpoint, addr): (Endpoint, SocketAddr), ctx: &mut Ctx<Self>) -> Init<Self> {
        let fail = |source| ListenError { addr, source };
        descriptors::raise_limit(&endpoint.shared.limits);
        let socket = endpoint.inherited.as_deref().map_or_else(|| bind(addr), duplicate).map_err(fail)?;
        let local_addr = socket.local_addr().map_err(fail)?;
        *endpoint.shared.addr.lock() = Some(local_addr);
        endpoint.shared.connections.open();
        telemetry::listening(local_addr);
        let (finish, finished) = watch::channel(());
        let permits = Arc::new(Semaphore::new(connections_max(&endpoint)));
        let handover = Handover::default();
        let (served, free, counted) = (endpoint.clone(), permits.clone(), handover.clone());
        let acceptor = ctx.spawn_link(|ctx| accept(ctx, socket, served, free, counted, finished));
        Ok(Listener { endpoint, acceptor, permits, finish, handover })
    }

    async fn terminate(&mut self, _: &Exit, ctx: &mut Ctx<Self>) {
        let shared = &self.endpoint.shared;
        if self.endpoint.inherited.is_some() {
            // New connections wait in the kernel's queue for the next listener.
            self.stop_accepting(ctx).await;
            self.handover.begin(shared.drain.first_request_grace.min(shared.drain.request_grace)).await;
            drain::drain(shared, &drain::without_pauses(&shared.drain, shared.connections.count())).await;
        } else {
            // The socket stays open until the drain is over, so that health checks get an answer.
            drain::drain(shared, &shared.drain).await;
            self.stop_accepting(ctx).await;
        }
        *shared.addr.lock() = None;
        self.finish.send_replace(());
        self.wait_for_requests().await;
    }
}

impl Listener {
    async fn stop_accepting(&self, ctx: &Ctx<Self>) {
        ctx.unlink(self.acceptor);
        ctx.exit(self.acceptor, Exit::Kill);
        ctx.node().wait(self.acceptor).await;
    }

    /// Resolves when no HTTP connection is open. Each ends within `request_grace`; the additional time is for
    /// a busy machine.
    async fn wait_for_requests(&self) {
        let all = u32::try_from(connections_max(&self.endpoint)).unwrap_or(u32::MAX);
        let drain = &self.endpoint.shared.drain;
        let timeout = drain.request_grace.saturating_add(drain.patience);
        drop(tokio::time::timeout(timeout, self.permits.acquire_many(all)).await);
    }
}

/// Binds the address, with `SO_REUSEADDR` so that a restarted listener can reuse it at once.
fn bind(addr: SocketAddr) -> io::Result<TcpListener> {
    let socket = if addr.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    socket.set_reuseaddr(true)?;
    socket.bind(addr)?;
    socket.listen(BACKLOG)
}

/// Another descriptor of an inherited socket. Closing it leaves the socket open.
fn duplicate(socket: &std::net::TcpListener) -> io::Result<TcpListener> {
    // systemd passes a blocking socket, whose `accept` would block a worker.
    socket.set_nonblocking(true)?;
    TcpListener::from_std(socket.try_clone()?)
}

/// The limit of HTTP connections, within what a semaphore can count.
fn connections_max(endpoint: &Endpoint) -> usize {
    endpoint.shared.limits.connections_max.clamp(1, u32::MAX as usize >> 3)
}

/// The endpoint could not listen on its address.
#[derive(Debug, thiserror::Error)]
#[error("cannot listen on {addr}")]
pub struct ListenError {
    addr: SocketAddr,
    source: io::Error,
}

/// Accepts connections and spawns a process for each.
async fn accept(
    ctx: Ctx,
    socket: TcpListener,
    endpoint: Endpoint,
    permits: Arc<Semaphore>,
    handover: Handover,
    finished: watch::Receiver<()>,
) {
    let connections_max = connections_max(&endpoint);
    let per_peer_max = endpoint.shared.limits.connections_per_peer_max;
    let peers = PeerLimit::new(per_peer_max);
    let mut reserve = Reserve::new();
    // Logs only the first of several failures in a row.
    let mut is_failing = false;
    loop {
        let Ok(permit) = permits.clone().acquire_owned().await else { return };
        match socket.accept().await {
            Ok((stream, peer)) => {
                is_failing = false;
                // A proxy's connections carry many clients, so the limit per peer does not apply.
                let is_proxy = endpoint.shared.proxies.trust(peer.ip());
                let peer_permit = (!is_proxy).then(|| peers.acquire(peer.ip()));
                if let Some(None) = peer_permit {
                    telemetry::peer_refused(peer.ip());
                    continue;
                }
                let open = connections_max - permits.available_permits();
                let reuse = if is_nearly_full(open, connections_max)
                    || is_nearly_full(peers.count(peer.ip()), per_peer_max)
                {
                    Reuse::Close
                } else {
                    Reuse::KeepAlive
                };
                let (endpoint, accepted, finished) =
                    (endpoint.clone(), handover.accepted(), finished.clone());
                ctx.node().spawn(move |_| async move {
                    serve(stream, peer, &endpoint, accepted, reuse, finished).await;
                    drop((permit, peer_permit));
                });
            }
            Err(error) => {
                if !is_failing {
                    telemetry::accept_failed(&error);
                }
                is_failing = true;
                if !(descriptors::is_exhausted(&error) && reserve.reject_one(&socket)) {
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            }
        }
    }
}

/// What happens to a connection after a response.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reuse {
    KeepAlive,
    Close,
}

/// The last eighth of a limit is for connections with one request. Otherwise clients that keep their
/// connections open would lock out the health checks.
fn is_nearly_full(connections: usize, limit: usize) -> bool {
    connections > limit - limit / 8
}

/// Serves one connection until it ends, times out or is upgraded.
async fn serve(
    stream: TcpStream,
    peer: SocketAddr,
    endpoint: &Endpoint,
    accepted: Accepted,
    reuse: Reuse,
    mut finished: watch::Receiver<()>,
) {
    let (limits, drain) = (&endpoint.shared.limits, &endpoint.shared.drain);
    // Otherwise small frames wait for the acknowledgement of earlier ones. If it fails, they are only slower.
    let _ = stream.set_nodelay(true);
    let timer = Arc::new(RequestTimer::new());
    let stream = TokioIo::new(TimedStream::new(stream, timer.clone()));
    let routes = TowerToHyperService::new(endpoint.router());
    let requests = timer.clone();
    let proxies = &endpoint.shared.proxies;
    let not_found = &endpoint.not_found;
    let service = service_fn(move |mut request: hyper::Request<Incoming>| {
        let guard = requests.begin();
        let missing = not_found.missing_websocket(&request);
        let client = proxies.client(peer, request.headers());
        request.extensions_mut().insert(ConnectInfo(client));
        let is_upgrade = request.headers().contains_key(UPGRADE);
        accepted.clone().respond(is_upgrade, routes.call(request)).map_ok(move |mut response| {
            if reuse == Reuse::Close && response.status() != StatusCode::SWITCHING_PROTOCOLS {
                response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
            }
            // An application's fallback may answer with a page where the client expects a socket.
            if let Some(path) = missing.filter(|_| matches!(response.status().as_u16(), 200..400 | 404)) {
                not_found.warn(&path);
            }
            response.map(|body| guard.into_body(body))
        })
    });
    let connection = http1::Builder::new()
        // hyper's own timeout would also count the idle time between two requests.
        .header_read_timeout(None)
        .max_buf_size(HEADER_BYTES_MAX)
        .serve_connection(stream, service)
        .with_upgrades();
    let mut connection = std::pin::pin!(connection);
    // Errors are the client's: it disconnected or violated the protocol.
    tokio::select! {
        () = timer.run(connection.as_mut(), limits) => {}
        _ = finished.changed() => {
            connection.as_mut().graceful_shutdown();
            drop(tokio::time::timeout(drain.request_grace, connection).await);
        }
    }
}

impl Endpoint {
    /// The node on which its processes run.
    pub fn node(&self) -> &Node {
        &self.shared.node
    }
}
