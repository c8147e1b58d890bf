//! `Topics`: passes the messages of topics and presences from the links to the `PubSub`.

use std::sync::{Arc, Weak};

use parking_lot::RwLock;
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

    /// Exchanges presences with the node.
    fn node_connected(&self, node: &str) {
        if let Some(receiver) = self.receiver() {
            receiver.node_connected(node);
        }
    }

    /// Hides the presences of a failed node soon. The clients of a node that was shut down are reconnecting.
    fn node_down(&self, node: &str, reason: DownReason) {
        if let Some(receiver) = self.receiver().filter(|_| reason == DownReason::Failed) {
            receiver.node_failed(node);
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
