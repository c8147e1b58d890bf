//! A peer that writes its bytes by hand: flags, ticks, limits and malformed input.

use std::time::Duration;

use md5::{Digest, Md5};
use throng::{
    CastError,
    erlang::{ErlangOptions, ErlangPid, Term, fuzzing},
    prelude::*,
};
use throng_etf::{encode, tuple};
use throng_test_support::{Rng, eventually, soon};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

use crate::cluster::{COOKIE, Throng};

const FLAGS: u64 = 0xD_074F_5FBC;

async fn start(name: &str) -> Throng {
    Throng::start(ErlangOptions::new(format!("{name}@127.0.0.1"), COOKIE).with(|options| {
        options.listen = Some(([127, 0, 0, 1], 0).into());
        // With this option it does not look for an EPMD. It has no seeds, so it opens no connection.
        options.peer_port = Some(0);
        (options.frame_bytes_max, options.queue_bytes_max) = (1 << 20, 1 << 20);
    }))
    .await
}

fn name_message(name: &str, flags: u64) -> Vec<u8> {
    [&b"N"[..], &flags.to_be_bytes(), &[0, 0, 0, 9, 0, name.len() as u8], name.as_bytes()].concat()
}

struct Peer(TcpStream);

impl Peer {
    /// Sends a name, and returns the status.
    async fn begin(throng: &Throng, name: &str, flags: u64) -> (Peer, Vec<u8>) {
        let mut peer = Peer(TcpStream::connect(throng.erlang.local_addr().unwrap()).await.unwrap());
        peer.write::<2>(&name_message(name, flags)).await;
        let status = peer.read::<2>().await.unwrap();
        (peer, status)
    }

    /// Answers the challenge, and returns whether that was accepted.
    async fn finish(&mut self, cookie: &str) -> bool {
        let challenge = self.read::<2>().await.unwrap();
        assert_eq!(challenge[1..9], FLAGS.to_be_bytes());
        let digest =
            Md5::digest(format!("{cookie}{}", u32::from_be_bytes(challenge[9..13].try_into().unwrap())));
        self.write::<2>(&[&b"r1234"[..], &digest].concat()).await;
        self.read::<2>().await.is_some()
    }

    async fn connect(throng: &Throng, name: &str) -> Peer {
        let (mut peer, status) = Peer::begin(throng, name, FLAGS).await;
        assert!(status == b"sok" && peer.finish(COOKIE).await);
        soon("the connection is open", throng.erlang.wait_for(name)).await;
        peer
    }

    async fn write<const LENGTH_BYTES: usize>(&mut self, message: &[u8]) {
        self.0
            .write_all(&[&(message.len() as u32).to_be_bytes()[4 - LENGTH_BYTES..], message].concat())
            .await
            .unwrap();
    }

    async fn read<const LENGTH_BYTES: usize>(&mut self) -> Option<Vec<u8>> {
        let mut length = [0; 4];
        soon("a message or the end", self.0.read_exact(&mut length[4 - LENGTH_BYTES..])).await.ok()?;
        let mut message = vec![0; u32::from_be_bytes(length) as usize];
        self.0.read_exact(&mut message).await.ok().map(|_| message)
    }

    async fn gets_a_tick_answered(&mut self) {
        self.write::<4>(&[]).await;
        while !self.read::<4>().await.expect("the connection is open").is_empty() {}
    }

    async fn wait_for_close(mut self) {
        while self.read::<4>().await.is_some() {}
    }
}

fn call_frame(node: &str, request: Term) -> Vec<u8> {
    let from = ErlangPid::new(node, 9, 1);
    let mut frame = vec![112];
    encode(&tuple![6, from.clone(), Term::atom(""), Term::atom("Elixir.Shop.Stock")], &mut frame);
    encode(&tuple![Term::atom("$gen_call"), tuple![from, 1], request], &mut frame);
    frame
}

#[tokio::test(flavor = "multi_thread")]
async fn e5_it_sends_its_flags_and_refuses_a_peer_that_lacks_a_mandatory_flag() {
    let throng = start("throng").await;
    Peer::connect(&throng, "new@127.0.0.1").await;
    assert_eq!(Peer::begin(&throng, "old@127.0.0.1", FLAGS & !(1 << 25)).await.1, b"snot_allowed");
}

#[tokio::test(flavor = "multi_thread")]
async fn e4_only_a_peer_with_the_cookie_replaces_a_connection() {
    let throng = start("throng").await;
    let mut first = Peer::connect(&throng, "a@127.0.0.1").await;
    let replace = async |cookie| {
        let (mut second, status) = Peer::begin(&throng, "a@127.0.0.1", FLAGS).await;
        assert_eq!(status, b"salive");
        second.write::<2>(b"strue").await;
        second.finish(cookie).await.then_some(second)
    };
    assert!(replace("guess").await.is_none());
    first.gets_a_tick_answered().await;
    let mut second = replace(COOKIE).await.unwrap();
    first.wait_for_close().await;
    second.gets_a_tick_answered().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn e9_a_malformed_or_oversized_frame_closes_only_its_connection() {
    let throng = start("throng").await;
    let mut good = Peer::connect(&throng, "good@127.0.0.1").await;
    let inputs: [&[u8]; 4] = [
        &[0, 0x10, 0, 1],
        &[0, 0, 0, 1, 131],
        &[0, 0, 0, 3, 112, 131, 104],
        &[0, 0, 0, 6, 112, 131, 104, 1, 97, 99],
    ];
    for (number, input) in inputs.into_iter().enumerate() {
        let mut bad = Peer::connect(&throng, &format!("bad{number}@127.0.0.1")).await;
        bad.0.write_all(input).await.unwrap();
        bad.wait_for_close().await;
    }
    good.gets_a_tick_answered().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn e9_a_full_queue_fails_casts_holds_sends_and_closes_for_a_reply() {
    let throng = start("full").await;
    let mut deaf = Peer::connect(&throng, "deaf@127.0.0.1").await;
    let server = throng.erlang.server("deaf@127.0.0.1", "any");
    assert!(matches!(server.cast("0".repeat(1 << 20)), Err(CastError::NotAccepted { .. })));
    let block = "0".repeat(100_000);
    while let Ok(sent) = tokio::time::timeout(Duration::from_millis(200), server.send(&block)).await {
        sent.unwrap();
    }
    let error = (0..10_000).find_map(|_| server.cast(&block).err()).unwrap();
    assert!(matches!(error, CastError::QueueFull { .. }), "{error}");
    assert!(throng.status("deaf@127.0.0.1").unwrap().values[1].unwrap() <= f64::from(1 << 20));
    deaf.write::<4>(&call_frame("deaf@127.0.0.1", tuple![Term::atom("zeros"), 400_000])).await;
    eventually("the connection is closed", || throng.erlang.nodes().is_empty()).await;
    assert!(matches!(server.send(1).await, Err(CastError::NoConnection { .. })));
}

#[tokio::test]
async fn e13_mutated_frames_and_handshakes_never_panic() {
    let (node, mut rng) = (Node::new("test"), Rng::new("e13_mutated"));
    let name = name_message("c@d", FLAGS);
    let handshake = [&[0, name.len() as u8][..], &name, &[0, 21, b'r'], &[7; 20]].concat();
    let frame = call_frame("a@b", tuple![1.5, vec![i128::MAX.into()], Term::elixir_struct("Elixir.A", [])]);
    assert!(fuzzing::frame(&frame));
    for _ in 0..3_000 {
        let [frame, handshake] = [&frame, &handshake].map(|bytes| {
            Vec::from_iter(bytes.iter().map(|byte| if rng.one_in(40) { rng.byte() } else { *byte }))
        });
        fuzzing::frame(&frame);
        fuzzing::handshake(&node, &handshake).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn e13_a_message_with_a_type_of_a_later_release_is_dropped_alone() {
    let throng = start("throng").await;
    let mut peer = Peer::connect(&throng, "a@127.0.0.1").await;
    let mut frame = call_frame("a@127.0.0.1", Term::List(Vec::new()));
    // This is the tag of a native record of OTP 29.
    *frame.last_mut().unwrap() = 67;
    peer.write::<4>(&frame).await;
    peer.gets_a_tick_answered().await;
    assert_eq!(throng.status("a@127.0.0.1").unwrap().values[2].unwrap(), 1.0);
}
