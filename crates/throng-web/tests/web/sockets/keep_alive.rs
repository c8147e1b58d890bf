//! §8: an HTTP connection may wait for its next request for longer than a request's head may take.

use std::time::Duration;

use crate::sockets::support::{Raw, Server};

const LIVE: &[u8] = b"GET /health/live HTTP/1.1\r\nHost: x\r\n\r\n";

async fn ask(raw: &mut Raw) {
    raw.write(LIVE).await;
    assert!(raw.head().await.starts_with("HTTP/1.1 200 "));
    let mut body = [0; 4];
    tokio::io::AsyncReadExt::read_exact(&mut raw.stream, &mut body).await.unwrap();
    assert_eq!(&body, b"live");
}

#[tokio::test]
async fn a_keep_alive_connection_outlives_the_header_timeout() {
    let server = Server::with_limits(|limits| limits.header_timeout = Duration::from_millis(200)).await;
    let mut pooled = Raw::connect(server.addr).await;
    for _ in 0..3 {
        ask(&mut pooled).await;
        // Opened later, and hung up on: the time of a head has passed.
        Raw::connect(server.addr).await.end().await;
    }
    ask(&mut pooled).await;
}

#[tokio::test]
async fn the_header_timeout_applies_to_later_requests() {
    let server = Server::with_limits(|limits| limits.header_timeout = Duration::from_millis(200)).await;
    let mut raw = Raw::connect(server.addr).await;
    ask(&mut raw).await;
    let trickle = async {
        for byte in LIVE[..LIVE.len() - 2].iter().chain(std::iter::repeat(&b'x')) {
            tokio::io::AsyncWriteExt::write_u8(&mut raw.stream, *byte).await?;
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        std::io::Result::Ok(())
    };
    assert!(crate::sockets::support::soon("the server to hang up", trickle).await.is_err());
}

#[tokio::test]
async fn duration_max_disables_timeouts() {
    let server = Server::with_limits(|limits| {
        limits.header_timeout = Duration::MAX;
        limits.request_timeout = Duration::MAX;
        limits.upgrade_timeout = Duration::MAX;
        limits.close_timeout = Duration::MAX;
        limits.channel_grace = Duration::MAX;
        limits.expiry_notice = Duration::MAX;
        limits.idle_timeout = Duration::MAX;
        limits.write_timeout = Duration::MAX;
    })
    .await;
    let mut raw = Raw::connect(server.addr).await;
    ask(&mut raw).await;
    ask(&mut raw).await;
    server.assert_healthy().await;
}
