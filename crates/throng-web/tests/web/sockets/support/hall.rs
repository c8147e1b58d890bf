//! A server and channels for tests of message recovery.

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use serde::Deserialize;
use serde_json::{Value, json};
use throng_pubsub::{History, HistoryBuilder, HistoryOptions};
use throng_runtime::Exit;
use throng_web::{
    Broadcast, Channel, EndpointBuilder, JoinError, PubSub, Refusal, Reply, Socket, SocketRef, SocketRouter,
    WhenSlow,
};
use tokio::sync::Semaphore;

use super::{Client, Server};

/// A server with recovering channels at `/halls`, its `PubSub` and its history.
pub(crate) struct RecoveryServer {
    pub(crate) server: Server,
    pub(crate) pubsub: PubSub,
    pub(crate) history: History,
    pub(crate) shared: SharedState,
}

/// State shared by the channels of all clients.
#[derive(Clone, Default)]
pub(crate) struct SharedState {
    /// How often an event was handled.
    pub(crate) handled: Arc<AtomicUsize>,
    /// What `wait` waits for.
    pub(crate) gate: Arc<Gate>,
}

pub(crate) struct Gate(pub(crate) Semaphore);

impl Default for Gate {
    fn default() -> Gate {
        Gate(Semaphore::new(0))
    }
}

#[derive(Clone)]
pub(crate) struct User {
    name: String,
    shared: SharedState,
}

impl RecoveryServer {
    pub(crate) async fn open() -> RecoveryServer {
        RecoveryServer::with(|options| options).await
    }

    /// With other options for the topics `hall:*` and `gallery:*`.
    pub(crate) async fn with(change: impl FnOnce(HistoryOptions) -> HistoryOptions) -> RecoveryServer {
        let options = change(HistoryOptions::default().transient(["typing"]));
        RecoveryServer::with_history(history_builder(options), |builder| builder).await
    }

    pub(crate) async fn with_history(
        history: HistoryBuilder,
        change: impl FnOnce(EndpointBuilder) -> EndpointBuilder,
    ) -> RecoveryServer {
        RecoveryServer::on(PubSub::new(), history, change).await
    }

    pub(crate) async fn on(
        pubsub: PubSub,
        history: HistoryBuilder,
        change: impl FnOnce(EndpointBuilder) -> EndpointBuilder,
    ) -> RecoveryServer {
        let history = history.build();
        let (pubsub, shared) = (pubsub.with_history(&history), SharedState::default());
        let router = sockets(shared.clone());
        let server = Server::on(&pubsub, |builder| change(builder.socket("/halls", router))).await;
        RecoveryServer { server, pubsub, history, shared }
    }

    /// A client by the name of `user`; `anonymous` has no socket id.
    pub(crate) async fn client(&self, user: &str) -> Client {
        let path = format!("/halls/websocket?user={user}&vsn=2.0.0");
        Client::connect(self.server.addr, &path).await
    }

    pub(crate) fn say(&self, topic: &str, n: u64) {
        self.pubsub.broadcast(topic, "said", json!({ "n": n })).unwrap();
    }

    pub(crate) fn handled(&self) -> usize {
        self.shared.handled.load(Ordering::SeqCst)
    }
}

/// A history builder for the topics of the recovering channels.
pub(crate) fn history_builder(options: HistoryOptions) -> HistoryBuilder {
    let topics = ["hall:*", "gallery:*", "lounge:*"];
    topics.into_iter().fold(History::builder(), |history, topic| history.topics(topic, options.clone()))
}

/// The `history` field of a join reply.
pub(crate) fn history_of(reply: &Value) -> &Value {
    &reply["response"]["history"]
}

/// The offset and the payload's `n` of each message in a history page.
pub(crate) fn history_entries(history: &Value) -> Vec<(u64, u64)> {
    let messages = history["messages"].as_array().unwrap();
    messages.iter().map(|m| (m["offset"].as_u64().unwrap(), m["payload"]["n"].as_u64().unwrap())).collect()
}

fn sockets(shared: SharedState) -> SocketRouter<User> {
    SocketRouter::with_state(shared, async |shared, info| {
        let name = info.params.text("user").ok_or(Refusal::FORBIDDEN)?.to_owned();
        Ok(User { name, shared })
    })
    .id(|user: &User| (user.name != "anonymous").then(|| format!("visitor:{}", user.name)))
    .channel::<RecoveringChannel>("hall:*")
    .channel::<InterceptingChannel>("gallery:*")
    .channel::<CoalescingChannel>("lounge:*")
    .channel::<PlainChannel>("cellar:*")
}

/// Replays missed broadcasts; `secret` events are replayed only to `ada`.
struct RecoveringChannel {
    deferred: Option<SocketRef>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RecoveringParams {
    #[serde(default)]
    reply: Option<Value>,
}

#[derive(Deserialize)]
#[serde(tag = "event", content = "payload", rename_all = "snake_case", deny_unknown_fields)]
enum RecoveringEvent {
    Say(Value),
    Shout(Value),
    /// Answers with how often anything was handled.
    Count {},
    /// Waits for the gate, and counts.
    Wait {},
    Silence {},
    Crash {},
    Defer {},
    AnswerDeferred {},
    Id {},
    Large {},
}

impl Channel for RecoveringChannel {
    type Assigns = User;
    type Params = RecoveringParams;
    type Event = RecoveringEvent;
    const RECOVERS: bool = true;
    const GRACE: Option<Duration> = Some(Duration::from_millis(200));

    async fn join(
        params: RecoveringParams,
        socket: &mut Socket<'_, Self>,
    ) -> Result<RecoveringChannel, JoinError> {
        if let Some(reply) = params.reply {
            socket.reply_to_join(reply)?;
        }
        Ok(RecoveringChannel { deferred: None })
    }

    fn replays(&self, missed: &Broadcast, socket: &Socket<'_, Self>) -> bool {
        missed.event() != "secret" || socket.assigns().name == "ada"
    }

    async fn handle_in(
        &mut self,
        event: RecoveringEvent,
        socket: &mut Socket<'_, Self>,
    ) -> Result<Reply, Exit> {
        let shared = socket.assigns().shared.clone();
        let count = || shared.handled.fetch_add(1, Ordering::SeqCst) + 1;
        Ok(match event {
            RecoveringEvent::Say(value) => {
                count();
                socket.broadcast("said", value)?;
                Reply::ack()
            }
            RecoveringEvent::Shout(value) => {
                socket.broadcast_from("said", value)?;
                Reply::ack()
            }
            RecoveringEvent::Count {} => Reply::ok(json!({ "count": count() })),
            RecoveringEvent::Wait {} => {
                shared.gate.0.acquire().await.map_err(Exit::from)?.forget();
                Reply::ok(json!({ "count": count() }))
            }
            RecoveringEvent::Silence {} => {
                count();
                Reply::none()
            }
            RecoveringEvent::Crash {} => {
                count();
                return Err(Exit::other("told to"));
            }
            RecoveringEvent::Defer {} => {
                count();
                self.deferred = socket.socket_ref();
                Reply::none()
            }
            RecoveringEvent::AnswerDeferred {} => {
                if let Some(deferred) = self.deferred.take() {
                    deferred.ok(json!({ "deferred": true }))?;
                }
                Reply::ack()
            }
            RecoveringEvent::Id {} => Reply::ok(json!({ "id": socket.message_id() })),
            RecoveringEvent::Large {} => Reply::ok(json!({ "count": count(), "x": "x".repeat(20 << 10) })),
        })
    }
}

/// Intercepts `whispered` events, and drops those whose `n` is a multiple of 4.
struct InterceptingChannel;

impl Channel for InterceptingChannel {
    type Assigns = User;
    type Params = ();
    type Event = Value;
    const RECOVERS: bool = true;
    const INTERCEPTS: &'static [&'static str] = &["whispered"];

    async fn join((): (), _: &mut Socket<'_, Self>) -> Result<InterceptingChannel, JoinError> {
        Ok(InterceptingChannel)
    }

    async fn handle_in(&mut self, _: Value, _: &mut Socket<'_, Self>) -> Result<Reply, Exit> {
        Ok(Reply::none())
    }

    async fn handle_out(&mut self, broadcast: &Broadcast, socket: &mut Socket<'_, Self>) -> Result<(), Exit> {
        let heard: Value = broadcast.payload().parse()?;
        if heard["n"].as_u64().is_some_and(|n| n % 4 != 0) {
            let to = &socket.assigns().name;
            socket.push("whispered", json!({ "n": heard["n"], "by": heard["by"], "to": to }))?;
        }
        Ok(())
    }
}

/// Delays broadcasts until the next reply, and keeps only the latest `cursor` and `score`.
struct CoalescingChannel;

impl Channel for CoalescingChannel {
    type Assigns = User;
    type Params = ();
    type Event = Value;
    const RECOVERS: bool = true;
    const BROADCAST_DELAY: Duration = Duration::from_secs(3600);
    const WHEN_SLOW: &'static [(&'static str, WhenSlow)] =
        &[("cursor", WhenSlow::KeepLatest), ("score", WhenSlow::Coalesce(|_, newer| Some(newer.clone())))];

    async fn join((): (), _: &mut Socket<'_, Self>) -> Result<CoalescingChannel, JoinError> {
        Ok(CoalescingChannel)
    }

    async fn handle_in(&mut self, event: Value, _: &mut Socket<'_, Self>) -> Result<Reply, Exit> {
        Ok(Reply::ok(event))
    }
}

/// A channel without recovery.
struct PlainChannel;

impl Channel for PlainChannel {
    type Assigns = User;
    type Params = Value;
    type Event = Value;

    async fn join(params: Value, socket: &mut Socket<'_, Self>) -> Result<PlainChannel, JoinError> {
        socket.reply_to_join(json!({ "params": params }))?;
        Ok(PlainChannel)
    }

    async fn handle_in(&mut self, event: Value, _: &mut Socket<'_, Self>) -> Result<Reply, Exit> {
        Ok(Reply::ok(event))
    }
}
