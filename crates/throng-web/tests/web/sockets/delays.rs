//! Delayed broadcasts (`Channel::BROADCAST_DELAY`).

use std::{
    sync::{Arc, Weak},
    time::Duration,
};

use serde_json::{Value, json};
use throng_runtime::Exit;
use throng_web::{Channel, Endpoint, JoinError, PubSub, Reply, Socket, SocketRouter};
use tokio::runtime;

use crate::sockets::support::{Client, Server, eventually, soon};

fn broadcast(endpoint: &Endpoint, topic: &str, n: usize) -> Value {
    endpoint.broadcast(topic, "news", json!({ "n": n })).unwrap();
    json!([null, null, topic, "news", { "n": n }])
}

#[tokio::test]
async fn a_broadcast_is_not_delayed_by_topics_with_a_longer_delay() {
    let server = Server::start().await;
    let mut ada = server.client("ada").await;
    for topic in ["patient:1", "soon:1", "room:1"] {
        ada.join(topic).await;
    }
    for (n, prompt) in ["room:1", "soon:1", "room:1"].into_iter().enumerate() {
        let patient = broadcast(&server.endpoint, "patient:1", n);
        let prompt = broadcast(&server.endpoint, prompt, n);
        ada.expect(patient).await;
        ada.expect(prompt).await;
    }
}

#[tokio::test]
async fn delayed_broadcasts_do_not_make_a_client_slow() {
    let server = Server::with_limits(|limits| limits.outbound_bytes_max = 8_000).await;
    let mut ada = server.client("ada").await;
    ada.join("patient:1").await;
    let long = "x".repeat(1_000);
    for round in 0..3 {
        // More than half of the outbound budget, and less than a full batch.
        for n in 0..5 {
            server.endpoint.broadcast("patient:1", "news", json!({ "n": n, "long": long })).unwrap();
        }
        for n in 0..4 {
            assert_eq!(ada.receive().await[4]["n"], n, "in round {round}");
        }
        ada.ask("patient:1", "anything", json!({})).await;
    }
}

#[tokio::test]
async fn a_client_has_one_scheduled_flush_at_a_time() {
    let server = Server::start().await;
    let mut ada = server.client("ada").await;
    ada.join("patient:1").await;
    let before = server.node.processes().count();
    for n in 0..20 {
        let news = broadcast(&server.endpoint, "patient:1", n);
        ada.push(Value::Null, "patient:1", "anything", json!({})).await;
        ada.expect(news).await;
        ada.receive().await;
    }
    assert_eq!(server.node.processes().count(), before + 1);
}

#[tokio::test]
async fn delayed_broadcasts_are_sent_when_the_flushing_process_is_killed() {
    let server = Server::start().await;
    let mut ada = server.client("ada").await;
    ada.join("patient:1").await;
    let before: Vec<_> = server.node.processes().collect();
    for n in 0..3 {
        let news = broadcast(&server.endpoint, "patient:1", n);
        for waiting in server.node.processes().filter(|process| !before.contains(process)) {
            server.node.exit(waiting, Exit::Kill);
        }
        ada.expect(news).await;
    }
}

#[tokio::test]
async fn delayed_broadcasts_are_sent_before_a_drain_closes_the_connection() {
    let server = Server::start().await;
    let mut ada = server.client("ada").await;
    ada.join("patient:1").await;
    let news = broadcast(&server.endpoint, "patient:1", 1);
    let drained = soon("the drain", server.endpoint.drain());
    let ((), ()) = futures_util::future::join(drained, async {
        ada.expect(news).await;
        assert_eq!(ada.close_code().await, Some(1012));
    })
    .await;
}

/// A channel whose assigns show whether the client is still in memory.
struct LeakCheckChannel;

impl Channel for LeakCheckChannel {
    type Assigns = Arc<()>;
    type Params = Value;
    type Event = Value;
    const BROADCAST_DELAY: Duration = Duration::from_secs(60 * 60);

    async fn join(_: Value, _: &mut Socket<'_, Self>) -> Result<Self, JoinError> {
        Ok(LeakCheckChannel)
    }

    async fn handle_in(&mut self, _: Value, _: &mut Socket<'_, Self>) -> Result<Reply, Exit> {
        Ok(Reply::ack())
    }
}

#[tokio::test]
async fn a_delay_does_not_keep_a_client_in_memory_that_left() {
    let (known, mut was_known) = tokio::sync::mpsc::unbounded_channel::<Weak<()>>();
    let sockets = SocketRouter::new(move |_| {
        let client = Arc::new(());
        known.send(Arc::downgrade(&client)).unwrap();
        async { Ok(client) }
    });
    let sockets = sockets.channel::<LeakCheckChannel>("room:*");
    let server = Server::with(|builder| builder.socket("/remembered", sockets)).await;
    let mut ada = Client::connect(server.addr, "/remembered/websocket?vsn=2.0.0").await;
    let client = was_known.recv().await.unwrap();
    ada.join("room:1").await;
    broadcast(&server.endpoint, "room:1", 1);
    ada.hang_up().await;
    server.wait_until_empty().await;
    eventually("the client to be forgotten", || client.strong_count() == 0).await;
}

/// Nodes on different runtimes may share topics.
#[test]
fn a_blocked_node_does_not_delay_clients_of_another_node() {
    let runtime = || runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let (still, running, pubsub) = (runtime(), runtime(), PubSub::new());
    let crowd = still.block_on(async {
        let server = Server::on(&pubsub, |builder| builder).await;
        let mut clients = Vec::new();
        for _ in 0..8 {
            let mut client = server.client("ada").await;
            client.join("room:1").await;
            clients.push(client);
        }
        (server, clients)
    });
    running.block_on(async {
        let server = Server::on(&pubsub, |builder| builder).await;
        let mut bob = server.client("bob").await;
        bob.join("room:1").await;
        let news = broadcast(&server.endpoint, "room:1", 1);
        bob.expect(news).await;
    });
    drop(crowd);
}
