//! Connection handle: what a connection shares with its channels.

use std::{fmt, sync::Arc};

use throng_pubsub::PubSub;
use throng_runtime::{Node, ProcessId, overload::LoadShedder};

use super::Outbox;
use crate::{
    endpoint::{ChannelCount, Limits, MountedSocket, Session},
    protocol::Serializer,
    telemetry::{Observers, Redact},
};

/// What a connection shares with its channels.
pub(crate) struct ConnectionHandle {
    pub(crate) outbox: Arc<Outbox>,
    pub(crate) serializer: Serializer,
    /// The name of the transport.
    pub(crate) transport: &'static str,
    /// The connection's process.
    pub(crate) process: ProcessId,
    pub(super) session: Arc<dyn Session>,
    pub(super) mounted: Arc<MountedSocket>,
}

impl ConnectionHandle {
    /// The socket id.
    pub(crate) fn id(&self) -> Option<&Arc<str>> {
        self.session.id()
    }

    pub(crate) fn node(&self) -> &Node {
        &self.mounted.shared.node
    }

    pub(crate) fn pubsub(&self) -> &PubSub {
        &self.mounted.shared.pubsub
    }

    /// The number of running channels of the endpoint.
    pub(crate) fn channels(&self) -> &ChannelCount {
        &self.mounted.shared.channels
    }

    pub(crate) fn observers(&self) -> &Observers {
        &self.mounted.shared.observers
    }

    pub(crate) fn redact_join(&self) -> Redact {
        self.mounted.redact_join
    }

    pub(crate) fn limits(&self) -> &Limits {
        &self.mounted.limits
    }

    /// Decides whether a message is refused because the node is overloaded.
    pub(super) fn shedder(&self) -> Option<&LoadShedder> {
        self.mounted.shared.shedder.as_ref()
    }
}

impl fmt::Debug for ConnectionHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ConnectionHandle")
            .field("id", &self.id())
            .field("process", &self.process)
            .finish_non_exhaustive()
    }
}
