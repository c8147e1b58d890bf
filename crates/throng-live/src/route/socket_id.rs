//! `SocketId`: names the user of a page.

use std::sync::Arc;

use throng_pubsub::{__private::DISCONNECT, BroadcastError, Payload, PubSub};

/// Names the user or the session of a request, as [`SocketRouter::id`](throng_web::SocketRouter::id) does
/// for channels.
///
/// The extractor or layer that checks the login inserts it into the request's extensions. A page then joins,
/// navigates and gets its kept state only while its requests have the same id. Otherwise it is loaded again.
///
/// ```
/// # use throng_live::SocketId;
/// # let (mut request, ()) = axum::http::Request::new(()).into_parts();
/// # let pubsub = throng_pubsub::PubSub::new();
/// request.extensions.insert(SocketId::new("user:7"));
/// // At a logout, after the session has been removed:
/// SocketId::new("user:7").disconnect(&pubsub)?;
/// # Ok::<(), throng_pubsub::BroadcastError>(())
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SocketId(Arc<str>);

impl SocketId {
    /// An id. It appears in logs, so it should not be a secret.
    pub fn new(id: impl Into<Arc<str>>) -> SocketId {
        SocketId(id.into())
    }

    /// The text of the id.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Closes all connections with this id on all nodes, which ends their views and channels. The clients
    /// reconnect, and their access is checked again.
    ///
    /// # Errors
    ///
    /// When other nodes cannot be reached. Then no connection is closed.
    pub fn disconnect(&self, pubsub: &PubSub) -> Result<(), BroadcastError> {
        pubsub.broadcast(self.as_str(), DISCONNECT, Payload::empty())
    }
}
