//! Steps behind a broker: kills, lists, keys, drains and breakers.

use throng::{
    breaker::{Breaker, BreakerState, TripPolicy},
    flow::{CallOptions, Delivery, RetryPolicy},
};
use throng_test_support::{BrokerKind, eventually};

use crate::{
    program::{Gate, Program, Seen, number, sorted_numbers},
    queue::{MILLISECOND, NEVER, Queue},
};

on_each_broker!(
    b2_the_message_of_a_killed_stage_is_delivered_again_on_the_same_connection,
    b2_a_message_that_a_filter_removes_is_acknowledged,
    b4_a_list_is_closed_by_its_size_or_by_its_time,
    b4_a_list_that_is_larger_than_the_prefetch_count_does_not_stall,
    b5_later_messages_of_a_key_wait_while_one_is_retried,
    b6_nothing_that_was_finished_before_a_drain_is_delivered_again,
    b6_a_drain_that_times_out_requeues_what_is_unfinished,
    b7_messages_stay_in_the_queue_while_a_breaker_is_open,
);

async fn b2_the_message_of_a_killed_stage_is_delivered_again_on_the_same_connection(kind: BrokerKind) {
    let (queue, seen, gate) = (Queue::new(kind), Seen::new(), Gate::new(false));
    queue.publish(0..1).await;
    let program = Program::start(seen.sink_before(&gate, queue.flow())).await;
    seen.at_least(1).await;
    program.kill("for_each");
    assert_eq!(seen.at_least(2).await[1].id(), "order-0");
    gate.open();
    program.stop().await;
    assert_eq!(queue.remaining().await, 0);
}

async fn b2_a_message_that_a_filter_removes_is_acknowledged(kind: BrokerKind) {
    let (queue, seen) = (Queue::new(kind), Seen::new());
    queue.publish(0..200).await;
    let program = Program::start(seen.sink(queue.flow().filter(|delivery| number(delivery) == 199))).await;
    seen.at_least(1).await;
    program.stop().await;
    assert_eq!(queue.remaining().await, 0);
}

async fn list_sizes(queue: Queue, messages: u32, items: usize, time: std::time::Duration) -> Vec<usize> {
    let sizes = Seen::new();
    let record = sizes.clone();
    queue.publish(0..messages).await;
    let pipeline = queue.flow().batch(items, time).for_each(1, move |list| {
        record.push(list.len());
        async {}
    });
    let program = Program::start(pipeline).await;
    eventually("all lists arrive", || sizes.values().iter().sum::<usize>() == messages as usize).await;
    program.stop().await;
    assert_eq!(queue.remaining().await, 0);
    sizes.values()
}

async fn b4_a_list_is_closed_by_its_size_or_by_its_time(kind: BrokerKind) {
    assert_eq!(list_sizes(Queue::new(kind), 30, 10, NEVER).await, [10, 10, 10]);
    assert_eq!(list_sizes(Queue::new(kind), 1, 10, 50 * MILLISECOND).await, [1]);
}

async fn b4_a_list_that_is_larger_than_the_prefetch_count_does_not_stall(kind: BrokerKind) {
    let sizes = list_sizes(Queue { prefetch: 4, ..Queue::new(kind) }, 12, 100, 50 * MILLISECOND).await;
    assert!(sizes.iter().all(|size| *size <= 4), "{sizes:?}");
}

async fn b5_later_messages_of_a_key_wait_while_one_is_retried(kind: BrokerKind) {
    let (queue, calls) = (Queue::new(kind), Seen::new());
    let record = calls.clone();
    let options = CallOptions::max_concurrency(4).retry(RetryPolicy::attempts(2).delay(5 * MILLISECOND));
    let pipeline = queue.flow().map(|delivery| number(&delivery)).key_by(|number| number % 4);
    let pipeline = pipeline.for_each(options, move |number| {
        let is_first = !record.values().contains(&number);
        record.push(number);
        async move { if is_first { Err("each first call fails") } else { Ok(()) } }
    });
    queue.publish(0..100).await;
    let program = Program::start(pipeline).await;
    let calls = calls.at_least(200).await;
    program.stop().await;
    for key in 0..4 {
        let expected = (key..100).step_by(4).flat_map(|number| [number; 2]);
        assert!(calls.iter().copied().filter(|number| number % 4 == key).eq(expected), "{calls:?}");
    }
}

async fn b6_nothing_that_was_finished_before_a_drain_is_delivered_again(kind: BrokerKind) {
    let (queue, seen) = (Queue::new(kind), Seen::new());
    queue.publish(0..3_000).await;
    for count in [1, 500, 1_000, 1_500, 3_000] {
        let record = seen.clone();
        let pipeline = queue.flow().batch(20, 100 * MILLISECOND).for_each(2, move |list: Vec<Delivery>| {
            for delivery in list {
                _ = record.push(delivery)
            }
            tokio::time::sleep(2 * MILLISECOND)
        });
        let program = Program::start(pipeline).await;
        seen.at_least(count).await;
        program.stop().await;
    }
    assert_eq!(sorted_numbers(&seen.values()), Vec::from_iter(0..3_000));
    assert_eq!(queue.remaining().await, 0);
}

async fn b6_a_drain_that_times_out_requeues_what_is_unfinished(kind: BrokerKind) {
    let (queue, first, second) = (Queue::new(kind), Seen::new(), Seen::new());
    queue.publish(0..10).await;
    let stuck = first.sink_before(&Gate::new(false), queue.flow()).drain_timeout(100 * MILLISECOND);
    let program = Program::start(stuck).await;
    first.at_least(1).await;
    program.stop().await;
    let program = Program::start(second.sink(queue.flow())).await;
    assert_eq!(sorted_numbers(&second.at_least(10).await), Vec::from_iter(0..10));
    program.stop().await;
}

async fn b7_messages_stay_in_the_queue_while_a_breaker_is_open(kind: BrokerKind) {
    let queue = Queue { prefetch: 8, policy: RetryPolicy::attempts(1), ..Queue::new(kind) };
    let breaker = Breaker::builder("bank", TripPolicy::Consecutive(1)).open_for(NEVER).build().unwrap();
    breaker.record_failure();
    assert!(matches!(breaker.state(), BreakerState::Open(_)));
    let (fetched, charged, other) = (Seen::new(), Seen::new(), Seen::new());
    let (record_fetch, record_charge) = (fetched.clone(), charged.clone());
    let flow = queue.flow().inspect(move |_| _ = record_fetch.push(()));
    let pipeline = flow.for_each(CallOptions::max_concurrency(2).breaker(&breaker), move |delivery| {
        record_charge.push(delivery);
        async {}
    });
    queue.publish(0..100).await;
    let program = Program::start(pipeline).await;
    eventually("the step waits", || breaker.refused() > 0).await;

    // Another program finds all messages in the queue, except those that the first has fetched ahead.
    let second = Program::start(other.sink(queue.flow())).await;
    other.at_least(92).await;
    second.stop().await;
    assert!(fetched.values().len() <= 8 && charged.values().is_empty());
    breaker.reset();
    charged.at_least(100 - other.values().len()).await;
    program.stop().await;
    assert_eq!(sorted_numbers(&[charged.values(), other.values()].concat()), Vec::from_iter(0..100));
}
