//! A server whose channel does what each event names.

use std::{
    net::SocketAddr,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering::SeqCst},
    },
    time::Duration,
};

use serde::Deserialize;
use serde_json::{Value, json};
use throng::{
    live::{Live, client},
    prelude::*,
    web::{
        ConnectInfo, Limits, Tokens,
        axum::{
            Router,
            extract::Path,
            routing::{get, post},
        },
    },
};
use tokio::time::sleep;

use crate::load_command::live_views;

/// The server closes a connection that is silent for this time.
pub(crate) const IDLE_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Default)]
pub(crate) struct Seen {
    /// The parameter `name` of each connection.
    pub(crate) names: Mutex<Vec<String>>,
    /// The topic and the parameters of each join.
    pub(crate) joins: Mutex<Vec<(String, Value)>>,
    pub(crate) pushes: AtomicU64,
    /// The room of each request for a history.
    pub(crate) histories: Mutex<Vec<String>>,
}

#[derive(Deserialize)]
#[serde(tag = "event", content = "payload", rename_all = "snake_case")]
enum Event {
    Post(Value),
    /// Replies after 20 ms, and leaves out each hundredth broadcast.
    Flawed(Value),
    /// Broadcasts to the others, and does not reply.
    Whisper(Value),
    Refuse {
        reason: String,
    },
    Crash {},
}

struct Room;

impl Channel for Room {
    type Assigns = Arc<Seen>;
    type Params = Value;
    type Event = Event;

    async fn join(params: Value, socket: &mut Socket<'_, Self>) -> Result<Self, JoinError> {
        socket.assigns().joins.lock().unwrap().push((socket.topic().to_owned(), params));
        if socket.topic() == "room:closed-3" { Err(JoinError::refused("it is closed")) } else { Ok(Room) }
    }

    async fn handle_in(&mut self, event: Event, socket: &mut Socket<'_, Self>) -> Result<Reply, Exit> {
        let number = socket.assigns().pushes.fetch_add(1, SeqCst) + 1;
        match event {
            Event::Post(payload) => socket.broadcast("post", payload)?,
            Event::Flawed(payload) => {
                sleep(Duration::from_millis(20)).await;
                socket
                    .broadcast(if number.is_multiple_of(100) { "another event" } else { "post" }, payload)?;
            }
            Event::Whisper(payload) => {
                socket.broadcast_from("post", payload)?;
                return Ok(Reply::none());
            }
            Event::Refuse { reason } => return Ok(Reply::refused(&reason)),
            Event::Crash {} => return Err(Exit::other("on purpose")),
        }
        Ok(Reply::ack())
    }
}

pub(crate) async fn start(idle_timeout: Duration) -> (SocketAddr, Arc<Seen>) {
    let (node, seen) = (Node::new("server"), Arc::new(Seen::default()));
    let connect = async |seen: Arc<Seen>, info: ConnectInfo| {
        let name = info.params.text("name").unwrap_or_default().to_owned();
        seen.names.lock().unwrap().push(name.clone());
        if name == "unwanted" { Err(Refusal::FORBIDDEN) } else { Ok(seen) }
    };
    let login = async |body: String| json!({ "user": { "token": format!("token of {body}") } }).to_string();
    let history = {
        let seen = seen.clone();
        async move |Path(room): Path<String>| {
            seen.histories.lock().unwrap().push(room.clone());
            // Room 2 has no persistent connections.
            ([("connection", if room == "2" { "close" } else { "keep-alive" })], "[]")
        }
    };
    let tokens = Tokens::new("the secret of this test server").unwrap();
    let live = Live::builder(&node, &PubSub::new(), tokens, client!()).build();
    let endpoint = live
        .endpoint(live_views::routes(&seen))
        .socket("/socket", SocketRouter::with_state(seen.clone(), connect).channel::<Room>("room:*"))
        .routes(Router::new().route("/session", post(login)).route("/history/{room}", get(history)))
        .limits(Limits::default().with(|limits| limits.idle_timeout = idle_timeout));
    let endpoint = endpoint.build().unwrap();
    node.start(endpoint.listen(([127, 0, 0, 1], 0))).await.unwrap();
    (endpoint.local_addr().unwrap(), seen)
}
