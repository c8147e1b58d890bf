//! A user who repeats each message until it is acknowledged, as the chat's page does.

use std::{net::SocketAddr, time::Duration};

use futures_util::{SinkExt, StreamExt};
use serde::Deserialize;
use serde_json::{Value, json};
use throng_test_support::{HANG, http::Request};
use tokio::{
    net::TcpStream,
    time::{Instant, sleep, timeout},
};
use tokio_tungstenite::{
    MaybeTlsStream, WebSocketStream, connect_async_with_config,
    tungstenite::{self, protocol::WebSocketConfig},
};

use crate::Result;

const REPLY_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_DELAY: Duration = Duration::from_millis(200);

type Socket = WebSocketStream<MaybeTlsStream<TcpStream>>;

pub(crate) struct Client {
    /// It uses the first node, and goes on to the next after a failure.
    nodes: Vec<SocketAddr>,
    room: usize,
    socket: Option<Socket>,
    pub(crate) repeats: u64,
}

#[derive(Clone, Debug, Deserialize, PartialEq, Eq)]
pub(crate) struct Message {
    pub(crate) number: u64,
    pub(crate) text: String,
}

#[derive(Deserialize)]
struct Page {
    messages: Vec<Message>,
}

impl Client {
    pub(crate) fn new(nodes: &[SocketAddr], room: usize) -> Client {
        let mut nodes = nodes.to_vec();
        let first = room % nodes.len();
        nodes.rotate_left(first);
        Client { nodes, room, socket: None, repeats: 0 }
    }

    /// Returns the message as the server has acknowledged it.
    pub(crate) async fn say(&mut self, id: u64, text: &str) -> Result<Message> {
        let deadline = Instant::now() + HANG;
        loop {
            let error = match timeout(REPLY_TIMEOUT, self.try_say(id, text)).await {
                Ok(Ok(message)) => return Ok(message),
                Ok(Err(error)) => error,
                Err(elapsed) => elapsed.into(),
            };
            if Instant::now() > deadline {
                return Err(format!("room {} has taken no message for {HANG:?}: {error}", self.room).into());
            }
            self.repeats += 1;
            self.nodes.rotate_left(1);
            sleep(RETRY_DELAY).await;
        }
    }

    /// A failure closes the socket.
    async fn try_say(&mut self, id: u64, text: &str) -> Result<Message> {
        let mut socket = match self.socket.take() {
            Some(socket) => socket,
            None => self.join().await?,
        };
        let response = push(&mut socket, self.room, "say", json!({ "id": id, "text": text })).await?;
        self.socket = Some(socket);
        Ok(serde_json::from_value(response)?)
    }

    async fn join(&self) -> Result<Socket> {
        let url = format!("{}?vsn=2.0.0", socket_url(self.nodes[0]));
        let config = WebSocketConfig::default().read_buffer_size(4_096);
        let (mut socket, _) = connect_async_with_config(url, Some(config), true).await?;
        push(&mut socket, self.room, "phx_join", json!({ "name": "harness" })).await?;
        Ok(socket)
    }
}

pub(crate) fn socket_url(node: SocketAddr) -> String {
    format!("ws://{node}/socket/websocket")
}

/// The messages before a number, or the latest, with the oldest first.
pub(crate) fn history_page(node: SocketAddr, room: usize, before: Option<u64>) -> Result<Vec<Message>> {
    let query = before.map(|number| format!("?before={number}")).unwrap_or_default();
    let response = Request::get(node, &format!("/rooms/{room}/messages{query}")).try_send_blocking()?;
    if response.status != 200 {
        return Err(format!("the history of room {room} has the status {}", response.status).into());
    }
    Ok(serde_json::from_str::<Page>(&response.body)?.messages)
}

/// Returns the response of the reply, and skips the broadcasts before it.
async fn push(socket: &mut Socket, room: usize, event: &str, payload: Value) -> Result<Value> {
    let frame = json!(["1", "1", format!("room:{room}"), event, payload]);
    socket.send(tungstenite::Message::text(frame.to_string())).await?;
    while let Some(frame) = socket.next().await {
        let tungstenite::Message::Text(text) = frame? else { continue };
        let mut frame: Value = serde_json::from_str(&text)?;
        match frame[3].as_str() {
            Some("phx_reply") if frame[4]["status"] == "ok" => return Ok(frame[4]["response"].take()),
            Some("phx_reply" | "phx_error" | "phx_close") => return Err(text.as_str().into()),
            _ => {}
        }
    }
    Err("the server has closed the socket".into())
}
