//! The dashboard's public handle and its builder.

use std::{
    fmt::{self, Write},
    future::pending,
    net::SocketAddr,
    sync::{Arc, Once},
    time::Duration,
};

use throng_observer::{Observer, cluster::ClusterObserver};
use throng_runtime::{
    __private::{has_new_defaults, warn_limited, warn_of_earlier_default},
    ChildSpec, GenServer, Node, Supervisor,
    telemetry::{Measurements, Poller},
};
#[cfg(feature = "durable")]
use throng_web::telemetry::Filter;
use throng_web::{Endpoint, EndpointError, Limits, Presence, PubSub, SocketRouter, Tokens, axum::Router};

use crate::{
    access::{Access, Rule},
    endpoint_observer::EndpointObserver,
    http,
    page_channel::PageChannel,
    recorder::Recorder,
    shared::Shared,
};

const PASSWORD_BYTES_MIN: usize = 12;
const KEY_BYTES: usize = 16;
/// Open pages at a time.
const PAGES_MAX: usize = 1_000;
const SAMPLE_PERIOD: Duration = Duration::from_secs(1);

/// A live dashboard of a node; the [crate's front page](crate) has an example. Clones are handles to the same
/// dashboard.
#[derive(Clone)]
pub struct Dashboard {
    /// Serves the dashboard at an address of its own.
    endpoint: Endpoint,
    access: Arc<Access>,
    /// Serves the dashboard within an application's router.
    mounted: Endpoint,
    /// Whether the mounted routes have no password, and the application has named no login.
    is_unguarded: bool,
    shared: Arc<Shared>,
    /// Starts the sampling for the mounted dashboard once.
    sampler: Arc<Once>,
}

/// Configures a [`Dashboard`]: its contents, its access control, and its actions.
#[must_use = "call `build` to create the dashboard"]
pub struct DashboardBuilder {
    node: Node,
    endpoint: Option<Endpoint>,
    presences: Vec<Presence>,
    password: Option<String>,
    is_behind_login: bool,
    may_act: bool,
    #[cfg(feature = "durable")]
    filter: Filter,
}

/// Why a dashboard could not be built.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DashboardError {
    /// The password has fewer than twelve bytes.
    #[error("the dashboard's password is too short: it needs at least {PASSWORD_BYTES_MIN} bytes")]
    WeakPassword,
    /// The system's random number generator failed.
    #[error("cannot generate random keys for the dashboard: {0}")]
    Random(String),
    /// The endpoint could not be built.
    #[error(transparent)]
    Endpoint(#[from] EndpointError),
}

/// A dashboard without a password may listen on loopback addresses only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the dashboard needs a password to listen on {addr}: set `DashboardBuilder::password`, or listen \
     on 127.0.0.1"
)]
#[non_exhaustive]
pub struct NeedsPassword {
    /// The refused address.
    pub addr: SocketAddr,
}

impl Dashboard {
    /// Starts to configure a dashboard of this node.
    pub fn builder(node: &Node) -> DashboardBuilder {
        let node = node.clone();
        DashboardBuilder {
            node,
            endpoint: None,
            presences: Vec::new(),
            password: None,
            is_behind_login: false,
            may_act: false,
            #[cfg(feature = "durable")]
            filter: Filter::default(),
        }
    }

    /// The child specification of the supervisor that serves the dashboard at this address.
    ///
    /// # Errors
    ///
    /// [`NeedsPassword`]: it has no password, and the address is not a loopback address.
    pub fn listen(&self, addr: impl Into<SocketAddr>) -> Result<ChildSpec<Supervisor>, NeedsPassword> {
        self.supervisor(addr.into())
    }

    /// It is not generic, so that its servers are compiled in this crate, and not in each application.
    fn supervisor(&self, addr: SocketAddr) -> Result<ChildSpec<Supervisor>, NeedsPassword> {
        if self.access.has_key() && !addr.ip().is_loopback() {
            return Err(NeedsPassword { addr });
        }
        Ok(Supervisor::one_for_one("dashboard")
            .child(Poller::child(self.samples()))
            .child(self.endpoint.listen(addr)))
    }

    /// The dashboard's routes, to mount in an axum application behind its login.
    ///
    /// Every client that is admitted sees everything, and may use [actions](DashboardBuilder::allow_actions).
    /// Under the new defaults, the routes refuse all clients unless the dashboard has a
    /// [password](DashboardBuilder::password), or is declared to be
    /// [behind a login](DashboardBuilder::behind_login).
    ///
    /// ```
    /// # use throng_dashboard::Dashboard;
    /// # use throng_runtime::Node;
    /// # use throng_web::axum::{Router, extract::Request, http::StatusCode, middleware::{Next, from_fn}, response::Response};
    /// // Your application's access control.
    /// async fn admins_only(request: Request, next: Next) -> Result<Response, StatusCode> {
    ///     # fn is_admin(_: &Request) -> bool { false }
    ///     if is_admin(&request) { Ok(next.run(request).await) } else { Err(StatusCode::FORBIDDEN) }
    /// }
    ///
    /// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// let node = Node::new("shop");
    /// let dashboard = Dashboard::builder(&node).behind_login().build()?;
    /// let admin = Router::new().nest_service("/admin/dashboard", dashboard.router()).layer(from_fn(admins_only));
    /// let shop: Router = Router::new().merge(admin); // and your other routes
    /// # Ok(()) }
    /// ```
    pub fn router(&self) -> Router {
        self.sampler.call_once(|| {
            if self.is_unguarded {
                warn_of_unguarded_routes(&self.shared.node);
            }
            let samples = self.samples();
            self.shared.node.spawn(async move |ctx| {
                ctx.set_label("dashboard");
                let poller = ctx.start_link(Poller::child(samples)).await;
                if poller.is_ok() {
                    pending::<()>().await;
                }
            });
        });
        self.mounted.router()
    }

    /// The measurements behind the charts.
    fn samples(&self) -> Measurements {
        let shared = self.shared.clone();
        // It runs after the node's own measurements, whose events it includes.
        Measurements::of_node().every(SAMPLE_PERIOD).and("dashboard", move |_| shared.take_sample())
    }

    /// The address on which it listens; `None` while it does not. Without a password, a browser needs the
    /// [`url`](Dashboard::url).
    pub fn local_addr(&self) -> Option<SocketAddr> {
        self.endpoint.local_addr()
    }

    /// The URL that opens it in a browser; `None` while it does not listen.
    ///
    /// Without a password the URL contains the key, a new one at each start. Print it only where authorised
    /// people read it.
    pub fn url(&self) -> Option<String> {
        Some(self.access.url(self.local_addr()?))
    }
}

impl fmt::Debug for Dashboard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Dashboard").field("addr", &self.local_addr()).finish_non_exhaustive()
    }
}

impl fmt::Debug for DashboardBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DashboardBuilder").field("may_act", &self.may_act).finish_non_exhaustive()
    }
}

impl DashboardBuilder {
    /// Shows the connections and topics of an endpoint.
    pub fn endpoint(mut self, endpoint: &Endpoint) -> Self {
        self.endpoint = Some(endpoint.clone());
        self
    }

    /// Shows the number of presences on the topics of the [endpoint](DashboardBuilder::endpoint). Can be
    /// called for several trackers.
    pub fn presence(mut self, presence: &Presence) -> Self {
        self.presences.push(presence.clone());
        self
    }

    /// Protects the dashboard with a password of at least twelve bytes, and allows access from other
    /// machines.
    pub fn password(mut self, password: impl Into<String>) -> Self {
        self.password = Some(password.into());
        self
    }

    /// Says that the application's login guards [`Dashboard::router`], which then needs no password.
    pub fn behind_login(mut self) -> Self {
        self.is_behind_login = true;
        self
    }

    /// Allows actions: buttons that kill a process, and that reset, disable and enable a breaker.
    ///
    /// The `terminate` of a killed process does not run, and its supervisor may restart it.
    ///
    /// With the feature `durable`, further buttons retry and drop a message, erase a key, and repair indexes.
    /// With `jobs`, they retry, cancel and signal a job, and pause and resume a queue. Their use is logged as
    /// a warning.
    pub fn allow_actions(mut self) -> Self {
        self.may_act = true;
        self
    }

    /// Sets which fields of stored states, items, arguments and table values are hidden. By default, these
    /// are the fields that [`Filter`] treats as secret. `Filter::keeping([])` hides all values.
    ///
    /// It also applies to the arguments, results, steps and signals of jobs. Keys, ids and the reasons of
    /// failures are not filtered.
    #[cfg(feature = "durable")]
    pub fn filter_stored(mut self, filter: Filter) -> Self {
        self.filter = filter;
        self
    }

    /// Builds the dashboard, which records incidents from now on.
    ///
    /// # Errors
    ///
    /// [`DashboardError`].
    pub fn build(self) -> Result<Dashboard, DashboardError> {
        if self.password.as_ref().is_some_and(|password| password.len() < PASSWORD_BYTES_MIN) {
            return Err(DashboardError::WeakPassword);
        }
        let tokens = Arc::new(Tokens::new(random::<32>()?).map_err(no_random)?);
        let rule = match self.password {
            Some(password) => Rule::Password(password.into()),
            None => Rule::Key(new_key()?),
        };
        let is_unguarded = matches!(rule, Rule::Key(_)) && !self.is_behind_login;
        let mounted = match rule {
            Rule::Key(_) if is_unguarded && has_new_defaults(&self.node) => Rule::Closed,
            Rule::Key(_) => Rule::Login,
            _ => rule.clone(),
        };
        let shared = Arc::new(Shared {
            observer: Observer::new(&self.node),
            cluster: ClusterObserver::new(&self.node),
            recorder: Recorder::start(&self.node),
            sockets: self.endpoint.map(|endpoint| EndpointObserver::new(endpoint, self.presences)),
            may_act: self.may_act,
            #[cfg(feature = "durable")]
            filter: self.filter,
            node: self.node,
        });
        let access = Arc::new(Access::new(rule, tokens.clone()));
        Ok(Dashboard {
            endpoint: endpoint(&shared, &access)?,
            access,
            mounted: endpoint(&shared, &Arc::new(Access::new(mounted, tokens)))?,
            is_unguarded,
            shared,
            sampler: Arc::new(Once::new()),
        })
    }
}

fn warn_of_unguarded_routes(node: &Node) {
    let advice = "set a password, or put your login in front of the routes and call `behind_login()`";
    if has_new_defaults(node) {
        warn_limited("dashboard", "the routes of `dashboard.router()` refuse all requests", &advice);
    } else {
        let detail = format_args!("it checks nothing, and the new defaults would refuse all; {advice}");
        warn_of_earlier_default(node, "`dashboard.router()` without a password", &detail);
    }
}

/// The endpoint that serves the pages and their sockets.
fn endpoint(shared: &Arc<Shared>, access: &Arc<Access>) -> Result<Endpoint, EndpointError> {
    let sockets = SocketRouter::with_state(shared.clone(), async |shared, _| Ok(shared));
    Endpoint::builder(&shared.node, &PubSub::new())
        .check_origin(access.check_origin())
        .socket("/live", sockets.gate(access.gate()).channel::<PageChannel>("page"))
        .routes(http::routes(shared.clone(), access.clone()))
        .without_health()
        .quiet_requests()
        .limits(Limits::default().with(|limits| {
            (limits.sockets_max, limits.connections_max) = (PAGES_MAX, PAGES_MAX);
        }))
        .build()
}

/// A random key in hexadecimal, so that terminals recognise the whole URL as a link.
fn new_key() -> Result<Arc<str>, DashboardError> {
    let mut key = String::with_capacity(2 * KEY_BYTES);
    for byte in random::<KEY_BYTES>()? {
        // Writing to a string cannot fail.
        let _ = write!(key, "{byte:02x}");
    }
    Ok(key.into())
}

fn random<const N: usize>() -> Result<[u8; N], DashboardError> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).map_err(no_random)?;
    Ok(bytes)
}

fn no_random(error: impl fmt::Display) -> DashboardError {
    DashboardError::Random(error.to_string())
}
