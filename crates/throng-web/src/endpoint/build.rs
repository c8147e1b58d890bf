//! Builds an endpoint and reports configuration errors.
//!
//! The `PubSub` is a required argument. With a default, a program could easily put its presence on another
//! `PubSub`, whose diffs would reach no client.

use std::{
    fmt,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use axum::response::Response;
use matchit::InsertError;
use parking_lot::Mutex;
use throng_pubsub::PubSub;
use throng_runtime::{
    __private::warn_of_erased_options, __private::without_passwords, Node, overload::LoadShedder,
};

use super::{
    ChannelCount, Connections, Drain, Endpoint, EndpointError, Limits, Mount, MountedSocket, Refusal, Shared,
    SocketRouter, SocketType, TrustedProxies, health, mount::ErrorHandler, normalize_path::NormalizePath,
    not_found::NotFoundLog, origins::Origins, paths, proxies::Network, request_log::RequestLog,
    route_guard::RouteGuard, upgrade,
};
use crate::{
    http::TrustedOrigins,
    longpoll,
    origin::CheckOrigin,
    telemetry::{Event, FanOut, Filter, Observe, Observers},
};

/// Configures an [`Endpoint`].
#[must_use = "call `build` to create the endpoint"]
pub struct EndpointBuilder {
    node: Node,
    pubsub: PubSub,
    sockets: Vec<(Mount, Arc<dyn SocketType>)>,
    routes: axum::Router,
    serves_health: bool,
    url: Option<String>,
    check_origin: Option<CheckOrigin>,
    cross_origin_paths: Vec<String>,
    trusted_origins: Vec<String>,
    error_handler: Option<ErrorHandler>,
    observers: Vec<Observe>,
    filter: Filter,
    /// Connect parameters that carry tokens; observers never see them.
    gate_params: Vec<String>,
    scheme: &'static str,
    proxies: Vec<String>,
    limits: Limits,
    drain: Drain,
    shedder: Option<LoadShedder>,
    request_log: RequestLog,
}

impl EndpointBuilder {
    pub(super) fn new(node: &Node, pubsub: &PubSub) -> EndpointBuilder {
        EndpointBuilder {
            node: node.clone(),
            pubsub: pubsub.clone(),
            sockets: Vec::new(),
            routes: axum::Router::new(),
            serves_health: true,
            url: None,
            check_origin: None,
            cross_origin_paths: Vec::new(),
            trusted_origins: Vec::new(),
            error_handler: None,
            observers: Vec::new(),
            filter: Filter::default(),
            gate_params: Vec::new(),
            scheme: "http",
            proxies: Vec::new(),
            limits: Limits::default(),
            drain: Drain::default(),
            shedder: None,
            request_log: RequestLog::Debug,
        }
    }

    /// Mounts a socket type: clients connect to `<path>/websocket`.
    ///
    /// A segment `{name}` of the path becomes a connect parameter. Pass a [`Mount`] instead of a path to set
    /// options for this mount alone. [`EndpointBuilder::build`] reports an invalid path, or one that another
    /// socket uses.
    pub fn socket<A: Clone + Send + Sync + 'static>(
        mut self,
        mount: impl Into<Mount>,
        sockets: SocketRouter<A>,
    ) -> Self {
        let (mut mount, sockets) = (mount.into(), Arc::new(sockets));
        mount.longpoll = mount.longpoll.or_else(|| sockets.options().longpoll.clone());
        self.gate_params
            .extend(sockets.gate.as_ref().and_then(|gate| gate.param.as_deref()).map(str::to_owned));
        self.sockets.push((mount, sockets));
        self
    }

    /// Adds routes of the application.
    ///
    /// The endpoint owns `/health/live`, `/health/ready` and its sockets' `<path>/websocket`.
    ///
    /// ```
    /// # use throng_web::axum::{Router, routing::get};
    /// # use throng_runtime::Node;
    /// # use throng_web::{Endpoint, PubSub};
    /// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), throng_web::EndpointError> {
    /// # let (node, pubsub) = (Node::new("shop"), PubSub::new());
    /// let endpoint = Endpoint::builder(&node, &pubsub)
    ///     .routes(Router::new().route("/", get(async || "home")))
    ///     .build()?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Panics
    ///
    /// When two of the added routers have a route in common.
    pub fn routes(mut self, routes: axum::Router) -> Self {
        self.routes = self.routes.merge(routes);
        self
    }

    /// Sets the public URL of this endpoint, such as `https://chat.example.com`.
    ///
    /// It determines the scheme of requests, and the host whose pages may connect, unless
    /// [`EndpointBuilder::check_origin`]
    /// is set. [`EndpointBuilder::build`] reports a text that is not a URL with a host.
    pub fn url(mut self, url: &str) -> Self {
        self.url = Some(url.to_owned());
        self
    }

    /// Sets which origins may connect.
    ///
    /// By default only pages of the host in the endpoint's [`url`](EndpointBuilder::url) may. Without a URL,
    /// only pages of the same scheme, host and port may.
    pub fn check_origin(mut self, check_origin: CheckOrigin) -> Self {
        self.check_origin = Some(check_origin);
        self
    }

    /// Trusts the pages of these origins as this site's own: `https://app.example.com`, or
    /// `https://*.example.com` for that domain and all below it.
    ///
    /// Their scripts get CORS with credentials, their requests do not count as forged, and they may open each
    /// socket that has no origin check of its own. [`EndpointBuilder::build`] reports a text that is no
    /// origin.
    pub fn origins<'a>(mut self, origins: impl IntoIterator<Item = &'a str>) -> Self {
        self.trusted_origins.extend(origins.into_iter().map(str::to_owned));
        self
    }

    /// Lets the pages of other sites post to a path, and to the paths below it: `/api`, or `/` for all.
    ///
    /// These routes then must not trust a cookie, so accounts ignore cookies in such requests.
    /// [`EndpointBuilder::build`] reports a text that is no plain path.
    pub fn allow_cross_origin(mut self, path: &str) -> Self {
        self.cross_origin_paths.push(path.to_owned());
        self
    }

    /// Sets the response to clients that the application refuses [with a reason](Refusal::because).
    pub fn error_handler(mut self, handler: impl Fn(&Refusal) -> Response + Send + Sync + 'static) -> Self {
        self.error_handler = Some(Arc::new(handler));
        self
    }

    /// Adds an observer, which is called for every [telemetry event](crate::telemetry) of sockets and
    /// channels.
    ///
    /// There may be several. An observer runs in the process that causes the event, so it must not block.
    pub fn observe(mut self, observe: impl Fn(&Event<'_>) + Send + Sync + 'static) -> Self {
        self.observers.push(Box::new(observe));
        self
    }

    /// Logs each HTTP request at the info level instead of the debug level.
    ///
    /// The line has the target `throng::http`, the method, the route's pattern, the status, the
    /// duration, and the id that the response has in `x-request-id`. Health checks, `/metrics` and
    /// long-polling stay [quiet](EndpointBuilder::quiet_requests).
    pub fn log_requests(mut self) -> Self {
        self.request_log = RequestLog::Info;
        self
    }

    /// Logs HTTP requests only at the trace level, and leaves them out of metrics and the dashboard.
    ///
    /// This suits an endpoint for monitoring. It also applies if its router is mounted in another endpoint.
    pub fn quiet_requests(mut self) -> Self {
        self.request_log = RequestLog::Quiet;
        self
    }

    /// Sets which parameters observers see; by default all but those that [`Filter`] treats as secret.
    ///
    /// The parameter of a [`TokenGate`](super::TokenGate::param) is always hidden.
    pub fn filter_params(mut self, filter: Filter) -> Self {
        self.filter = filter;
        self
    }

    /// Removes the routes `/health/live` and `/health/ready`.
    ///
    /// An application with health routes of its own reads
    /// [`Endpoint::is_draining`](super::Endpoint::is_draining).
    pub fn without_health(mut self) -> Self {
        self.serves_health = false;
        self
    }

    /// Declares that a proxy in front of this endpoint terminates TLS, so that clients use `https`.
    ///
    /// [`CheckOrigin::SameOrigin`] needs to know the scheme.
    pub fn behind_tls(mut self) -> Self {
        self.scheme = "https";
        self
    }

    /// Sets the networks of trusted proxies, such as `10.0.0.0/8` or `127.0.0.1`.
    ///
    /// The endpoint reads a client's address from the `X-Forwarded-For` header of these proxies alone. The
    /// address is then [`ConnectInfo::peer`](super::ConnectInfo::peer), [`Limits::sockets_per_peer_max`]
    /// counts by it, and [`Limits::connections_per_peer_max`] does not apply to the proxy's own connections.
    /// A listening endpoint passes the same address to its other routes, as axum's `ConnectInfo`.
    ///
    /// Do not name a network from which clients connect directly: they could forge their addresses.
    /// [`EndpointBuilder::build`] reports a text that is not a network.
    ///
    /// ```
    /// # use throng_runtime::Node;
    /// # use throng_web::{Endpoint, PubSub};
    /// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), throng_web::EndpointError> {
    /// # let (node, pubsub) = (Node::new("shop"), PubSub::new());
    /// let endpoint = Endpoint::builder(&node, &pubsub).behind_tls().trusted_proxies(["127.0.0.1", "::1"]).build()?;
    /// # Ok(()) }
    /// ```
    pub fn trusted_proxies<'a>(mut self, networks: impl IntoIterator<Item = &'a str>) -> Self {
        self.proxies.extend(networks.into_iter().map(str::to_owned));
        self
    }

    /// Sets the limits of connections.
    pub fn limits(mut self, limits: Limits) -> Self {
        warn_of_erased_options("EndpointBuilder::limits", &self.limits, &limits);
        self.limits = limits;
        self
    }

    /// Rejects joins, and then pushes, while the node is overloaded.
    ///
    /// The client gets the error `overloaded`, and no channel sees the message. Heartbeats, leaves and
    /// everything that goes to clients pass. After a rejected push, the endpoint stops reading that WebSocket
    /// for 50 to 150 ms and rejects what arrives meanwhile, which costs a fraction of handling each message.
    ///
    /// Without a load shedder, an overloaded node rejects nothing and answers everything late. A client that
    /// ignores the replies to its pushes would lose rejected ones, so set this only if yours read them.
    ///
    /// ```
    /// # use throng_runtime::{Node, overload::LoadShedder};
    /// # use throng_web::{Endpoint, PubSub};
    /// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), throng_web::EndpointError> {
    /// # let (node, pubsub) = (Node::new("shop"), PubSub::new());
    /// let endpoint = Endpoint::builder(&node, &pubsub).load_shedder(LoadShedder::new(&node, "sockets")).build()?;
    /// # Ok(()) }
    /// ```
    pub fn load_shedder(mut self, shedder: LoadShedder) -> Self {
        self.shedder = Some(shedder);
        self
    }

    /// Sets how a shutdown closes the connections.
    pub fn drain(mut self, drain: Drain) -> Self {
        warn_of_erased_options("EndpointBuilder::drain", &self.drain, &drain);
        self.drain = drain;
        self
    }

    /// Builds the endpoint.
    ///
    /// # Errors
    ///
    /// [`EndpointError`] describes the first configuration error.
    ///
    /// # Panics
    ///
    /// When [application routes](EndpointBuilder::routes) repeat a route of the endpoint: axum cannot list
    /// the routes of a router, so this cannot be an error.
    pub fn build(self) -> Result<Endpoint, EndpointError> {
        self.check_paths()?;
        let origins = Origins::new(self.url, self.check_origin)?;
        let observers = Observers::new(self.observers, self.filter.hiding_always(self.gate_params));
        observe_broadcasts(&observers, &self.pubsub);
        let proxies = parse_networks(&self.proxies)?;
        let trusted = TrustedOrigins::parse(&self.trusted_origins);
        let trusted = Arc::new(trusted.map_err(|text| EndpointError::Origin(without_passwords(text)))?);
        let guard =
            RouteGuard::new(&self.node, origins.requires_https(), self.cross_origin_paths, trusted.clone());
        let guard = Arc::new(guard);
        static ENDPOINTS: AtomicU64 = AtomicU64::new(1);
        let shared = Arc::new(Shared {
            number: ENDPOINTS.fetch_add(1, Ordering::Relaxed),
            observers,
            node: self.node,
            pubsub: self.pubsub,
            connections: Connections::new(&self.limits),
            channels: Arc::new(ChannelCount::default()),
            limits: self.limits,
            drain: self.drain,
            shedder: self.shedder,
            request_log: self.request_log,
            scheme: if origins.are_secure() { "https" } else { self.scheme },
            proxies,
            addr: Mutex::new(None),
        });
        let routes = self.sockets.iter().flat_map(|(mount, _)| mount.routes());
        let routes: Arc<[String]> = routes.map(|route| paths::percent_encode(&route)).collect();
        let without_longpoll = self.sockets.iter().filter_map(|(mount, _)| mount.disabled_longpoll_route());
        let not_found = Arc::new(NotFoundLog::new(routes.clone(), without_longpoll));
        let mut sockets_router = axum::Router::new();
        let mut router = guard.wrap(self.routes);
        if self.serves_health {
            router = router.merge(health::routes(&shared));
        }
        for (mut mount, sockets) in self.sockets {
            let own_rule = mount.check_origin.take().or_else(|| sockets.options().check_origin.clone());
            let trusted = own_rule.is_none().then(|| trusted.clone());
            let rule = if mount.needs_exact_origin {
                origins.exact_rule()
            } else {
                origins.rule(own_rule, &mount.path)?
            };
            let websocket = mount.websocket_route();
            let longpoll = mount.longpoll_route().zip(mount.longpoll.take());
            let mounted =
                MountedSocket::new(mount, sockets, rule, trusted, self.error_handler.clone(), &shared);
            if let Some(path) = websocket {
                let path = paths::percent_encode(&path);
                sockets_router = sockets_router.merge(upgrade::routes(&path, mounted.clone()));
            }
            if let Some((path, options)) = longpoll {
                let path = paths::percent_encode(&path);
                sockets_router = sockets_router.merge(longpoll::routes(&path, options, mounted)?);
            }
        }
        let normalized =
            NormalizePath::new(sockets_router.clone(), routes).router(&router, &guard, &not_found);
        let router = self.request_log.wrap(router.merge(sockets_router).merge(normalized));
        Ok(Endpoint { shared, guard, router, not_found, inherited: None })
    }

    fn check_paths(&self) -> Result<(), EndpointError> {
        let is_plain = |path: &str| path.starts_with('/') && !path.contains(['{', '*', '?']);
        if let Some(path) = self.cross_origin_paths.iter().find(|path| !is_plain(path)) {
            return Err(EndpointError::CrossOriginPath(without_passwords(path)));
        }
        let mut paths = matchit::Router::new();
        for (mount, sockets) in &self.sockets {
            for route in mount.routes() {
                check_path(&mount.path, route, &mut paths)?;
            }
            if let Some(window) = mount.longpoll.as_ref().map(|longpoll| longpoll.window)
                && window >= self.limits.request_timeout
            {
                return Err(EndpointError::Window { path: mount.path.clone() });
            }
            if let Some(mistake) = sockets.pattern_errors().first() {
                return Err(EndpointError::Pattern { path: mount.path.clone(), mistake: mistake.clone() });
            }
        }
        Ok(())
    }
}

/// The paths that an endpoint will serve beside the application's routes.
pub fn own_paths(builder: &EndpointBuilder) -> Vec<String> {
    let mut paths = Vec::new();
    if builder.serves_health {
        paths.extend(["/health/live", "/health/ready"].map(String::from));
    }
    paths.extend(builder.sockets.iter().flat_map(|(mount, _)| mount.routes()));
    paths
}

/// Reports the number of subscribers that each broadcast reaches, if there are observers.
fn observe_broadcasts(observers: &Observers, pubsub: &PubSub) {
    if !observers.is_enabled() {
        return;
    }
    let observers = observers.clone();
    pubsub.observe(move |broadcast, deliveries| {
        let (topic, event) = (broadcast.topic(), broadcast.event());
        let bytes = broadcast.payload().as_wire().len();
        observers.emit(|_| Event::Broadcast(FanOut { topic, event, bytes, deliveries }));
    });
}

fn parse_networks(networks: &[String]) -> Result<TrustedProxies, EndpointError> {
    let parsed = networks
        .iter()
        .map(|text| text.parse::<Network>().map_err(|_| EndpointError::Network(without_passwords(text))));
    parsed.collect()
}

/// Validates a route of a mount with the router that will serve it, which also finds duplicates.
fn check_path(path: &str, route: String, paths: &mut matchit::Router<()>) -> Result<(), EndpointError> {
    let invalid = |why: &str| EndpointError::Path { path: without_passwords(path), why: why.to_owned() };
    if !route.starts_with('/') {
        return Err(invalid("it does not begin with a slash"));
    }
    // Older versions of the router read these as parameters; this one rejects them.
    if route.split('/').any(|segment| segment.starts_with([':', '*'])) {
        return Err(invalid("write path parameters as `{name}`, not `:name` or `*name`"));
    }
    paths.insert(route, ()).map_err(|error| match error {
        InsertError::Conflict { with } => EndpointError::PathTaken { path: path.to_owned(), with },
        error => invalid(&error.to_string()),
    })
}

impl fmt::Debug for EndpointBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let paths: Vec<_> = self.sockets.iter().map(|(mount, _)| &mount.path).collect();
        f.debug_struct("EndpointBuilder").field("sockets", &paths).finish_non_exhaustive()
    }
}
