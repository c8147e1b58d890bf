//! Sources whose connection fails, and programs that share a queue.

use std::collections::BTreeSet;

use throng::{flow::Outgoing, nats::Nats};
use throng_test_support::{BrokerKind, BrokerServer, eventually, soon};
use tokio::{
    task::JoinSet,
    time::{sleep, timeout},
};

use crate::{
    program::{Gate, Program, Seen, logged, number, sorted_numbers},
    queue::{MILLISECOND, NEVER, Queue},
};

on_each_broker!(
    b1_an_unreachable_broker_ends_nothing_and_the_node_is_not_ready,
    b1_a_source_uses_the_next_address_if_the_first_is_down,
    b6_a_drain_does_not_wait_for_a_broker_that_is_unreachable,
    b9_a_handle_from_before_a_reconnect_acknowledges_nothing,
    b11_a_deleted_queue_does_not_end_its_source,
    b14_programs_that_start_together_create_one_queue,
    b14_programs_share_a_queue_and_take_over_the_messages_of_a_lost_one,
);

async fn b1_an_unreachable_broker_ends_nothing_and_the_node_is_not_ready(kind: BrokerKind) {
    let (queue, seen) = (Queue { ack_timeout: 2_000 * MILLISECOND, ..Queue::new(kind) }, Seen::new());
    let (proxied, mut proxy) = queue.behind_proxy();
    let program = Program::start(seen.sink(proxied.flow()).name(&*queue.name)).await;
    logged(&queue.name, &format!("cannot connect to the broker at 127.0.0.1:{}", proxy.port)).await;
    for round in 0..5 {
        program.wait_for_readiness(false).await;
        queue.publish(round..round + 1).await;
        proxy.open();
        program.wait_for_readiness(true).await;
        eventually("the message arrives", || sorted_numbers(&seen.values()).contains(&round)).await;
        proxy.close().await;
    }
    program.stop().await;
}

async fn b1_a_source_uses_the_next_address_if_the_first_is_down(kind: BrokerKind) {
    let (queue, seen) = (Queue::new(kind), Seen::new());
    let both = Queue { url: format!("{}, {}", queue.behind_proxy().0.url, queue.url), ..queue };
    both.publish(0..1).await;
    let program = Program::start(seen.sink(both.flow())).await;
    assert_eq!(sorted_numbers(&seen.at_least(1).await), [0]);
    program.stop().await;
}

async fn b6_a_drain_does_not_wait_for_a_broker_that_is_unreachable(kind: BrokerKind) {
    let (queue, _proxy) = Queue::new(kind).behind_proxy();
    let program =
        Program::start(Seen::new().sink(queue.flow()).name(&*queue.name).drain_timeout(NEVER)).await;
    logged(&queue.name, "cannot connect").await;
    soon("the drain ends", program.stop()).await;
}

async fn b9_a_handle_from_before_a_reconnect_acknowledges_nothing(kind: BrokerKind) {
    let queue = Queue { ack_timeout: 2_000 * MILLISECOND, ..Queue::new(kind) };
    let ((proxied, mut proxy), seen, first_gate) = (queue.behind_proxy(), Seen::new(), Gate::new(false));
    let (record, gate) = (seen.clone(), first_gate.clone());
    // Only the first delivery ever finishes. The second has the same delivery tag.
    let pipeline = proxied.flow().for_each(2, move |delivery| {
        if record.push(delivery) == 1 { gate.pass() } else { Gate::new(false).pass() }
    });
    proxy.open();
    queue.publish(0..1).await;
    let program = Program::start(pipeline.drain_timeout(500 * MILLISECOND)).await;
    seen.at_least(1).await;
    proxy.close().await;
    program.wait_for_readiness(false).await;
    proxy.open();
    seen.at_least(2).await;
    first_gate.open();
    program.stop().await;
    let later = Seen::new();
    let program = Program::start(later.sink(queue.flow())).await;
    assert_eq!(later.at_least(1).await[0].id(), "order-0");
    program.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs RabbitMQ"]
async fn b9_an_ack_after_the_timeout_of_rabbitmq_does_not_end_the_pipeline() {
    let mut server = BrokerServer::stopped(BrokerKind::RabbitMq, "consumer_timeout = 4000");
    server.restart();
    let (queue, seen) = (Queue { ack_timeout: 4_000 * MILLISECOND, ..Queue::on(&server) }, Seen::new());
    let (record, gate) = (seen.clone(), Gate::new(false));
    let held = gate.clone();
    let pipeline = queue.flow().for_each(2, move |delivery| {
        if record.push(delivery) == 1 { held.pass() } else { Gate::new(true).pass() }
    });
    queue.publish(0..1).await;
    let program = Program::start(pipeline).await;
    logged(&queue.name, "has not been acknowledged for a long time").await;
    assert_eq!(sorted_numbers(&seen.at_least(2).await), [0, 0]);
    gate.open();
    queue.publish(1..2).await;
    eventually("a later message arrives", || sorted_numbers(&seen.values()).contains(&1)).await;
    program.stop().await;
    assert_eq!(queue.remaining().await, 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs NATS"]
async fn b9_nats_does_not_deliver_a_slow_message_again() {
    let queue = Queue { ack_timeout: 3_000 * MILLISECOND, ..Queue::new(BrokerKind::Nats) };
    let (seen, gate) = (Seen::new(), Gate::new(false));
    queue.publish(0..10).await;
    let program = Program::start(seen.sink_before(&gate, queue.flow())).await;
    seen.at_least(1).await;
    sleep(2 * queue.ack_timeout).await;
    gate.open();
    seen.at_least(10).await;
    program.stop().await;
    assert_eq!(sorted_numbers(&seen.values()), Vec::from_iter(0..10));
}

/// If the queue was declared again within milliseconds, RabbitMQ 3.10 moved the consumer to it and dropped
/// its deliveries.
async fn b11_a_deleted_queue_does_not_end_its_source(kind: BrokerKind) {
    for _ in 0..5 {
        let (queue, seen) = (Queue::new(kind), Seen::new());
        let program = Program::start(seen.sink(queue.flow())).await;
        program.wait_for_readiness(true).await;
        queue.delete("", "").await;
        queue.publish(0..1).await;
        assert_eq!(sorted_numbers(&seen.at_least(1).await), [0]);
        program.stop().await;
    }
}

async fn b14_programs_that_start_together_create_one_queue(kind: BrokerKind) {
    for _ in 0..10 {
        let queue = Queue::new(kind);
        let starts = Vec::from_iter((0..4).map(|number| {
            let queue = queue.clone();
            tokio::spawn(async move {
                sleep(number * 3 * MILLISECOND).await;
                queue.publish(number..number + 1).await;
            })
        }));
        for start in starts {
            start.await.unwrap();
        }
        let seen = Seen::new();
        let program = Program::start(seen.sink(queue.flow())).await;
        assert_eq!(sorted_numbers(&seen.at_least(4).await), [0, 1, 2, 3]);
        program.stop().await;
    }
}

/// The subjects differ, so NATS refuses each creation but the first. With equal subjects that is rare.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs NATS"]
async fn b14_a_program_that_loses_the_race_to_create_a_nats_stream_uses_that_stream() {
    for _ in 0..20 {
        let Queue { url, name, .. } = Queue::new(BrokerKind::Nats);
        let checks = JoinSet::from_iter((0..4).map(|program| {
            let subjects = [name.clone(), format!("{name}.{program}")];
            let source = Nats::new(&url).unwrap().consumer(&name, "workers").create_stream(subjects);
            async move { source.check().await }
        }));
        checks.join_all().await.into_iter().for_each(Result::unwrap);
    }
}

async fn b14_programs_share_a_queue_and_take_over_the_messages_of_a_lost_one(kind: BrokerKind) {
    let queue = Queue { prefetch: 5, ack_timeout: 3_000 * MILLISECOND, ..Queue::new(kind) };
    let ((proxied, mut proxy), first, second) = (queue.behind_proxy(), Seen::new(), Seen::new());
    proxy.open();
    queue.publish(0..100).await;
    let stuck = first.sink_before(&Gate::new(false), proxied.flow()).drain_timeout(MILLISECOND);
    let stuck = Program::start(stuck).await;
    let held = number(&first.at_least(1).await[0]);
    let program = Program::start(second.sink(queue.flow())).await;
    assert!(!sorted_numbers(&second.at_least(95).await).contains(&held));
    proxy.close().await;
    eventually("all messages arrive", || BTreeSet::from_iter(sorted_numbers(&second.values())).len() == 100)
        .await;
    program.stop().await;
    stuck.stop().await;
}

async fn publish_megabytes(queue: &Queue, count: usize) {
    for _ in 0..count / 10 {
        let messages = (0..10).map(|_| Outgoing::new(&queue.name, vec![0; 1_000_000]));
        queue.publish_messages(messages.collect()).await;
    }
}

/// One pull request asked for more bytes than NATS buffers for a client, so NATS ended the connection.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs NATS"]
async fn b9_large_messages_do_not_make_a_slow_consumer_of_nats() {
    let (queue, attempts) = (Queue { prefetch: 512, ..Queue::new(BrokerKind::Nats) }, Seen::new());
    let (proxied, mut proxy) = queue.behind_proxy();
    proxy.open();
    publish_megabytes(&queue, 200).await;
    let record = attempts.clone();
    let pipeline = proxied.flow().for_each(1, move |delivery| {
        record.push(delivery.attempt());
        async {}
    });
    let program = Program::start(pipeline).await;
    assert_eq!(attempts.at_least(200).await, [1; 200]);
    program.stop().await;
}

/// async-nats discards what arrives after a `drain`, so these messages were held back for `ack_wait`.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs NATS"]
async fn b6_a_drain_requeues_the_messages_of_nats_that_are_on_their_way() {
    let (queue, seen) = (Queue::new(BrokerKind::Nats), Seen::new());
    let (proxied, mut proxy) = queue.behind_proxy();
    proxy.open();
    publish_megabytes(&queue, 30).await;
    for count in [1, 30] {
        let program = Program::start(seen.sink(proxied.flow())).await;
        seen.at_least(count).await;
        program.stop().await;
    }
}

/// While a quorum queue has 32 commands of a channel to apply, the channel holds further acknowledgements
/// back. It dropped them when it was closed, so finished messages were delivered again.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs RabbitMQ"]
async fn b6_a_drain_loses_no_acknowledgement_while_the_disk_of_rabbitmq_is_slow() {
    let server = BrokerServer::start(BrokerKind::RabbitMq);
    let (queue, seen, gate) = (Queue::on(&server), Seen::new(), Gate::new(false));
    queue.publish(0..64).await;
    let (record, held) = (seen.clone(), gate.clone());
    let pipeline = queue.flow().for_each(64, move |delivery| {
        let (pause, passed) = (number(&delivery) * 10 * MILLISECOND, held.pass());
        record.push(delivery);
        async move {
            passed.await;
            // Acknowledgements at different times are not grouped.
            sleep(pause).await;
        }
    });
    let program = Program::start(pipeline.drain_timeout(NEVER)).await;
    seen.at_least(64).await;
    let mut stop = tokio::spawn(program.stop());
    // The consumer has to be cancelled first, which RabbitMQ does not show while it has unacknowledged
    // messages.
    sleep(500 * MILLISECOND).await;
    server.call_erlang("sys", "suspend", "[ra_log_wal]");
    gate.open();
    let has_stopped = timeout(2_000 * MILLISECOND, &mut stop).await.is_ok();
    server.call_erlang("sys", "resume", "[ra_log_wal]");
    if !has_stopped {
        stop.await.unwrap();
    }
    assert_eq!(queue.remaining().await, 0);
}
