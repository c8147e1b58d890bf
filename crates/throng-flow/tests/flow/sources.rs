//! Sources and input queues.

use std::{convert::Infallible, future::pending, io, iter};

use futures_util::stream;
use throng_flow::{
    BoxError, Flow, FlowError, Infinite, MemorySource, PushError, Source, SourceBatch, input_queue,
};
use throng_runtime::{Exit, Node, Overflow};
use tokio::time::{Instant, sleep, timeout};

use crate::support::{
    Gate, Log, MILLISECOND, SECOND, assert_contains, collect, idle, record_events, sorted, status_rows,
};

/// Records for how many items it is asked. The first `failures` calls fail.
#[derive(Clone)]
pub(crate) struct Recording {
    pub(crate) asked: Log<usize>,
    pub(crate) failures: usize,
}

impl Source for Recording {
    type Item = u8;
    type Kind = Infinite;

    async fn fetch(&mut self, batch: &mut SourceBatch<u8, Infinite>) -> Result<(), BoxError> {
        self.asked.push(batch.room());
        if self.asked.values().len() <= self.failures {
            return Err("connection refused".into());
        }
        (0..batch.room()).for_each(|_| batch.push(0));
        Ok(())
    }
}

#[tokio::test(start_paused = true)]
async fn m10_a_source_is_asked_for_a_batch_whenever_there_is_space() {
    use futures_util::StreamExt;
    let (node, asked) = (Node::new("test"), Log::new());
    let mut items = Flow::from_source(Recording { asked: asked.clone(), failures: 0 })
        .batch_max(5)
        .capacity(2)
        .stream(&node);
    items.next().await;
    idle().await;
    assert_eq!(asked.take(), [5; 4]);
    items.by_ref().take(5).count().await;
    idle().await;
    assert_eq!(asked.take(), [5]);
}

#[tokio::test(start_paused = true)]
async fn a_failing_source_is_asked_again_and_shown_as_failing() {
    let (node, asked, log) = (Node::new("test"), Log::new(), Log::new());
    let flow = Flow::from_source(Recording { asked: asked.clone(), failures: 12 });
    node.start(log.sink_behind(&Gate::closed(), flow).name("failing").max_restarts(0, SECOND)).await.unwrap();
    sleep(10 * SECOND).await;
    assert_eq!(
        (asked.values().len(), status_rows("flow_source", "failing")[0].warning.as_deref()),
        (7, Some("failing"))
    );
    sleep(300 * SECOND).await;
    assert!(asked.values().len() > 12 && status_rows("flow_source", "failing").is_empty());
}

#[tokio::test(start_paused = true)]
async fn m11_each_overflow_policy_has_its_effect_and_its_counter() {
    let cases = [
        (Overflow::Refuse, [0, 1], (3, 0)),
        (Overflow::DropNewest, [0, 1], (0, 3)),
        (Overflow::DropOldest, [3, 4], (0, 3)),
    ];
    let events = record_events("overflow");
    for (overflow, kept, counts) in cases {
        let ((queue, flow), log) = (input_queue(2, overflow), Log::new());
        for item in 0..5 {
            let is_refused = queue.push(item).await == Err(PushError::Full(item));
            assert_eq!(is_refused, overflow == Overflow::Refuse && item >= 2);
        }
        assert_eq!((queue.counts().refused, queue.counts().dropped), counts);
        drop(queue);
        log.sink(flow).name("overflow").run(&Node::new("test")).await.unwrap();
        assert_eq!(log.values(), kept);
    }
    assert_eq!(events.values(), ["dropped 3 overflow"; 2]);
}

#[tokio::test(start_paused = true)]
async fn m11_a_full_queue_blocks_its_senders_until_there_is_space() {
    let (node, (queue, flow), gate, log) =
        (Node::new("test"), input_queue(2, Overflow::Block), Gate::closed(), Log::new());
    node.start(log.sink_behind(&gate, flow.capacity(1))).await.unwrap();
    let push = |item| {
        let queue = queue.clone();
        tokio::spawn(async move { queue.push(item).await })
    };
    let senders = Vec::from_iter((0..50).map(push));
    idle().await;
    assert_eq!(senders.iter().filter(|sender| sender.is_finished()).count(), 2 + 3);
    assert!(timeout(SECOND, queue.push(50)).await.is_err() && queue.try_push(51) == Err(PushError::Full(51)));
    gate.open();
    idle().await;
    assert_eq!(sorted(log.values()), Vec::from_iter(0..50));
}

#[tokio::test(start_paused = true)]
async fn a_drain_processes_what_the_queue_accepted_and_refuses_more() {
    let (node, (queue, flow), log) = (Node::new("test"), input_queue(100, Overflow::Block), Log::new());
    let slow = flow.map_async(1, async |item| Ok::<_, Infallible>((sleep(10 * MILLISECOND).await, item).1));
    let pipeline = node.start(log.sink(slow)).await.unwrap();
    (0..100).for_each(|item| queue.try_push(item).unwrap());
    node.stop(pipeline, Exit::Shutdown, None).await.unwrap();
    assert_eq!((log.values(), queue.push(100).await), (Vec::from_iter(0..100), Err(PushError::Closed(100))));
}

#[tokio::test(start_paused = true)]
async fn m14_the_end_follows_the_last_item() {
    let (source, log, began) = (MemorySource::from_iter(0..5), Log::new(), Instant::now());
    source.close();
    let lists = Flow::from_source(source.clone()).map(|item| item).ordered().batch(3, 60 * SECOND);
    log.sink(lists).run(&Node::new("test")).await.unwrap();
    assert_eq!((log.values(), source.counts().acked), (vec![vec![0, 1, 2], vec![3, 4]], 5));
    assert!(began.elapsed().is_zero());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn m27_a_blocking_iterator_leaves_the_worker_to_others() {
    let (node, (sender, receiver)) = (Node::new("test"), std::sync::mpsc::sync_channel(0));
    let receiver = std::sync::Mutex::new(Some(receiver));
    let flow = Flow::from_blocking_iter(move || receiver.lock().unwrap().take().ok_or("opened twice"));
    let sending = node
        .task(async move { (0..3).for_each(|item| throng_runtime::blocking(|| sender.send(item).unwrap())) });
    assert_eq!(flow.ordered().collect().run(&node).await.unwrap(), [0, 1, 2]);
    sending.await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn m27_a_panic_or_error_of_an_iterator_fails_the_flow() {
    let node = Node::new("test");
    let panicking =
        Flow::from_blocking_iter(|| io::Result::Ok(iter::repeat_with(|| -> u8 { panic!("bad row") })));
    let error = panicking.collect().skip_failures(10).run(&node).await.unwrap_err();
    assert!(
        matches!(&error, FlowError::Source { cause: Exit::Panic(panic), .. } if panic.message() == "bad row")
    );
    let refused = Flow::from_blocking_iter(|| Err::<[u8; 0], _>("no access")).label("rows").collect();
    assert_eq!(refused.run(&node).await.unwrap_err().to_string(), "cannot read `rows`: error: no access");
}

#[tokio::test(start_paused = true)]
async fn streams_and_unions_give_all_their_items() {
    let both =
        Flow::from_finite_stream(|| stream::iter(0..700)).union(Flow::from_iter(700..1_000).map(|item| item));
    assert_eq!(sorted(collect(both).await), Vec::from_iter(0..1_000));
    assert!(collect(Flow::from_iters::<Vec<u8>>([])).await.is_empty());
}

/// Known failure: broadway_cloud_pub_sub #85, in which a source in a long poll does not notice the drain.
#[tokio::test(start_paused = true)]
async fn a_drain_interrupts_a_long_poll() {
    let (node, began) = (Node::new("test"), Instant::now());
    let pipeline =
        node.start(Flow::from_stream(stream::once(pending::<u8>())).for_each(1, async |_| ())).await.unwrap();
    node.stop(pipeline, Exit::Shutdown, None).await.unwrap();
    assert!(began.elapsed().is_zero() && node.processes().count() == 0);
}

#[tokio::test(start_paused = true)]
async fn a_drain_releases_blocked_senders_even_if_the_sink_is_stuck() {
    let (node, (queue, flow)) = (Node::new("test"), input_queue(2, Overflow::Block));
    let pipeline = node.start(flow.capacity(1).for_each(1, |_| pending::<()>())).await.unwrap();
    let pushing = async {
        while queue.push(0).await.is_ok() {}
        Instant::now()
    };
    let (refused, stopped) = tokio::join!(pushing, async {
        idle().await;
        let began = Instant::now();
        node.stop(pipeline, Exit::Shutdown, None).await.unwrap();
        began
    });
    assert_eq!((refused, queue.counts().dropped), (stopped, 2));
}

/// Finds an item in every third poll, up to the ninth. Then it returns without a word.
#[derive(Clone)]
struct Polling(u8);

impl Source for Polling {
    type Item = u8;
    type Kind = Infinite;

    async fn fetch(&mut self, batch: &mut SourceBatch<u8, Infinite>) -> Result<(), BoxError> {
        self.0 += 1;
        match self.0 {
            3 | 6 | 9 => batch.push(self.0),
            ..9 => batch.retry_after(SECOND),
            _ => {}
        }
        Ok(())
    }
}

/// Fault 56.
#[tokio::test(start_paused = true)]
async fn m10_a_source_can_have_nothing_yet_and_its_end_is_logged() {
    let ((logged, _guard), log, began) =
        (throng_test_support::Log::capture_of("warn"), Log::new(), Instant::now());
    log.sink(Flow::from_source(Polling(0)).label("orders")).run(&Node::new("test")).await.unwrap();
    assert_eq!((log.values(), began.elapsed()), (vec![3, 6, 9], 6 * SECOND));
    assert_contains(&logged.lines_with("an infinite source has ended")[0], "`orders` returned no items");
}

/// Fault 57.
#[tokio::test(start_paused = true)]
async fn b4_a_list_is_emitted_when_its_source_is_at_the_limit_of_unacked_items() {
    for is_keyed in [false, true] {
        let (source, log) = (MemorySource::from_iter(0..100).unacked_max(10), Log::new());
        let (flow, never) = (Flow::from_source(source.clone()), std::time::Duration::MAX);
        let lists = match is_keyed {
            true => flow.key_by(|item| item % 7).stages(3).batch(20, never).map(|(_, list)| list),
            false => flow.batch(20, never),
        };
        source.close();
        timeout(60 * SECOND, log.sink(lists).run(&Node::new("test"))).await.unwrap().unwrap();
        assert_eq!((sorted(log.values().concat()), source.counts().acked), (Vec::from_iter(0..100), 100));
    }
}
