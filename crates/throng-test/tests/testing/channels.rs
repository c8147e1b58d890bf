//! Test clients of channels, and their failures.

use std::{panic::AssertUnwindSafe, time::Duration};

use futures_util::FutureExt;
use serde_json::Value;
use throng_runtime::{Defaults, Exit, Node};
use throng_test::{TestNode, TestSocket, assert_broadcast, assert_push, json, refute_push};
use throng_web::{Channel, CloseReason, Endpoint, JoinError, PubSub, Refusal, Reply, Socket, SocketRouter};

struct Room;

#[derive(serde::Deserialize)]
#[serde(tag = "event", content = "payload", rename_all = "snake_case")]
enum RoomIn {
    Shout(Value),
    Whisper(Value),
    Echo(Value),
    Refuse(Value),
    Stop {},
    Crash {},
    Silence {},
    Work {},
}

impl Channel for Room {
    type Assigns = String;
    type Params = Value;
    type Event = RoomIn;

    async fn join(params: Value, socket: &mut Socket<'_, Self>) -> Result<Room, JoinError> {
        if params["changes"] == true {
            socket.broadcast("changed", json!({})).map_err(|_| JoinError::unauthorized())?;
        }
        if params["secret"] == "wrong" {
            return Err(JoinError::unauthorized());
        }
        let hello = json!({ "hello": socket.assigns() });
        socket.reply_to_join(hello).map_err(|_| JoinError::unauthorized())?;
        Ok(Room)
    }

    async fn handle_in(&mut self, event: RoomIn, socket: &mut Socket<'_, Self>) -> Result<Reply, Exit> {
        match event {
            RoomIn::Shout(payload) => socket.broadcast("shout", payload)?,
            RoomIn::Whisper(payload) => socket.push("whisper", payload)?,
            RoomIn::Echo(payload) => return Ok(Reply::ok(payload)),
            RoomIn::Refuse(payload) => return Ok(Reply::error(payload)),
            RoomIn::Stop {} => return Err(Exit::Normal),
            RoomIn::Crash {} => return Err(Exit::other("as asked")),
            RoomIn::Silence {} => return Ok(Reply::none()),
            RoomIn::Work {} => {
                tokio::time::sleep(Duration::from_secs(2)).await;
                socket.push("worked", json!({}))?;
            }
        }
        Ok(Reply::ack())
    }
}

fn endpoint(node: &TestNode) -> Endpoint {
    let sockets =
        SocketRouter::new(async |info| info.params.text("name").map(str::to_owned).ok_or(Refusal::FORBIDDEN))
            .id(|name| Some(format!("user:{name}")))
            .channel::<Room>("room:*");
    Endpoint::builder(node, &PubSub::new()).socket("/socket", sockets).build().unwrap()
}

async fn client(endpoint: &Endpoint, name: &str) -> TestSocket {
    TestSocket::connect(endpoint, "/socket", json!({ "name": name })).await.unwrap()
}

/// The panic message of a failing test.
async fn panic_message(test: impl Future) -> String {
    match AssertUnwindSafe(test).catch_unwind().await {
        Ok(_) => panic!("it did not fail"),
        Err(panic) => *panic.downcast::<String>().unwrap(),
    }
}

#[tokio::test]
async fn a_channel_is_joined_pushed_to_and_left() {
    let node = TestNode::new();
    let endpoint = endpoint(&node);
    let ada = client(&endpoint, "Ada & co").await;
    let mut room = ada.join("room:1", json!({})).await.unwrap();
    assert_eq!(room.response(), &json!({ "hello": "Ada & co" }));
    assert_eq!(room.push("echo", json!({ "a": [1, 2] })).await.assert_ok(json!({ "a": [1, 2] }))["a"][1], 2);
    room.push("refuse", json!({ "reason": "no" })).await.assert_error(json!({ "reason": "no" }));
    room.cast("whisper", json!({ "n": 1 })).await;
    assert_push!(room, "whisper", { "n": 1 });
    room.leave().await;
    while endpoint.channel_count() > 0 {
        tokio::task::yield_now().await;
    }
}

#[tokio::test]
async fn a_broadcast_reaches_all_clients_of_a_topic_and_a_push_one() {
    let node = TestNode::new();
    let endpoint = endpoint(&node);
    let (ada, bob) = (client(&endpoint, "ada").await, client(&endpoint, "bob").await);
    let mut of_ada = ada.join("room:1", json!({})).await.unwrap();
    let mut of_bob = bob.join("room:1", json!({})).await.unwrap();
    let mut elsewhere = bob.join("room:2", json!({})).await.unwrap();
    of_ada.push("whisper", json!({ "n": 1 })).await.assert_ok(json!({}));
    of_ada.push("shout", json!({ "n": 2 })).await.assert_ok(json!({}));
    assert_broadcast!(of_ada, "shout", { "n": 2 });
    assert_push!(of_ada, "whisper");
    assert_push!(of_bob, "shout", { "n": 2 });
    refute_push!(of_bob, "whisper");
    refute_push!(elsewhere, "shout");
}

#[tokio::test(start_paused = true)]
async fn c4_2_under_the_new_defaults_only_an_accepted_client_gets_the_broadcasts_during_its_join() {
    let node = TestNode::new();
    drop(Node::clone(&node).with_defaults(Defaults::V0_1_5));
    let endpoint = endpoint(&node);
    let ada = client(&endpoint, "ada").await;
    ada.join("room:1", json!({ "changes": true, "secret": "wrong" })).await.unwrap_err();
    let mut room = ada.join("room:1", json!({ "changes": true })).await.unwrap();
    assert_push!(room, "changed");
    refute_push!(room, "changed");
}

#[tokio::test(start_paused = true)]
async fn c5_2_only_the_new_defaults_refuse_a_push_that_has_waited_too_long() {
    for defaults in [Defaults::V0_1_4, Defaults::V0_1_5] {
        let node = TestNode::new();
        drop(Node::clone(&node).with_defaults(defaults));
        let ada = client(&endpoint(&node), "ada").await.deadline(Duration::from_secs(60));
        let mut room = ada.join("room:1", json!({})).await.unwrap();
        // The fourth push waits for 6 s.
        for _ in 0..4 {
            room.cast("work", json!({})).await;
        }
        let last = room.push("echo", json!({})).await;
        let handled = if defaults == Defaults::V0_1_5 {
            last.assert_error(json!({ "reason": "overloaded" }));
            3
        } else {
            last.assert_ok(json!({}));
            4
        };
        for _ in 0..handled {
            assert_push!(room, "worked");
        }
        room.push("echo", json!({})).await.assert_ok(json!({}));
        refute_push!(room, "worked");
    }
}

#[tokio::test]
async fn refusals_are_errors_with_the_response() {
    let node = TestNode::new();
    let endpoint = endpoint(&node);
    let refused = TestSocket::connect(&endpoint, "/socket", json!({})).await.unwrap_err();
    assert_eq!(
        (refused.status.as_u16(), refused.to_string().as_str()),
        (403, "the connection was refused with 403 Forbidden ")
    );
    let ada = client(&endpoint, "ada").await;
    let refused = ada.join("room:1", json!({ "secret": "wrong" })).await.unwrap_err();
    assert_eq!(refused.to_string(), r#"the join of room:1 was refused with {"reason":"unauthorized"}"#);
    let unmatched = ada.join("nowhere", json!({})).await.unwrap_err();
    assert_eq!(unmatched.response, json!({ "reason": "unmatched topic" }));
}

#[tokio::test]
async fn clients_see_channels_close_and_crash() {
    let node = TestNode::new();
    let endpoint = endpoint(&node);
    let ada = client(&endpoint, "ada").await;
    let mut stops = ada.join("room:1", json!({})).await.unwrap();
    stops.cast("stop", json!({})).await;
    stops.expect_close().await;
    let mut crashes = ada.join("room:2", json!({})).await.unwrap();
    crashes.cast("crash", json!({})).await;
    crashes.expect_crash().await;
    endpoint.disconnect("user:ada").unwrap();
    assert_eq!(ada.expect_end().await, Some(CloseReason::Disconnected));
}

#[tokio::test(start_paused = true)]
async fn a_failure_lists_what_was_expected_and_received() {
    let node = TestNode::new();
    let ada = client(&endpoint(&node), "ada").await.deadline(Duration::from_secs(1));
    let mut room = ada.join("room:1", json!({})).await.unwrap();
    room.push("whisper", json!({ "n": 1 })).await.assert_ok(json!({}));
    let said = panic_message(async { assert_push!(room, "whisper", { "n": 2 }) }).await;
    let expected = r#"room:1 waited for the event `whisper` with {"n":2}; timed out after 1s; unread messages: [room:1 whisper {"n":1}]"#;
    assert!(
        said.starts_with("crates/throng-test/tests/testing/channels.rs:") && said.ends_with(expected),
        "{said}"
    );
    let said = panic_message(async { assert_broadcast!(room, "whisper") }).await;
    assert!(said.contains("the broadcast `whisper`"), "{said}");
    let said = panic_message(async { refute_push!(room, "whisper") }).await;
    assert!(said.ends_with(r#"unexpectedly received room:1 whisper {"n":1}"#), "{said}");
    let said = panic_message(async { room.push("silence", json!({})).await.assert_ok(json!({})) }).await;
    assert!(said.contains("waited for a reply to `silence`"), "{said}");
    let said =
        panic_message(async { room.push("echo", json!({ "a": 1 })).await.assert_ok(json!({ "a": 2 })) })
            .await;
    assert_eq!(said, r#"expected the reply to `echo` to be ok {"a":2}, but got ok {"a":1}"#);
}

#[tokio::test]
async fn a_wait_on_a_connection_that_has_ended_fails_at_once() {
    let node = TestNode::new();
    let endpoint = endpoint(&node);
    let ada = client(&endpoint, "ada").await;
    let mut room = ada.join("room:1", json!({})).await.unwrap();
    endpoint.disconnect("user:ada").unwrap();
    let said = panic_message(async { assert_push!(room, "shout") }).await;
    assert!(said.contains("the server had closed the connection: disconnected (1001)"), "{said}");
}

#[tokio::test(start_paused = true)]
async fn x9_a_connection_left_open_fails_the_test_and_is_named() {
    let node = TestNode::new();
    let endpoint = endpoint(&node);
    let ada = client(&endpoint, "ada").await;
    let room = ada.join("room:1", json!({})).await.unwrap();
    let leak = panic_message(node.finish()).await;
    assert!(leak.contains("drop its TestSocket"), "{leak}");
    drop((ada, room));
}
