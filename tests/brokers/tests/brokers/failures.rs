//! Retries and dead letters.

use std::time::Instant;

use lapin::{
    BasicProperties,
    options::{BasicGetOptions, BasicRejectOptions},
    types::AMQPValue,
};
use throng::flow::{Acked, Delivery, FailedItems, Flow, MemorySource, Outgoing, Pipeline, RetryPolicy};
use throng_test_support::{BrokerKind, until};

use crate::{
    program::{Gate, Program, Seen, logged, number, sorted_numbers},
    queue::{MILLISECOND, Queue, table, text},
};

on_each_broker!(
    b3_a_list_fails_only_the_items_that_it_names,
    b3_a_message_that_makes_its_list_panic_is_the_only_dead_letter,
    b8_delays_double_and_the_dead_letter_has_format_1,
    b8_a_restart_does_not_reset_the_attempts,
    b8_a_message_that_cannot_be_parsed_is_a_dead_letter_at_once,
    b8_a_message_is_kept_if_the_queue_of_dead_letters_was_deleted,
    b8_a_message_whose_headers_leave_no_room_becomes_a_dead_letter,
    b10_a_message_without_an_id_has_the_same_one_in_each_attempt,
    b13_the_memory_source_counts_attempts_as_the_broker_does,
);

fn always_failing(flow: Flow<Delivery, Acked>, seen: &Seen<Delivery>) -> Pipeline {
    let seen = seen.clone();
    flow.for_each(1, move |delivery| {
        seen.push(delivery);
        async { Err::<(), _>("the bank\nsays no") }
    })
}

fn attempts(deliveries: &[Delivery]) -> Vec<u32> {
    deliveries.iter().map(Delivery::attempt).collect()
}

async fn b3_a_list_fails_only_the_items_that_it_names(kind: BrokerKind) {
    let (queue, stored) = (Queue::new(kind), Seen::new());
    let record = stored.clone();
    let pipeline = queue.flow().batch(10, 20 * MILLISECOND).for_each(1, move |list: Vec<Delivery>| {
        let mut failed = FailedItems::new();
        for (index, delivery) in list.into_iter().enumerate() {
            if number(&delivery) == 3 { failed.push(index, "it is bad") } else { _ = record.push(delivery) }
        }
        async { failed.into_result() }
    });
    queue.publish(0..6).await;
    let program = Program::start(pipeline).await;
    assert_eq!(sorted_numbers(&queue.dead_letters(1).await), [3]);
    program.stop().await;
    assert_eq!(sorted_numbers(&stored.values()), [0, 1, 2, 4, 5]);
    assert_eq!(queue.remaining().await, 0);
}

async fn b3_a_message_that_makes_its_list_panic_is_the_only_dead_letter(kind: BrokerKind) {
    let (queue, stored) = (Queue::new(kind), Seen::new());
    let record = stored.clone();
    let pipeline = queue.flow().batch(10, 500 * MILLISECOND).for_each(1, move |list: Vec<Delivery>| {
        assert!(!sorted_numbers(&list).contains(&3), "the list has a bad order");
        for delivery in list {
            _ = record.push(delivery)
        }
        async {}
    });
    queue.publish(0..6).await;
    let program = Program::start(pipeline).await;
    assert_eq!(sorted_numbers(&stored.at_least(5).await), [0, 1, 2, 4, 5]);
    let dead = queue.dead_letters(1).await;
    assert_eq!(sorted_numbers(&dead), [3]);
    assert!(dead[0].header("Throng-Reason").unwrap().contains("the list has a bad order"));
    program.stop().await;
}

/// The headers in this test are the fixture of format 1.
async fn b8_delays_double_and_the_dead_letter_has_format_1(kind: BrokerKind) {
    let queue = Queue { policy: RetryPolicy::attempts(3).delay(300 * MILLISECOND), ..Queue::new(kind) };
    let (seen, times) = (Seen::new(), Seen::new());
    let record = times.clone();
    let flow = queue.flow().inspect(move |_| _ = record.push(Instant::now()));
    queue.publish_messages(vec![queue.message(7).with_header("Shop", "Oslo")]).await;
    let program = Program::start(always_failing(flow, &seen)).await;
    let dead = queue.dead_letters(1).await.remove(0);
    program.stop().await;

    let (seen, times) = (seen.values(), times.values());
    assert_eq!(attempts(&seen), [1, 2, 3]);
    assert!(
        times[1] - times[0] >= 290 * MILLISECOND && times[2] - times[1] >= 590 * MILLISECOND,
        "{times:?}"
    );
    for delivery in &seen {
        assert_eq!(
            (delivery.id(), delivery.subject(), delivery.header("Shop")),
            ("order-7", &*queue.name, Some("Oslo"))
        );
    }
    let headers = ["Throng-Format", "Throng-Failures", "Throng-Id", "Throng-Subject", "Shop"];
    let values = ["1", "3", "order-7", &queue.name, "Oslo"];
    assert!(dead.header("Throng-Reason").unwrap().ends_with("the bank says no"));
    assert_eq!(headers.map(|name| dead.header(name)), values.map(Some));
    assert_eq!((dead.id(), dead.body(), dead.attempt()), ("order-7", &b"7"[..], 1));
    assert_eq!(queue.remaining().await, 0);
}

async fn b8_a_restart_does_not_reset_the_attempts(kind: BrokerKind) {
    let queue = Queue { policy: RetryPolicy::attempts(3).delay(1_000 * MILLISECOND), ..Queue::new(kind) };
    let seen = Seen::new();
    queue.publish(0..1).await;
    for attempt in 1..=3 {
        let program = Program::start(always_failing(queue.flow(), &seen)).await;
        seen.at_least(attempt).await;
        program.stop().await;
    }
    assert_eq!(queue.dead_letters(1).await[0].header("Throng-Failures"), Some("3"));
    assert_eq!(attempts(&seen.values()), [1, 2, 3]);
}

async fn b8_a_message_that_cannot_be_parsed_is_a_dead_letter_at_once(kind: BrokerKind) {
    let queue = Queue::new(kind);
    let bodies: [&[u8]; 3] = [b"", b"\xff\x00", b"{\"id\":"];
    queue.publish_messages(bodies.map(|body| Outgoing::new(&queue.name, body)).into()).await;
    let pipeline = queue.flow().try_map(|delivery| delivery.json::<u32>()).for_each(1, async |_| ());
    let program = Program::start(pipeline).await;
    for dead in queue.dead_letters(3).await {
        assert!(
            bodies.contains(&dead.body()) && dead.header("Throng-Reason").unwrap().contains("JSON"),
            "{dead:?}"
        );
        assert_eq!(dead.header("Throng-Failures"), Some("1"));
    }
    program.stop().await;
}

async fn b8_a_message_is_kept_if_the_queue_of_dead_letters_was_deleted(kind: BrokerKind) {
    let queue =
        Queue { policy: RetryPolicy::attempts(1), ack_timeout: 2_000 * MILLISECOND, ..Queue::new(kind) };
    let (seen, publisher) = (Seen::new(), throng::Node::new("publisher"));
    let program = Program::start(always_failing(queue.flow(), &seen)).await;
    program.wait_for_readiness(true).await;
    queue.delete(".dead", "-workers-dead").await;
    queue.sink(Flow::from_iter([queue.message(1)])).run(&publisher).await.unwrap();
    assert_eq!(sorted_numbers(&queue.dead_letters(1).await), [1]);
    program.stop().await;
    until("the original is removed", async || queue.remaining().await == 0).await;
}

async fn b10_a_message_without_an_id_has_the_same_one_in_each_attempt(kind: BrokerKind) {
    let (queue, seen) = (Queue::new(kind), Seen::new());
    queue.publish_without_id("1").await;
    queue.publish_without_id("2").await;
    let program = Program::start(always_failing(queue.flow(), &seen)).await;
    let dead = queue.dead_letters(2).await;
    program.stop().await;
    assert_ne!(dead[0].id(), dead[1].id());
    for dead in dead {
        let of_message = seen.values().into_iter().filter(|delivery| delivery.body() == dead.body());
        assert_eq!(Vec::from_iter(of_message.map(|delivery| delivery.id().to_owned())), [dead.id(); 3]);
    }
}

async fn b13_the_memory_source_counts_attempts_as_the_broker_does(kind: BrokerKind) {
    let (queue, memory) = (Queue::new(kind), MemorySource::deliveries().attempts(3));
    let (from_broker, from_memory) = (Seen::new(), Seen::new());
    queue.publish(0..1).await;
    memory.push(queue.message(0).into());
    let first = Program::start(always_failing(queue.flow(), &from_broker)).await;
    let second = Program::start(always_failing(Flow::from_source(memory.clone()), &from_memory)).await;
    queue.dead_letters(1).await;
    assert_eq!((memory.settled().await.failed, memory.dead_letters().len()), (3, 1));
    assert_eq!(attempts(&from_broker.values()), attempts(&from_memory.values()));
    first.stop().await;
    second.stop().await;
}

/// The headers of the copy exceeded a limit of the broker, so the message was delivered again forever.
async fn b8_a_message_whose_headers_leave_no_room_becomes_a_dead_letter(kind: BrokerKind) {
    let queue = Queue { policy: RetryPolicy::attempts(1), ..Queue::new(kind) };
    queue.check().await.unwrap();
    if kind == BrokerKind::Nats {
        queue.publish_messages(vec![queue.message(1).with_header("Trace", "x".repeat(65_450))]).await;
    } else {
        let headers = table([("Trace", text("x".repeat(131_000)))]);
        let properties = BasicProperties::default().with_message_id("order-1".into()).with_headers(headers);
        queue.publish_with(properties, "1").await;
    }
    let program = Program::start(always_failing(queue.flow(), &Seen::new())).await;
    let dead = queue.dead_letters(1).await.remove(0);
    program.stop().await;
    assert_eq!((dead.id(), number(&dead), dead.header("Trace")), ("order-1", 1, None));
    assert!(dead.header("Throng-Reason").is_some());
}

/// The source connected again after each refusal. That returned all its messages, until the queue dropped
/// them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs RabbitMQ"]
async fn b8_a_refused_dead_letter_does_not_use_up_the_delivery_limit_of_rabbitmq() {
    let (queue, seen) =
        (Queue { policy: RetryPolicy::attempts(1), ..Queue::new(BrokerKind::RabbitMq) }, Seen::new());
    let limited = [("x-queue-type", text("quorum")), ("x-delivery-limit", AMQPValue::LongInt(0))];
    queue.declare("", table(limited)).await;
    let full = [("x-max-length", AMQPValue::LongInt(0)), ("x-overflow", text("reject-publish"))];
    queue.declare(".dead", table(full)).await;
    queue.publish(0..1).await;
    let program = Program::start(always_failing(queue.flow(), &seen).name(&*queue.name)).await;
    logged(&queue.name, "its queue may be full").await;
    queue.delete(".dead", "").await;
    assert_eq!(sorted_numbers(&queue.dead_letters(1).await), [0]);
    program.stop().await;
    assert_eq!(seen.values().len(), 1);
}

/// RabbitMQ 4 drops a message after 20 deliveries, unless its queue has another limit.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs RabbitMQ"]
async fn b8_a_created_queue_keeps_a_message_that_is_returned_often() {
    let queue = Queue::new(BrokerKind::RabbitMq);
    for queue in [queue.clone(), Queue { name: format!("{}.dead", queue.name), ..queue }] {
        queue.publish(0..1).await;
        let (_connection, channel) = queue.channel().await;
        for _ in 0..25 {
            until("the message is in the queue", async || {
                let taken = channel.basic_get(queue.name.as_str().into(), BasicGetOptions::default()).await;
                let Some(message) = taken.unwrap() else { return false };
                message.reject(BasicRejectOptions { requeue: true }).await.unwrap()
            })
            .await;
        }
    }
}

/// RabbitMQ 4.3 counts requeued messages in a new header. A first delivery has such a header only from its
/// publisher.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the brokers"]
async fn b8_ten_unfinished_deliveries_count_as_an_attempt_only_in_a_redelivery() {
    for header in ["x-delivery-count", "x-acquired-count"] {
        let (queue, seen, gate) = (Queue::new(BrokerKind::RabbitMq), Seen::new(), Gate::new(false));
        // A classic queue leaves both headers as they are.
        queue.declare("", table([])).await;
        let headers = table([(header, AMQPValue::LongInt(10))]);
        queue.publish_with(BasicProperties::default().with_headers(headers), "1").await;
        let program = Program::start(seen.sink_before(&gate, queue.flow())).await;
        seen.at_least(1).await;
        program.kill("for_each");
        assert_eq!(attempts(&seen.at_least(2).await), [1, 2], "{header}");
        gate.open();
        program.stop().await;
    }
}
