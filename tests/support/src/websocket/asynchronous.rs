//! The raw client on tokio.

use std::net::SocketAddr;

use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

use super::{CLOSE, PATH, TEXT, masked, upgrade};
use crate::soon;

/// A connection whose bytes the test writes itself.
#[derive(Debug)]
pub struct Raw {
    /// The connection.
    pub stream: TcpStream,
}

impl Raw {
    /// Connects, and sends nothing.
    pub async fn connect(addr: SocketAddr) -> Raw {
        Raw { stream: soon("the connection", TcpStream::connect(addr)).await.unwrap() }
    }

    /// A connection that has become a WebSocket.
    pub async fn upgraded(addr: SocketAddr) -> Raw {
        Raw::upgraded_at(addr, PATH).await
    }

    /// A connection that has become a WebSocket at this path.
    pub async fn upgraded_at(addr: SocketAddr, path: &str) -> Raw {
        let mut raw = Raw::connect(addr).await;
        raw.write(upgrade(addr, path, "").as_bytes()).await;
        let head = raw.head().await;
        assert!(head.starts_with("HTTP/1.1 101 "), "{head}");
        raw
    }

    /// Writes bytes; a server that has hung up is no failure.
    pub async fn write(&mut self, bytes: &[u8]) {
        let _ = soon("a write", self.stream.write_all(bytes)).await;
    }

    /// Writes a masked frame with the given first byte (flags and opcode).
    pub async fn frame(&mut self, first: u8, payload: &[u8]) {
        self.write(&masked(first, payload)).await;
    }

    /// Writes a text frame.
    pub async fn text(&mut self, text: &str) {
        self.frame(TEXT, text.as_bytes()).await;
    }

    /// The head of an HTTP answer.
    pub async fn head(&mut self) -> String {
        let mut head = Vec::new();
        while !head.ends_with(b"\r\n\r\n") {
            head.push(soon("the head of the answer", self.stream.read_u8()).await.unwrap());
        }
        String::from_utf8(head).unwrap()
    }

    /// The next frame of the server: first byte and payload; `None` if it hung up.
    pub async fn read_frame(&mut self) -> Option<(u8, Vec<u8>)> {
        soon("a frame", async {
            let first = self.stream.read_u8().await.ok()?;
            let length = match self.stream.read_u8().await.ok()? {
                126 => usize::from(self.stream.read_u16().await.ok()?),
                127 => usize::try_from(self.stream.read_u64().await.ok()?).unwrap(),
                short => usize::from(short),
            };
            let mut payload = vec![0; length];
            self.stream.read_exact(&mut payload).await.ok()?;
            Some((first, payload))
        })
        .await
    }

    /// Reads to the end and returns the close code, if one came.
    pub async fn close_code(&mut self) -> Option<u16> {
        while let Some((first, payload)) = self.read_frame().await {
            if first == CLOSE {
                return Some(u16::from_be_bytes([payload[0], payload[1]]));
            }
        }
        None
    }

    /// Reads until the server hangs up.
    pub async fn end(&mut self) {
        let mut rest = [0; 4096];
        while !matches!(soon("the server to hang up", self.stream.read(&mut rest)).await, Ok(0) | Err(_)) {}
    }
}
