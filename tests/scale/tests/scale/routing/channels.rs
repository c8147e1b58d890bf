//! Channels confirm their topics when they join.

use std::time::Duration;

use serde_json::{Value, json};
use throng_runtime::{Ctx, Exit, GenServer, Handled, Handler, Init};
use throng_test::TestSocket;
use throng_web::{
    Channel, CloseReason, CustomJoin, Endpoint, FromClient, JoinError, Refusal, Reply, Socket, SocketRouter,
};
use tokio::time::sleep;

use super::nodes::{Chat, ROOM, SETTLED, three_nodes};

struct Room;

impl Channel for Room {
    type Assigns = ();
    type Params = Value;
    type Event = Value;

    async fn join(_: Value, _: &mut Socket<'_, Self>) -> Result<Room, JoinError> {
        Ok(Room)
    }

    async fn handle_in(&mut self, _: Value, _: &mut Socket<'_, Self>) -> Result<Reply, Exit> {
        Ok(Reply::ack())
    }
}

/// A custom channel that accepts its client after a long time.
struct WaitingRoom;

impl GenServer for WaitingRoom {
    type Args = CustomJoin<()>;

    async fn init(join: CustomJoin<()>, ctx: &mut Ctx<Self>) -> Init<Self> {
        let owner = throng_pubsub::OtherProcess::new(ctx.node(), ctx.me());
        tokio::spawn(async move {
            sleep(SETTLED).await;
            join.socket.accept(&owner, json!({})).unwrap();
        });
        Ok(WaitingRoom)
    }
}

impl Handler<FromClient> for WaitingRoom {
    async fn handle(&mut self, _: FromClient, _: &mut Ctx<Self>) -> Handled<FromClient> {
        Ok(())
    }
}

async fn connect(chat: &Chat) -> (Endpoint, TestSocket) {
    let sockets = SocketRouter::new(async |_| Ok::<(), Refusal>(()));
    let sockets = sockets.id(|()| Some("user:1".to_owned())).channel::<Room>("room:*");
    let sockets = sockets.custom("waiting", WaitingRoom::child);
    let endpoint = Endpoint::builder(&chat.node, &chat.pubsub).socket("/socket", sockets).build().unwrap();
    let socket = TestSocket::connect(&endpoint, "/socket", json!({})).await.unwrap();
    (endpoint, socket)
}

#[tokio::test(start_paused = true)]
async fn k34_a_client_that_has_joined_gets_the_next_broadcast_of_a_distant_node() {
    let (cluster, [a, b, _c]) = three_nodes().await;
    cluster.delay("a", "b", Duration::from_millis(20));
    let (_endpoint, socket) = connect(&a).await;
    let mut room = socket.join(ROOM, json!({})).await.unwrap();
    b.say(ROOM, 1);
    room.expect_broadcast("said", json!({ "number": 1 })).await;
}

#[tokio::test(start_paused = true)]
async fn k35_a_disconnect_reaches_a_socket_that_has_just_connected() {
    let (cluster, [a, b, _c]) = three_nodes().await;
    cluster.delay("a", "b", Duration::from_millis(20));
    let (_endpoint, socket) = connect(&a).await;
    b.pubsub.broadcast("user:1", "disconnect", json!({})).unwrap();
    assert_eq!(socket.expect_end().await, Some(CloseReason::Disconnected));
}

#[tokio::test(start_paused = true)]
async fn k34_a_custom_channel_that_accepts_late_is_still_confirmed() {
    let (cluster, [a, b, _c]) = three_nodes().await;
    cluster.delay("a", "b", Duration::from_millis(20));
    let (_endpoint, socket) = connect(&a).await;
    let socket = socket.deadline(2 * SETTLED);
    let mut room = socket.join("waiting", json!({})).await.unwrap();
    b.say("waiting", 1);
    room.expect_broadcast("said", json!({ "number": 1 })).await;
}
