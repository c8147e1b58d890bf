//! Buffers, back-pressure and order.

use std::{convert::Infallible, time::Duration};

use futures_util::{StreamExt, TryStreamExt};
use throng_flow::{Branch, CallOptions, Flow, MemorySource, RateLimit};
use throng_runtime::{
    Node,
    breaker::{Breaker, TripPolicy},
    overload::Quota,
};
use tokio::time::{Instant, sleep};

use crate::support::{
    Counter, Gate, Log, MILLISECOND, SECOND, collect, idle, record_events, sorted, status_rows,
};

/// Sleeps for as many milliseconds as the item says.
async fn delay(milliseconds: u64) -> Result<u64, Infallible> {
    sleep(Duration::from_millis(milliseconds)).await;
    Ok(milliseconds)
}

#[tokio::test(start_paused = true)]
async fn m1_a_buffer_limits_the_bytes_of_its_items() {
    let (node, read, log) = (Node::new("test"), Counter::default(), Log::new());
    let flow = Flow::from_iter(read.numbers()).batch_max(1).stages(1).buffer_bytes(100, 1_000, |_| 300);
    node.start(log.sink_behind(&Gate::closed(), flow)).await.unwrap();
    idle().await;
    assert_eq!(read.count(), 1 + 3 + 1, "in the sink, in the buffer, and in the stage that waits for space");
}

#[tokio::test(start_paused = true)]
async fn m2_the_items_of_one_stage_keep_their_order() {
    let flow =
        Flow::from_iter(0..5_000).stages(1).buffer(2).map(|number| number + 1).stages(1).buffer(2).stages(1);
    assert_eq!(collect(flow).await, Vec::from_iter(1..=5_000));
}

#[tokio::test(start_paused = true)]
async fn m2_parallel_stages_keep_the_order_only_on_request() {
    let flow = || Flow::from_iter([30, 20, 10]).map_async(3, delay);
    assert_eq!(collect(flow()).await, [10, 20, 30]);
    assert_eq!(collect(flow().ordered()).await, [30, 20, 10]);
}

#[tokio::test(start_paused = true)]
async fn m2_reordering_is_bounded() {
    let (node, started, log) = (Node::new("test"), Counter::default(), Log::new());
    let counter = started.clone();
    let flow = Flow::from_iter([60_000].into_iter().chain([0; 1_000])).ordered().map_async(4, move |item| {
        counter.add();
        delay(item)
    });
    node.start(log.sink(flow)).await.unwrap();
    sleep(59 * SECOND).await;
    assert_eq!((started.count(), log.values()), (4, vec![]));
}

#[tokio::test(flavor = "multi_thread")]
async fn w10_an_ordered_flow_keeps_the_order_on_all_cores() {
    let flow = Flow::from_iter(0..20_000).flat_map(|number| [2 * number, 2 * number + 1]).stages(5).buffer(2);
    let flow = flow.filter(|number| number % 3 > 0).stages(3).ordered().batch_max(16);
    assert!(collect(flow).await.into_iter().eq((0..40_000).filter(|number| number % 3 > 0)));
}

#[tokio::test(start_paused = true)]
async fn m4_a_stage_does_not_wait_for_a_batch_to_fill() {
    let (node, source, log) = (Node::new("test"), MemorySource::new(), Log::new());
    node.start(log.sink(Flow::from_source(source.clone()).map(|number: u8| number + 1))).await.unwrap();
    let began = Instant::now();
    source.push(1);
    source.settled().await;
    assert_eq!((log.values(), began.elapsed()), (vec![2], Duration::ZERO));
}

/// Known failure: flow #113, in which the steps before a slow sink run far ahead.
#[tokio::test(start_paused = true)]
async fn m16_a_stalled_sink_holds_back_the_source() {
    let (node, read) = (Node::new("test"), Counter::default());
    let flow = Flow::from_iter(read.numbers())
        .batch_max(10)
        .capacity(2)
        .stages(2)
        .buffer(2)
        .map(|item| item)
        .stages(3);
    let mut stream = flow.stream(&node);
    stream.next().await;
    idle().await;
    // Two buffers of two batches; five stages and the reader of the stream.
    assert!((20..=(2 * 2 + 6) * 10).contains(&read.count()), "{}", read.count());
}

#[tokio::test(start_paused = true)]
async fn m17_an_item_that_becomes_many_is_emitted_in_batches() {
    let (node, made) = (Node::new("test"), Counter::default());
    let parts = made.numbers();
    let mut stream =
        Flow::from_iter([()]).flat_map(move |()| parts.clone()).batch_max(10).capacity(2).stream(&node);
    assert_eq!(stream.try_next().await.unwrap(), Some(0));
    idle().await;
    assert_eq!(made.count(), (2 + 1 + 1) * 10);
}

#[tokio::test(start_paused = true)]
async fn m18_a_stage_continues_when_there_is_space() {
    let (node, gate, log) = (Node::new("test"), Gate::closed(), Log::new());
    let flow = Flow::from_iter([1_000]).flat_map(|count| 0..count).batch_max(10);
    node.start(log.sink_behind(&gate, flow)).await.unwrap();
    idle().await;
    gate.open();
    idle().await;
    assert_eq!(log.values(), Vec::from_iter(0..1_000));
}

#[tokio::test(start_paused = true)]
async fn m21_a_slow_stage_does_not_delay_the_others() {
    let (node, log) = (Node::new("test"), Log::new());
    node.start(log.sink(Flow::from_iter([60_000].into_iter().chain([10; 100])).map_async(2, delay)))
        .await
        .unwrap();
    sleep(2 * SECOND).await;
    assert_eq!(log.values(), [10; 100]);
}

/// Known failure: futures #2387, in which buffered futures time out while the consumer works.
#[tokio::test(start_paused = true)]
async fn calls_make_progress_while_the_sink_is_busy() {
    let calls =
        Flow::from_iter([10; 40]).map_async(CallOptions::max_concurrency(4).timeout(20 * MILLISECOND), delay);
    calls.for_each(1, |_| sleep(SECOND)).run(&Node::new("test")).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn m22_the_slowest_branch_holds_back_all() {
    let (node, gate, fast, slow) = (Node::new("test"), Gate::closed(), Log::new(), Log::new());
    let branches = [Branch::new(|flow| fast.sink(flow)), Branch::new(|flow| slow.sink_behind(&gate, flow))];
    node.start(Flow::from_iter(0..100).batch_max(1).capacity(2).broadcast(branches)).await.unwrap();
    idle().await;
    assert_eq!(fast.values(), [0, 1, 2, 3]);
    gate.open();
    idle().await;
    assert_eq!([fast.values(), slow.values()], [Vec::from_iter(0..100), Vec::from_iter(0..100)]);
}

#[tokio::test(start_paused = true)]
async fn m22_a_branch_that_may_drop_holds_back_none_and_its_drops_are_counted() {
    let (node, source, gate) = (Node::new("test"), MemorySource::from_iter(0..100), Gate::closed());
    let (fast, slow, events) = (Log::new(), Log::new(), record_events("lossy"));
    let branches = [
        Branch::new(|flow| fast.sink(flow)),
        Branch::new(|flow| slow.sink_behind(&gate, flow)).drop_when_full(),
    ];
    node.start(Flow::from_source(source.clone()).capacity(2).broadcast(branches).name("lossy"))
        .await
        .unwrap();
    idle().await;
    assert_eq!(fast.values().len(), 100);
    gate.open();
    assert_eq!(source.settled().await.acked, 100);
    let dropped = 100 - slow.values().len();
    assert!(dropped >= 97);
    assert_eq!(status_rows("flow_section", "lossy")[0].value("dropped"), dropped as f64);
    assert_eq!(events.values(), vec!["dropped 1 overflow"; dropped]);
}

#[tokio::test(start_paused = true)]
async fn m23_a_hot_key_slows_the_source_and_shows_as_skew() {
    let (node, read) = (Node::new("test"), Counter::default());
    let flow = Flow::from_iter(read.numbers()).batch_max(1).capacity(2).stages(1).key_by(|_| "hot");
    node.start(flow.for_each(4, |_| sleep(100 * MILLISECOND)).name("hot key")).await.unwrap();
    sleep(10 * SECOND + MILLISECOND).await;
    assert_eq!(read.count(), 100 + 1 + 2 + 1);
    assert_eq!(status_rows("flow_section", "hot key")[1].value("skew"), 1.0);
}

#[tokio::test(start_paused = true)]
async fn b5_the_items_of_a_key_keep_their_order_through_parallel_steps() {
    let flow =
        Flow::from_iter((0..200).rev()).map_async(8, delay).key_by(|item| item % 3).map_async(3, delay);
    let items = collect(flow.ordered()).await;
    assert!((0..3).all(|key| items.iter().filter(|item| *item % 3 == key).is_sorted_by(|a, b| a > b)));
    assert_eq!(sorted(items), Vec::from_iter(0..200));
}

/// A pipeline that records when each call begins.
async fn start_limited(node: &Node, source: &MemorySource<u32>, limit: RateLimit) -> Log<Instant> {
    let (times, recorded) = (Log::new(), Log::new());
    let log = recorded.clone();
    let calls = Flow::from_source(source.clone())
        .rate_limit(limit)
        .map_async(8, async |_| Ok::<_, Infallible>(Instant::now()));
    node.start(times.sink(calls.inspect(move |time| log.push(*time)))).await.unwrap();
    recorded
}

#[tokio::test(start_paused = true)]
async fn m26_the_rate_holds_over_all_stages_and_after_a_quiet_time() {
    let (node, source) = (Node::new("test"), MemorySource::new());
    let times = start_limited(&node, &source, Quota::new(10, 1).into()).await;
    for _ in 0..2 {
        (0..30).for_each(|item| source.push(item));
        source.settled().await;
        sleep(60 * SECOND).await;
    }
    let times = sorted(times.values());
    assert!(times.len() == 60 && times.windows(2).all(|pair| pair[1] - pair[0] >= 100 * MILLISECOND));
    assert_eq!(times[29] - times[0], 2_900 * MILLISECOND);
}

#[tokio::test(start_paused = true)]
async fn m26_the_quota_changes_while_items_wait() {
    let (node, source, limit) = (
        Node::new("test"),
        MemorySource::from_iter(0..1_000),
        RateLimit::new(Quota::per(1, 3_600 * SECOND, 1)),
    );
    let times = start_limited(&node, &source, limit.clone()).await;
    sleep(10 * SECOND).await;
    assert_eq!(times.take().len(), 1);
    limit.set(Quota::new(100, 1));
    sleep(SECOND - MILLISECOND).await;
    assert_eq!(times.take().len(), 100);
}

#[tokio::test(start_paused = true)]
async fn b7_an_open_breaker_holds_back_items_without_failing_them() {
    let (node, source) = (Node::new("test"), MemorySource::from_iter(0..1_000));
    let breaker =
        Breaker::builder("pipeline", TripPolicy::Consecutive(1)).open_for(60 * SECOND).build().unwrap();
    breaker.record_failure();
    let calls = CallOptions::max_concurrency(2).breaker(&breaker);
    node.start(Flow::from_source(source.clone()).for_each(calls, async |_| ())).await.unwrap();
    sleep(30 * SECOND).await;
    assert!(source.counts().acked == 0 && source.counts().ready > 900);
    let counts = source.settled().await;
    assert_eq!((counts.acked, counts.failed), (1_000, 0));
}

#[tokio::test(start_paused = true)]
async fn m28_dropping_a_stream_ends_its_processes() {
    let (node, source) = (Node::new("test"), MemorySource::from_iter(0..10_000));
    let mut stream = Flow::from_source(source.clone()).map(|item| item).ordered().stream(&node);
    assert_eq!(node.processes().count(), 0);
    for expected in 0..3 {
        assert_eq!(stream.try_next().await.unwrap(), Some(expected));
    }
    drop(stream);
    idle().await;
    let counts = source.counts();
    assert_eq!((node.processes().count(), counts.acked, counts.unacked, counts.ready), (0, 2, 0, 9_998));
}

#[tokio::test(start_paused = true)]
async fn m28_a_stream_ends_with_the_error_of_its_flow() {
    let node = Node::new("test");
    let parsed = Flow::from_iter(["1", "2", "x", "4"]).try_map(str::parse::<u8>).ordered().batch_max(1);
    let results: Vec<_> = parsed.stream(&node).map(Result::ok).collect().await;
    assert_eq!(results, [Some(1), Some(2), None]);
    let invalid: Vec<_> = Flow::from_iter([1]).stages(0).stream(&node).map(Result::ok).collect().await;
    assert_eq!((invalid, node.processes().count()), (vec![None], 0));
}

#[tokio::test(start_paused = true)]
async fn m22_a_branch_that_may_drop_loses_nothing_of_a_burst() {
    let (log, items) = (Log::new(), Flow::from_iter([1_000]).flat_map(|count| 0..count));
    items
        .broadcast([Branch::new(|flow| log.sink(flow)).drop_when_full()])
        .run(&Node::new("test"))
        .await
        .unwrap();
    assert_eq!(log.values().len(), 1_000);
}

#[tokio::test(start_paused = true)]
async fn a_panic_in_the_size_of_an_item_fails_that_item() {
    let sized = Flow::from_iter([1, 0, 2])
        .buffer_bytes(2, 100, |item| 10 / item)
        .ordered()
        .collect()
        .skip_failures(1);
    let result = sized.run(&Node::new("test")).await.unwrap();
    assert_eq!((result.value, &*result.failures[0].step), (vec![1, 2], "buffer_bytes"));
}
