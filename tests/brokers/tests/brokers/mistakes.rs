//! Wrong URLs, passwords, names and settings get an error that names the cause.

use async_nats::jetstream::{
    consumer::{AckPolicy, pull},
    stream,
};
use lapin::{BasicProperties, options::QueueDeclareOptions, types::AMQPValue};
use throng::{
    flow::{BrokerError, Flow},
    nats::Nats,
    rabbitmq::RabbitMq,
};
use throng_test_support::{BrokerKind, BrokerServer};

use crate::{
    program::{Program, Seen, logged, sorted_numbers},
    queue::{NEVER, Queue, table, text},
};

on_each_broker!(
    a_wrong_password_is_named_and_not_shown,
    a_missing_queue_is_named,
    an_invalid_name_is_refused
);

async fn a_wrong_password_is_named_and_not_shown(kind: BrokerKind) {
    let queue = Queue::new(kind);
    let error = Queue { url: queue.url.replace("secret", "sesame"), ..queue }.check().await.unwrap_err();
    assert!(
        matches!(error, BrokerError::Login { .. }) && !format!("{error} {error:?}").contains("sesame"),
        "{error}"
    );
}

async fn a_missing_queue_is_named(kind: BrokerKind) {
    let url = Queue::new(kind).url;
    let error = match kind {
        BrokerKind::RabbitMq => RabbitMq::new(&url).unwrap().queue("ordres").check().await,
        BrokerKind::Nats => Nats::new(&url).unwrap().consumer("ordres", "workers").check().await,
    };
    assert!(matches!(&error, Err(BrokerError::NotFound(text)) if text.contains("`ordres`")), "{error:?}");
}

async fn an_invalid_name_is_refused(kind: BrokerKind) {
    for name in [String::new(), "x".repeat(300), "a\0b".to_owned(), "orders\n".to_owned()] {
        let error = Queue { name, ..Queue::new(kind) }.check().await;
        assert!(matches!(error, Err(BrokerError::Invalid(_))), "{error:?}");
    }
}

#[tokio::test]
#[ignore = "needs RabbitMQ"]
async fn a_missing_virtual_host_is_named() {
    let queue = Queue::new(BrokerKind::RabbitMq);
    let error = Queue { url: format!("{}/shop", queue.url), ..queue }.check().await.unwrap_err();
    assert!(error.to_string().contains("virtual host `shop`"), "{error}");
}

#[tokio::test]
#[ignore = "needs the brokers"]
async fn the_port_of_the_other_broker_is_unreachable() {
    let (rabbit, nats) = (Queue::new(BrokerKind::RabbitMq), Queue::new(BrokerKind::Nats));
    let swapped = [
        Queue { url: nats.url.replace("nats:", "amqp:"), ..rabbit.clone() },
        Queue { url: rabbit.url.replace("amqp:", "nats:"), ..nats },
    ];
    for queue in swapped {
        let error = queue.check().await;
        assert!(matches!(error, Err(BrokerError::Unreachable { .. })), "{error:?}");
    }
}

#[tokio::test]
#[ignore = "needs NATS"]
async fn a_consumer_of_nats_that_could_lose_messages_is_refused() {
    let queue = Queue::new(BrokerKind::Nats);
    let config = stream::Config { name: queue.name.clone(), ..Default::default() };
    let stream = queue.jetstream().await.create_stream(config).await.unwrap();
    for (name, ack_policy, max_deliver) in
        [("ack_policy", AckPolicy::All, -1), ("max_deliver", AckPolicy::Explicit, 3)]
    {
        let config =
            pull::Config { durable_name: Some(name.into()), ack_policy, max_deliver, ..Default::default() };
        stream.create_consumer(config).await.unwrap();
        let error = Nats::new(&queue.url).unwrap().consumer(&queue.name, name).check().await.unwrap_err();
        assert_eq!(error.to_string().matches(name).count(), 2, "{error}");
    }
}

/// It was created again without its filter, and delivered the whole stream.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs NATS"]
async fn b1_a_source_waits_for_a_deleted_consumer_that_an_operator_had_created() {
    let queue = Queue::new(BrokerKind::Nats);
    let jetstream = queue.jetstream().await;
    let [paid, unpaid] = ["paid", "unpaid"].map(|state| format!("{}.{state}", queue.name));
    let subjects = vec![paid.clone(), unpaid.clone()];
    let config = stream::Config { name: queue.name.clone(), subjects, ..Default::default() };
    let stream = jetstream.create_stream(config).await.unwrap();
    let config = pull::Config {
        durable_name: Some("paid".into()),
        filter_subject: paid.clone(),
        ..Default::default()
    };
    stream.create_consumer(config.clone()).await.unwrap();
    jetstream.publish(unpaid, "1".into()).await.unwrap().await.unwrap();

    let source = Nats::new(&queue.url).unwrap().consumer(&queue.name, "paid");
    let seen = Seen::new();
    let program = Program::start(seen.sink(Flow::from_source(source.clone()))).await;
    program.wait_for_readiness(true).await;
    stream.delete_consumer("paid").await.unwrap();
    let error = source.check().await;
    assert!(matches!(&error, Err(BrokerError::NotFound(text)) if text.contains("was deleted")), "{error:?}");
    program.wait_for_readiness(false).await;

    stream.create_consumer(config).await.unwrap();
    jetstream.publish(paid, "2".into()).await.unwrap().await.unwrap();
    assert_eq!(sorted_numbers(&seen.at_least(1).await), [2]);
    program.stop().await;
}

#[tokio::test]
#[ignore = "needs NATS"]
async fn a_subject_that_belongs_to_another_nats_stream_is_refused() {
    let queue = Queue::new(BrokerKind::Nats);
    queue.check().await.unwrap();
    let source = Nats::new(&queue.url).unwrap().consumer("invoices", "workers").create_stream([&queue.name]);
    let error = source.check().await.unwrap_err().to_string();
    assert!(error.contains("`invoices`") && error.contains("subjects overlap"), "{error}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs NATS"]
async fn a_nats_user_needs_no_permission_for_direct_gets() {
    let server = nats_that_denies("$JS.API.DIRECT.>");
    let (queue, seen) = (Queue::on(&server), Seen::new());
    queue.publish(0..1).await;
    let program = Program::start(seen.sink(queue.flow())).await;
    assert_eq!(seen.at_least(1).await[0].id(), queue.message(0).id());
    program.stop().await;
}

fn nats_that_denies(subject: &str) -> BrokerServer {
    let denied = format!("permissions: {{ publish: {{ deny: {subject:?} }} }}");
    let user = format!("authorization {{ users: [{{ user: ada, password: secret, {denied} }}] }}");
    let mut server = BrokerServer::stopped(BrokerKind::Nats, &user);
    server.restart();
    server
}

/// NATS ignores such a pull request. The source repeated it forever, logged nothing, and counted as ready.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs NATS"]
async fn a_missing_permission_of_nats_is_named() {
    let server = nats_that_denies("$JS.API.CONSUMER.MSG.NEXT.>");
    let queue = Queue::on(&server);
    let program = Program::start(Seen::new().sink(queue.flow()).name(&*queue.name)).await;
    logged(&queue.name, "is not responding").await;
    logged("is not responding", "Permissions Violation").await;
    program.stop().await;
}

/// `check` passed, and the source skipped what was published while it was disconnected.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs RabbitMQ"]
async fn b19_a_stream_of_rabbitmq_is_refused() {
    let queue = Queue::new(BrokerKind::RabbitMq);
    queue.declare("", table([("x-queue-type", text("stream"))])).await;
    assert_refused(queue.check().await, "type `stream`");
    // An earlier release has created this queue.
    queue.declare(".dead", table([])).await;
    let program = Program::start(Seen::new().sink(queue.flow()).name(&*queue.name)).await;
    logged(&queue.name, "type `stream`").await;
    program.stop().await;
}

#[tokio::test]
#[ignore = "needs RabbitMQ"]
async fn b19_a_queue_that_ends_with_a_connection_is_refused() {
    let durable = QueueDeclareOptions { durable: true, ..Default::default() };
    for (options, cause) in [
        (QueueDeclareOptions { auto_delete: true, ..durable }, "`auto_delete`"),
        (QueueDeclareOptions { exclusive: true, ..durable }, "exclusive"),
    ] {
        let queue = Queue::new(BrokerKind::RabbitMq);
        let (_connection, channel) = queue.channel().await;
        channel.queue_declare(queue.name.as_str().into(), options, table([])).await.unwrap();
        assert_refused(queue.check().await, cause);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs RabbitMQ"]
async fn b19_the_other_kinds_of_queues_deliver_what_was_published_before_the_start() {
    let single_consumer = ("x-single-active-consumer", AMQPValue::Boolean(true));
    for arguments in [
        table([]),
        table([("x-max-priority", AMQPValue::LongInt(5))]),
        table([single_consumer.clone()]),
        table([single_consumer, ("x-queue-type", text("quorum"))]),
    ] {
        let queue = Queue::new(BrokerKind::RabbitMq);
        queue.declare("", arguments).await;
        queue.publish_with(BasicProperties::default(), "1").await;
        assert_eq!(queue.remaining().await, 1);
    }
}

#[tokio::test]
#[ignore = "needs NATS"]
async fn b19_an_ephemeral_consumer_and_a_stream_that_drops_dead_letters_are_refused() {
    let queue = Queue::new(BrokerKind::Nats);
    let jetstream = queue.jetstream().await;
    let stream = jetstream.create_stream(queue.name.as_str()).await.unwrap();
    let config = pull::Config { inactive_threshold: NEVER, ..Default::default() };
    let name = stream.create_consumer(config).await.unwrap().cached_info().name.clone();
    assert_refused(Nats::new(&queue.url).unwrap().consumer(&queue.name, name).check().await, "ephemeral");

    let name = format!("{}-workers-dead", queue.name);
    let config = stream::Config { name, retention: stream::RetentionPolicy::Interest, ..Default::default() };
    jetstream.create_stream(config).await.unwrap();
    assert_refused(queue.check().await, "`interest`");
}

#[track_caller]
fn assert_refused(result: Result<(), BrokerError>, cause: &str) {
    assert!(matches!(&result, Err(BrokerError::Refused(text)) if text.contains(cause)), "{result:?}");
}
