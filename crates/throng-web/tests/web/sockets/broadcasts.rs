//! §6: receivers, encoding and order of broadcasts.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
    mpsc,
};

use serde_json::{Value, json};
use throng_web::PubSub;

use crate::sockets::support::{Client, Server};

/// Enough clients in a room for a writing process.
async fn join_clients(server: &Server) -> Vec<Client> {
    let mut crowd = Vec::new();
    for _ in 0..8 {
        let mut client = server.client("ada").await;
        client.join("room:1").await;
        crowd.push(client);
    }
    crowd
}

#[tokio::test]
async fn a_broadcast_reaches_all_who_joined_the_topic_and_its_sender() {
    // §6.1, §2.8: no references.
    let server = Server::start().await;
    let (mut ada, mut bob) = (server.client("ada").await, server.client("bob").await);
    let mut eve = server.client("eve").await;
    ada.join("room:1").await;
    bob.join("room:1").await;
    eve.join("room:2").await;
    ada.push(Value::Null, "room:1", "broadcast", json!({"hi": "é\"🦀"})).await;
    let shouted = json!([null, null, "room:1", "shouted", {"hi": "é\"🦀"}]);
    ada.expect(shouted.clone()).await;
    bob.expect(shouted).await;
    eve.expect_nothing().await;
}

#[tokio::test]
async fn broadcast_from_skips_its_own_channel_alone() {
    // §6.1: another tab of the same user gets it.
    let server = Server::start().await;
    let (mut ada, mut tab) = (server.client("ada").await, server.client("ada").await);
    ada.join("room:1").await;
    tab.join("room:1").await;
    assert_eq!(ada.ask("room:1", "broadcast_from", json!({"a": 1})).await.0, "ok");
    tab.expect(json!([null, null, "room:1", "shouted", {"a": 1}])).await;
    ada.expect_nothing().await;
}

#[tokio::test]
async fn the_endpoint_broadcasts_to_clients() {
    // §6.1
    let server = Server::start().await;
    let mut ada = server.client("ada").await;
    ada.join("room:1").await;
    server.endpoint.broadcast("room:1", "news", json!({"a": 1})).unwrap();
    server.endpoint.broadcast("room:empty", "news", json!({})).unwrap();
    ada.expect(json!([null, null, "room:1", "news", {"a": 1}])).await;
    // §2.5
    assert!(server.endpoint.broadcast("room:1", "news", "no object").is_err());
    ada.expect_nothing().await;
}

#[tokio::test]
async fn a_thread_without_a_runtime_may_broadcast_to_many_clients() {
    let server = Server::start().await;
    let mut crowd = join_clients(&server).await;
    for client in &mut crowd {
        client.join("soon:1").await;
    }
    let endpoint = server.endpoint.clone();
    let broadcaster = std::thread::spawn(move || {
        ["soon:1", "room:1", "soon:1"].map(|topic| endpoint.broadcast(topic, "news", json!({})).unwrap())
    });
    broadcaster.join().unwrap();
    for client in &mut crowd {
        for topic in ["soon:1", "room:1", "soon:1"] {
            client.expect(json!([null, null, topic, "news", {}])).await;
        }
    }
}

#[tokio::test]
async fn observers_that_panic_or_broadcast_do_not_affect_clients() {
    let pubsub = PubSub::new();
    let again = pubsub.clone();
    pubsub.observe(move |broadcast, _| match broadcast.event() {
        "news" => again.broadcast("room:1", "echo", json!({})).unwrap(),
        _ => panic!("told to"),
    });
    let server = Server::on(&pubsub, |builder| builder).await;
    let mut crowd = join_clients(&server).await;
    server.endpoint.broadcast("room:1", "news", json!({})).unwrap();
    for client in &mut crowd {
        client.expect(json!([null, null, "room:1", "news", {}])).await;
        client.expect(json!([null, null, "room:1", "echo", {}])).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_broadcaster_that_blocks_its_worker_delays_one_client_at_most() {
    let server = Server::start().await;
    let mut crowd = join_clients(&server).await;
    // All connections are idle when the last one is.
    for client in crowd.iter_mut().rev() {
        client.expect_nothing().await;
    }
    let (heard, are_told) = mpsc::channel::<()>();
    let endpoint = server.endpoint.clone();
    let broadcaster = tokio::spawn(async move {
        endpoint.broadcast("room:1", "news", json!({})).unwrap();
        are_told.recv()
    });
    // The task that a worker was given last cannot be stolen: one client waits.
    for client in &mut crowd[..7] {
        client.expect(json!([null, null, "room:1", "news", {}])).await;
    }
    heard.send(()).unwrap();
    broadcaster.await.unwrap().unwrap();
    crowd[7].expect(json!([null, null, "room:1", "news", {}])).await;
}

#[tokio::test]
async fn an_intercepted_event_goes_through_the_channel() {
    // §6.2, §6.3: what handle_out pushes carries the join_ref.
    let server = Server::start().await;
    let (mut ada, mut bob) = (server.client("ada").await, server.client("bob").await);
    let (a, b) = (ada.join("room:1").await, bob.join("room:1").await);
    ada.push(Value::Null, "room:1", "whisper", json!({"x": 1})).await;
    ada.expect(json!([a, null, "room:1", "whispered", {"heard": {"x": 1}, "by": "ada"}])).await;
    bob.expect(json!([b, null, "room:1", "whispered", {"heard": {"x": 1}, "by": "bob"}])).await;
}

#[tokio::test]
async fn handle_out_may_drop() {
    // §6.3
    let mut server = Server::start().await;
    let mut ada = server.client("ada").await;
    ada.join("room:1").await;
    server.notes();
    ada.push(Value::Null, "room:1", "hush", json!({"x": 1})).await;
    assert_eq!(server.note().await.what, r#"dropped {"x":1}"#);
    ada.expect_nothing().await;
}

#[tokio::test]
async fn a_broadcast_precedes_the_reply_that_was_given_after_it() {
    // §5.4
    let server = Server::start().await;
    let (mut ada, mut bob) = (server.client("ada").await, server.client("bob").await);
    ada.join("room:1").await;
    bob.join("room:1").await;
    for n in 0..100 {
        let reference = ada.push(Value::Null, "room:1", "broadcast", json!({ "n": n })).await;
        ada.expect(json!([null, null, "room:1", "shouted", { "n": n }])).await;
        assert_eq!(ada.receive().await[1], reference);
        bob.expect(json!([null, null, "room:1", "shouted", { "n": n }])).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn broadcasts_of_one_sender_arrive_in_order() {
    // §6.5: eight senders, each client hears each of them in order and misses nothing.
    const SENDERS: usize = 8;
    const MESSAGES: usize = 200;
    let server = Server::start().await;
    let mut listeners = Vec::new();
    for n in 0..4 {
        let mut listener = server.client(&format!("listener{n}")).await;
        listener.join("room:1").await;
        listeners.push(listener);
    }
    let senders = (0..SENDERS).map(|sender| {
        let endpoint = server.endpoint.clone();
        tokio::spawn(async move {
            for n in 0..MESSAGES {
                endpoint.broadcast("room:1", "shouted", json!({"sender": sender, "n": n})).unwrap();
                tokio::task::yield_now().await;
            }
        })
    });
    for sender in senders.collect::<Vec<_>>() {
        sender.await.unwrap();
    }
    for listener in &mut listeners {
        let mut next = [0; SENDERS];
        for _ in 0..SENDERS * MESSAGES {
            let message = listener.receive().await;
            let sender = usize::try_from(message[4]["sender"].as_u64().unwrap()).unwrap();
            assert_eq!(message[4]["n"], json!(next[sender]));
            next[sender] += 1;
        }
        listener.expect_nothing().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn joiners_miss_nothing_after_their_reply_and_get_nothing_before_it() {
    // §4.2, during a stream of broadcasts: the first one comes after the join reply, and none is missing from
    // then on.
    let server = Server::start().await;
    let (endpoint, stop) = (server.endpoint.clone(), Arc::new(AtomicBool::new(false)));
    let stopped = stop.clone();
    let rain = tokio::spawn(async move {
        let mut n = 0;
        while !stopped.load(Ordering::Relaxed) {
            endpoint.broadcast("room:1", "rain", json!({ "n": n })).unwrap();
            n += 1;
            tokio::time::sleep(std::time::Duration::from_micros(200)).await;
        }
    });
    let mut client = server.client("ada").await;
    for _ in 0..100 {
        let join_ref = json!("j");
        let reference = client.push(join_ref.clone(), "room:1", "phx_join", json!({})).await;
        let first = client.receive().await;
        assert_eq!((&first[1], &first[3]), (&json!(reference), &json!("phx_reply")));
        let mut next = client.receive().await[4]["n"].as_u64().unwrap();
        for _ in 0..3 {
            next += 1;
            assert_eq!(client.receive().await[4]["n"], next);
        }
        client.push(join_ref, "room:1", "phx_leave", json!({})).await;
        while client.receive().await[3] != "phx_close" {}
    }
    stop.store(true, Ordering::Relaxed);
    rain.await.unwrap();
}

#[tokio::test]
async fn too_many_intercepted_broadcasts_in_a_mailbox_close_the_connection() {
    // §18.3: broadcasts in the channel's mailbox count as bytes that wait for the client.
    let server = Server::with_limits(|limits| limits.outbound_bytes_max = 10_000).await;
    let (mut ada, mut bob) = (server.client("ada").await, server.client("bob").await);
    ada.join("room:1").await;
    bob.join("room:1").await;
    ada.push(Value::Null, "room:1", "hang", json!({})).await;
    ada.expect_nothing().await;
    for n in 0..200 {
        server.endpoint.broadcast("room:1", "whispered", json!({ "n": n })).unwrap();
        assert_eq!(bob.receive().await[4]["heard"]["n"], json!(n));
    }
    assert_eq!(ada.close_code().await, Some(1013));
    assert_eq!(bob.ask("room:1", "echo", json!(1)).await.1, json!(1));
}

#[tokio::test]
async fn delayed_broadcasts_are_sent_with_the_next_reply() {
    let server = Server::start().await;
    let mut ada = server.client("ada").await;
    ada.join("patient:1").await;
    for n in 0..3 {
        server.endpoint.broadcast("patient:1", "news", json!({ "n": n })).unwrap();
        server.endpoint.broadcast("patient:1", "cursor", json!({ "n": n })).unwrap();
    }
    ada.push(Value::Null, "patient:1", "anything", json!({})).await;
    // The broadcasts have waited, so the latest cursor has replaced the first.
    for (event, n) in [("news", 0), ("cursor", 2), ("news", 1), ("news", 2)] {
        ada.expect(json!([null, null, "patient:1", event, { "n": n }])).await;
    }
    assert_eq!(ada.receive().await[3], "phx_reply");
}

#[tokio::test]
async fn delayed_broadcasts_are_sent_after_the_delay_or_as_a_full_batch() {
    let server = Server::start().await;
    let mut ada = server.client("ada").await;
    ada.join("soon:1").await;
    ada.join("patient:1").await;
    for n in 0..3 {
        server.endpoint.broadcast("soon:1", "news", json!({ "n": n })).unwrap();
        ada.expect(json!([null, null, "soon:1", "news", { "n": n }])).await;
    }
    let long = "x".repeat(4_000);
    for n in 0..10 {
        server.endpoint.broadcast("patient:1", "news", json!({ "n": n, "long": long })).unwrap();
    }
    for n in 0..8 {
        assert_eq!(ada.receive().await[4]["n"], n);
    }
}
