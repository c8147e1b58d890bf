//! Storms of reconnects against a server with a history lose no message, and keep the order of each sender.
//!
//! `THRONG_CLIENTS` sets the number of clients. The full test run uses ten thousand.

use std::env;

use throng_pubsub::{History, HistoryOptions};
use throng_runtime::Node;
use throng_web::{Endpoint, Limits, PubSub, SocketRouter};

use crate::support::{Room, Server};

#[tokio::main]
async fn serve() {
    let history = HistoryOptions::default().with(|options| options.messages_max = 2_000);
    let history = History::builder().topics("room:*", history).build();
    let pubsub = PubSub::new().with_history(&history);
    let node = Node::new("storms");
    let limits = Limits::default().with(|limits| limits.sockets_per_peer_max = 20_000);
    let sockets = SocketRouter::new(async |_| Ok(())).channel::<Room<0, true>>("room:*");
    let builder = Endpoint::builder(&node, &pubsub).socket("/socket", sockets);
    let endpoint = builder.limits(limits).build().unwrap();
    node.start(endpoint.listen(([127, 0, 0, 1], 0))).await.unwrap();
    crate::support::serve(&endpoint).await;
}

#[test]
fn clients_that_are_cut_again_and_again_lose_nothing() {
    if crate::support::serves() {
        return serve();
    }
    let clients = env::var("THRONG_CLIENTS").unwrap_or_else(|_| "300".to_owned());
    // Long enough for all clients to rejoin before the next storm, even on a busy machine.
    let calm = if clients.len() > 3 { "6" } else { "4" };
    let server = Server::start("storms::clients_that_are_cut_again_and_again_lose_nothing");
    let settings = ["--connections", &clients, "--room", "50", "--senders", "20", "--rate", "100"];
    let storms = ["--storms", "4", "--calm", calm];
    let (report, is_success) = server.load("rejoin", &[&settings[..], &storms].concat());
    let wanted: u64 = clients.parse().unwrap();
    assert_eq!(report["lost"], 0, "what was said and not heard");
    assert_eq!(report["disordered"], 0);
    assert_eq!(report["gaps"], 0);
    assert!(report["rejoins"].as_u64() >= Some(4 * (wanted / 50 * 50)), "every storm has all rejoin");
    assert!(report["heard_after_a_rejoin"].as_u64() > Some(0), "the storms fell into silence");
    assert!(is_success);
}
