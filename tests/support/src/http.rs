//! An HTTP/1.1 client with one connection for each request.
//!
//! A request panics after [`HANG`]. Tests of malformed, partial or pipelined requests write their own bytes.

use std::{
    io::{self, ErrorKind, Read, Write},
    net::{self, SocketAddr},
};

use serde_json::Value;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

use crate::{HANG, soon};

/// A request that has not been sent.
#[derive(Clone, Debug)]
#[must_use]
pub struct Request {
    address: SocketAddr,
    target: String,
    headers: Vec<String>,
    body: Option<Vec<u8>>,
}

impl Request {
    /// The target is a method and a path, such as `GET /health/ready`.
    pub fn new(address: SocketAddr, target: &str) -> Request {
        Request { address, target: target.to_owned(), headers: Vec::new(), body: None }
    }

    /// A GET request.
    pub fn get(address: SocketAddr, path: &str) -> Request {
        Request::new(address, &format!("GET {path}"))
    }

    /// A POST request.
    pub fn post(address: SocketAddr, path: &str) -> Request {
        Request::new(address, &format!("POST {path}"))
    }

    /// Adds a header. Without a `Host` header, the host is the address.
    pub fn header(self, name: &str, value: &str) -> Request {
        self.headers(&format!("{name}: {value}"))
    }

    /// Adds a header for each line of the form `name: value`.
    pub fn headers(mut self, lines: &str) -> Request {
        self.headers.extend(lines.lines().map(str::to_owned));
        self
    }

    /// Sets the body, and with it `Content-Length`.
    pub fn body(mut self, body: impl Into<Vec<u8>>) -> Request {
        self.body = Some(body.into());
        self
    }

    /// Sends the request, and panics if the server does not answer.
    pub async fn send(self) -> Response {
        self.try_send().await.unwrap_or_else(|error| panic!("{}: {error}", self.target))
    }

    /// Sends the request. Fails if the server refuses the connection, or ends it without a response.
    pub async fn try_send(&self) -> io::Result<Response> {
        let stream = soon(&self.target, TcpStream::connect(self.address)).await?;
        self.try_send_on(stream).await
    }

    /// [`try_send`](Self::try_send) on a connection that the test has opened.
    pub async fn try_send_on(&self, mut stream: TcpStream) -> io::Result<Response> {
        let mut bytes = Vec::new();
        soon(&self.target, stream.write_all(&self.to_bytes())).await?;
        soon(&self.target, stream.read_to_end(&mut bytes)).await?;
        Response::parse(&bytes)
    }

    /// [`send`](Self::send) for a test without a runtime.
    pub fn send_blocking(self) -> Response {
        self.try_send_blocking().unwrap_or_else(|error| panic!("{}: {error}", self.target))
    }

    /// [`try_send`](Self::try_send) for a test without a runtime.
    pub fn try_send_blocking(&self) -> io::Result<Response> {
        self.exchange_blocking().inspect_err(|error| {
            let is_timeout = matches!(error.kind(), ErrorKind::TimedOut | ErrorKind::WouldBlock);
            assert!(!is_timeout, "timed out: {}", self.target);
        })
    }

    /// The request as it is sent.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut head = vec![format!("{} HTTP/1.1", self.target)];
        if !self.headers.iter().any(|line| header_value(line, "host").is_some()) {
            head.push(format!("Host: {}", self.address));
        }
        head.push("Connection: close".to_owned());
        head.extend_from_slice(&self.headers);
        if let Some(body) = &self.body {
            head.push(format!("Content-Length: {}", body.len()));
        }
        [head.join("\r\n").as_bytes(), b"\r\n\r\n", self.body.as_deref().unwrap_or_default()].concat()
    }

    fn exchange_blocking(&self) -> io::Result<Response> {
        let mut stream = net::TcpStream::connect_timeout(&self.address, HANG)?;
        stream.set_read_timeout(Some(HANG))?;
        stream.set_write_timeout(Some(HANG))?;
        stream.write_all(&self.to_bytes())?;
        let mut bytes = Vec::new();
        stream.read_to_end(&mut bytes)?;
        Response::parse(&bytes)
    }
}

/// A response in UTF-8.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Response {
    /// The status code.
    pub status: u16,
    /// The status line and the headers.
    pub head: String,
    /// The body as it was sent: chunks are not decoded.
    pub body: String,
}

impl Response {
    /// Parses all that a server has sent on a connection.
    pub fn parse(bytes: &[u8]) -> io::Result<Response> {
        let text = str::from_utf8(bytes).map_err(io::Error::other)?;
        let invalid = || io::Error::other(format!("expected an HTTP response, found {text:?}"));
        let (head, body) = text.split_once("\r\n\r\n").ok_or_else(invalid)?;
        let status = head.strip_prefix("HTTP/1.1 ").and_then(|rest| rest.get(..3)?.parse().ok());
        Ok(Response { status: status.ok_or_else(invalid)?, head: head.to_owned(), body: body.to_owned() })
    }

    /// The value of the first header with this name.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.head.lines().find_map(|line| header_value(line, name))
    }

    /// The body as JSON.
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }
}

fn header_value<'a>(line: &'a str, name: &str) -> Option<&'a str> {
    let (found, value) = line.split_once(':')?;
    found.eq_ignore_ascii_case(name).then_some(value.trim())
}
