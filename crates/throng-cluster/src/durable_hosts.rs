//! Connects the hosts of a distributed `Durable`, over a port.

use std::sync::Arc;

use parking_lot::Mutex;
use throng_durable::hosts::{HostFuture, HostListener, HostNode, HostPort, HostResponse, Hosts, LinkError};

use crate::{
    Cluster,
    links::Links,
    nodes::Up,
    ports::{Lane, Listener, Port, PortError, Responder},
};

struct DurablePort {
    port: Port,
    links: Arc<Links>,
    listener: Mutex<Option<Arc<DurableListener>>>,
}

struct DurableListener(HostListener);

impl Hosts for Cluster {
    fn port(&self, name: &str) -> Box<dyn HostPort> {
        let port = Port::new(self, &format!("durable {name}"));
        Box::new(DurablePort { port, links: self.links.clone(), listener: Mutex::default() })
    }
}

impl HostPort for DurablePort {
    fn node(&self) -> &str {
        &self.links.node
    }

    fn nodes(&self) -> Vec<HostNode> {
        let describe = |(name, Up { incarnation, .. }): (String, Up)| HostNode {
            is_linked: self.links.reachable(&name).is_some(),
            name: name.into(),
            incarnation,
        };
        self.links.nodes.up().into_iter().map(describe).collect()
    }

    fn next_change(&self) -> HostFuture<'_, ()> {
        Box::pin(self.links.nodes.next_change())
    }

    fn is_formed(&self) -> bool {
        self.links.is_formed()
    }

    fn message_bytes_max(&self) -> usize {
        self.port.message_bytes_max()
    }

    fn request(&self, node: &str, stream: Option<u64>, body: &[u8]) -> Result<HostResponse, LinkError> {
        let response = self.port.try_request(node, lane(stream), body).map_err(link_error)?;
        Ok(Box::pin(async { response.await.map_err(link_error) }))
    }

    fn notify(&self, node: &str, stream: Option<u64>, body: &[u8]) -> Result<(), LinkError> {
        self.port.notify(node, lane(stream), body).map_err(link_error)
    }

    fn listen(&self, listener: HostListener) -> bool {
        let listener = Arc::new(DurableListener(listener));
        let is_listening = self.port.listen(Arc::<DurableListener>::downgrade(&listener));
        if is_listening {
            *self.listener.lock() = Some(listener);
        }
        is_listening
    }

    fn stop_listening(&self) {
        if self.listener.lock().take().is_some() {
            self.port.stop_listening();
        }
    }
}

impl Listener for DurableListener {
    fn receive(self: Arc<Self>, body: &[u8], responder: Responder) {
        let node = responder.node().clone();
        (self.0)(&node, body, Box::new(|response| responder.respond(response)));
    }
}

fn lane(stream: Option<u64>) -> Lane {
    stream.map_or(Lane::Urgent, Lane::Stream)
}

fn link_error(error: PortError) -> LinkError {
    match error {
        PortError::NotConnected | PortError::QueueFull | PortError::NoListener => LinkError::NotDelivered,
        PortError::TooLarge => LinkError::TooLarge,
        PortError::Lost => LinkError::Lost,
    }
}
