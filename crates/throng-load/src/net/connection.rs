//! A client's connection, with its incomplete input and pending output.

use std::{
    io::{self, ErrorKind, Read, Write},
    net::{IpAddr, Ipv4Addr, SocketAddr},
    time::Instant,
};

use base64::{Engine, engine::general_purpose::STANDARD_NO_PAD};
use mio::net::TcpStream;
use rustix::io::Errno;
use socket2::{Domain, Protocol, SockRef, Socket, Type};
use url::Position;

use crate::target::Target;

/// The key and the accept value of the example in RFC 6455.
const KEY: &str = "dGhlIHNhbXBsZSBub25jZQ==";
const ACCEPT: &[u8] = b"s3pPLMBiTxaQ9kYGzzhZRbK+xOo=";

/// Loopback addresses that clients connect from. One address has too few ports for a storm of reconnects.
const ADDRESSES: usize = 16;

/// The largest message from a server.
const MESSAGE_BYTES_MAX: usize = 16 << 20;

/// The state of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    Connecting,
    /// The request was sent, and its response is pending.
    Upgrading,
    Open,
}

/// What a connection is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    Socket,
    /// A socket that is not read after the upgrade.
    SlowSocket,
    /// One HTTP request.
    Page,
    /// HTTP requests, one after the other.
    Requests,
}

/// Why a connection ended that the generator did not cut.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Ended {
    /// The upgrade was refused with this status.
    Refused(u16),
    /// The server closed it with this code.
    Closed(u16),
    /// The connection broke, or the server violated the protocol.
    Lost(String),
}

/// A client's socket.
#[derive(Debug)]
pub(super) struct Connection {
    pub(super) stream: TcpStream,
    pub(super) purpose: Purpose,
    pub(super) state: State,
    /// The start of an incomplete frame.
    pub(super) partial: Vec<u8>,
    /// The payload so far of a fragmented message.
    pub(super) pieces: Vec<u8>,
    /// Output that the kernel's buffer had no room for. At first, it is the upgrade request.
    pub(super) pending: Vec<u8>,
    /// Whether this client does not read.
    pub(super) paused: bool,
    /// Whether the fragments that arrive are those of a binary message, which is ignored.
    pub(super) is_in_binary: bool,
    /// When its oldest heartbeat without a reply was sent.
    pub(super) heartbeat_sent: Option<Instant>,
}

impl Connection {
    /// Starts to connect. A slow client gets a small receive buffer.
    pub(super) fn begin(
        target: &Target,
        id: usize,
        request: Vec<u8>,
        purpose: Purpose,
    ) -> io::Result<Connection> {
        let slow = purpose == Purpose::SlowSocket;
        let socket = Socket::new(Domain::for_address(target.addr), Type::STREAM, Some(Protocol::TCP))?;
        socket.set_nonblocking(true)?;
        socket.set_tcp_nodelay(true)?;
        if slow {
            socket.set_recv_buffer_size(4096)?;
        }
        // Other systems have only one loopback address.
        if cfg!(target_os = "linux") && target.addr.ip() == IpAddr::V4(Ipv4Addr::LOCALHOST) {
            let from = Ipv4Addr::new(127, 0, 0, 1 + (id % ADDRESSES) as u8);
            socket.bind(&SocketAddr::from((from, 0)).into())?;
        }
        match socket.connect(&target.addr.into()) {
            Ok(()) => {}
            Err(error) if is_in_progress(&error) => {}
            Err(error) => return Err(error),
        }
        Ok(Connection {
            stream: TcpStream::from_std(socket.into()),
            purpose,
            state: State::Connecting,
            partial: Vec::new(),
            pieces: Vec::new(),
            pending: request,
            paused: slow,
            is_in_binary: false,
            heartbeat_sent: None,
        })
    }

    pub(super) fn has_too_much_input(&self) -> bool {
        self.partial.len() + self.pieces.len() > MESSAGE_BYTES_MAX
    }

    /// Writes as much as possible, and buffers the rest.
    pub(super) fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        let written = if self.pending.is_empty() { write_some(&mut self.stream, bytes)? } else { 0 };
        self.pending.extend_from_slice(&bytes[written..]);
        Ok(())
    }

    /// Writes buffered output, when the socket is writable again.
    pub(super) fn flush(&mut self) -> io::Result<()> {
        if self.pending.is_empty() {
            return Ok(());
        }
        let written = write_some(&mut self.stream, &self.pending)?;
        self.pending.drain(..written);
        if self.pending.is_empty() {
            self.pending = Vec::new();
        }
        Ok(())
    }

    /// Reads, and returns the number of bytes; `None` if none are available.
    pub(super) fn read(&mut self, into: &mut [u8]) -> io::Result<Option<usize>> {
        loop {
            match self.stream.read(into) {
                Ok(count) => return Ok(Some(count)),
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(None),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
    }

    /// Resets the connection, as after a network failure. This frees the port at once.
    pub(super) fn cut(self) {
        // If this fails, the drop still closes the connection.
        let _ = SockRef::from(&self.stream).set_linger(Some(std::time::Duration::ZERO));
    }
}

fn write_some(stream: &mut TcpStream, bytes: &[u8]) -> io::Result<usize> {
    let mut written = 0;
    while written < bytes.len() {
        match stream.write(&bytes[written..]) {
            Ok(0) => return Err(ErrorKind::WriteZero.into()),
            Ok(count) => written += count,
            Err(error) if error.kind() == ErrorKind::WouldBlock => break,
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(written)
}

/// Whether this is `EINPROGRESS`, which has no `ErrorKind`.
fn is_in_progress(error: &io::Error) -> bool {
    error.kind() == ErrorKind::WouldBlock || error.raw_os_error() == Some(Errno::INPROGRESS.raw_os_error())
}

/// The upgrade request. It has the token where the JavaScript clients put their `authToken`.
pub(super) fn request(
    target: &Target,
    params: &[(&str, String)],
    token: Option<&str>,
    cookies: &[String],
) -> Vec<u8> {
    let protocols = token.map(|token| {
        format!("Sec-WebSocket-Protocol: phoenix, base64url.bearer.phx.{}\r\n", STANDARD_NO_PAD.encode(token))
    });
    format!(
        "GET {} HTTP/1.1\r\nHost: {}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\
         Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {KEY}\r\n{}{}\r\n",
        target.path_with(params),
        target.authority,
        protocols.unwrap_or_default(),
        cookie_header(cookies),
    )
    .into_bytes()
}

pub(super) fn get_request(target: &Target, path: &str, accept: &str, cookies: &[String]) -> Vec<u8> {
    let path = &target.page_url(path)[Position::BeforePath..Position::AfterQuery];
    let host = &target.authority;
    let cookies = cookie_header(cookies);
    format!("GET {path} HTTP/1.1\r\nHost: {host}\r\nAccept: {accept}\r\n{cookies}\r\n").into_bytes()
}

fn cookie_header(cookies: &[String]) -> String {
    if cookies.is_empty() { String::new() } else { format!("Cookie: {}\r\n", cookies.join("; ")) }
}

/// The length of the upgrade response; `None` while it is incomplete.
///
/// # Errors
///
/// The server refused the upgrade.
pub(super) fn answer(bytes: &[u8]) -> Result<Option<usize>, Ended> {
    let Some(end) = memchr::memmem::find(bytes, b"\r\n\r\n") else { return Ok(None) };
    let head = &bytes[..end];
    let digits = head.strip_prefix(b"HTTP/1.").and_then(|rest| rest.get(2..5));
    let status = digits.and_then(|digits| std::str::from_utf8(digits).ok()?.parse().ok());
    match status {
        Some(101) if memchr::memmem::find(head, ACCEPT).is_some() => Ok(Some(end + 4)),
        Some(status) => Err(Ended::Refused(status)),
        None => Err(Ended::Lost("the response is not HTTP/1.1".to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_complete_response_with_the_accept_value_is_accepted() {
        let head =
            "HTTP/1.1 101 Switching Protocols\r\nsec-websocket-accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n";
        assert_eq!(answer(&head.as_bytes()[..20]), Ok(None));
        assert_eq!(answer(format!("{head}rest").as_bytes()), Ok(Some(head.len())));
    }

    #[test]
    fn a_refusal_has_its_status() {
        assert_eq!(answer(b"HTTP/1.1 503 Service Unavailable\r\n\r\n"), Err(Ended::Refused(503)));
        assert_eq!(answer(b"HTTP/1.1 101 Yes\r\n\r\n"), Err(Ended::Refused(101)));
        assert!(matches!(answer(b"SSH-2.0\r\n\r\n"), Err(Ended::Lost(_))));
    }
}
