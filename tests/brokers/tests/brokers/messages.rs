//! The properties of messages, and messages that the client libraries cannot parse.

use std::{
    collections::BTreeSet,
    sync::atomic::{AtomicU8, Ordering::Relaxed},
};

use lapin::{BasicProperties, types::AMQPValue};
use throng::flow::{Delivery, MessageProperty};
use throng_test_support::{
    BrokerKind, eventually,
    proxy::{Direction, Proxy, loopback},
};
use tokio::{
    io::{AsyncBufReadExt, AsyncWriteExt, BufReader},
    net::TcpStream,
};

use crate::{
    program::{Program, Seen, number, sorted_numbers},
    queue::{MILLISECOND, Queue, table, text},
};

on_each_broker!(properties_arrive_and_stay_through_retries);

async fn properties_arrive_and_stay_through_retries(kind: BrokerKind) {
    use MessageProperty::*;
    let kept = [
        (ContentType, "application/json"),
        (ContentEncoding, "identity"),
        (CorrelationId, "request-7"),
        (ReplyTo, "Köln"),
        (Type, "order"),
        (AppId, "shop"),
        (Priority, "3"),
        (Timestamp, "1700000000"),
    ];
    let all = [&kept[..], &[(UserId, "ada"), (Expiration, "3600000")]].concat();
    let queue = Queue::new(kind);
    let message =
        all.iter().fold(queue.message(1), |message, (name, value)| message.with_property(*name, *value));
    queue.publish_messages(vec![message]).await;
    let seen = Seen::new();
    let record = seen.clone();
    let pipeline = queue.flow().for_each(1, move |delivery| {
        record.push(delivery);
        async { Err::<(), _>("no stock") }
    });
    let program = Program::start(pipeline).await;
    let dead_letter = queue.dead_letters(1).await.remove(0);
    program.stop().await;
    for (delivery, properties) in [(&seen.values()[0], &all[..]), (&dead_letter, &kept[..])] {
        for (property, value) in properties {
            assert_eq!(delivery.property(*property), Some(*value), "{property:?}");
        }
    }
}

/// Publishes the message 100 behind the malformed ones, which have the numbers from 1 to `count`. Returns
/// their dead letters in order.
async fn dead_letters_of_malformed(queue: &Queue, count: u32) -> Vec<Delivery> {
    queue.publish(100..101).await;
    let seen = Seen::new();
    let program = Program::start(seen.sink(queue.flow())).await;
    let good = || BTreeSet::from_iter(sorted_numbers(&seen.values()));
    eventually("the good messages arrive", || good().len() >= 2).await;
    let mut dead_letters = queue.dead_letters(count as usize).await;
    program.stop().await;
    assert_eq!(good(), BTreeSet::from([0, 100]));
    assert_eq!(sorted_numbers(&dead_letters), Vec::from_iter(1..=count));
    assert!(dead_letters.iter().all(|letter| letter.header("Throng-Reason").unwrap().contains("malformed")));
    assert_eq!(queue.remaining().await, 0);
    dead_letters.sort_by_key(number);
    dead_letters
}

/// Turns each `K~` from the client into `Kö` in Latin-1, which lapin cannot send.
fn latin_1_proxy(broker_port: u16) -> Proxy {
    let previous = AtomicU8::new(0);
    let rewrite = move |direction, packet: &mut [u8]| {
        if direction == Direction::ToServer {
            for byte in packet {
                if [previous.swap(*byte, Relaxed), *byte] == *b"K~" {
                    *byte = 0xf6;
                }
            }
        }
        None
    };
    Proxy::builder(loopback(broker_port)).on_packet(rewrite).start()
}

/// lapin ended the connection at each delivery, so the queue stalled.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs RabbitMQ"]
async fn b18_a_message_that_lapin_cannot_parse_becomes_a_dead_letter() {
    let queue = Queue::new(BrokerKind::RabbitMq);
    queue.publish(0..1).await;
    let proxy = latin_1_proxy(queue.port);
    let latin_1 = Queue { url: format!("amqp://ada:secret@{}", proxy.address()), ..queue.clone() };
    let plain = || BasicProperties::default().with_headers(table([("Shop", text("Bonn"))]));
    let bad_name = table([("K~ln", text("1"))]);
    let nested = table([("Shops", AMQPValue::FieldTable(bad_name.clone()))]);
    latin_1.publish_with(plain().with_message_id("K~ln".into()), "1").await;
    latin_1.publish_with(plain().with_correlation_id("K~".repeat(127).into()), "2").await;
    latin_1.publish_with(plain().with_headers(bad_name), "3").await;
    latin_1.publish_with(plain().with_headers(nested), "4").await;

    let (_connection, channel) = latin_1.channel().await;
    let name = queue.name.as_str().into();
    channel.queue_bind(name, "amq.fanout".into(), "".into(), Default::default(), table([])).await.unwrap();
    channel
        .basic_publish("amq.fanout".into(), "K~ln".into(), Default::default(), b"5", plain())
        .await
        .unwrap();

    let dead_letters = dead_letters_of_malformed(&queue, 5).await;
    assert_eq!(dead_letters[0].id(), r"K\xf6ln");
    assert_eq!(dead_letters[1].header("Shop"), Some("Bonn"));
    assert_eq!(dead_letters[4].subject(), r"K\xf6ln");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs NATS"]
async fn b18_a_message_that_async_nats_cannot_parse_becomes_a_dead_letter() {
    let queue = Queue { ack_timeout: 2_000 * MILLISECOND, ..Queue::new(BrokerKind::Nats) };
    let subjects = vec![queue.name.clone(), format!("{}.>", queue.name)];
    let config =
        async_nats::jetstream::stream::Config { name: queue.name.clone(), subjects, ..Default::default() };
    queue.jetstream().await.create_stream(config).await.unwrap();
    let messages: [(&[u8], &[u8]); 7] = [
        ("\u{fffd}".as_bytes(), b"NATS/1.0\r\nShop: a\r\n b"),
        (b"a", b"NATS/1.0\r\nShop: K\xf6ln"),
        (b"a", b"NATS/1.0\r\nno colon\r\nShop: Bonn"),
        (b"a", "NATS/1.0\r\nKöln: 1".as_bytes()),
        (b"a", b"HTTP/1.1"),
        (b"K\xf6ln", b"NATS/1.0"),
        ("a\u{a0}b".as_bytes(), b"NATS/1.0\r\nShop: Bonn"),
    ];
    let mut bytes = Vec::from(r#"CONNECT {"user":"ada","pass":"secret","headers":true}"#);
    for (number, (word, headers)) in messages.into_iter().enumerate() {
        let sizes = format!(" {} {}\r\n", headers.len() + 4, headers.len() + 5);
        let body = format!("\r\n\r\n{number}");
        bytes.extend(
            [b"\r\nHPUB ", queue.name.as_bytes(), b".", word, sizes.as_bytes(), headers, body.as_bytes()]
                .concat(),
        );
    }
    bytes.extend(b"\r\nPING\r\n");
    let mut connection = TcpStream::connect(("127.0.0.1", queue.port)).await.unwrap();
    connection.write_all(&bytes).await.unwrap();
    let mut answers = BufReader::new(connection).lines();
    while answers.next_line().await.unwrap().unwrap() != "PONG" {}

    let dead_letters = dead_letters_of_malformed(&queue, 6).await;
    assert_eq!(dead_letters[0].header("Shop"), Some(r"K\xf6ln"));
    assert_eq!(
        ["Shop", "Unreadable-Headers"].map(|name| dead_letters[1].header(name)),
        [Some("Bonn"), Some("no colon")]
    );
}
