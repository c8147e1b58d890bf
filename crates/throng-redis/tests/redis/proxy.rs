//! A slow connection to Redis.

use std::time::Duration;

use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
};

/// The URL of a proxy that passes requests on to a port at this rate, and answers at once.
pub(crate) async fn slow_url(port: u16, bytes_per_second: usize) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("redis://{}", listener.local_addr().unwrap());
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            tokio::spawn(forward_slowly(client, port, bytes_per_second));
        }
    });
    url
}

async fn forward_slowly(mut client: TcpStream, port: u16, bytes_per_second: usize) {
    let mut redis = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
    let ((mut from_client, mut to_client), (mut from_redis, mut to_redis)) = (client.split(), redis.split());
    let requests = async {
        let mut chunk = vec![0; bytes_per_second / 20];
        while let Ok(length @ 1..) = from_client.read(&mut chunk).await
            && to_redis.write_all(&chunk[..length]).await.is_ok()
        {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::select! {
        () = requests => {}
        _ = tokio::io::copy(&mut from_redis, &mut to_client) => {}
    }
}
