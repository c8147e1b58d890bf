//! A mount: a socket type at a path, with its own options.
//!
//! ```text
//!   Mount::at("/of/{tenant}/socket")          /of/acme/socket/websocket?user=ada
//!         └── websocket (or a path of yours)  └── {tenant} and the query become the parameters of connect
//! ```

use std::{fmt, sync::Arc};

use axum::{http::Extensions, response::Response};

use super::{Cookies, Limits, Refusal, session_cookie::SessionReader};
use crate::{LongPoll, origin::CheckOrigin, telemetry::Redact};

/// A path at which a socket type is mounted, with options for this path alone.
///
/// Where no options are needed, a string will do.
///
/// Two mounts may share one [`SocketRouter`](super::SocketRouter), which is cheap to clone.
///
/// ```
/// use std::time::Duration;
/// # use throng_web::Mount;
/// # use throng_runtime::Node;
/// # use throng_web::{Endpoint, PubSub, SocketRouter};
///
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), throng_web::EndpointError> {
/// # let (node, pubsub) = (Node::new("shop"), PubSub::new());
/// # let sockets = SocketRouter::new(async |_| Ok(()));
/// let impatient = Mount::at("/socket_fast").limits(|limits| {
///     limits.idle_timeout = Duration::from_secs(1);
///     limits.channels_per_connection_max = 5;
/// });
/// let endpoint = Endpoint::builder(&node, &pubsub)
///     .socket("/socket", sockets.clone())
///     .socket(impatient, sockets)
///     .build()?;
/// # Ok(()) }
/// ```
#[must_use = "pass the mount to `EndpointBuilder::socket`"]
pub struct Mount {
    pub(super) path: String,
    pub(super) websocket: Option<String>,
    pub(super) longpoll: Option<LongPoll>,
    pub(super) check_origin: Option<CheckOrigin>,
    /// Whether only the endpoint's exact origin and the trusted origins may connect.
    pub(super) needs_exact_origin: bool,
    pub(super) auth_token: bool,
    pub(super) subprotocols: Vec<String>,
    pub(super) limits: Vec<LimitsChange>,
    pub(super) error_handler: Option<ErrorHandler>,
    pub(super) constants: Extensions,
    pub(super) session: Option<SessionReader>,
    pub(super) redact_join: Redact,
}

type LimitsChange = Box<dyn FnOnce(&mut Limits) + Send>;

/// Makes the answer to a client that was refused for a reason.
pub(crate) type ErrorHandler = Arc<dyn Fn(&Refusal) -> Response + Send + Sync>;

impl Mount {
    /// A mount at this path. A segment `{name}` becomes a connect parameter.
    pub fn at(path: impl Into<String>) -> Mount {
        Mount {
            path: path.into().trim_end_matches('/').to_owned(),
            websocket: Some("websocket".to_owned()),
            longpoll: None,
            check_origin: None,
            needs_exact_origin: false,
            auth_token: false,
            subprotocols: Vec::new(),
            limits: Vec::new(),
            error_handler: None,
            constants: Extensions::new(),
            session: None,
            redact_join: |_| {},
        }
    }

    /// Sets the path below the mount at which WebSockets open; the default is `websocket`. It may have
    /// `{name}` segments.
    pub fn websocket_path(mut self, path: &str) -> Mount {
        self.websocket = Some(path.trim_matches('/').to_owned());
        self
    }

    /// Disables WebSockets here.
    pub fn without_websocket(mut self) -> Mount {
        self.websocket = None;
        self
    }

    /// Enables long-polling here, with options that replace those of the socket type.
    pub fn longpoll(mut self, longpoll: LongPoll) -> Mount {
        self.longpoll = Some(longpoll);
        self
    }

    /// Sets which origins may connect here, instead of the endpoint's setting.
    pub fn check_origin(mut self, check_origin: CheckOrigin) -> Mount {
        self.check_origin = Some(check_origin);
        self
    }

    /// Accepts the token that phoenix.js sends as its `authToken`.
    ///
    /// It travels in a header, so logs of URLs do not contain it. The application finds it in
    /// [`ConnectInfo::auth_token`](super::ConnectInfo::auth_token).
    pub fn auth_token(mut self) -> Mount {
        self.auth_token = true;
        self
    }

    /// Adds subprotocols that clients may request beside `phoenix`, in order of preference.
    pub fn subprotocols<'a>(mut self, names: impl IntoIterator<Item = &'a str>) -> Mount {
        self.subprotocols.extend(names.into_iter().map(str::to_owned));
        self
    }

    /// Changes limits of the connections made here; the others are the endpoint's.
    ///
    /// Limits of the endpoint as a whole cannot be changed here: [`Limits::sockets_max`],
    /// [`Limits::sockets_per_peer_max`], and
    /// those of HTTP connections.
    pub fn limits(mut self, change: impl FnOnce(&mut Limits) + Send + 'static) -> Mount {
        self.limits.push(Box::new(change));
        self
    }

    /// Sets the response to clients that the application refuses [with a reason](Refusal::because), instead
    /// of the endpoint's [error handler](super::EndpointBuilder::error_handler).
    pub fn error_handler(mut self, handler: impl Fn(&Refusal) -> Response + Send + Sync + 'static) -> Mount {
        self.error_handler = Some(Arc::new(handler));
        self
    }

    /// Gives the connect function all headers, as the session `HeaderMap`. No token guards their cookies, so
    /// it admits only the origins that could read the endpoint's routes. For throng-api; no part of the API.
    #[doc(hidden)]
    pub fn session_without_token(mut self) -> Mount {
        self.session = Some(SessionReader::of_all_headers());
        self.needs_exact_origin = true;
        self
    }

    /// Changes what observers see of the payload of each join, before the endpoint's
    /// [`Filter`](crate::telemetry::Filter) applies. Channels get the payload unchanged.
    pub fn redact_joins(mut self, redact: fn(&mut serde_json::Value)) -> Mount {
        self.redact_join = redact;
        self
    }

    /// Adds a value that connect functions find by its type, with
    /// [`ConnectInfo::constant`](super::ConnectInfo::constant).
    pub fn constant<T: Clone + Send + Sync + 'static>(mut self, value: T) -> Mount {
        self.constants.insert(value);
        self
    }

    /// Passes the page's session, kept in a cookie, to connect functions if the page proves its origin with a
    /// CSRF token.
    ///
    /// Browsers send cookies with WebSocket requests of any page. So
    /// [`ConnectInfo::session`](super::ConnectInfo::session)
    /// returns the session that `read` finds only if the parameter `_csrf_token` is present and `verify`
    /// accepts it for this session.
    ///
    /// ```
    /// # use throng_web::Mount;
    /// #[derive(Clone)]
    /// struct Session { user: String, csrf: String }
    /// # fn unseal(_: &str) -> Option<Session> { None }
    /// # fn same_secret(_: &str, _: &str) -> bool { false }
    ///
    /// let mount = Mount::at("/socket").session(
    ///     |cookies| unseal(cookies.get("session")?),
    ///     |session: &Session, token| same_secret(&session.csrf, token),
    /// );
    /// # let _ = mount;
    /// ```
    pub fn session<S: Clone + Send + Sync + 'static>(
        mut self,
        read: impl Fn(Cookies<'_>) -> Option<S> + Send + Sync + 'static,
        verify: impl Fn(&S, &str) -> bool + Send + Sync + 'static,
    ) -> Mount {
        self.session = Some(SessionReader::new(read, verify));
        self
    }

    /// The routes of all its transports.
    pub(super) fn routes(&self) -> impl Iterator<Item = String> {
        self.websocket_route().into_iter().chain(self.longpoll_route())
    }

    /// The route of WebSockets, if they are enabled.
    pub(super) fn websocket_route(&self) -> Option<String> {
        self.websocket.as_ref().map(|suffix| self.below(suffix))
    }

    /// The route of long-polling, if it is enabled.
    pub(super) fn longpoll_route(&self) -> Option<String> {
        self.longpoll.as_ref().map(|longpoll| self.below(longpoll.path.trim_matches('/')))
    }

    /// The route at which phoenix.js would poll, if long-polling is disabled.
    pub(super) fn disabled_longpoll_route(&self) -> Option<String> {
        self.longpoll.is_none().then(|| self.below(&LongPoll::default().path))
    }

    /// Appends a suffix to the mount's path.
    fn below(&self, suffix: &str) -> String {
        if suffix.is_empty() { self.path.clone() } else { format!("{}/{suffix}", self.path) }
    }
}

impl From<&str> for Mount {
    fn from(path: &str) -> Mount {
        Mount::at(path)
    }
}

impl From<String> for Mount {
    fn from(path: String) -> Mount {
        Mount::at(path)
    }
}

impl fmt::Debug for Mount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Mount").field("path", &self.path).finish_non_exhaustive()
    }
}
