//! Backlogs, large messages and losses.

use throng_redis::RedisOptions;
use throng_test_support::{Log, Redis, eventually};

use crate::{
    peer::Peer,
    proxy::{Rates, slow_url},
    server::command,
};

const NAMES: [&str; 4] = ["a", "b", "c", "d"];
/// With [`MESSAGE_BYTES`], 24 MB.
const MESSAGES: u32 = 240;
const MESSAGE_BYTES: usize = 100_000;

async fn start_four(url: &str) -> Vec<Peer> {
    let mut peers = Vec::new();
    for name in NAMES {
        peers.push(Peer::start(url, name).await);
    }
    Peer::wait_until_connected(&Vec::from_iter(&peers)).await;
    peers
}

fn broadcast_24_mb(peers: &[Peer]) {
    for peer in peers {
        (0..MESSAGES).for_each(|number| peer.broadcast_large(number, MESSAGE_BYTES));
    }
}

async fn assert_all_arrive(peers: &[Peer]) {
    for (peer, own) in peers.iter().zip(NAMES) {
        for from in NAMES.into_iter().filter(|from| *from != own) {
            assert_eq!(peer.received(from, MESSAGES - 1).await, Vec::from_iter(0..MESSAGES));
        }
    }
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn the_backlogs_of_four_nodes_arrive_whole() {
    let mut redis = Redis::start();
    let peers = start_four(&redis.url()).await;
    redis.kill();
    for peer in &peers {
        peer.is_connected(false).await;
    }
    broadcast_24_mb(&peers);
    redis.restart();
    assert_all_arrive(&peers).await;
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_burst_of_four_nodes_that_receive_slowly_arrives_whole() {
    let redis = Redis::start();
    let url = slow_url(redis.port, Rates { from_redis: Some(20 << 20), ..Rates::default() });
    let peers = start_four(&url).await;
    broadcast_24_mb(&peers);
    assert_all_arrive(&peers).await;
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_message_that_takes_eight_seconds_in_either_direction_arrives() {
    let (redis, (log, _guard)) = (Redis::start(), Log::capture());
    let sending = slow_url(redis.port, Rates { to_redis: Some(250_000), ..Rates::default() });
    let receiving = slow_url(redis.port, Rates { from_redis: Some(250_000), ..Rates::default() });
    let (a, b) = (Peer::start(&sending, "a").await, Peer::start(&receiving, "b").await);
    Peer::wait_until_connected(&[&a, &b]).await;
    a.broadcast_large(1, 2_000_000);
    a.broadcast(2);
    assert_eq!(b.received("a", 2).await, [1, 2]);
    assert_eq!(log.lines_with("no connection"), [""; 0]);
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn messages_that_pass_a_node_without_a_subscription_are_counted() {
    let (redis, (log, _guard)) = (Redis::start(), Log::capture());
    command::<()>(redis.port, "ACL SETUSER b on >b allchannels allcommands");
    let b = Peer::start(&format!("redis://b:b@127.0.0.1:{}", redis.port), "b").await;
    let (a, c) = (Peer::start(&redis.url(), "a").await, Peer::start(&redis.url(), "c").await);
    Peer::wait_until_connected(&[&a, &b, &c]).await;
    // Messages for another node leave no hole.
    for number in [0, 3] {
        a.send("b", number);
        a.send("c", number + 1);
        a.broadcast(number + 2);
    }
    assert_eq!((b.received("a", 5).await, b.losses()), (vec![0, 2, 3, 5], 0));

    command::<()>(redis.port, "ACL SETUSER b -subscribe");
    command::<()>(redis.port, "CLIENT KILL USER b TYPE pubsub");
    eventually("the loss is reported", || b.losses() == 1).await;
    (10..13).for_each(|number| a.send("b", number));
    (20..27).for_each(|number| a.broadcast(number));
    c.received("a", 26).await;
    command::<()>(redis.port, "ACL SETUSER b +subscribe");
    b.is_connected(true).await;
    assert_eq!(b.losses(), 2);

    a.send("b", 30);
    a.broadcast(31);
    assert_eq!((b.received("a", 31).await, b.losses()), (vec![0, 2, 3, 5, 30, 31], 4));
    let missed = log.lines_with("were missed");
    assert!(
        missed.len() == 2 && missed[0].ends_with("messages=3") && missed[1].ends_with("messages=7"),
        "{missed:?}"
    );
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_message_that_its_sender_dropped_is_a_loss_for_the_receiver() {
    let redis = Redis::start();
    let small = RedisOptions::default().with(|options| options.queue_bytes_max = 1_000);
    let (a, b) = (Peer::start_with(&redis.url(), "a", small).await, Peer::start(&redis.url(), "b").await);
    Peer::wait_until_connected(&[&a, &b]).await;
    a.broadcast(1);
    a.broadcast_large(2, 2_000);
    a.broadcast(3);
    assert_eq!((b.received("a", 3).await, b.losses()), (vec![1, 3], 1));
}

/// Such a node numbers all its messages in one sequence, and reads only frames of version 1.
#[tokio::test]
#[ignore = "needs Redis"]
async fn frames_are_exchanged_with_a_node_that_does_not_count_by_channel() {
    let redis = Redis::start();
    let b = Peer::start(&redis.url(), "b").await;
    b.is_connected(true).await;
    let mut connection = redis::Client::open(redis.url()).unwrap().get_connection().unwrap();
    for (channel, number) in [("nodes", 1), ("nodes", 5), ("node:b", 4), ("nodes", 5), ("nodes", 9)] {
        let frame =
            [b"\x01\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0", &[number][..], b"\0\x01a\0\0\0", &[number]].concat();
        redis::cmd("PUBLISH").arg(format!("throng:{channel}")).arg(frame).exec(&mut connection).unwrap();
    }
    assert_eq!((b.received("a", 9).await, b.losses()), (vec![1, 5, 4, 9], 0));

    let client = redis::Client::open(redis.url()).unwrap();
    let mut a = client.get_async_pubsub().await.unwrap();
    a.subscribe(&["throng:nodes", "throng:node:a"]).await.unwrap();
    b.broadcast(1);
    b.send("a", 2);
    for (sequence, payload) in [(0x10, 1), (0x20, 2)] {
        let message = futures_util::StreamExt::next(&mut a.on_message()).await.unwrap();
        let frame = message.get_payload_bytes();
        assert_eq!(
            (frame[0], &frame[9..]),
            (1, &[0x80, 0, 0, 0, 0, sequence, 0, 0, 0, 1, b'b', 0, 0, 0, payload][..])
        );
    }
}
