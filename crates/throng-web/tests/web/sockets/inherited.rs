//! An endpoint on a socket that outlives it, as with socket activation.

use std::{
    net::{SocketAddr, TcpListener},
    time::Duration,
};

use throng_pubsub::PubSub;
use throng_runtime::{Exit, Node, Supervisor, SupervisorClient};
use throng_test_support::websocket::upgrade;
use throng_web::{Drain, Endpoint};

use crate::sockets::support::{Raw, Server, soon};

const HOUR: Duration = Duration::from_secs(3600);
const READY: &[u8] = b"GET /health/ready HTTP/1.1\r\nHost: x\r\n\r\n";

async fn request(addr: SocketAddr) -> Raw {
    let mut raw = Raw::connect(addr).await;
    raw.write(READY).await;
    raw
}

/// The runtime has one thread, which a blocking socket would stop.
#[tokio::test]
async fn j25_a_blocking_socket_is_served_and_survives_a_restart_of_the_listener() {
    let (node, socket) = (Node::new("test"), TcpListener::bind("127.0.0.1:0").unwrap());
    let addr = socket.local_addr().unwrap();
    let endpoint = Endpoint::builder(&node, &PubSub::new()).build().unwrap();
    let tree = Supervisor::one_for_one("test").child(endpoint.listen_on(socket).id("listener"));
    let tree = node.start(tree).await.unwrap();
    assert_eq!(endpoint.local_addr(), Some(addr));
    assert!(request(addr).await.head().await.starts_with("HTTP/1.1 200"));

    tree.terminate_child("listener").await.unwrap();
    let mut waiting = request(addr).await;
    tree.restart_child("listener").await.unwrap();
    assert!(waiting.head().await.starts_with("HTTP/1.1 200"));
}

#[tokio::test]
async fn j26_a_drain_answers_accepted_connections_and_leaves_new_ones_to_the_next_listener() {
    let socket = TcpListener::bind("127.0.0.1:0").unwrap();
    let drain = Drain::default().with(|drain| {
        (drain.notice, drain.request_grace, drain.batch_interval, drain.batch_size) = (HOUR, HOUR, HOUR, 1);
        drain.first_request_grace = HOUR;
    });
    let old = Server::inheriting(&socket, drain).await;
    let (mut page, mut handshake) = (Raw::connect(old.addr).await, Raw::connect(old.addr).await);
    // Connections are accepted in order, so the two above are accepted too.
    let mut connected = old.client("connected").await;
    let mut kept = request(old.addr).await;
    kept.head().await;

    let (node, listener) = (old.node.clone(), old.listener);
    let stopping = tokio::spawn(async move { node.stop(listener, Exit::Shutdown, None).await });
    // The listener has stopped accepting when a response closes its connection.
    loop {
        kept.write(READY).await;
        if kept.head().await.contains("connection: close") {
            break;
        }
    }
    let mut late = request(old.addr).await;
    page.write(READY).await;
    let head = page.head().await;
    assert!(head.starts_with("HTTP/1.1 200") && head.contains("connection: close"), "{head}");
    handshake.write(upgrade(old.addr, "/socket/websocket?user=late&vsn=2.0.0", "").as_bytes()).await;
    assert!(handshake.head().await.starts_with("HTTP/1.1 101"));
    assert_eq!((handshake.close_code().await, connected.close_code().await), (Some(1012), Some(1012)));
    drop((handshake, connected));
    soon("the listener to stop without its notice", stopping).await.unwrap().unwrap();

    let _new = Server::inheriting(&socket, Drain::default()).await;
    let head = late.head().await;
    assert!(head.starts_with("HTTP/1.1 200") && !head.contains("connection: close"), "{head}");
}

#[tokio::test]
async fn j26_a_silent_connection_delays_a_drain_only_for_the_grace_of_requests() {
    let socket = TcpListener::bind("127.0.0.1:0").unwrap();
    let drain = Drain::default().with(|drain| {
        (drain.patience, drain.request_grace, drain.first_request_grace) =
            (HOUR, HOUR, Duration::from_millis(50))
    });
    let server = Server::inheriting(&socket, drain).await;
    let mut silent = Raw::connect(server.addr).await;
    request(server.addr).await.head().await;
    soon("the listener to stop", server.node.stop(server.listener, Exit::Shutdown, None)).await.unwrap();
    silent.end().await;
}
