//! `Topics`: passes the messages of topics and presences from the links to the `PubSub`.

use std::{
    collections::HashSet,
    sync::{Arc, Weak},
};

use parking_lot::{Mutex, RwLock};
use throng_pubsub::Receiver;

use crate::{
    event::DownReason,
    link::{
        frame::PUBSUB,
        outbox::Outbox,
        protocol::{Order, Protocol, Session},
    },
};

#[derive(Default)]
pub(crate) struct Topics {
    receiver: RwLock<Option<Weak<dyn Receiver>>>,
    /// The nodes whose link has not been lost since it began.
    linked: Mutex<HashSet<String>>,
}

struct TopicsSession {
    topics: Arc<Topics>,
    node: Arc<str>,
}

impl Topics {
    pub(crate) fn attach(&self, receiver: Weak<dyn Receiver>) {
        *self.receiver.write() = Some(receiver);
    }

    fn receiver(&self) -> Option<Arc<dyn Receiver>> {
        self.receiver.read().as_ref().and_then(Weak::upgrade)
    }
}

impl Protocol for Topics {
    fn kinds(&self) -> &'static [(u8, Order)] {
        &[(PUBSUB, Order::Immediate)]
    }

    fn open(self: Arc<Self>, node: &Arc<str>, _: &Arc<Outbox>) -> Arc<dyn Session> {
        Arc::new(TopicsSession { topics: self, node: node.clone() })
    }

    /// Exchanges presences with the node, and finds out whether broadcasts were lost without a link.
    fn node_connected(&self, node: &str) {
        self.linked.lock().insert(node.to_owned());
        if let Some(receiver) = self.receiver() {
            receiver.node_connected(node);
        }
    }

    /// Whether broadcasts were lost is decided when the node is linked again, or down.
    fn connection_lost(&self, node: &str) {
        self.linked.lock().remove(node);
    }

    /// Hides the presences of a failed node soon. The clients of a node that was shut down are reconnecting.
    /// Only a node that has left over a working link is known to have delivered its last broadcasts.
    fn node_down(&self, node: &str, reason: DownReason) {
        let was_linked = self.linked.lock().remove(node);
        let Some(receiver) = self.receiver() else { return };
        match reason {
            DownReason::Failed => receiver.node_failed(node),
            DownReason::Left if was_linked => {}
            DownReason::Left | DownReason::Restarted => receiver.messages_lost(),
        }
    }
}

impl Session for TopicsSession {
    fn receive(&self, _: u8, message: &[u8]) {
        if let Some(receiver) = self.topics.receiver() {
            receiver.receive(&self.node, message);
        }
    }
}
