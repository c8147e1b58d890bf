//! Responses to polls, and when they arrive.

use std::time::Duration;

use serde_json::{Value, json};

use super::support::{Client, Server, soon};

/// A short window, which leaves half a second between two polls, enough for a busy machine.
const SHORT: Duration = Duration::from_secs(1);

#[tokio::test]
async fn c9_4_queued_messages_are_delivered_once_and_in_order() {
    let server = Server::with_long_window().await;
    let mut client = server.client("ada").await;
    client.join("room:a").await;
    let reference = client.push("room:a", "push_many", 300.into()).await;
    let mut numbers = Vec::new();
    loop {
        let message = client.receive().await;
        if message[1] == reference {
            break;
        }
        numbers.push(message[4]["n"].as_u64().unwrap());
    }
    assert_eq!(numbers, (0..300).collect::<Vec<_>>());
}

#[tokio::test]
async fn c9_4_a_waiting_poll_is_answered_when_a_message_arrives() {
    let server = Server::with_long_window().await;
    let mut client = server.client("ada").await;
    client.join("room:a").await;
    let mut held = client.begin_poll().await;
    server.endpoint.broadcast("room:a", "news", json!({ "a": 1 })).unwrap();
    let polled = held.answer().await.json();
    assert_eq!(polled["status"], 200);
    assert_eq!(polled["token"], client.token);
    assert_eq!(polled["messages"], json!([r#"[null,null,"room:a","news",{"a":1}]"#]));
}

#[tokio::test]
async fn c9_4_a_poll_without_messages_gets_204_after_the_window() {
    let server = Server::with_window(SHORT).await;
    let client = server.client("ada").await;
    let polled = client.poll().await;
    assert_eq!((polled.status, polled.messages.len()), (204, 0));
    assert_eq!(polled.token.as_deref(), Some(client.token.as_str()));
    assert_eq!(client.poll().await.status, 204, "and may poll again");
}

#[tokio::test]
async fn c9_5_messages_are_the_texts_of_websocket_frames() {
    let server = Server::with_long_window().await;
    let mut client = server.client("ada").await;
    client.join("room:a").await;
    let echoed = json!("quotes \" and \\ and \u{1} and ö and 🦀");
    client.push("room:a", "echo", echoed.clone()).await;
    let polled = client.poll().await;
    let expected = json!({ "response": echoed, "status": "ok" });
    let [text] = polled.messages.as_slice() else { panic!("{polled:?}") };
    let message: Value = serde_json::from_str(text).unwrap();
    assert_eq!(message, json!(["1", "2", "room:a", "phx_reply", expected]));
}

#[tokio::test]
async fn c9_5_clients_of_version_1_get_objects() {
    let server = Server::with_long_window().await;
    let mut client = Client::new(server.addr, "/socket/longpoll?user=ada&vsn=1.0.0");
    client.open().await;
    let join = r#"{"topic":"room:a","event":"phx_join","payload":{},"ref":"1"}"#;
    // As they send it: one message, and JSON.
    assert_eq!(client.post_as("application/json", join.as_bytes()).await, 200);
    let polled = client.poll().await;
    let message: Value = serde_json::from_str(&polled.messages[0]).unwrap();
    let expected = json!({
        "topic": "room:a", "event": "phx_reply", "ref": "1", "payload": { "status": "ok", "response": {} },
    });
    assert_eq!(message, expected);
}

#[tokio::test]
async fn c9_5_binary_messages_are_sent_to_clients_that_request_a_format() {
    use base64::{Engine, prelude::BASE64_STANDARD as BASE64};
    let server = Server::with_long_window().await;
    let broadcast = || {
        let payload = throng_web::Payload::bytes(vec![0, 255]);
        server.endpoint.pubsub().broadcast("room:a", "bytes", payload).unwrap();
        server.endpoint.broadcast("room:a", "text", json!({})).unwrap();
    };
    let mut client = server.client("ada").await;
    client.join("room:a").await;
    let mut asking = Vec::new();
    for form in ["base64", "object"] {
        let path = format!("/socket/longpoll?user=eve&vsn=2.0.0&binary={form}");
        let mut client = Client::new(server.addr, &path);
        client.open().await;
        client.join("room:a").await;
        asking.push(client);
    }
    broadcast();
    let text = r#"[null,null,"room:a","text",{}]"#;
    assert_eq!(client.poll().await.messages, [text], "a client without a format gets no binary messages");
    let bytes = BASE64.encode(b"\x02\x06\x05room:abytes\x00\xff");
    // phoenix.js reads objects from 1.8.17 on.
    for (client, expected) in asking.iter().zip([json!(bytes), json!({ "binary": bytes })]) {
        let mut polled = Vec::new();
        while polled.len() < 2 {
            let answer = client.begin_poll().await.answer().await.json();
            polled.extend(answer["messages"].as_array().unwrap().clone());
        }
        assert_eq!(polled, [expected, json!(text)]);
    }
}

#[tokio::test]
async fn c9_5_a_mount_may_send_binary_messages_as_objects_by_default() {
    let server = Server::with(|longpoll| longpoll.binary_objects = true, |builder| builder).await;
    for (query, is_object) in [("", true), ("&binary=object", true), ("&binary=base64", false)] {
        let mut client = Client::new(server.addr, &format!("/socket/longpoll?user=ada&vsn=2.0.0{query}"));
        client.open().await;
        client.join("room:a").await;
        server.endpoint.pubsub().broadcast("room:a", "bytes", throng_web::Payload::bytes(vec![7])).unwrap();
        let answer = client.begin_poll().await.answer().await.json();
        assert_eq!(answer["messages"][0].is_object(), is_object, "{answer}");
    }
}

#[tokio::test]
async fn c9_11_no_heartbeat_is_needed() {
    // This would close a WebSocket.
    let limits = throng_web::Limits::default().with(|limits| limits.idle_timeout = SHORT / 20);
    let server = Server::with(|longpoll| longpoll.window = SHORT, |builder| builder.limits(limits)).await;
    let mut client = server.client("ada").await;
    client.join("room:a").await;
    for _ in 0..2 {
        assert_eq!(client.poll().await.status, 204);
    }
    assert_eq!(client.ask("room:a", "ack", json!(null)).await.0, "ok");
    // Heartbeats are answered nevertheless.
    client.push("phoenix", "heartbeat", json!({})).await;
    assert_eq!(
        client.receive().await,
        json!([null, "3", "phoenix", "phx_reply", { "status": "ok", "response": {} }])
    );
}

#[tokio::test]
async fn the_newer_of_two_polls_gets_the_messages() {
    let server = Server::with_long_window().await;
    let mut client = server.client("ada").await;
    client.join("room:a").await;
    let mut older = client.begin_poll().await;
    let mut newer = client.begin_poll().await;
    // The poll that arrived first is answered at once.
    let first_answer = async {
        tokio::select! {
            polled = older.answer() => (polled, &mut newer),
            polled = newer.answer() => (polled, &mut older),
        }
    };
    let (older, newer) = soon("the older poll to end", first_answer).await;
    assert_eq!(older.json()["status"], 204);
    server.endpoint.broadcast("room:a", "news", json!({})).unwrap();
    assert_eq!(newer.answer().await.json()["messages"].as_array().unwrap().len(), 1);
}
