//! Windows. Items are a key and a second of event time.

use std::{
    collections::BTreeMap,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use throng_flow::{
    Flow, Infinite, InputQueue, MemorySource, ResultKind,
    ResultKind::{Early, Final, Partial},
    SourceKind, Window, Windowed, input_queue,
};
use throng_runtime::{Exit, Node, Overflow};
use tokio::time::sleep;

use crate::support::{
    Gate, Log, MILLISECOND, SECOND, assert_contains, collect, error_of, for_seeds, idle, kill, record_events,
    sorted,
};

pub(crate) type Event = (char, u64);
/// Key, start, end, number of items.
pub(crate) type Count = (char, u64, u64, usize);

pub(crate) fn time_of(event: &Event) -> SystemTime {
    UNIX_EPOCH + Duration::from_secs(event.1)
}

pub(crate) fn seconds(time: SystemTime) -> u64 {
    time.duration_since(UNIX_EPOCH).unwrap().as_secs()
}

pub(crate) fn tumbling() -> Window<Event> {
    Window::tumbling(10 * SECOND, time_of)
}

pub(crate) fn windowed<O: SourceKind>(
    flow: Flow<Event, O>,
    window: Window<Event>,
) -> Windowed<char, Event, O> {
    flow.key_by(|event| event.0).stages(3).window(window)
}

pub(crate) fn counted<O: SourceKind>(windowed: Windowed<char, Event, O>) -> Flow<(Count, ResultKind), O> {
    let counts = windowed.fold(|_| 0, |count, _| *count += 1);
    counts.map(|result| ((result.key, seconds(result.start), seconds(result.end), result.value), result.kind))
}

pub(crate) async fn counts_of(events: &[Event], window: Window<Event>) -> Vec<Count> {
    sorted(collect(counted(windowed(Flow::from_iter(events.to_vec()), window)).map(|(count, _)| count)).await)
}

/// Starts a pipeline with two sources.
pub(crate) async fn start(
    node: &Node,
    window: Window<Event>,
) -> ([InputQueue<Event>; 2], Log<(Count, ResultKind)>) {
    let ([(first, left), (second, right)], log) =
        ([(); 2].map(|()| input_queue(99, Overflow::Block)), Log::new());
    node.start(log.sink(counted::<Infinite>(windowed(left.union(right), window)))).await.unwrap();
    ([first, second], log)
}

pub(crate) async fn push(queue: &InputQueue<Event>, events: &[Event]) {
    for event in events.iter() {
        queue.try_push(*event).unwrap();
    }
    idle().await;
}

#[tokio::test(start_paused = true)]
async fn v2_count_windows_are_per_key_and_the_rest_comes_at_the_end() {
    let events = Flow::from_iter("aabababb".chars().zip(0..));
    let groups = windowed(events, Window::count(3))
        .group()
        .map(|result| Vec::from_iter(result.value.iter().map(|event| event.1)));
    assert_eq!(sorted(collect(groups).await), [vec![0, 1, 3], vec![2, 4, 6], vec![5], vec![7]]);
}

#[tokio::test(start_paused = true)]
async fn v3_early_results_have_the_state_so_far() {
    let ([queue, _other], log) = start(&Node::new("test"), tumbling().emit_every(2 * SECOND)).await;
    push(&queue, &[('a', 1)]).await;
    sleep(2 * SECOND).await;
    push(&queue, &[('a', 2)]).await;
    sleep(2 * SECOND).await;
    assert_eq!(log.take(), [(('a', 0, 10, 1), Early), (('a', 0, 10, 2), Early)]);
    drop((queue, _other));
    idle().await;
    assert_eq!(log.take(), [(('a', 0, 10, 2), Final)]);
}

/// Known failure: gen_stage #105, in which a window is not emitted while one stage has no events.
#[tokio::test(start_paused = true)]
async fn v4_a_window_is_complete_when_all_sources_have_passed_its_end_by_the_grace() {
    let ([first, second], log) = start(&Node::new("test"), tumbling().grace(3 * SECOND)).await;
    push(&first, &[('a', 1), ('b', 12), ('a', 9), ('b', 55)]).await;
    push(&second, &[('b', 12)]).await;
    assert_eq!(log.take(), []);
    push(&second, &[('b', 13)]).await;
    assert_eq!(log.take(), [(('a', 0, 10, 2), Final)]);
    push(&second, &[('c', 55)]).await;
    assert_eq!(log.take(), [(('b', 10, 20, 3), Final)], "empty windows are not emitted");
}

#[tokio::test(start_paused = true)]
async fn v4_a_source_that_is_silent_for_ten_seconds_does_not_count() {
    let ([first, _silent], log) = start(&Node::new("test"), tumbling()).await;
    sleep(9 * SECOND).await;
    push(&first, &[('a', 1), ('a', 11)]).await;
    assert_eq!(log.take(), []);
    sleep(SECOND).await;
    assert_eq!(log.take(), [(('a', 0, 10, 1), Final)]);
    sleep(600 * SECOND).await;
    assert_eq!(log.take(), [], "a backlog may follow an outage");
}

#[tokio::test(start_paused = true)]
async fn on_request_the_watermark_follows_the_clock_while_all_sources_are_silent() {
    let ([first, _silent], log) =
        start(&Node::new("test"), Window::session(30 * SECOND, time_of).advance_when_silent()).await;
    push(&first, &[('a', 100)]).await;
    sleep(29 * SECOND).await;
    assert_eq!(log.take(), []);
    sleep(2 * SECOND).await;
    assert_eq!(log.take(), [(('a', 100, 130, 1), Final)]);
}

/// The results and late items of a plain loop.
fn tumbling_model(events: &[Event], grace: u64) -> (Vec<Count>, Vec<Event>) {
    let (mut counts, mut late, mut reached) = (BTreeMap::new(), Vec::new(), 0);
    for (key, time) in events.iter().copied() {
        reached = reached.max(time);
        match time / 10 * 10 {
            start if start + 10 + grace <= reached => late.push((key, time)),
            start => *counts.entry((key, start)).or_default() += 1,
        }
    }
    (counts.into_iter().map(|((key, start), count)| (key, start, start + 10, count)).collect(), sorted(late))
}

/// The sessions of sorted items.
pub(crate) fn session_model(events: &[Event], gap: u64) -> Vec<Count> {
    let events = sorted(events.to_vec());
    let sessions = events.chunk_by(|a, b| a.0 == b.0 && b.1 < a.1 + gap);
    sessions
        .map(|session| (session[0].0, session[0].1, session[session.len() - 1].1 + gap, session.len()))
        .collect()
}

#[test]
fn v4_results_depend_neither_on_batches_nor_on_stages() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    for_seeds("v4_results", 50, |mut rng| {
        let events = Vec::from_iter(
            (0..200).map(|index| (rng.one_of(['a', 'b', 'c', 'd']), index + rng.between(0, 15))),
        );
        let (grace, gap, stages, batch_max) =
            (rng.between(0, 8), rng.between(1, 9), rng.between(1, 4), rng.between(1, 40));
        let flow = || {
            Flow::from_iter(events.clone()).stages(stages).batch_max(batch_max).buffer(2).map(|event| event)
        };
        let late = Log::new();
        let tumbling =
            windowed(flow(), tumbling().grace(grace as u32 * SECOND)).late_output(|flow| late.sink(flow));
        let counts = sorted(runtime.block_on(collect(counted(tumbling).map(|(count, _)| count))));
        assert_eq!((counts, sorted(late.values())), tumbling_model(&events, grace));
        let sessions = windowed(flow(), Window::session(gap as u32 * SECOND, time_of).grace(16 * SECOND));
        let counts = sorted(runtime.block_on(collect(counted(sessions).map(|(count, _)| count))));
        assert_eq!(counts, session_model(&events, gap));
    });
}

#[tokio::test(start_paused = true)]
async fn v5_late_items_are_reported_and_go_to_their_output() {
    let (source, log, late) =
        (MemorySource::from_iter([('a', 1), ('a', 10), ('a', 2)]), Log::new(), Log::new());
    let (node, events, gate) = (Node::new("test"), record_events("late"), Gate::closed());
    let windowed = windowed(Flow::from_source(source.clone()), tumbling())
        .late_output(|flow| late.sink_behind(&gate, flow));
    node.start(log.sink(counted(windowed)).name("late")).await.unwrap();
    idle().await;
    assert_eq!((log.values(), events.values()), (vec![(('a', 0, 10, 1), Final)], vec!["late 1".to_owned()]));
    assert_eq!(source.counts().acked, 1);
    gate.open();
    idle().await;
    assert_eq!((late.values(), source.counts().acked), (vec![('a', 2)], 2));
}

#[tokio::test(start_paused = true)]
async fn v6_a_session_ends_after_a_gap_and_an_item_within_the_grace_joins_two() {
    let session = || Window::session(5 * SECOND, time_of);
    let events = [('a', 0), ('b', 1), ('a', 8), ('a', 4), ('a', 13)];
    assert_eq!(
        counts_of(&events, session().grace(5 * SECOND)).await,
        [('a', 0, 13, 3), ('a', 13, 18, 1), ('b', 1, 6, 1)]
    );
    let events = [('a', 0), ('a', 20), ('a', 1), ('a', 18)];
    assert_eq!(counts_of(&events, session()).await, [('a', 0, 6, 2), ('a', 18, 25, 2)]);
}

#[tokio::test(start_paused = true)]
async fn several_iterators_and_earlier_keys_make_no_item_late() {
    let halves = || Flow::from_iters([100..200, 0..100]).map(|time| ('a', time));
    let expected = Vec::from_iter((0..20).map(|index| ('a', 10 * index, 10 * index + 10, 10)));
    let reordered = halves().key_by(|event| event.1).stages(4).group().map(|(_, events)| events[0]);
    for flow in [halves(), reordered] {
        assert_eq!(
            sorted(collect(counted(windowed(flow, tumbling())).map(|(count, _)| count)).await),
            expected
        );
    }
}

#[tokio::test(start_paused = true)]
async fn an_event_time_out_of_range_fails_its_item() {
    let flow = windowed(Flow::from_iter([('a', 1_800_000_000_000)]), tumbling()).group();
    let error = flow.collect().run(&Node::new("test")).await.unwrap_err().to_string();
    assert!(
        error.ends_with("at item 1 of `iterator`: the event time is not between the years 1678 and 2261"),
        "{error}"
    );
}

#[tokio::test(start_paused = true)]
async fn v9_items_are_acked_after_their_result_and_a_kill_loses_none() {
    let (node, source, gate, log) =
        (Node::new("test"), MemorySource::from_iter([('a', 1), ('a', 2)]), Gate::closed(), Log::new());
    let counts =
        counted(Flow::from_source(source.clone()).key_by(|event| event.0).stages(1).window(tumbling()));
    node.start(log.sink_behind(&gate, counts)).await.unwrap();
    idle().await;
    kill(&node, "fold").await;
    source.push(('a', 10));
    idle().await;
    assert_eq!((source.counts().requeued, source.counts().acked), (2, 0));
    // The result of the complete window is lost, and its items come again.
    kill(&node, "for_each").await;
    gate.open();
    sleep(2 * SECOND).await;
    assert_eq!((log.values(), source.counts().acked), (vec![(('a', 0, 10, 2), Partial)], 2));
}

#[tokio::test(start_paused = true)]
async fn v9_at_the_limit_of_unacked_items_partial_results_keep_the_flow_going() {
    for window in [tumbling(), Window::session(60 * SECOND, time_of).grace(60 * SECOND), Window::count(5_000)]
    {
        let events = (0..1_000).map(|index| (if index % 10 == 0 { 'b' } else { 'a' }, 1));
        let (node, source, log) =
            (Node::new("test"), MemorySource::from_iter(events).unacked_max(50), Log::new());
        let pipeline =
            node.start(log.sink(counted(windowed(Flow::from_source(source.clone()), window)))).await.unwrap();
        sleep(500 * MILLISECOND).await;
        assert!(source.counts().ready == 0 && source.counts().unacked <= 50, "{:?}", source.counts());
        node.stop(pipeline, Exit::Shutdown, None).await.unwrap();
        let total = |key| {
            log.values().iter().filter(|(count, _)| count.0 == key).map(|(count, _)| count.3).sum::<usize>()
        };
        assert_eq!((total('a'), total('b'), source.counts().acked), (900, 100, 1_000));
        assert!(log.values().iter().all(|(_, kind)| *kind == Partial));
    }
}

#[tokio::test(start_paused = true)]
async fn v6_with_the_longest_grace_sessions_are_final_at_the_end() {
    let window = Window::session(5 * SECOND, time_of).grace(Duration::MAX);
    let results = collect(counted(windowed(Flow::from_iter([('a', 90), ('a', 1), ('a', 3)]), window))).await;
    assert_eq!(results, [(('a', 1, 8, 2), Final), (('a', 90, 95, 1), Final)]);
}

#[tokio::test(start_paused = true)]
async fn v9_a_redelivered_session_is_one_result() {
    let source = MemorySource::from_iter((0..20).map(|time| ('a', time)).chain([('b', 99)]));
    let (node, gate, log) = (Node::new("test"), Gate::closed(), Log::new());
    let sessions = counted(windowed(Flow::from_source(source), Window::session(2 * SECOND, time_of)));
    node.start(log.sink_behind(&gate, sessions)).await.unwrap();
    idle().await;
    kill(&node, "for_each").await;
    gate.open();
    sleep(2 * SECOND).await;
    assert_eq!(log.values(), [(('a', 0, 21, 20), Partial)]);
}

#[tokio::test(start_paused = true)]
async fn items_that_earlier_keys_have_reordered_are_not_late() {
    let ((queue, flow), (_silent, other)) =
        (input_queue(999, Overflow::Block), input_queue(1, Overflow::Block));
    let (node, log, events) = (Node::new("test"), Log::new(), record_events("reordered"));
    let delayed = flow.union(other).key_by(|event: &Event| event.0).map_async(16, async |event| {
        sleep(if event.0 == 's' { 300 * MILLISECOND } else { Duration::ZERO }).await;
        Ok::<_, std::convert::Infallible>(event)
    });
    let counts = counted(windowed(delayed, tumbling().advance_when_silent()));
    node.start(log.sink(counts).name("reordered").hash_seed(1)).await.unwrap();
    push(&queue, &Vec::from_iter((0..10).flat_map(|time| [('s', 10 * time), ('f', 10 * time)]))).await;
    // One source is silent, and the other is not: the watermark must not follow the clock.
    for _ in 0..30 {
        sleep(SECOND).await;
        push(&queue, &[('f', 90)]).await;
    }
    assert!(
        log.values().iter().all(|(count, _)| count.1 < 90)
            && log.values().iter().any(|(_, kind)| *kind == Partial)
    );
    sleep(30 * SECOND).await;
    assert_eq!((log.values().iter().map(|(count, _)| count.3).sum::<usize>(), events.values()), (50, vec![]));
}

/// Fault 58.
#[tokio::test(start_paused = true)]
async fn v3_early_results_of_sessions_have_all_items_so_far() {
    let window = || Window::session(10 * SECOND, time_of).grace(60 * SECOND).emit_every(2 * SECOND);
    let ([queue, _other], log) = start(&Node::new("test"), window()).await;
    push(&queue, &[('a', 0), ('a', 1), ('a', 15)]).await;
    sleep(2 * SECOND).await;
    let results = |log: &Log<(Count, ResultKind)>| {
        sorted(log.take().into_iter().map(|(count, kind)| (count, kind == Early)).collect())
    };
    assert_eq!(results(&log), [(('a', 0, 11, 2), true), (('a', 15, 25, 1), true)]);
    push(&queue, &[('a', 8)]).await;
    drop((queue, _other));
    idle().await;
    assert_eq!(log.take(), [(('a', 0, 25, 2), Partial), (('a', 0, 25, 2), Final)]);

    let ((queue, flow), groups) = (input_queue(9, Overflow::Block), Log::new());
    let final_groups = windowed(flow, window()).group().filter(|result| result.kind != Early);
    Node::new("test")
        .start(groups.sink(final_groups.map(|result| (result.value.len(), result.kind))))
        .await
        .unwrap();
    push(&queue, &[('a', 0), ('a', 15)]).await;
    sleep(2 * SECOND).await;
    push(&queue, &[('a', 8), ('b', 999)]).await;
    assert_eq!(groups.take(), [(3, Final)], "lists can be merged");
}

/// Fault 59.
#[tokio::test(start_paused = true)]
async fn v6_an_item_that_would_overlap_a_final_session_is_late() {
    let cases: [(&[Event], &[Count]); 3] = [
        (&[('a', 0), ('a', 12), ('a', 5)], &[('a', 0, 10, 1), ('a', 12, 22, 1)]),
        (&[('a', 0), ('b', 12), ('a', 5)], &[('a', 0, 10, 1), ('b', 12, 22, 1)]),
        (&[('a', 0), ('b', 21), ('a', 18), ('a', 9)], &[('a', 0, 10, 1), ('a', 18, 28, 1), ('b', 21, 31, 1)]),
    ];
    for (events, expected) in cases {
        let (late, sessions) =
            (Log::new(), windowed(Flow::from_iter(events.to_vec()), Window::session(10 * SECOND, time_of)));
        let counts = counted(sessions.late_output(|flow| late.sink(flow))).map(|(count, _)| count);
        assert_eq!(sorted(collect(counts).await), expected);
        assert_eq!(late.values(), events[events.len() - 1..]);
    }
}

#[tokio::test(start_paused = true)]
async fn v11_an_item_is_in_each_sliding_window_that_contains_it_and_is_acked_with_the_last() {
    let window = || Window::sliding(10 * SECOND, 4 * SECOND, time_of);
    let expected = [('a', 12, 22, 1), ('a', 16, 26, 2), ('a', 20, 30, 2), ('a', 24, 34, 1)];
    assert_eq!(counts_of(&[('a', 25), ('a', 20)], window()).await, expected);

    let (source, log, late) =
        (MemorySource::from_iter([('a', 20), ('b', 26), ('a', 25)]), Log::new(), Log::new());
    let sliding = windowed(Flow::from_source(source.clone()), window()).late_output(|flow| late.sink(flow));
    Node::new("test").start(log.sink(counted(sliding))).await.unwrap();
    idle().await;
    assert_eq!((log.take().len(), late.values(), source.counts().acked), (2, vec![('a', 25)], 1));
    source.push(('b', 30));
    idle().await;
    assert_eq!(source.counts().acked, 2);

    let sessions = windowed(Flow::from_iter([]), Window::session(SECOND, time_of));
    assert_contains(&error_of(sessions.fold_and_merge(|_| (), |(), _| (), |(), ()| ())).await, "use `fold`");
    let gaps = windowed(Flow::from_iter([]), Window::sliding(SECOND, 2 * SECOND, time_of));
    assert_contains(&error_of(gaps.group()).await, "at most its length");
}
