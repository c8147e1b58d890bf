//! A test client's connection, which encodes and decodes messages of protocol version 2 (§2.2).

use std::{fmt, sync::Arc, time::Duration};

use serde_json::{Value, json};
use throng_web::{MemorySocket, SocketFrame};
use tokio::sync::Mutex;

use crate::deadline::within;

/// A connection that all channels of a client share.
#[derive(Clone, Debug)]
pub(crate) struct Connection(Arc<Mutex<State>>);

#[derive(Debug)]
struct State {
    socket: MemorySocket,
    references: u64,
    /// Messages that no test has taken yet, in order.
    received: Vec<ServerMessage>,
}

/// A message from the server.
#[derive(Clone, PartialEq)]
pub(crate) struct ServerMessage {
    pub(crate) join_ref: Value,
    pub(crate) reference: Value,
    pub(crate) topic: String,
    pub(crate) event: String,
    pub(crate) payload: Value,
}

/// Why an expected message did not arrive.
pub(crate) enum ReceiveError {
    /// The connection has ended, for this reason.
    Ended(String),
    TimedOut(Duration),
}

impl Connection {
    pub(crate) fn new(socket: MemorySocket) -> Connection {
        Connection(Arc::new(Mutex::new(State { socket, references: 0, received: Vec::new() })))
    }

    /// Sends a message with a new reference, and returns that. Without a `join_ref`, as in a join, the
    /// reference is used for both.
    pub(crate) async fn send(
        &self,
        join_ref: Option<&str>,
        topic: &str,
        event: &str,
        payload: &Value,
    ) -> String {
        let mut state = self.0.lock().await;
        state.references += 1;
        let reference = state.references.to_string();
        let message = json!([join_ref.unwrap_or(&reference), reference, topic, event, payload]);
        // If the connection has ended, waiting for the reply fails.
        let _ = state.socket.send(message.to_string()).await;
        reference
    }

    /// As [`Connection::send`], with a binary payload.
    #[cfg(feature = "live")]
    pub(crate) async fn send_binary(&self, join_ref: &str, topic: &str, event: &str, bytes: &[u8]) -> String {
        const PUSH: u8 = 0;
        let mut state = self.0.lock().await;
        state.references += 1;
        let reference = state.references.to_string();
        let fields = [join_ref, &reference, topic, event];
        let mut frame = vec![PUSH];
        frame.extend(fields.map(|field| field.len() as u8));
        frame.extend(fields.concat().bytes());
        frame.extend(bytes);
        let _ = state.socket.send_binary(frame).await;
        reference
    }

    /// Waits for the first expected message, and takes it.
    pub(crate) async fn receive(
        &self,
        expected: impl Fn(&ServerMessage) -> bool,
        deadline: Duration,
    ) -> Result<ServerMessage, ReceiveError> {
        let receiving = async {
            let mut state = self.0.lock().await;
            loop {
                if let Some(at) = state.received.iter().position(&expected) {
                    return Ok(state.received.remove(at));
                }
                match state.socket.next().await {
                    Some(frame) => state.store(&frame),
                    None => return Err(ReceiveError::Ended(state.end_text())),
                }
            }
        };
        within(deadline, receiving).await.unwrap_or(Err(ReceiveError::TimedOut(deadline)))
    }

    /// The messages that have arrived and were not taken.
    pub(crate) async fn received(&self) -> Vec<ServerMessage> {
        let mut state = self.0.lock().await;
        while let Some(frame) = state.socket.try_next() {
            state.store(&frame);
        }
        state.received.clone()
    }

    /// Waits until the connection has ended, and returns why the server closed it, if it did; `None` if it
    /// did not end in time.
    pub(crate) async fn wait_for_end(&self, deadline: Duration) -> Option<Option<throng_web::CloseReason>> {
        let ending = async {
            let mut state = self.0.lock().await;
            while let Some(frame) = state.socket.next().await {
                state.store(&frame);
            }
            state.socket.close_reason()
        };
        within(deadline, ending).await
    }
}

impl State {
    fn store(&mut self, frame: &SocketFrame) {
        // Binary messages are not supported.
        let SocketFrame::Text(text) = frame else { return };
        if let Ok((join_ref, reference, topic, event, payload)) = serde_json::from_str(text) {
            self.received.push(ServerMessage { join_ref, reference, topic, event, payload });
        }
    }

    fn end_text(&self) -> String {
        match self.socket.close_reason() {
            Some(reason) => {
                format!("the server had closed the connection: {} ({})", reason.text(), reason.code())
            }
            None => "the connection was closed".to_owned(),
        }
    }
}

impl fmt::Display for ReceiveError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ReceiveError::Ended(why) => f.write_str(why),
            ReceiveError::TimedOut(deadline) => write!(f, "timed out after {deadline:?}"),
        }
    }
}

impl fmt::Debug for ServerMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ServerMessage { topic, event, payload, .. } = self;
        write!(f, "{topic} {event} {payload}")
    }
}
