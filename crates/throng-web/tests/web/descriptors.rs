//! Exhausted file descriptors. The limit applies to the whole process, so this test has its own.
#![cfg(unix)]

use std::{fs::File, net::Ipv4Addr, time::Duration};

use rlimit::Resource;
use throng_runtime::Node;
use throng_test_support::in_own_program;
use throng_web::Endpoint;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

#[tokio::test]
async fn the_limit_is_raised_and_clients_are_rejected_when_no_descriptor_is_left() {
    if !in_own_program() {
        return;
    }
    let (_, hard) = Resource::NOFILE.get().unwrap();
    Resource::NOFILE.set(100, hard).unwrap();
    let node = Node::new("test");
    let endpoint = Endpoint::builder(&node, &throng_web::PubSub::new()).build().unwrap();
    node.start(endpoint.listen((Ipv4Addr::LOCALHOST, 0))).await.unwrap();
    let addr = endpoint.local_addr().unwrap();
    assert_eq!(Resource::NOFILE.get().unwrap().0, hard);

    Resource::NOFILE.set(100, hard).unwrap();
    let mut files: Vec<File> = std::iter::from_fn(|| File::open("/dev/null").ok()).collect();
    for _ in 0..5 {
        files.pop();
        // The client uses the free descriptor, so the server cannot accept it.
        let mut client = TcpStream::connect(addr).await.unwrap();
        let end = tokio::time::timeout(Duration::from_secs(20), client.read(&mut [0; 8])).await;
        assert!(matches!(end, Ok(Ok(0) | Err(_))), "the client was left waiting");
        files.push(client.into_std().map(|client| File::from(std::os::fd::OwnedFd::from(client))).unwrap());
    }

    drop(files);
    let mut client = TcpStream::connect(addr).await.unwrap();
    client.write_all(b"GET /health/live HTTP/1.1\r\nHost: x\r\n\r\n").await.unwrap();
    assert_eq!(client.read_u8().await.unwrap(), b'H');
}
