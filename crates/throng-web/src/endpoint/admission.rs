//! Admission: the checks of a connect request, in order, for every transport.
//!
//! ```text
//!   request ─► query ─► origin ─► subprotocol ─► version ─► token ─► [the transport's own] ─► limits ─► connect
//!              400      403       403            403        403      400                      503, 429  403 or its own
//! ```
//!
//! Cheap checks come first, and the application's connect function last, so that it only runs for clients
//! that can be admitted.

use std::{net::SocketAddr, panic::AssertUnwindSafe, sync::Arc, time::Instant};

use axum::{
    extract::{ConnectInfo as PeerInfo, RawPathParams},
    http::{
        HeaderValue, StatusCode, Version, header,
        request::Parts,
        uri::{Authority, Scheme},
    },
};
use futures_util::FutureExt;

use super::{
    ConnectInfo, MountedSocket, Refusal,
    connect::text,
    registry::RegisterError,
    router::Session,
    subprotocol::{self, Negotiated},
};
use crate::{
    connection::{Accepted, Outbox, Transport as _},
    origin::Origin,
    params::Params,
    protocol::{Serializer, version},
    telemetry::{self, Event, SocketConnected, SocketRefused},
    websocket::WebSocket,
};

/// A connect request that has passed the endpoint's checks.
pub(crate) struct ConnectRequest {
    mounted: Arc<MountedSocket>,
    info: ConnectInfo,
    serializer: Serializer,
    /// The request's headers, for the session cookie.
    headers: axum::http::HeaderMap,
    /// The value of the response's `Sec-WebSocket-Protocol`.
    pub(crate) subprotocol: Option<HeaderValue>,
}

/// Why a client may not connect: the response, and the reason for the log.
#[derive(Debug)]
pub(crate) struct ConnectError {
    pub(crate) refusal: Refusal,
    pub(crate) reason: String,
}

impl ConnectRequest {
    /// Checks everything but the transport's own rules, and reports a refusal to observers.
    pub(crate) fn check(
        parts: &Parts,
        path_params: &RawPathParams,
        transport: &'static str,
        mounted: &Arc<MountedSocket>,
    ) -> Result<ConnectRequest, ConnectError> {
        let checked = ConnectRequest::try_check(parts, path_params, transport, mounted);
        checked.inspect_err(|error| error.report(parts.uri.path(), mounted))
    }

    fn try_check(
        parts: &Parts,
        path_params: &RawPathParams,
        transport: &'static str,
        mounted: &Arc<MountedSocket>,
    ) -> Result<ConnectRequest, ConnectError> {
        let params = decode_params(parts, path_params)?;
        let here = target_origin(parts, mounted);
        check_origin(parts, &here, mounted)?;
        let Negotiated { token, selected } = negotiate_subprotocol(parts, transport, mounted)?;
        let serializer = negotiate_version(&params)?;
        let mut info = ConnectInfo::new(parts, &here, transport, params);
        info.peer = info.peer.map(|peer| mounted.shared.proxies.client(peer, &parts.headers));
        info.auth_token = token;
        info.values = mounted.constants.clone();
        mounted.sockets.check_token(&mut info).map_err(ConnectError::by_application)?;
        let (mounted, headers) = (mounted.clone(), parts.headers.clone());
        Ok(ConnectRequest { mounted, info, serializer, headers, subprotocol: selected })
    }

    /// Whether the origin of a request is allowed.
    pub(crate) fn is_origin_allowed(parts: &Parts, mounted: &MountedSocket) -> bool {
        check_origin(parts, &target_origin(parts, mounted), mounted).is_ok()
    }

    /// Parameters of the query and the path.
    pub(crate) fn params(&self) -> &Params {
        &self.info.params
    }

    /// Registers the connection, then calls the application's connect function.
    ///
    /// In this order, so that the application does not admit a client that exceeds a limit.
    pub(crate) async fn connect(self) -> Result<Accepted, ConnectError> {
        let peer = self.info.peer.map(|peer| peer.ip());
        let outbox = Outbox::new(&self.mounted.limits);
        let outbox =
            if self.mounted.shared.observers.is_enabled() { outbox.collecting_stats() } else { outbox };
        let registration = self.mounted.shared.connections.register(outbox, peer).map_err(ConnectError::from);
        let registration =
            registration.inspect_err(|error| error.report(self.info.uri.path(), &self.mounted))?;
        let (mounted, serializer) = (self.mounted.clone(), self.serializer);
        let report = self.report();
        let connected = self.call_application().await;
        report.send(&mounted, connected.as_ref());
        let session = connected?;
        telemetry::connected(&report.path, session.id().map(|id| &**id));
        Ok(Accepted { session, serializer, registration, mounted })
    }

    fn report(&self) -> ConnectReport {
        ConnectReport {
            began: Instant::now(),
            path: self.info.uri.path().to_owned(),
            transport: self.info.transport,
            vsn: self.serializer.vsn(),
            params: self.mounted.shared.observers.is_enabled().then(|| self.info.params.clone()),
        }
    }

    /// Calls the application's connect function, which may refuse, panic or time out.
    async fn call_application(self) -> Result<Arc<dyn Session>, ConnectError> {
        let ConnectRequest { mounted, mut info, headers, .. } = self;
        let timeout = mounted.limits.upgrade_timeout;
        // In an async block, so that a panic before the function's first await is caught as well.
        let connect = AssertUnwindSafe(async move {
            if let Some(session) = &mounted.session {
                let csrf_token = info.params.text("_csrf_token");
                session.read(&headers, csrf_token, &mut info.values);
            }
            mounted.sockets.clone().connect(info).await
        });
        match tokio::time::timeout(timeout, connect.catch_unwind()).await {
            Ok(Ok(result)) => result.map_err(ConnectError::by_application),
            Ok(Err(_panic)) => {
                let refusal = Refusal::new(StatusCode::INTERNAL_SERVER_ERROR, "");
                Err(ConnectError { refusal, reason: "connect panicked".to_owned() })
            }
            Err(_elapsed) => Err(ConnectError::unavailable("connect took too long")),
        }
    }
}

/// Measures a call of the application's connect function for observers.
struct ConnectReport {
    began: Instant,
    path: String,
    transport: &'static str,
    vsn: &'static str,
    /// `None` without observers.
    params: Option<Params>,
}

impl ConnectReport {
    fn send(&self, mounted: &MountedSocket, connected: Result<&Arc<dyn Session>, &ConnectError>) {
        let Some(params) = &self.params else { return };
        let id = connected.ok().and_then(|session| session.id());
        mounted.shared.observers.emit(|filter| {
            Event::SocketConnected(SocketConnected {
                duration: self.began.elapsed(),
                path: &self.path,
                mount: &mounted.path,
                transport: self.transport,
                vsn: self.vsn,
                id: id.map(|id| &**id),
                params: filter.query(params),
                result: connected.map(|_| ()).map_err(|error| error.reason.as_str()),
            })
        });
    }
}

impl ConnectError {
    /// Reports to observers a client that was refused before the application's connect function ran.
    pub(super) fn report(&self, path: &str, mounted: &MountedSocket) {
        mounted.shared.observers.emit(|_| {
            Event::SocketRefused(SocketRefused {
                path,
                status: self.refusal.status().as_u16(),
                reason: &self.reason,
            })
        });
    }

    /// A refusal whose reason the client may see.
    pub(super) fn new(status: StatusCode, reason: impl Into<String>) -> ConnectError {
        let reason = reason.into();
        ConnectError { refusal: Refusal::new(status, reason.clone()), reason }
    }

    pub(crate) fn bad_request(reason: impl Into<String>) -> ConnectError {
        ConnectError::new(StatusCode::BAD_REQUEST, reason)
    }

    fn unavailable(reason: &'static str) -> ConnectError {
        ConnectError::new(StatusCode::SERVICE_UNAVAILABLE, reason)
    }

    fn forbidden(reason: impl Into<String>) -> ConnectError {
        ConnectError { refusal: Refusal::FORBIDDEN, reason: reason.into() }
    }

    fn by_application(refusal: Refusal) -> ConnectError {
        let reason = refusal.reason().unwrap_or("refused by connect").to_owned();
        ConnectError { refusal, reason }
    }
}

impl From<RegisterError> for ConnectError {
    fn from(error: RegisterError) -> ConnectError {
        match error {
            RegisterError::Draining => ConnectError::unavailable("draining"),
            RegisterError::Full => ConnectError::unavailable("too many connections"),
            RegisterError::PeerLimit => ConnectError {
                refusal: Refusal::TOO_MANY_REQUESTS,
                reason: "too many sockets of one peer".to_owned(),
            },
        }
    }
}

fn decode_params(parts: &Parts, path_params: &RawPathParams) -> Result<Params, ConnectError> {
    let query = parts.uri.query().unwrap_or_default();
    let mut params = Params::decode(query).map_err(|error| ConnectError::bad_request(error.to_string()))?;
    for (name, value) in path_params {
        params.insert(name, value);
    }
    Ok(params)
}

/// The origin that the request was sent to.
///
/// HTTP/2 replaces the `Host` header by `:authority` (RFC 9113 §8.3.1), and adds the scheme: a server that
/// terminates TLS itself needs no [`behind_tls`](super::EndpointBuilder::behind_tls).
fn target_origin(parts: &Parts, mounted: &MountedSocket) -> Origin {
    let has_authority = parts.version >= Version::HTTP_2;
    let is_secure = has_authority && parts.uri.scheme() == Some(&Scheme::HTTPS);
    let scheme = if is_secure { "https" } else { mounted.shared.scheme };
    let authority = parts.uri.authority().filter(|_| has_authority);
    let host = authority.map(Authority::as_str).or_else(|| text(&parts.headers, &header::HOST));
    Origin::of_request(scheme, host.unwrap_or_default())
}

fn check_origin(parts: &Parts, here: &Origin, mounted: &MountedSocket) -> Result<(), ConnectError> {
    let header = parts.headers.get(header::ORIGIN);
    // A header that is not ASCII text becomes an origin that matches nothing.
    let origin = header.map(|value| value.to_str().unwrap_or_default());
    let is_trusted =
        || mounted.trusted_origins.as_ref().is_some_and(|trusted| trusted.has_sent(&parts.headers));
    if mounted.check_origin.allows(origin, here) || is_trusted() {
        return Ok(());
    }
    telemetry::origin_refused(parts.uri.path(), origin.unwrap_or_default());
    Err(ConnectError::forbidden("origin not allowed"))
}

/// Selects the subprotocol and extracts the token, as far as the mount uses them.
///
/// Browsers let pages choose the headers of all transports but WebSocket, which has the token among its
/// subprotocols.
fn negotiate_subprotocol(
    parts: &Parts,
    transport: &str,
    mounted: &MountedSocket,
) -> Result<Negotiated, ConnectError> {
    if transport != WebSocket::NAME {
        let token = if mounted.auth_token { subprotocol::token_header(&parts.headers) } else { None };
        return Ok(Negotiated { token, selected: None });
    }
    if mounted.subprotocols.is_empty() {
        return Ok(Negotiated::default());
    }
    let negotiated = subprotocol::negotiate(&parts.headers, mounted.auth_token, &mounted.subprotocols);
    negotiated.map_err(|error| ConnectError::forbidden(error.to_string()))
}

/// Selects the serializer for the protocol version that the client requests. The response names the supported
/// versions.
fn negotiate_version(params: &Params) -> Result<Serializer, ConnectError> {
    version::negotiate(params.get("vsn")).map_err(|error| ConnectError {
        refusal: Refusal::new(StatusCode::FORBIDDEN, version::SUPPORTED_VERSIONS),
        reason: error.to_string(),
    })
}

/// The peer's address, if the server in use provides it.
pub(super) fn peer(parts: &Parts) -> Option<SocketAddr> {
    parts.extensions.get::<PeerInfo<SocketAddr>>().map(|info| info.0)
}
