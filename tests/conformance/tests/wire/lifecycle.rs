//! Start and shutdown of the server's program.

use std::process::Command;

use serde_json::json;
use throng_test_support::program::Program;

use crate::support::{Client, End, Request, Server, refused};

#[tokio::test]
async fn c16_1_the_listener_starts_after_its_dependencies() {
    let mut command = Command::new(env!("CARGO_BIN_EXE_conformance"));
    command.env("PORT", "0").env_remove("RUST_LOG").env_remove("SECRET_KEY_BASE");
    let mut program = Program::start(&mut command);
    let addr = program.wait_for("http://").await.trim().parse().unwrap();
    let health = Request::get(addr, "/demo/health").send().await;
    assert_eq!((health.status, health.json()), (200, json!({ "ok": true })));
    let path = "/socket/websocket?vsn=2.0.0&user_id=ada";
    let mut client = Client::connect(addr, path, &[]).await.unwrap();
    client.join("presence:1").await;
    assert_eq!(client.event("presence_state").await["ada"]["user"], json!({"name": "User ada"}));
    program.signal("TERM");
    assert_eq!(client.close_code().await, Some(1012));
    assert!(program.wait().await.status.success());
}

#[tokio::test]
async fn c16_2_shutdown_asks_clients_to_reconnect_and_terminates_channels() {
    let server = Server::start().await;
    let (mut joined, mut bare) = (server.client("ada").await, server.client("bob").await);
    joined.join("room:1").await;
    let addr = server.addr;
    // The connection's end is all that its channels are told: phoenix.js joins them again, which it would not
    // after a close.
    let (first, second, ()) = tokio::join!(joined.next(), bare.next(), server.stop());
    for end in [first, second] {
        assert!(matches!(end, Err(End::Close(1012, _))), "{end:?}");
    }
    assert!(tokio::net::TcpStream::connect(addr).await.is_err(), "the port is closed");
}

#[tokio::test]
async fn c16_4_mounts_inherit_the_options_of_the_endpoint() {
    let server = Server::start().await;
    for mount in ["/socket", "/socket_fast"] {
        // The endpoint's origins and its error handler.
        let path = format!("{mount}/websocket?vsn=2.0.0&ratelimit=true");
        let foreign = Client::connect(server.addr, &path, &[("origin", "http://evil.test")]).await;
        assert_eq!(foreign.err().unwrap().status, 403);
        let limited = Client::connect(server.addr, &path, &[("origin", "https://example.com")]).await;
        assert_eq!(limited.err().unwrap().status, 429);
    }
    // A mount's own bounds.
    let (mut slow, mut fast) = (server.client("ada").await, server.fast_client("ada").await);
    for n in 0..5 {
        slow.join(&format!("room:{n}")).await;
        fast.join(&format!("room:{n}")).await;
    }
    slow.join("room:5").await;
    let join_ref = fast.send_join("room:5", json!({})).await;
    assert_eq!(fast.reply_to(&join_ref).await, refused("too many channels joined"));
}
