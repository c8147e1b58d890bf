//! Joins.

use std::time::UNIX_EPOCH;

use throng_flow::{Flow, FlowError, Keyed, MemorySource, Window};
use throng_runtime::Node;

use crate::{
    support::{Counter, Log, SECOND, collect, idle, sorted},
    windows::{Event, seconds, time_of, tumbling, windowed},
};

fn keyed(events: &[Event]) -> Keyed<char, Event> {
    Flow::from_iter(events.to_vec()).key_by(|event| event.0)
}

#[tokio::test(start_paused = true)]
async fn w12_joins_are_inner_left_right_or_full_and_duplicates_multiply() {
    let (left, right) =
        (|| keyed(&[('a', 1), ('a', 2), ('l', 3)]), || keyed(&[('a', 4), ('a', 5), ('r', 6)]));
    let times = |left: Option<Event>, right: Option<Event>| {
        (left.map_or(0, |event| event.1), right.map_or(0, |event| event.1))
    };
    let flows = [
        (left().join(right()).map(move |(_, (l, r))| times(Some(l), Some(r))), vec![]),
        (left().left_join(right()).map(move |(_, (l, r))| times(Some(l), r)), vec![(3, 0)]),
        (left().right_join(right()).map(move |(_, (l, r))| times(l, Some(r))), vec![(0, 6)]),
        (left().full_join(right()).map(move |(_, (l, r))| times(l, r)), vec![(3, 0), (0, 6)]),
    ];
    for (flow, unmatched) in flows {
        assert_eq!(
            sorted(collect(flow).await),
            sorted([vec![(1, 4), (1, 5), (2, 4), (2, 5)], unmatched].concat())
        );
    }
}

#[tokio::test(start_paused = true)]
async fn w12_infinite_flows_are_joined_within_windows() {
    let (orders, payments) =
        (MemorySource::from_iter([('a', 1), ('b', 2), ('a', 25)]), MemorySource::from_iter([('a', 9)]));
    let (node, log, late) = (Node::new("test"), Log::new(), Log::new());
    let right = windowed(Flow::from_source(payments.clone()), tumbling()).late_output(|flow| late.sink(flow));
    let rows = windowed(Flow::from_source(orders.clone()), tumbling()).left_join(right);
    node.start(log.sink(rows.map(|row| (seconds(row.start), row.value)))).await.unwrap();
    idle().await;
    assert_eq!(log.take(), []);
    payments.push(('b', 11));
    payments.push(('b', 3));
    idle().await;
    assert_eq!(sorted(log.take()), [(0, (('a', 1), Some(('a', 9)))), (0, (('b', 2), None))]);
    assert_eq!((late.values(), orders.counts().acked, payments.counts().acked), (vec![('b', 3)], 2, 2));
}

#[tokio::test(start_paused = true)]
async fn v9_a_join_misses_no_pair_at_the_limit_of_unacked_items() {
    let [left, right] = [(); 2].map(|()| MemorySource::from_iter([('a', 1); 30]).unacked_max(7));
    let log = Log::new();
    [&left, &right].into_iter().for_each(MemorySource::close);
    let rows = windowed(Flow::from_source(left), tumbling())
        .full_join(windowed(Flow::from_source(right), tumbling()));
    log.sink(rows.map(|row| row.value)).run(&Node::new("test")).await.unwrap();
    assert_eq!(log.values(), [(Some(('a', 1)), Some(('a', 1))); 900]);
}

#[tokio::test(start_paused = true)]
async fn a_join_of_different_windows_is_refused() {
    let rows = keyed(&[]).window(tumbling()).join(keyed(&[]).window(Window::tumbling(SECOND, time_of)));
    assert!(matches!(rows.collect().run(&Node::new("test")).await, Err(FlowError::Invalid(_))));
}

#[tokio::test(start_paused = true)]
async fn a_drain_requeues_the_items_of_a_join_so_that_the_next_start_pairs_them() {
    let (orders, payments, log) = (MemorySource::from_iter([('a', 1)]), MemorySource::new(), Log::new());
    let side = |source: &MemorySource<Event>| windowed(Flow::from_source(source.clone()), tumbling());
    let (node, pipeline) =
        (Node::new("test"), || log.sink(side(&orders).left_join(side(&payments)).map(|row| row.value)));
    let first = node.start(pipeline()).await.unwrap();
    idle().await;
    node.stop(first, throng_runtime::Exit::Shutdown, None).await.unwrap();
    payments.push(('a', 2));
    [&orders, &payments].into_iter().for_each(MemorySource::close);
    pipeline().run(&node).await.unwrap();
    assert_eq!(log.values(), [(('a', 1), Some(('a', 2)))]);
}

/// Fault 60: each partial result copied all items of its key.
#[tokio::test(start_paused = true)]
async fn w12_a_join_with_partial_results_copies_each_item_a_fixed_number_of_times() {
    struct Counted(Counter);
    impl Clone for Counted {
        fn clone(&self) -> Self {
            self.0.add();
            Self(self.0.clone())
        }
    }
    let (copies, rows, items) = (Counter::default(), Counter::default(), 5_000);
    let [many, one] = [items, 1].map(|count| MemorySource::from_iter(vec![('a', 1); count]).unacked_max(50));
    [&many, &one].into_iter().for_each(MemorySource::close);
    let (counter, row_counter) = (copies.clone(), rows.clone());
    let left = Flow::from_source(many).map(move |_| Counted(counter.clone())).key_by(|_| 'a');
    let join = left
        .window(Window::tumbling(10 * SECOND, |_| UNIX_EPOCH))
        .join(windowed(Flow::from_source(one), tumbling()));
    join.inspect(move |_| _ = row_counter.add())
        .for_each(1, async |_| ())
        .run(&Node::new("test"))
        .await
        .unwrap();
    assert_eq!((rows.count(), copies.count()), (items, items));
}
