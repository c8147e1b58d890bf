//! `TopicRoutes`: connects the routing of broadcasts with the links.

use std::sync::{Arc, Weak};

use bytes::Bytes;
use parking_lot::RwLock;
use throng_pubsub::__private::{Routing, RoutingLinks};
use throng_runtime::__private::planted;

use crate::{
    event::DownReason,
    link::{
        frame::{PUBSUB, ROUTING},
        outbox::Outbox,
        protocol::{Order, Protocol, Session},
    },
    links::Links,
};

pub(crate) struct TopicRoutes {
    links: Arc<Links>,
    routing: RwLock<Weak<Routing>>,
}

struct RoutesSession {
    routes: Arc<TopicRoutes>,
    node: Arc<str>,
}

impl TopicRoutes {
    pub(crate) fn new(links: Arc<Links>) -> TopicRoutes {
        TopicRoutes { links, routing: RwLock::default() }
    }

    fn tell(&self, event: impl FnOnce(&Routing)) {
        let routing = self.routing.read().upgrade();
        if let Some(routing) = routing {
            event(&routing);
        }
    }
}

impl RoutingLinks for TopicRoutes {
    fn attach(&self, routing: Weak<Routing>) {
        self.tell(Routing::detach);
        *self.routing.write() = routing;
    }

    fn nodes(&self) -> Vec<Arc<str>> {
        self.links.nodes.up().into_keys().map(Arc::from).collect()
    }

    /// Urgent frames have no limit. Routing waits for each answer, and retries ever more seldom.
    fn send_urgent(&self, node: &str, message: &[u8]) {
        if let Some(outbox) = self.links.existing_outbox(node) {
            outbox.send_urgent(ROUTING, message);
        }
    }

    fn send_to_each(&self, stream: u64, message_for: &mut dyn FnMut(&str) -> Option<Bytes>) {
        for (node, outbox) in self.links.outboxes.read().iter() {
            if let Some(message) = message_for(node) {
                // A message that finds no room is counted.
                let _ = outbox.send(stream, PUBSUB, &message);
            }
        }
    }

    fn confirms_early(&self) -> bool {
        planted!(&self.links.network, SubscriptionIsConfirmedEarly)
    }
}

impl Protocol for TopicRoutes {
    fn kinds(&self) -> &'static [(u8, Order)] {
        &[(ROUTING, Order::Immediate)]
    }

    fn open(self: Arc<Self>, node: &Arc<str>, _: &Arc<Outbox>) -> Arc<dyn Session> {
        Arc::new(RoutesSession { routes: self, node: node.clone() })
    }

    fn node_connected(&self, node: &str) {
        self.tell(|routing| routing.node_connected(node));
    }

    fn connection_lost(&self, node: &str) {
        self.tell(|routing| routing.connection_lost(node));
    }

    fn node_down(&self, node: &str, _: DownReason) {
        self.tell(|routing| routing.node_down(node));
    }

    fn tick(&self) {
        self.tell(Routing::tick);
    }
}

impl Session for RoutesSession {
    fn receive(&self, _: u8, message: &[u8]) {
        self.routes.tell(|routing| routing.receive(&self.node, message));
    }
}
