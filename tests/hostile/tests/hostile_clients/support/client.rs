//! A WebSocket client that can send any bytes.

use std::{
    io::{self, Read, Write},
    net::{IpAddr, Ipv4Addr, SocketAddr, TcpStream},
    time::Duration,
};

use serde_json::{Value, json};
use socket2::{Domain, Socket, Type};

/// Limit of every wait, far longer than any of them takes.
const TIMEOUT: Duration = Duration::from_secs(60);
const MASK: [u8; 4] = [0x5a, 0x1b, 0xc3, 0x7e];

pub(crate) const TEXT: u8 = 0x81;
pub(crate) const BINARY: u8 = 0x82;
pub(crate) const CLOSE: u8 = 0x88;

/// A client's connection.
pub(crate) struct RawClient {
    pub(crate) stream: TcpStream,
    received: Vec<u8>,
    /// Number of received bytes that were taken as frames.
    taken: usize,
}

/// A frame from the server.
#[derive(Debug)]
pub(crate) struct Frame {
    pub(crate) first: u8,
    pub(crate) payload: Vec<u8>,
}

/// How the server ended a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ConnectionEnd {
    /// With a close frame and this code.
    Closed(u16),
    /// Without a close frame, or a reset discarded it.
    Cut,
}

/// Encodes a masked frame, as clients have to send it.
pub(crate) fn masked(first: u8, payload: &[u8]) -> Vec<u8> {
    let mut frame = vec![first];
    match payload.len() {
        length @ 0..126 => frame.push(0x80 | length as u8),
        length @ 126..65_536 => {
            frame.push(0x80 | 126);
            frame.extend((length as u16).to_be_bytes());
        }
        length => {
            frame.push(0x80 | 127);
            frame.extend((length as u64).to_be_bytes());
        }
    }
    frame.extend(MASK);
    frame.extend(payload.iter().zip(MASK.iter().cycle()).map(|(byte, mask)| byte ^ mask));
    frame
}

/// Connects from a loopback address. The receive buffer is small, so that the server soon notices a client that does not read.
pub(crate) fn tcp_from(source: [u8; 4], addr: SocketAddr) -> io::Result<TcpStream> {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None)?;
    socket.set_recv_buffer_size(16 << 10)?;
    socket.bind(&SocketAddr::from((IpAddr::V4(Ipv4Addr::from(source)), 0)).into())?;
    socket.connect(&addr.into())?;
    let stream = TcpStream::from(socket);
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

pub(crate) fn tcp(addr: SocketAddr) -> TcpStream {
    tcp_from([127, 0, 0, 1], addr).unwrap()
}

/// The upgrade request, with additional headers.
pub(crate) fn upgrade(headers: &str) -> Vec<u8> {
    format!(
        "GET /socket/websocket?vsn=2.0.0 HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\
         Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n{headers}\r\n"
    )
    .into_bytes()
}

impl RawClient {
    pub(crate) fn connect(addr: SocketAddr) -> RawClient {
        RawClient::open(tcp(addr), "").unwrap()
    }

    /// Opens a WebSocket; the error is the status of the refusal.
    pub(crate) fn open(mut stream: TcpStream, headers: &str) -> Result<RawClient, u16> {
        stream.write_all(&upgrade(headers)).map_err(|_| 0_u16)?;
        let mut received = Vec::new();
        loop {
            if let Some(end) = received.windows(4).position(|window| window == b"\r\n\r\n") {
                let status = std::str::from_utf8(&received[9..12]).unwrap().parse().unwrap();
                received.drain(..end + 4);
                return if status == 101 {
                    Ok(RawClient { stream, received, taken: 0 })
                } else {
                    Err(status)
                };
            }
            if read_more(&mut stream, &mut received).unwrap_or(0) == 0 {
                return Err(0);
            }
        }
    }

    pub(crate) fn send(&mut self, text: &str) {
        self.stream.write_all(&masked(TEXT, text.as_bytes())).unwrap();
    }

    /// Joins a topic, with its name as the join reference.
    pub(crate) fn join(&mut self, topic: &str) {
        self.send(&json!([topic, "join", topic, "phx_join", {}]).to_string());
        assert_eq!(self.reply("join").0, "ok");
    }

    /// Pushes an event to a joined topic, and returns the response.
    pub(crate) fn ask(&mut self, topic: &str, event: &str, payload: &Value) -> Value {
        self.send(&json!([topic, "ask", topic, event, payload]).to_string());
        let (status, response) = self.reply("ask");
        assert_eq!(status, "ok", "{response}");
        response
    }

    /// Waits for the reply to a reference, and skips other messages.
    pub(crate) fn reply(&mut self, reference: &str) -> (String, Value) {
        loop {
            let message = self.message();
            if message[1] == reference && message[3] == "phx_reply" {
                return (message[4]["status"].as_str().unwrap().to_owned(), message[4]["response"].clone());
            }
        }
    }

    /// The next message.
    pub(crate) fn message(&mut self) -> Value {
        let frame = self.frame().expect("the server hung up");
        assert_eq!(frame.first, TEXT, "{:?}", String::from_utf8_lossy(&frame.payload));
        serde_json::from_slice(&frame.payload).unwrap()
    }

    /// The next frame; `None` at the end of the connection.
    pub(crate) fn frame(&mut self) -> Option<Frame> {
        loop {
            if let Some(frame) = self.take_frame() {
                return Some(frame);
            }
            self.received.drain(..self.taken);
            self.taken = 0;
            if read_more(&mut self.stream, &mut self.received).unwrap_or(0) == 0 {
                return None;
            }
        }
    }

    /// Reads until the server ends the connection.
    pub(crate) fn wait_for_end(&mut self) -> ConnectionEnd {
        while let Some(frame) = self.frame() {
            if frame.first == CLOSE {
                let code = frame.payload.first_chunk().map_or(1005, |code| u16::from_be_bytes(*code));
                return ConnectionEnd::Closed(code);
            }
        }
        ConnectionEnd::Cut
    }

    fn take_frame(&mut self) -> Option<Frame> {
        let received = &self.received[self.taken..];
        let (first, length) = (*received.first()?, *received.get(1)?);
        let (start, length) = match length {
            126 => (4, usize::from(u16::from_be_bytes(received.get(2..4)?.try_into().unwrap()))),
            127 => (10, u64::from_be_bytes(received.get(2..10)?.try_into().unwrap()) as usize),
            length => (2, usize::from(length)),
        };
        let payload = received.get(start..start + length)?.to_vec();
        self.taken += start + length;
        Some(Frame { first, payload })
    }
}

fn read_more(stream: &mut TcpStream, received: &mut Vec<u8>) -> io::Result<usize> {
    let mut buffer = [0; 64 << 10];
    let read = stream.read(&mut buffer);
    received.extend_from_slice(&buffer[..*read.as_ref().unwrap_or(&0)]);
    match read {
        // The read timed out.
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => panic!("the server said nothing"),
        read => read,
    }
}
