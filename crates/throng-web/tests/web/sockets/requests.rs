//! Timeouts and connection limits of plain HTTP requests.

use std::time::Duration;

use axum::{
    Router,
    body::Bytes,
    routing::{get, post},
};
use throng_runtime::{DEFAULT_CALL_TIMEOUT, Exit};
use throng_web::{Drain, Limits};

use crate::sockets::support::{Raw, Server, soon};

/// Routes that read, write a lot, and never answer.
fn routes() -> Router {
    Router::new()
        .route("/read", post(async |body: Bytes| body.len().to_string()))
        .route("/large", get(async || "x".repeat(1 << 20)))
        .route("/small", get(async || "x".repeat(4 << 10)))
        .route("/hang", get(async || std::future::pending::<()>().await))
}

/// A server that serves one connection at a time.
async fn single_connection_server(change: impl FnOnce(&mut Limits)) -> Server {
    let limits = Limits::default().with(|limits| limits.connections_max = 1).with(change);
    Server::with(|builder| builder.routes(routes()).limits(limits)).await
}

async fn open(server: &Server, request: &str) -> Raw {
    let mut raw = Raw::connect(server.addr).await;
    raw.write(request.as_bytes()).await;
    raw
}

/// Asserts that a request on a new connection gets a response.
async fn assert_serves(server: &Server) {
    let mut raw = open(server, "GET /health/live HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").await;
    assert!(raw.head().await.starts_with("HTTP/1.1 200 "));
    raw.end().await;
}

const UNFINISHED: &str = "POST /read HTTP/1.1\r\nHost: x\r\nContent-Length: 1000\r\n\r\n{";

#[tokio::test]
async fn a_missing_request_body_times_out() {
    let server = single_connection_server(|limits| limits.request_timeout = Duration::from_millis(300)).await;
    let _silent = open(&server, UNFINISHED).await;
    assert_serves(&server).await;
    // Nor does a byte now and then buy time.
    let mut trickling = open(&server, UNFINISHED).await;
    let trickle = async {
        loop {
            trickling.write(b"x").await;
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::select! {
        () = trickle => {}
        () = assert_serves(&server) => {}
    }
}

#[tokio::test]
async fn an_unread_answer_times_out() {
    let server = single_connection_server(|limits| limits.request_timeout = Duration::from_millis(300)).await;
    let large = "GET /large HTTP/1.1\r\nHost: x\r\n\r\n";
    // Many at once as well: the next request buys the last answer no time.
    let _lazy = open(&server, &large.repeat(64)).await;
    assert_serves(&server).await;
    let _many = open(&server, &"GET /small HTTP/1.1\r\nHost: x\r\n\r\n".repeat(4_000)).await;
    assert_serves(&server).await;
}

#[tokio::test]
async fn a_hanging_handler_times_out() {
    let server = single_connection_server(|limits| limits.request_timeout = Duration::from_millis(300)).await;
    let mut waiting = open(&server, "GET /hang HTTP/1.1\r\nHost: x\r\n\r\n").await;
    waiting.end().await;
    assert_serves(&server).await;
}

#[tokio::test]
async fn each_request_has_its_own_timeout() {
    // A connection may live for longer than a request, busy or idle.
    let server = single_connection_server(|limits| limits.request_timeout = Duration::from_millis(500)).await;
    let mut raw = Raw::connect(server.addr).await;
    let began = tokio::time::Instant::now();
    while began.elapsed() < Duration::from_millis(1_000) {
        raw.write(b"POST /read HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\nabc").await;
        assert!(raw.head().await.starts_with("HTTP/1.1 200 "));
        assert_eq!(soon("the body", tokio::io::AsyncReadExt::read_u8(&mut raw.stream)).await.unwrap(), b'3');
    }
    tokio::time::sleep(Duration::from_millis(700)).await;
    raw.write(b"GET /health/live HTTP/1.1\r\nHost: x\r\n\r\n").await;
    assert!(raw.head().await.starts_with("HTTP/1.1 200 "));
}

#[tokio::test]
async fn the_request_timeout_does_not_apply_to_websockets() {
    let server = single_connection_server(|limits| limits.request_timeout = Duration::from_millis(200)).await;
    let mut client = server.client("ada").await;
    client.join("room:1").await;
    tokio::time::sleep(Duration::from_millis(500)).await;
    assert_eq!(client.ask("room:1", "echo", 1.into()).await.1, 1);
    assert_serves(&server).await;
}

#[tokio::test]
async fn unfinished_requests_do_not_hold_up_a_shutdown() {
    // Neither for the patience that channels are shown, nor for the time of a request.
    let server = Server::with(|builder| {
        let limits = Limits::default().with(|limits| limits.request_timeout = Duration::from_secs(60));
        let drain = Drain::default().with(|drain| {
            drain.patience = Duration::from_secs(60);
            drain.request_grace = Duration::from_millis(100);
        });
        builder.routes(routes()).limits(limits).drain(drain)
    })
    .await;
    let mut unfinished = Vec::new();
    for _ in 0..50 {
        unfinished.push(open(&server, UNFINISHED).await);
    }
    assert_serves(&server).await;
    server.stop().await;
    for mut raw in unfinished {
        raw.end().await;
    }
}

#[tokio::test]
async fn connections_per_peer_are_limited() {
    let server = Server::with_limits(|limits| limits.connections_per_peer_max = 2).await;
    let (one, mut two) = (Raw::connect(server.addr).await, Raw::connect(server.addr).await);
    // Served, so that both were counted.
    two.write(b"GET /health/live HTTP/1.1\r\nHost: x\r\n\r\n").await;
    assert!(two.head().await.starts_with("HTTP/1.1 200 "));
    Raw::connect(server.addr).await.end().await;
    drop(one);
    let place = async {
        loop {
            let mut raw = open(&server, "GET /health/live HTTP/1.1\r\nHost: x\r\n\r\n").await;
            if tokio::io::AsyncReadExt::read_u8(&mut raw.stream).await.is_ok() {
                return;
            }
        }
    };
    soon("a place", place).await;
}

/// A stop cut requests off after 2 s, while their calls could still succeed.
#[tokio::test]
async fn by_default_a_stop_waits_for_a_request_with_two_slow_calls() {
    let (progress, mut steps) = tokio::sync::mpsc::unbounded_channel();
    let slow = get(async move || {
        progress.send("began").unwrap();
        tokio::time::sleep(2 * DEFAULT_CALL_TIMEOUT).await;
        progress.send("ended").unwrap();
    });
    let server = Server::with(|builder| builder.routes(Router::new().route("/slow", slow))).await;
    let mut client = open(&server, "GET /slow HTTP/1.1\r\nHost: x\r\n\r\n").await;
    assert_eq!(steps.recv().await, Some("began"));
    tokio::time::pause();
    server.node.stop(server.listener, Exit::Shutdown, None).await.unwrap();
    tokio::time::resume();
    assert_eq!(steps.try_recv(), Ok("ended"));
    assert!(client.head().await.starts_with("HTTP/1.1 200 "));
}
