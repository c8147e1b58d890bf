//! Ports: requests between nodes, which are answered at most once.

use std::sync::{Arc, Weak};

use throng_cluster::__private::{Lane, Listener, Port, PortError, Responder};
use throng_test::SimulatedCluster;
use tokio::sync::mpsc;

const LANE: Lane = Lane::Stream(1);

/// Passes its requests to the test.
struct Inbox(mpsc::UnboundedSender<Responder>);

impl Listener for Inbox {
    fn receive(self: Arc<Self>, _: &[u8], responder: Responder) {
        self.0.send(responder).unwrap();
    }
}

struct Pair {
    cluster: SimulatedCluster,
    client: Port,
    server: Port,
    inbox: Arc<Inbox>,
    requests: mpsc::UnboundedReceiver<Responder>,
}

async fn start_pair() -> Pair {
    let mut cluster = SimulatedCluster::new();
    let client = Port::new(cluster.start("client").await.cluster(), "test");
    let server = Port::new(cluster.start("server").await.cluster(), "test");
    let (sender, requests) = mpsc::unbounded_channel();
    let inbox = Arc::new(Inbox(sender));
    assert!(server.listen(Arc::<Inbox>::downgrade(&inbox)));
    Pair { cluster, client, server, inbox, requests }
}

#[tokio::test(start_paused = true)]
async fn a_request_gets_its_response_or_learns_that_it_was_dropped() {
    let mut pair = start_pair().await;
    let responses = [Lane::Urgent, LANE].map(|lane| pair.client.request("server", lane, b"?"));
    pair.requests.recv().await.unwrap().respond(b"!");
    drop(pair.requests.recv().await);
    let [answered, dropped] = responses;
    assert_eq!((answered.await, dropped.await), (Ok(b"!".to_vec()), Err(PortError::Lost)));
}

#[tokio::test(start_paused = true)]
async fn a_request_is_lost_with_its_link_or_its_node() {
    let mut pair = start_pair().await;
    let response = pair.client.request("server", LANE, b"");
    let _held = pair.requests.recv().await;
    pair.cluster.reset("client", "server");
    assert_eq!(response.await, Err(PortError::Lost));

    pair.cluster.repair().await;
    pair.cluster.pause("server");
    assert_eq!(pair.client.request("server", LANE, b"").await, Err(PortError::Lost));
    assert_eq!(pair.client.request("server", LANE, b"").await, Err(PortError::NotConnected));
    assert_eq!(pair.client.try_request("nobody", LANE, b"").err(), Some(PortError::NotConnected));
}

#[tokio::test(start_paused = true)]
async fn a_name_has_one_listener_and_requests_without_one_are_refused() {
    let pair = start_pair().await;
    let inbox: Weak<Inbox> = Arc::downgrade(&pair.inbox);
    assert!(!pair.server.listen(inbox.clone()));
    pair.server.stop_listening();
    assert_eq!(pair.client.request("server", LANE, b"").await, Err(PortError::NoListener));
    assert!(pair.server.listen(inbox));
    drop(pair.inbox);
    assert_eq!(pair.client.request("server", LANE, b"").await, Err(PortError::NoListener));
}

#[tokio::test(start_paused = true)]
async fn a_request_or_a_response_that_is_too_large_fails_and_the_link_stays() {
    let mut pair = start_pair().await;
    let large = vec![0; pair.client.message_bytes_max() + 1];
    assert_eq!(pair.client.request("server", LANE, &large).await, Err(PortError::TooLarge));
    let [too_large, small] = [(); 2].map(|()| pair.client.request("server", LANE, b""));
    pair.requests.recv().await.unwrap().respond(&large);
    pair.requests.recv().await.unwrap().respond(b"");
    assert_eq!((too_large.await, small.await), (Err(PortError::Lost), Ok(Vec::new())));
}
