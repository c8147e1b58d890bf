//! What the page of a new project does. `None` means that the node has failed or refused.

use std::net::SocketAddr;

use base64::{Engine, engine::general_purpose::STANDARD_NO_PAD};
use serde_json::{Value, json};
use throng_test_support::{
    http::Request,
    websocket::{RawClient, TEXT, tcp_from},
};

/// The status and the body.
pub(crate) fn get(address: SocketAddr, path: &str) -> Option<(u16, String)> {
    request(address, &format!("GET {path}"), "")
}

/// The status.
pub(crate) fn post_form(address: SocketAddr, path: &str, form: &str) -> Option<u16> {
    Some(request(address, &format!("POST {path}"), form)?.0)
}

fn request(address: SocketAddr, line: &str, body: &str) -> Option<(u16, String)> {
    let request = Request::new(address, line).header("Content-Type", "application/x-www-form-urlencoded");
    let response = request.body(body).try_send_blocking().ok()?;
    Some((response.status, response.body))
}

/// A user in a room.
pub(crate) struct Member {
    socket: RawClient,
    topic: String,
}

impl Member {
    pub(crate) fn join(address: SocketAddr, name: &str, topic: &str) -> Option<Member> {
        let (_, token) = request(address, "POST /session", name).filter(|(status, _)| *status == 200)?;
        let header = format!(
            "Sec-WebSocket-Protocol: phoenix, base64url.bearer.phx.{}\r\n",
            STANDARD_NO_PAD.encode(token)
        );
        let (socket, _) = RawClient::open(tcp_from([127, 0, 0, 1], address).ok()?, &header).ok()?;
        let mut member = Member { socket, topic: topic.to_owned() };
        member.push("phx_join", &json!({})).map(|_| member)
    }

    /// The response, if the server has acknowledged the event.
    pub(crate) fn push(&mut self, event: &str, payload: &Value) -> Option<Value> {
        self.socket.send_frame(TEXT, json!(["1", "1", self.topic, event, payload]).to_string().as_bytes());
        let reply = self.next("phx_reply")?;
        (reply["status"] == "ok").then(|| reply["response"].clone())
    }

    /// The payload of the next event of this name.
    pub(crate) fn next(&mut self, event: &str) -> Option<Value> {
        loop {
            let frame = self.socket.frame().filter(|frame| frame.first == TEXT)?;
            let message: Value = serde_json::from_slice(&frame.payload).unwrap();
            if message[3] == event {
                return Some(message[4].clone());
            } else if message[3] == "phx_error" {
                return None;
            }
        }
    }
}
