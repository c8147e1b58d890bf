//! Sinks that publish to a broker.

use async_nats::jetstream::{ErrorCode, stream};
use futures_util::StreamExt;
use lapin::types::AMQPValue;
use throng::{
    Node,
    flow::{BrokerError, Flow, MemorySource, Outgoing, Publisher},
    nats::Nats,
};
use throng_test_support::{BrokerKind, BrokerServer, free_port, soon};

use crate::{
    program::{Program, Seen, logged, number, sorted_numbers},
    queue::{MILLISECOND, Queue, table, text},
};

on_each_broker!(
    b11_a_finite_flow_ends_when_the_broker_has_all_its_messages_in_order,
    b12_only_the_messages_that_the_broker_cannot_take_fail,
    b12_an_item_is_not_acked_while_the_broker_is_unreachable,
    b12_a_finite_flow_fails_if_the_broker_is_unreachable,
    b12_a_sink_waits_for_room_in_a_full_queue_and_publishes_each_message_once,
);

async fn b11_a_finite_flow_ends_when_the_broker_has_all_its_messages_in_order(kind: BrokerKind) {
    let (queue, seen) = (Queue::new(kind), Seen::new());
    queue.publish(0..1_000).await;
    let program = Program::start(seen.sink(queue.flow().ordered())).await;
    assert!(seen.at_least(1_000).await.iter().map(number).eq(0..1_000));
    program.stop().await;
}

async fn b12_only_the_messages_that_the_broker_cannot_take_fail(kind: BrokerKind) {
    let queue = Queue::new(kind);
    queue.check().await.unwrap();
    let messages = [
        queue.message(0),
        Outgoing::new("nowhere", "1").with_id("order-0"),
        queue.message(2),
        Outgoing::new("with space\r\n", "3"),
        Outgoing::new("x".repeat(5_000), "4"),
        queue.message(5).with_header("x".repeat(300) + "\r\n", "y"),
        queue.message(6),
    ];
    let pipeline = queue.sink(Flow::from_iter(messages).ordered()).skip_failures(10);
    let failures = pipeline.run(&Node::new("test")).await.unwrap().failures;
    assert_eq!(failures.len(), 4, "{failures:?}");
    assert!(failures.iter().any(|failure| failure.to_string().contains("nowhere")), "{failures:?}");
    assert_eq!(queue.remaining().await, 3);
}

async fn b12_an_item_is_not_acked_while_the_broker_is_unreachable(kind: BrokerKind) {
    let (queue, source) = (Queue::new(kind), MemorySource::new());
    let (proxied, mut proxy) = queue.behind_proxy();
    queue.check().await.unwrap();
    let program = Program::start(proxied.sink(Flow::from_source(source.clone())).name(&*queue.name)).await;
    for round in 0..3 {
        source.push(queue.message(round));
        if round == 0 {
            logged(&proxy.port.to_string(), "failed to publish to the broker").await;
        }
        assert_eq!(source.counts().acked, u64::from(round));
        proxy.open();
        assert_eq!(source.settled().await.failed, 0);
        proxy.close().await;
    }
    program.stop().await;
    assert_eq!(queue.remaining().await, 3);
}

async fn b12_a_finite_flow_fails_if_the_broker_is_unreachable(kind: BrokerKind) {
    let (queue, proxy) = Queue::new(kind).behind_proxy();
    let error = queue.sink(Flow::from_iter([queue.message(0)])).run(&Node::new("test")).await.unwrap_err();
    assert!(error.to_string().contains(&format!("127.0.0.1:{}", proxy.port)), "{error}");
}

/// A full queue used up the attempts of good messages.
async fn b12_a_sink_waits_for_room_in_a_full_queue_and_publishes_each_message_once(kind: BrokerKind) {
    let queue = Queue::new(kind);
    if kind == BrokerKind::RabbitMq {
        let limit = [("x-max-length", AMQPValue::LongInt(3)), ("x-overflow", text("reject-publish"))];
        queue.declare("", table(limit)).await;
    } else {
        let config = stream::Config {
            name: queue.name.clone(),
            max_messages: 3,
            discard: stream::DiscardPolicy::New,
            retention: stream::RetentionPolicy::WorkQueue,
            ..Default::default()
        };
        queue.jetstream().await.create_stream(config).await.unwrap();
    }
    let source = MemorySource::new();
    for number in 0..6 {
        source.push(queue.message(number));
    }
    let publisher = Program::start(queue.sink(Flow::from_source(source.clone()))).await;
    // Nothing announces the refusal: its log line may be suppressed by those of other tests.
    let settled = tokio::time::timeout(1_000 * MILLISECOND, source.settled()).await;
    assert!(settled.is_err(), "{settled:?}");
    let seen = Seen::new();
    let consumer = Program::start(seen.sink(queue.flow())).await;
    assert_eq!(soon("all are confirmed", source.settled()).await.failed, 0);
    assert_eq!(sorted_numbers(&seen.at_least(6).await), [0, 1, 2, 3, 4, 5]);
    publisher.stop().await;
    consumer.stop().await;
    assert_eq!(queue.remaining().await, 0);
}

/// lapin ended the connection for such a message, and the sink published its list again forever.
#[tokio::test]
#[ignore = "needs the brokers"]
async fn b12_a_message_whose_headers_exceed_the_frame_size_fails_alone() {
    let queue = Queue::new(BrokerKind::RabbitMq);
    queue.check().await.unwrap();
    let small_frames = Queue { url: format!("{}?frame_max=8192", queue.url), ..queue.clone() };
    let messages =
        [queue.message(0), queue.message(1).with_header("Trace", "x".repeat(9_000)), queue.message(2)];
    let pipeline = small_frames.sink(Flow::from_iter(messages).ordered()).skip_failures(10);
    let failures = pipeline.run(&Node::new("test")).await.unwrap().failures;
    assert!(failures.len() == 1 && failures[0].to_string().contains("frame_max"), "{failures:?}");
    assert_eq!(queue.remaining().await, 2);
}

/// A publisher gave up after a minute, and left its thread and its socket behind: lapin cannot close a
/// blocked connection.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs RabbitMQ"]
async fn b12_a_sink_waits_for_the_end_of_an_alarm_of_rabbitmq() {
    let mut server = BrokerServer::stopped(BrokerKind::RabbitMq, "disk_free_limit.absolute = 1000000GB");
    server.restart();
    let (queue, source) = (Queue::on(&server), MemorySource::new());
    source.push(queue.message(0));
    let program =
        Program::start(queue.sink(Flow::from_source(source.clone())).drain_timeout(MILLISECOND)).await;
    logged("RabbitMQ has blocked", "alarm").await;
    assert_eq!((source.counts().acked, source.counts().failed), (0, 0));
    program.stop().await;
}

/// A stream without a leader gives the same answer as a missing stream, so an election used up the attempts
/// of messages.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the brokers"]
async fn b12_a_stream_that_cannot_store_for_now_fails_no_message() {
    let mut server = BrokerServer::stopped(BrokerKind::Nats, "mappings { leaderless: nowhere }");
    server.restart();
    let queue = Queue { name: "leaderless".to_owned(), ..Queue::on(&server) };
    queue.check().await.unwrap();
    let sink = Nats::new(&queue.url).unwrap().sink();
    let publish = async |cause| {
        let result = sink.publish(&[queue.message(0)]).await;
        assert!(
            matches!(&result, Err(BrokerError::Disconnected(text)) if text.contains(cause)),
            "{result:?}"
        );
    };
    publish("leader").await;

    let client = queue.jetstream().await.client();
    let mut requests = client.subscribe("nowhere").await.unwrap();
    // The answer shows that the server has the subscription.
    client.request("$JS.API.INFO", "".into()).await.unwrap();
    let refuse = async {
        let code = ErrorCode::STREAM_TOO_MANY_REQUESTS.0;
        let answer =
            format!(r#"{{"error":{{"code":429,"err_code":{code},"description":"too many requests"}}}}"#);
        client.publish(requests.next().await.unwrap().reply.unwrap(), answer.into()).await.unwrap();
    };
    tokio::join!(publish("too many requests"), refuse);
}

/// The lookup of the stream fails too then, which was taken for a missing permission.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs NATS"]
async fn b12_a_cluster_of_nats_without_a_majority_fails_no_message() {
    let [own, second, third] = [(); 3].map(|()| format!("127.0.0.1:{}", free_port()));
    let routes = format!("[nats://{second}, nats://{third}]");
    let settings = format!("server_name: first\ncluster {{ name: shop, listen: {own}, routes: {routes} }}");
    let mut server = BrokerServer::stopped(BrokerKind::Nats, &settings);
    server.restart();
    let queue = Queue::on(&server);
    let result = Nats::new(&queue.url).unwrap().sink().publish(&[queue.message(0)]).await;
    assert!(matches!(&result, Err(BrokerError::Disconnected(text)) if text.contains("lookup")), "{result:?}");
}
