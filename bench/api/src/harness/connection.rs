//! A keep-alive HTTP connection that costs one write and one read for each request.

use std::{io::Write, net::SocketAddr};

use httparse::{EMPTY_HEADER, Status};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

use crate::{Result, route::Request};

pub(crate) struct Connection {
    stream: TcpStream,
    host: String,
    buffer: Vec<u8>,
}

struct Head {
    status: u16,
    length: usize,
    body_length: usize,
}

impl Connection {
    pub(crate) async fn open(address: SocketAddr) -> Result<Self> {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        Ok(Self { stream, host: address.to_string(), buffer: Vec::with_capacity(8192) })
    }

    /// Returns the body of the response, and fails unless its status is 200 or 201.
    pub(crate) async fn send(&mut self, request: &Request<'_>) -> Result<&[u8]> {
        let (status, body) = self.exchange(request).await?;
        if !matches!(status, 200 | 201) {
            let body = String::from_utf8_lossy(body);
            return Err(format!("{} {} got status {status}: {body}", request.method, request.path).into());
        }
        Ok(body)
    }

    /// Returns the status and the body of the response.
    pub(crate) async fn exchange(&mut self, request: &Request<'_>) -> Result<(u16, &[u8])> {
        self.encode(request)?;
        self.stream.write_all(&self.buffer).await?;
        self.buffer.clear();
        loop {
            if self.stream.read_buf(&mut self.buffer).await? == 0 {
                return Err(format!("the server closed the connection of {}", request.path).into());
            }
            if let Some(head) = Head::parse(&self.buffer)?
                && self.buffer.len() >= head.length + head.body_length
            {
                return Ok((head.status, &self.buffer[head.length..]));
            }
        }
    }

    fn encode(&mut self, Request { method, path, token, body }: &Request<'_>) -> Result<()> {
        self.buffer.clear();
        write!(self.buffer, "{method} {path} HTTP/1.1\r\nhost: {}\r\n", self.host)?;
        if let Some(token) = token {
            write!(self.buffer, "authorization: Bearer {token}\r\n")?;
        }
        if !body.is_empty() {
            write!(self.buffer, "content-type: application/json\r\ncontent-length: {}\r\n", body.len())?;
        }
        Ok(write!(self.buffer, "\r\n{body}")?)
    }
}

impl Head {
    /// Returns `None` if the head is incomplete.
    fn parse(bytes: &[u8]) -> Result<Option<Self>> {
        let mut headers = [EMPTY_HEADER; 32];
        let mut response = httparse::Response::new(&mut headers);
        let Status::Complete(length) =
            response.parse(bytes).map_err(|error| format!("invalid HTTP: {error}"))?
        else {
            return Ok(None);
        };
        let header =
            response.headers.iter().find(|header| header.name.eq_ignore_ascii_case("content-length"));
        let body_length = str::from_utf8(header.ok_or("a response has no content-length")?.value)?.parse()?;
        Ok(Some(Self { status: response.code.unwrap_or_default(), length, body_length }))
    }
}
