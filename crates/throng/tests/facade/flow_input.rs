//! Back-pressure from a pipeline reaches the socket of a client.

use std::time::Duration;

use futures_util::{SinkExt, StreamExt};
use serde_json::{Value, json};
use throng::{
    flow::{InputQueue, input_queue},
    prelude::*,
};
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::Message as Frame;

/// Far more than the buffers of the system and of the connection hold: 200 MB.
const EVENTS_MAX: u64 = 4_000;

struct Upload;

impl Channel for Upload {
    type Assigns = InputQueue<u64>;
    type Params = Value;
    type Event = Value;

    async fn join(_: Value, _: &mut Socket<'_, Self>) -> Result<Self, JoinError> {
        Ok(Upload)
    }

    async fn handle_in(&mut self, event: Value, socket: &mut Socket<'_, Self>) -> Result<Reply, Exit> {
        socket.assigns().push(event["payload"]["number"].as_u64().unwrap()).await?;
        Ok(Reply::none())
    }
}

#[tokio::test]
async fn m12_a_channel_that_awaits_a_full_queue_stops_its_client() {
    let (node, (queue, flow)) = (Node::new("test"), input_queue(4, Overflow::Block));
    let sockets =
        SocketRouter::new(move |_| std::future::ready(Ok(queue.clone()))).channel::<Upload>("upload");
    let endpoint = Endpoint::builder(&node, &PubSub::new()).socket("/socket", sockets).build().unwrap();
    node.start(endpoint.listen(([127, 0, 0, 1], 0))).await.unwrap();
    let address = endpoint.local_addr().unwrap();
    let (mut client, _) =
        tokio_tungstenite::connect_async(format!("ws://{address}/socket/websocket?vsn=2.0.0")).await.unwrap();
    client.send(Frame::text(json!(["1", "1", "upload", "phx_join", {}]).to_string())).await.unwrap();
    client.next().await.unwrap().unwrap();

    // The flow has not started, so nothing leaves the queue.
    let (padding, mut sent) = ("x".repeat(50_000), 0);
    while sent < EVENTS_MAX {
        let event = format!(r#"["1",null,"upload","part",{{"number":{sent},"padding":"{padding}"}}]"#);
        client.feed(Frame::text(event)).await.unwrap();
        sent += 1;
        if timeout(Duration::from_millis(500), client.flush()).await.is_err() {
            break;
        }
    }
    assert!(sent < EVENTS_MAX, "the server read all events");

    let received = flow.stream(&node).map(Result::unwrap).take(sent as usize).collect::<Vec<_>>();
    let (received, flushed) = tokio::join!(received, client.flush());
    assert!(flushed.is_ok() && received.into_iter().eq(0..sent));
}
