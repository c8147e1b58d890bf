//! Requests whose response a test awaits later, or never.

use std::net::SocketAddr;

use throng_test_support::http::{Request, Response};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

use super::soon;

/// A request in progress; dropping it closes the connection.
pub(crate) struct PendingRequest {
    pub(crate) stream: TcpStream,
}

/// Sends a request without waiting for the response.
pub(crate) async fn request(
    addr: SocketAddr,
    method: &str,
    path: &str,
    headers: &[(&str, &str)],
    body: &[u8],
) -> PendingRequest {
    let mut request = Request::new(addr, &format!("{method} {path}"));
    for (name, value) in headers {
        request = request.header(name, value);
    }
    if method == "POST" || !body.is_empty() {
        request = request.body(body);
    }
    let mut exchange =
        PendingRequest { stream: soon("the connection", TcpStream::connect(addr)).await.unwrap() };
    exchange.write(&request.to_bytes()).await;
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
        Response::parse(&bytes).ok()
    }
}
