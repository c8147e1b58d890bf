//! A node rejects peers from outside its cluster, and leaks nothing to them.

use std::{net::SocketAddr, time::Duration};

use throng_cluster::{Authority, NodeCertificate};
use throng_test_support::in_own_program;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt, copy},
    net::{TcpListener, TcpStream},
    task::JoinSet,
    time::sleep,
};

use crate::{
    node::{DAY, TestNode},
    peers::{hello, introduce, read_all},
};

/// The kind of the frame that accepts a peer.
const WELCOME: u8 = 2;

/// The memory of this program that is in use.
fn resident_bytes() -> usize {
    let statm = std::fs::read_to_string("/proc/self/statm").unwrap();
    statm.split(' ').nth(1).unwrap().parse::<usize>().unwrap() * 4_096
}

struct Credentials {
    valid: NodeCertificate,
    expired: NodeCertificate,
    other_authority: NodeCertificate,
    /// The encrypted bytes of a peer that was welcomed.
    recording: Vec<u8>,
}

/// Introduces a valid peer through a proxy, and returns what it sent.
async fn record_introduction(authority: &Authority, address: SocketAddr) -> Vec<u8> {
    let proxy = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (proxy_address, certificate) = (proxy.local_addr().unwrap(), authority.issue("b", DAY).unwrap());
    let recorder = tokio::spawn(async move {
        let (mut from_peer, mut to_peer) = proxy.accept().await.unwrap().0.into_split();
        let (mut from_node, mut to_node) = TcpStream::connect(address).await.unwrap().into_split();
        tokio::spawn(async move { copy(&mut from_node, &mut to_peer).await });
        let (mut recording, mut buffer) = (Vec::new(), [0; 4_096]);
        while let Ok(length @ 1..) = from_peer.read(&mut buffer).await {
            recording.extend(&buffer[..length]);
            to_node.write_all(&buffer[..length]).await.unwrap();
        }
        recording
    });
    assert_eq!(introduce_and_leave(proxy_address, &certificate).await, WELCOME);
    recorder.await.unwrap()
}

/// Sends a recording. The node's half of the key exchange is new, so it cannot decrypt the rest, and ends
/// with an alert.
async fn replay(address: SocketAddr, recording: &[u8]) -> Vec<u8> {
    /// The header of a TLS record with an encrypted alert: 2 bytes, their type, and a tag of 16.
    const ALERT: &[u8] = b"\x17\x03\x03\x00\x13";
    let mut stream = TcpStream::connect(address).await.unwrap();
    stream.write_all(recording).await.unwrap();
    let answer = read_all(stream).await;
    let is_refused = answer.last_chunk::<24>().is_some_and(|record| record.starts_with(ALERT));
    if is_refused { Vec::new() } else { answer }
}

/// Sends a recording at one byte a second, until the node closes the connection.
async fn trickle(address: SocketAddr, recording: &[u8]) -> Vec<u8> {
    let (answer, mut stream) = TcpStream::connect(address).await.unwrap().into_split();
    let write = async {
        for byte in recording {
            let _ = stream.write_u8(*byte).await;
            sleep(Duration::from_secs(1)).await;
        }
    };
    tokio::select! {
        answer = read_all(answer) => answer,
        () = write => panic!("the connection was not closed"),
    }
}

/// One peer of the given kind. Returns what the node sent to it after the handshake.
async fn attempt(kind: usize, address: SocketAddr, credentials: &Credentials) -> Vec<u8> {
    let hello = hello("throng", "b");
    match kind {
        0 => introduce(address, None, &hello).await,
        1 => introduce(address, Some(&credentials.other_authority), &hello).await,
        2 => introduce(address, Some(&credentials.expired), &hello).await,
        // A node of the cluster that says it is another one.
        3 => introduce(address, Some(&credentials.valid), &self::hello("throng", "c")).await,
        4 => introduce(address, Some(&credentials.valid), &[0xff; 10_000]).await,
        5 => introduce(address, Some(&credentials.valid), b"\0\0\0\x05\x01\xc1\xc1\xc1\xc1").await,
        8 => replay(address, &credentials.recording).await,
        9 => trickle(address, &credentials.recording).await,
        _ => {
            // No TLS: a web request, or the plain first message. The node answers with an alert.
            let mut stream = TcpStream::connect(address).await.unwrap();
            let text: &[u8] = if kind == 6 { b"GET / HTTP/1.1\r\n\r\n" } else { &hello };
            let _ = stream.write_all(text).await;
            let answer = read_all(stream).await;
            assert!(answer.len() <= 7, "{answer:?}");
            Vec::new()
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn k1_a_thousand_bad_peers_neither_get_in_nor_learn_anything() {
    // Other tests would change the memory of the program.
    if !in_own_program() {
        return;
    }
    let authority = Authority::new(DAY).unwrap();
    let mut node = TestNode::start_with(&authority, "a", &[]).await;
    let address = node.cluster.address().unwrap();
    let credentials = Credentials {
        valid: authority.issue("b", DAY).unwrap(),
        expired: authority.issue("b", Duration::ZERO).unwrap(),
        other_authority: Authority::new(DAY).unwrap().issue("b", DAY).unwrap(),
        recording: record_introduction(&authority, address).await,
    };
    let credentials = std::sync::Arc::new(credentials);
    // A certificate is valid for the whole second in which it ends.
    sleep(Duration::from_millis(1_100)).await;
    let mut before = 0;
    for round in 0..10 {
        let mut peers = JoinSet::new();
        for number in 0..100 {
            let credentials = credentials.clone();
            // Slow peers take seconds, so only one round has them.
            let kind = number % if round == 5 { 10 } else { 9 };
            peers.spawn(async move { (kind, attempt(kind, address, &credentials).await) });
        }
        while let Some(peer) = peers.join_next().await {
            let (kind, learned) = peer.unwrap();
            assert_eq!(learned, b"", "a peer of kind {kind}");
        }
        if round == 1 {
            before = resident_bytes();
        }
    }
    let growth = resident_bytes().saturating_sub(before);
    println!("{growth} bytes more after 800 peers");
    // The buffers of 800 connections would take 100 MB.
    assert!(growth < 32 << 20, "{growth} bytes more after 800 peers");
    assert!(node.names().is_empty());
    // The control: the same certificate with its own name is welcomed, and another node gets in.
    let answer = introduce_and_leave(address, &credentials.valid).await;
    assert_eq!(answer, WELCOME);
    let other = TestNode::start_with(&authority, "c", &[&node]).await;
    node.wait_for(&["c"]).await;
    other.stop().await;
}

/// The kind of the first frame that a node sends to one that introduces itself.
async fn introduce_and_leave(address: SocketAddr, certificate: &NodeCertificate) -> u8 {
    let mut stream = crate::peers::connect(address, Some(certificate)).await.unwrap();
    stream.write_all(&hello("throng", "b")).await.unwrap();
    let mut frame = [0; 5];
    stream.read_exact(&mut frame).await.unwrap();
    frame[4]
}

/// Slow peers hold no place: the oldest ones make room.
#[tokio::test(flavor = "multi_thread")]
async fn slow_peers_do_not_keep_nodes_out() {
    let authority = Authority::new(DAY).unwrap();
    let mut node = TestNode::start_with(&authority, "a", &[]).await;
    let address = node.cluster.address().unwrap();
    let mut peers = Vec::new();
    for _ in 0..500 {
        let mut peer = TcpStream::connect(address).await.unwrap();
        // The first byte of a TLS record, and nothing else.
        peer.write_all(b"\x16").await.unwrap();
        peers.push(peer);
    }
    let other = TestNode::start_with(&authority, "b", &[&node]).await;
    node.wait_for(&["b"]).await;
    other.stop().await;
    for peer in peers {
        read_all(peer).await;
    }
}
