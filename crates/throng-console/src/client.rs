//! The client of a node's console.

use std::{
    fmt,
    io::{self, BufRead, BufReader, Read, Write},
    os::unix::net::UnixStream,
    path::Path,
    time::Duration,
};

use crate::{
    discovery,
    protocol::{Reply, Request},
};

/// Size limit of a reply.
const REPLY_BYTES_MAX: u64 = 64 << 20;
/// Time for a reply. A console answers within it even while the node's processes are busy.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// A blocking connection to a node's [`Console`](crate::Console).
pub struct Client {
    stream: BufReader<UnixStream>,
}

/// Why a request has no reply.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ClientError {
    /// The connection failed or timed out.
    #[error("no reply from the node's console: {0}")]
    Io(io::Error),
    /// The reply is not one that this version knows.
    #[error("cannot decode the node's reply (the node may run another version of Throng): {0}")]
    Unknown(serde_json::Error),
    /// The node refused the request; this is its reason.
    #[error("{0}")]
    Refused(String),
}

impl From<serde_json::Error> for ClientError {
    fn from(error: serde_json::Error) -> Self {
        Self::Unknown(error)
    }
}

impl From<io::Error> for ClientError {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

impl Client {
    /// Connects to a console.
    ///
    /// # Errors
    ///
    /// [`ClientError::Io`]: no console listens there, or this user may not connect.
    pub fn connect(socket: &Path) -> Result<Client, ClientError> {
        Ok(Client { stream: BufReader::new(discovery::connect(socket, RESPONSE_TIMEOUT)?) })
    }

    /// Sends a request and waits for the first reply.
    ///
    /// # Errors
    ///
    /// [`ClientError`].
    pub fn ask(&mut self, request: &Request) -> Result<Reply, ClientError> {
        let wait = RESPONSE_TIMEOUT.saturating_add(Duration::from_secs(request.seconds().unwrap_or(0)));
        self.stream.get_ref().set_read_timeout(Some(wait))?;
        let mut line = serde_json::to_string(request)?;
        line.push('\n');
        self.stream.get_mut().write_all(line.as_bytes())?;
        self.next_reply()
    }

    /// Waits for the next reply to a request that has several.
    ///
    /// # Errors
    ///
    /// [`ClientError`].
    pub fn next_reply(&mut self) -> Result<Reply, ClientError> {
        let mut line = String::new();
        (&mut self.stream).take(REPLY_BYTES_MAX).read_line(&mut line).map_err(|error| {
            match error.kind() {
                io::ErrorKind::WouldBlock => unanswered(error.kind(), "the request timed out"),
                _ => error,
            }
        })?;
        if line.is_empty() {
            return Err(unanswered(io::ErrorKind::UnexpectedEof, "the node closed the connection").into());
        }
        match serde_json::from_str(&line)? {
            Reply::Refused(why) => Err(ClientError::Refused(why)),
            reply => Ok(reply),
        }
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client").finish_non_exhaustive()
    }
}

fn unanswered(kind: io::ErrorKind, cause: &str) -> io::Error {
    io::Error::new(kind, format!("{cause}; the request may still take effect"))
}
