//! Each ack handle is settled exactly once.

use std::{future::pending, time::Duration};

use throng_flow::{Branch, CallOptions, Flow, ItemFailure, MemorySource};
use throng_runtime::{Exit, Node};
use tokio::time::{Instant, sleep};

use crate::support::{Gate, Log, MILLISECOND, SECOND, idle, kill, record_events, sorted};

#[tokio::test(start_paused = true)]
async fn b2_an_item_is_acked_after_its_sink_and_a_removed_one_at_once() {
    let (node, source, gate, log) =
        (Node::new("test"), MemorySource::from_iter(0..10), Gate::closed(), Log::new());
    node.start(log.sink_behind(&gate, Flow::from_source(source.clone()).filter(|item| *item < 3)))
        .await
        .unwrap();
    idle().await;
    assert_eq!((source.counts().acked, source.counts().unacked), (7, 3));
    gate.open();
    assert_eq!(source.settled().await.acked, 10);
}

#[tokio::test(start_paused = true)]
async fn b2_an_item_that_became_several_is_acked_with_the_last() {
    let (node, source, began) = (Node::new("test"), MemorySource::from_iter([3_u32, 0]), Instant::now());
    let parts = Branch::new(|flow| flow.flat_map(|count| 1..=count).for_each(3, |part| sleep(part * SECOND)));
    let whole = Branch::new(|flow| flow.for_each(1, async |_| ()));
    node.start(Flow::from_source(source.clone()).broadcast([parts, whole])).await.unwrap();
    idle().await;
    assert_eq!(source.counts().acked, 1, "the item without parts");
    assert_eq!((source.settled().await.acked, began.elapsed()), (2, 3 * SECOND));
}

#[tokio::test(start_paused = true)]
async fn b3_an_error_panic_or_timeout_fails_only_its_item() {
    let (node, source, events) =
        (Node::new("test"), MemorySource::from_iter(0..100), record_events("failures"));
    let flow = Flow::from_source(source.clone())
        .try_map(|item| if item == 10 { Err("ten") } else { Ok(item) })
        .inspect(|item| assert_ne!(*item, 20))
        .flat_map(|item| [item].into_iter().inspect(|item| assert_ne!(*item, 30)));
    let sink = flow.for_each(CallOptions::max_concurrency(2).timeout(SECOND), async |item| match item {
        40 => panic!("forty"),
        50 => pending().await,
        _ => {}
    });
    node.start(sink.name("failures").max_restarts(0, SECOND)).await.unwrap();
    let counts = source.settled().await;
    assert_eq!((counts.acked, counts.failed, counts.requeued), (95, 5, 0));
    let step_of = |(item, reason): (i32, Exit)| match reason {
        Exit::Error(failure) => (item, failure.downcast_ref::<ItemFailure>().unwrap().step.to_string()),
        other => panic!("{other}"),
    };
    let expected = [(10, "try_map"), (20, "inspect"), (30, "flat_map"), (40, "for_each"), (50, "for_each")];
    assert_eq!(
        sorted(source.dead_letters().into_iter().map(step_of).collect()),
        expected.map(|(item, step)| (item, step.into()))
    );
    assert_eq!(sorted(events.values()), [["dead_letter"; 5], ["failed"; 5]].concat());
}

#[tokio::test(start_paused = true)]
async fn b4_a_list_closes_by_count_bytes_or_time() {
    let (node, source, log) = (Node::new("test"), MemorySource::from_iter([1, 1, 1, 6, 6, 1]), Log::new());
    node.start(log.sink(Flow::from_source(source.clone()).batch_bytes(3, 10, SECOND, |item| *item)))
        .await
        .unwrap();
    sleep(SECOND - MILLISECOND).await;
    assert_eq!((log.take(), source.counts().acked), (vec![vec![1, 1, 1], vec![6]], 4));
    sleep(2 * MILLISECOND).await;
    assert_eq!((log.take(), source.counts().acked), (vec![vec![6, 1]], 6));
}

#[tokio::test(start_paused = true)]
async fn b4_each_key_has_its_own_list_and_all_its_items_fail_with_it() {
    let (node, source) = (Node::new("test"), MemorySource::from_iter(0..6));
    let lists = Flow::from_source(source.clone()).key_by(|item| item % 2).batch(3, Duration::MAX);
    node.start(lists.for_each(1, async |(key, _)| if key == 1 { Err("odd") } else { Ok(()) })).await.unwrap();
    assert_eq!(source.settled().await.acked, 3);
    assert_eq!(Vec::from_iter(source.dead_letters().into_iter().map(|(item, _)| item)), [1, 3, 5]);
}

#[tokio::test(start_paused = true)]
async fn b13_the_memory_source_retries_and_counts() {
    let (node, source) = (Node::new("test"), MemorySource::from_iter(["1", "x"]).attempts(3));
    node.start(Flow::from_source(source.clone()).try_map(str::parse::<u8>).for_each(1, async |_| ()))
        .await
        .unwrap();
    let counts = source.settled().await;
    assert_eq!((counts.acked, counts.failed, source.dead_letters().len()), (1, 3, 1));
}

#[tokio::test(start_paused = true)]
async fn w8_a_requeued_item_is_no_duplicate_of_itself() {
    let (node, source, gate, log) =
        (Node::new("test"), MemorySource::from_iter([7, 7]), Gate::closed(), Log::new());
    node.start(log.sink_behind(&gate, Flow::from_source(source.clone()).distinct_by(10, |item| *item)))
        .await
        .unwrap();
    idle().await;
    kill(&node, "for_each").await;
    gate.open();
    assert_eq!((source.settled().await.requeued, log.values()), (1, vec![7]));
}

#[tokio::test(start_paused = true)]
async fn b11_a_pipeline_ends_after_the_items_of_its_ended_source_are_settled() {
    let (source, began) = (MemorySource::from_iter(0..3), Instant::now());
    source.close();
    Flow::from_source(source.clone()).for_each(1, |_| sleep(SECOND)).run(&Node::new("test")).await.unwrap();
    assert_eq!((source.counts().acked, began.elapsed()), (3, 3 * SECOND));
}
