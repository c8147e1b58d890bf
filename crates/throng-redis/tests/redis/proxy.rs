//! A slow connection to Redis.

use std::time::Duration;

use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt},
    net::{TcpListener, TcpStream},
};

/// Bytes a second in each direction, or no limit.
#[derive(Clone, Copy, Default)]
pub(crate) struct Rates {
    pub(crate) to_redis: Option<usize>,
    pub(crate) from_redis: Option<usize>,
}

/// The URL of a proxy that passes bytes to and from a port at these rates.
pub(crate) async fn slow_url(port: u16, rates: Rates) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("redis://{}", listener.local_addr().unwrap());
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            tokio::spawn(relay(client, port, rates));
        }
    });
    url
}

async fn relay(mut client: TcpStream, port: u16, rates: Rates) {
    let Ok(mut redis) = TcpStream::connect(("127.0.0.1", port)).await else { return };
    let ((from_client, to_client), (from_redis, to_redis)) = (client.split(), redis.split());
    tokio::select! {
        () = forward(from_client, to_redis, rates.to_redis) => {}
        () = forward(from_redis, to_client, rates.from_redis) => {}
    }
}

async fn forward(mut from: impl AsyncRead + Unpin, mut to: impl AsyncWrite + Unpin, rate: Option<usize>) {
    let mut chunk = vec![0; rate.map_or(1 << 16, |rate| rate / 20)];
    while let Ok(length @ 1..) = from.read(&mut chunk).await
        && to.write_all(&chunk[..length]).await.is_ok()
    {
        if rate.is_some() {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }
}
