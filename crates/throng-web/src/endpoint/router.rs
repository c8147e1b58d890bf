//! `SocketRouter`: the connect function and channel routes of a socket type.

use std::{fmt, pin::Pin, sync::Arc, time::SystemTime};

use throng_runtime::{ChildSpec, GenServer, Handler, Node, Pid, StartError};

use super::{ConnectInfo, Refusal, TokenGate, client_session::ClientSession, gate::GateError};
use crate::{
    LongPoll,
    channel::{
        AdoptingRoute, Channel, CustomJoin, CustomRoute, FromClient, JoinRequest, Route, StartChannel,
        StartFuture,
    },
    origin::CheckOrigin,
    topic_pattern::{Routes, TopicPattern, TopicPatternError},
    websocket::Compress,
};

type Connect<A> =
    Arc<dyn Fn(ConnectInfo) -> Pin<Box<dyn Future<Output = Result<A, Refusal>> + Send>> + Send + Sync>;
type Identify<A> = Arc<dyn Fn(&A) -> Option<String> + Send + Sync>;
type Expires<A> = Arc<dyn Fn(&A) -> Option<SystemTime> + Send + Sync>;
type Refresh<A> =
    Arc<dyn Fn(A, String) -> Pin<Box<dyn Future<Output = Result<A, Refusal>> + Send>> + Send + Sync>;

/// A socket type: who may connect, and which topics route to which channels.
///
/// `A` are the assigns, what the application knows of a connected client. Mount it at one or more paths of an
/// [`Endpoint`](super::Endpoint); it is cheap to clone.
///
/// ```
/// # use throng_web::{Channel, JoinError, Reply, Socket, SocketRouter, Refusal};
/// # use throng_runtime::Exit;
/// # struct Room;
/// # impl Channel for Room {
/// #     type Assigns = String; type Params = (); type Event = serde_json::Value;
/// #     async fn join(_: (), _: &mut Socket<'_, Self>) -> Result<Self, JoinError> { Ok(Room) }
/// #     async fn handle_in(&mut self, _: serde_json::Value, _: &mut Socket<'_, Self>) -> Result<Reply, Exit> { Ok(Reply::none()) }
/// # }
/// let sockets = SocketRouter::new(async |info| {
///     info.params.text("user").map(str::to_owned).ok_or(Refusal::FORBIDDEN)
/// })
/// .id(|user: &String| Some(format!("users_socket:{user}")))
/// .channel::<Room>("room:*");
/// ```
#[must_use = "mount the socket type with `EndpointBuilder::socket`"]
pub struct SocketRouter<A> {
    connect: Connect<A>,
    pub(super) identify: Identify<A>,
    pub(super) gate: Option<TokenGate>,
    pub(super) expires: Option<Expires<A>>,
    pub(super) refresh: Option<Refresh<A>>,
    pub(super) routes: Routes<Arc<dyn StartChannel<A>>>,
    pattern_errors: Vec<TopicPatternError>,
    options: SocketOptions,
}

/// Options for all mounts of a socket type; a mount may override them.
#[derive(Clone, Debug, Default)]
pub(crate) struct SocketOptions {
    /// Replaces the endpoint's origin check.
    pub(crate) check_origin: Option<CheckOrigin>,
    pub(crate) auth_token: bool,
    pub(crate) compress: Option<Compress>,
    pub(crate) longpoll: Option<LongPoll>,
}

impl<A: Clone + Send + Sync + 'static> SocketRouter<A> {
    /// A socket type with this connect function, which returns the assigns of a client or refuses it.
    ///
    /// If `connect` needs state of the application, use [`SocketRouter::with_state`].
    pub fn new<F, Fut>(connect: F) -> SocketRouter<A>
    where
        // If `connect` captures, the compiler quotes the next line, with its comment.
        F: Fn(ConnectInfo) -> Fut + Send + Sync + 'static, // captures nothing: pass state by `SocketRouter::with_state`
        Fut: Future<Output = Result<A, Refusal>> + Send + 'static,
    {
        SocketRouter::from_connect(Arc::new(move |info| Box::pin(connect(info))))
    }

    /// As [`SocketRouter::new`], with application state that is cloned for each call of `connect`.
    ///
    /// An async closure cannot lend its captures to a future that outlives the call, so `connect` must not
    /// capture anything.
    ///
    /// ```
    /// # use std::sync::Arc;
    /// # use throng_web::{ConnectInfo, MaxAge, Refusal, SocketRouter, Tokens};
    /// # #[derive(Clone)] struct User { name: String }
    /// let tokens = Arc::new(Tokens::new("a secret key base of at least twenty bytes")?);
    /// let sockets = SocketRouter::with_state(tokens, async |tokens, info| {
    ///     let token = info.params.text("token").ok_or(Refusal::FORBIDDEN)?;
    ///     let data = tokens.verify("user socket", token, MaxAge::FromToken).map_err(|_| Refusal::FORBIDDEN)?;
    ///     Ok(User { name: data.as_str().ok_or(Refusal::FORBIDDEN)?.to_owned() })
    /// });
    /// # let _: SocketRouter<User> = sockets;
    /// # Ok::<(), throng_web::WeakSecret>(())
    /// ```
    pub fn with_state<S, F, Fut>(state: S, connect: F) -> SocketRouter<A>
    where
        S: Clone + Send + Sync + 'static,
        F: Fn(S, ConnectInfo) -> Fut + Send + Sync + 'static,
        Fut: Future<Output = Result<A, Refusal>> + Send + 'static,
    {
        SocketRouter::from_connect(Arc::new(move |info| Box::pin(connect(state.clone(), info))))
    }

    fn from_connect(connect: Connect<A>) -> SocketRouter<A> {
        SocketRouter {
            connect,
            identify: Arc::new(|_| None),
            gate: None,
            expires: None,
            refresh: None,
            routes: Routes::new(),
            pattern_errors: Vec::new(),
            options: SocketOptions::default(),
        }
    }

    /// Sets which origins may connect, instead of the endpoint's setting; a [`Mount`](super::Mount) may
    /// override it.
    pub fn check_origin(mut self, check_origin: CheckOrigin) -> SocketRouter<A> {
        self.options.check_origin = Some(check_origin);
        self
    }

    /// Accepts the token that phoenix.js sends as its `authToken`, at all mounts.
    ///
    /// It travels in `Sec-WebSocket-Protocol`, so logs of URLs do not contain it. The application finds it in
    /// [`ConnectInfo::auth_token`].
    pub fn auth_token(mut self) -> SocketRouter<A> {
        self.options.auth_token = true;
        self
    }

    /// Compresses messages for clients that support it; by default none are compressed.
    pub fn compress(mut self, compress: Compress) -> SocketRouter<A> {
        self.options.compress = Some(compress);
        self
    }

    /// Enables long-polling at `<path>/longpoll` of all mounts.
    ///
    /// phoenix.js falls back to it if `longPollFallbackMs` is set and no WebSocket opens.
    pub fn longpoll(mut self, longpoll: LongPoll) -> SocketRouter<A> {
        self.options.longpoll = Some(longpoll);
        self
    }

    /// Sets the socket id of each client.
    ///
    /// [`Endpoint::disconnect`](super::Endpoint::disconnect), or a broadcast of `disconnect` on the topic of
    /// this name, closes all connections with the id.
    pub fn id(mut self, identify: impl Fn(&A) -> Option<String> + Send + Sync + 'static) -> SocketRouter<A> {
        self.identify = Arc::new(identify);
        self
    }

    /// Requires a valid token to connect, and closes the connection when it expires. Implies
    /// [`auth_token`](SocketRouter::auth_token).
    pub fn gate(mut self, gate: TokenGate) -> SocketRouter<A> {
        self.gate = Some(gate);
        self.auth_token()
    }

    /// Sets when a session expires, for tokens that a [`TokenGate`] does not verify.
    ///
    /// The connection is then closed with 4001, and phoenix.js reconnects with a new token.
    pub fn expires_at(
        mut self,
        expires: impl Fn(&A) -> Option<SystemTime> + Send + Sync + 'static,
    ) -> SocketRouter<A> {
        self.expires = Some(Arc::new(expires));
        self
    }

    /// Accepts new tokens from connected clients: the event `access_token` with `{token}` on the topic
    /// `phoenix`.
    ///
    /// The function returns the new assigns, which apply to channels joined from then on. The client's
    /// [id](SocketRouter::id)
    /// must not change.
    ///
    /// With a [`TokenGate`] this is optional: without it, a new token must carry the same data, and only
    /// extends the session.
    ///
    /// ```
    /// # use std::time::SystemTime;
    /// # use throng_web::{ConnectInfo, Refusal, SocketRouter};
    /// # async fn introspect(_: &str) -> Option<(String, SystemTime)> { None }
    /// #[derive(Clone)]
    /// struct User { name: String, until: SystemTime }
    ///
    /// /// Asks the service that issued the token.
    /// async fn user(token: &str) -> Result<User, Refusal> {
    ///     let (name, until) = introspect(token).await.ok_or(Refusal::FORBIDDEN)?;
    ///     Ok(User { name, until })
    /// }
    /// let sockets = SocketRouter::new(async |info: ConnectInfo| {
    ///     user(info.auth_token.as_deref().ok_or(Refusal::FORBIDDEN)?).await
    /// })
    /// .auth_token()
    /// .id(|user: &User| Some(format!("users_socket:{}", user.name)))
    /// .expires_at(|user| Some(user.until))
    /// .refresh(async |_, token: String| user(&token).await);
    /// # let _ = sockets;
    /// ```
    pub fn refresh<F, Fut>(mut self, refresh: F) -> SocketRouter<A>
    where
        F: Fn(A, String) -> Fut + Send + Sync + 'static,
        Fut: Future<Output = Result<A, Refusal>> + Send + 'static,
    {
        self.refresh = Some(Arc::new(move |assigns, token| Box::pin(refresh(assigns, token))));
        self
    }

    /// Routes topics to a channel type. The pattern is an exact topic or `"prefix*"`; the first match wins.
    ///
    /// An invalid pattern is reported when the endpoint is built.
    pub fn channel<C: Channel<Assigns = A>>(self, pattern: &str) -> SocketRouter<A> {
        self.route(pattern, Route::<C, _>::new(|_| ()))
    }

    /// As [`SocketRouter::channel`], and changes the assigns for channels of this route, so that one type can
    /// serve several routes.
    pub fn channel_with<C: Channel<Assigns = A>>(
        self,
        pattern: &str,
        assign: impl Fn(&mut A) + Send + Sync + 'static,
    ) -> SocketRouter<A> {
        self.route(pattern, Route::<C, _>::new(assign))
    }

    /// Routes topics to a server of the application, one process per join, which handles joins, events and
    /// leaves itself.
    ///
    /// Most applications do not need this: a [`Channel`] does all that.
    ///
    /// ```
    /// # use throng_runtime::{Ctx, Exit, GenServer, Halt, Handled, Handler, Init};
    /// # use throng_web::{CustomJoin, FromClient, SocketRouter};
    /// /// Replies to each event with its payload.
    /// struct Echo(CustomJoin<()>);
    ///
    /// impl GenServer for Echo {
    ///     type Args = CustomJoin<()>;
    ///     async fn init(join: CustomJoin<()>, ctx: &mut Ctx<Self>) -> Init<Self> {
    ///         join.socket.accept(ctx, &join.params)?;
    ///         Ok(Echo(join))
    ///     }
    /// }
    ///
    /// impl Handler<FromClient> for Echo {
    ///     async fn handle(&mut self, message: FromClient, _: &mut Ctx<Self>) -> Handled<FromClient> {
    ///         match message {
    ///             FromClient::Event(event) => return Ok(event.reply.ok(&event.payload)?),
    ///             FromClient::Leave(leave) => leave.confirm(),
    ///             _ => {}
    ///         }
    ///         Err(Halt::Stop(Exit::Normal))
    ///     }
    /// }
    ///
    /// let sockets = SocketRouter::new(async |_| Ok(())).custom("echo:*", Echo::child);
    /// ```
    pub fn custom<S>(
        self,
        pattern: &str,
        child: impl Fn(CustomJoin<A>) -> ChildSpec<S> + Send + Sync + 'static,
    ) -> SocketRouter<A>
    where
        S: GenServer + Handler<FromClient>,
    {
        self.route(pattern, CustomRoute(child))
    }

    /// As [`SocketRouter::custom`], for servers that may run before their join. Clients get no broadcasts of
    /// these topics. The connection waits for `server`. For throng-live; no part of the API.
    #[doc(hidden)]
    pub fn adopting<S, Fut>(
        self,
        pattern: &str,
        server: impl Fn(CustomJoin<A>) -> Fut + Send + Sync + 'static,
    ) -> SocketRouter<A>
    where
        S: GenServer + Handler<FromClient>,
        Fut: Future<Output = Result<Pid<S>, StartError>> + Send,
    {
        self.route(pattern, AdoptingRoute(server))
    }

    fn route(mut self, pattern: &str, to: impl StartChannel<A> + 'static) -> SocketRouter<A> {
        match TopicPattern::parse(pattern) {
            Ok(pattern) => self.routes.add(pattern, Arc::new(to)),
            Err(error) => self.pattern_errors.push(error),
        }
        self
    }
}

impl<A> Clone for SocketRouter<A> {
    fn clone(&self) -> SocketRouter<A> {
        SocketRouter {
            connect: self.connect.clone(),
            identify: self.identify.clone(),
            gate: self.gate.clone(),
            expires: self.expires.clone(),
            refresh: self.refresh.clone(),
            routes: self.routes.clone(),
            pattern_errors: self.pattern_errors.clone(),
            options: self.options.clone(),
        }
    }
}

impl<A> fmt::Debug for SocketRouter<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SocketRouter").finish_non_exhaustive()
    }
}

/// A [`SocketRouter`] with its assigns type erased.
pub(crate) trait SocketType: Send + Sync {
    /// Verifies the client's token, if there is a gate.
    fn check_token(&self, info: &mut ConnectInfo) -> Result<(), Refusal>;

    /// Calls the application's connect function.
    fn connect(self: Arc<Self>, info: ConnectInfo) -> ConnectFuture;

    /// Invalid topic patterns of its routes.
    fn pattern_errors(&self) -> &[TopicPatternError];

    fn options(&self) -> &SocketOptions;
}

pub(crate) type ConnectFuture = Pin<Box<dyn Future<Output = Result<Arc<dyn Session>, Refusal>> + Send>>;

impl<A: Clone + Send + Sync + 'static> SocketType for SocketRouter<A> {
    fn check_token(&self, info: &mut ConnectInfo) -> Result<(), Refusal> {
        if let Some(gate) = &self.gate {
            info.token = gate.check(info, SystemTime::now()).map_err(GateError::refusal)?;
        }
        Ok(())
    }

    fn connect(self: Arc<Self>, info: ConnectInfo) -> ConnectFuture {
        Box::pin(async move {
            let token = info.token.clone();
            let assigns = (self.connect)(info).await?;
            let session = ClientSession::new(assigns, token, self)?;
            Ok(Arc::new(session) as Arc<dyn Session>)
        })
    }

    fn pattern_errors(&self) -> &[TopicPatternError] {
        &self.pattern_errors
    }

    fn options(&self) -> &SocketOptions {
        &self.options
    }
}

/// The session of a connected client, with its assigns type erased.
pub(crate) trait Session: Send + Sync {
    /// The socket id.
    fn id(&self) -> Option<&Arc<str>>;

    /// Whether the session may expire.
    fn is_live(&self) -> bool;

    /// Whether the client may send new tokens.
    fn renews(&self) -> bool;

    /// When the session expires; never, if `None`.
    fn expires_at(&self) -> Option<SystemTime>;

    /// Whether the token used to connect has been revoked since.
    fn is_revoked(&self) -> bool;

    /// Verifies a new token; returns the new expiry.
    fn refresh(self: Arc<Self>, token: String) -> RefreshFuture;

    /// Whether the topic has a route.
    fn routes(&self, topic: &str) -> bool;

    /// Starts the channel of a join.
    fn start<'a>(&'a self, node: &'a Node, join: JoinRequest) -> StartFuture<'a>;
}

pub(crate) type RefreshFuture = Pin<Box<dyn Future<Output = Result<Option<SystemTime>, Refusal>> + Send>>;
