//! A minimal HTTP client with one connection per request.

use std::net::SocketAddr;

use serde_json::Value;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

use super::soon;

/// A request in progress; dropping it closes the connection.
pub(crate) struct PendingRequest {
    pub(crate) stream: TcpStream,
}

/// A response.
#[derive(Debug)]
pub(crate) struct Response {
    pub(crate) status: u16,
    head: String,
    body: String,
}

/// Sends a request without waiting for the response.
pub(crate) async fn request(
    addr: SocketAddr,
    method: &str,
    path: &str,
    headers: &[(&str, &str)],
    body: &[u8],
) -> PendingRequest {
    let mut head = format!("{method} {path} HTTP/1.1\r\nHost: {addr}\r\nConnection: close\r\n");
    for (name, value) in headers {
        head += &format!("{name}: {value}\r\n");
    }
    if method == "POST" {
        head += &format!("Content-Length: {}\r\n", body.len());
    }
    head += "\r\n";
    let mut exchange =
        PendingRequest { stream: soon("the connection", TcpStream::connect(addr)).await.unwrap() };
    exchange.write(head.as_bytes()).await;
    exchange.write(body).await;
    exchange
}

impl PendingRequest {
    /// Writes bytes. Errors are ignored, as the server may have closed the connection.
    pub(crate) async fn write(&mut self, bytes: &[u8]) {
        let _ = soon("a write", self.stream.write_all(bytes)).await;
    }

    /// The response; panics if the server closes the connection without one.
    pub(crate) async fn answer(&mut self) -> Response {
        self.try_answer().await.expect("an answer")
    }

    /// The response, or `None` if the server closes the connection without one.
    pub(crate) async fn try_answer(&mut self) -> Option<Response> {
        let mut bytes = Vec::new();
        let _ = soon("the answer", self.stream.read_to_end(&mut bytes)).await;
        let text = String::from_utf8(bytes).unwrap();
        let (head, body) = text.split_once("\r\n\r\n")?;
        let status = head.split(' ').nth(1).unwrap().parse().unwrap();
        Some(Response { status, head: head.to_ascii_lowercase(), body: body.to_owned() })
    }
}

impl Response {
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.head.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
    }

    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("{error}: {:?}", self.body))
    }
}
