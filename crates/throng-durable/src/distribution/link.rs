//! Sends messages to the other hosts, and takes theirs.
//!
//! Two nodes can both be up and have no link with each other. Their messages then pass a third host.
//! Otherwise both would run the same keys, and the commits of a busy process could keep the other process
//! from ever committing.

use std::sync::Arc;

use throng_runtime::__private::warn_limited;

use super::{
    Host,
    hosts::{HostFuture, HostResponder, LinkError},
    view::Path,
    wire::{self, Answer, Message},
};
use crate::format::Blob;

pub(super) type PendingAnswer = HostFuture<'static, Result<Answer, LinkError>>;

impl Host<'_> {
    pub(super) fn request(
        self,
        node: &Arc<str>,
        stream: Option<u64>,
        message: &Message,
    ) -> Result<PendingAnswer, LinkError> {
        self.request_on(&self.path_to(node, stream), node, stream, message)
    }

    pub(super) fn request_on(
        self,
        path: &Path,
        node: &Arc<str>,
        stream: Option<u64>,
        message: &Message,
    ) -> Result<PendingAnswer, LinkError> {
        let (next, bytes) = address(path, node, stream, message);
        let response = self.state.port.request(&next, stream, &bytes)?;
        let name = self.namespace.name.clone();
        Ok(Box::pin(async move {
            match wire::decode(&response.await?) {
                Ok(Answer::NotRelayed) => Err(LinkError::NotDelivered),
                Ok(answer) => Ok(answer),
                Err(error) => {
                    warn_limited(
                        &name,
                        "cannot decode a durable process's reply from another node; the reply was dropped",
                        &error,
                    );
                    Err(LinkError::Lost)
                }
            }
        }))
    }

    /// Sends a message whose loss is repaired by a later one.
    pub(super) fn notify(self, node: &Arc<str>, stream: Option<u64>, message: &Message) {
        let (next, bytes) = address(&self.path_to(node, stream), node, stream, message);
        let _ = self.state.port.notify(&next, stream, &bytes);
    }

    pub(super) fn receive(self, node: &str, bytes: &[u8], respond: HostResponder) {
        match wire::decode(bytes) {
            Ok(Message::Announce(announcement)) => {
                self.hear(node, announcement);
                respond(&wire::encode(&Answer::Announced(self.announcement(Some(node)))));
            }
            Ok(Message::Attempt(attempt)) => self.admit_remote(attempt, respond),
            Ok(Message::Release { key }) => self.release(&key, respond),
            Ok(Message::Scan) => self.state.workers.on_scan_request(self.namespace),
            Ok(Message::Offer(offer)) => self.take_offer(offer, respond),
            Ok(Message::Adopt { key }) => self.adopt(key),
            Ok(Message::Relay { to, stream, message }) => self.relay(node, &to, stream, message, respond),
            Ok(Message::Relayed { from, message }) => self.receive(&from, &message, respond),
            Err(error) => {
                let detail = format_args!("{node}: {error}");
                warn_limited(
                    &self.namespace.name,
                    "cannot decode a message for durable processes from another node; the message was \
                     dropped",
                    &detail,
                );
            }
        }
    }

    fn path_to(self, node: &str, stream: Option<u64>) -> Path {
        self.state.view.read().path_to(node, stream.unwrap_or_default())
    }

    fn relay(self, from: &str, to: &str, stream: Option<u64>, message: Blob, respond: HostResponder) {
        let bytes = wire::encode(&Message::Relayed { from: from.into(), message });
        let Ok(response) = self.state.port.request(to, stream, &bytes) else {
            return respond(&wire::encode(&Answer::NotRelayed));
        };
        self.state.router.spawn(async move {
            match response.await {
                Ok(bytes) => respond(&bytes),
                Err(LinkError::Lost) => drop(respond),
                Err(_) => respond(&wire::encode(&Answer::NotRelayed)),
            }
            None
        });
    }
}

/// The next node on the way of a message, and the bytes for it.
fn address(path: &Path, node: &Arc<str>, stream: Option<u64>, message: &Message) -> (Arc<str>, Vec<u8>) {
    let bytes = wire::encode(message);
    match path {
        Path::Direct => (node.clone(), bytes),
        Path::Relay(relay) => {
            (relay.clone(), wire::encode(&Message::Relay { to: node.clone(), stream, message: bytes.into() }))
        }
    }
}
