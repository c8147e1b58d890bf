//! The smallest chat that saves its messages, with a route that returns a constant.
#![cfg(target_os = "linux")]

use serde::Deserialize;
use throng::{durable::Store, prelude::*, queries::Collection, web::axum};
use throng_test::json;

#[derive(Default, serde::Serialize, Deserialize)]
pub(crate) struct Room {
    last_number: u64,
}

const MESSAGES: Collection<Room, u64, String> = Collection::new("messages");

#[durable("rooms", collections = [MESSAGES])]
impl Room {
    #[call]
    fn say(&mut self, text: String, ctx: &mut Ctx<Self>) -> u64 {
        self.last_number += 1;
        ctx.collection(&MESSAGES).insert(self.last_number, text);
        self.last_number
    }
}

struct RoomChannel;

#[derive(Deserialize)]
#[serde(tag = "event", content = "payload", rename_all = "snake_case")]
enum Event {
    Say { id: u64, text: String },
}

impl Channel for RoomChannel {
    type Assigns = Durable<Room>;
    type Params = serde::de::IgnoredAny;
    type Event = Event;

    async fn join(_: Self::Params, _: &mut Socket<'_, Self>) -> Result<Self, JoinError> {
        Ok(RoomChannel)
    }

    async fn handle_in(&mut self, event: Event, socket: &mut Socket<'_, Self>) -> Result<Reply, Exit> {
        let Event::Say { id, text } = event;
        let room = socket.assigns().via(socket.topic().to_owned());
        let number = room.say(text.clone()).idempotency_key(id.to_string()).await?;
        socket.broadcast_from("said", json!({ "number": number, "text": text }))?;
        Ok(Reply::ok(json!({ "number": number })))
    }
}

/// The store has to run already.
pub(crate) async fn start(store: &Store) -> Endpoint {
    let rooms = Durable::<Room>::new("rooms", store);
    store.node().start(&rooms).await.unwrap();
    let sockets = SocketRouter::with_state(rooms, async |rooms, _| Ok(rooms));
    let routes = axum::Router::new().route("/", axum::routing::get(async || "Hello"));
    let endpoint = Endpoint::builder(store.node(), &PubSub::new()).log_requests().routes(routes);
    endpoint.socket("/socket", sockets.channel::<RoomChannel>("room:*")).build().unwrap()
}
