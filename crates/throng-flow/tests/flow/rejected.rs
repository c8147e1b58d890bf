//! Failures that are skipped or go to a branch, also those within lists.

use throng_flow::{FailedItems, Flow, FlowError, ItemFailure, MemorySource, Position};
use throng_runtime::Node;

use crate::support::{Counter, Gate, Log, SECOND, assert_contains, idle, sorted};

/// The number of each item that failed, and the reason.
fn places(failures: Vec<ItemFailure>) -> Vec<(u64, String)> {
    let place = |failure: ItemFailure| match failure.position {
        Some(Position::Item { number, .. }) if failure.items == 1 => (number, failure.reason()),
        _ => panic!("{failure:?}"),
    };
    sorted(failures.into_iter().map(place).collect())
}

async fn refuse_sevens(list: Vec<u32>) -> Result<(), FailedItems> {
    let mut failed = FailedItems::new();
    list.iter()
        .enumerate()
        .filter(|(_, item)| *item % 7 == 0)
        .for_each(|(index, _)| failed.push(index, "seven"));
    failed.into_result()
}

/// Fault 54.
#[tokio::test(start_paused = true)]
async fn w13_a_failed_list_counts_with_all_its_items() {
    let job = |max| {
        Flow::from_iter(0..100).batch(100, SECOND).for_each(1, async |_| Err("full")).skip_failures(max)
    };
    let error = job(99).run(&Node::new("test")).await.unwrap_err();
    assert!(matches!(error, FlowError::TooManyFailures { limit: 99, .. }));
    assert_contains(&error.to_string(), "`skip_failures(99)`");
    assert_eq!(job(100).run(&Node::new("test")).await.unwrap().failures[0].items, 100);
}

#[tokio::test(start_paused = true)]
async fn w18_the_failures_of_all_steps_go_to_the_branch_with_their_places() {
    let (rejected, lists) =
        (Log::new(), Flow::from_iter(1..=8).map(|item| if item == 2 { panic!("two") } else { item }));
    let sink = |list: Vec<u32>| async move { if list.contains(&8) { Err("full") } else { Ok(()) } };
    let job = lists.ordered().batch(5, SECOND).for_each(1, sink).rejected_output(|flow| rejected.sink(flow));
    job.run(&Node::new("test")).await.unwrap();
    let places = places(rejected.values());
    assert!(places[0].0 == 2 && places[0].1.contains("two"));
    assert_eq!(places[1..], [(7, "full".to_owned()), (8, "full".to_owned())]);
}

#[tokio::test(start_paused = true)]
async fn w18_a_slow_branch_holds_back_the_source_and_a_failure_in_it_fails_the_flow() {
    let (read, node) = (Counter::default(), Node::new("test"));
    let failing = || {
        Flow::from_iter(read.numbers())
            .batch_max(4)
            .try_map(|_| Err::<(), _>("no"))
            .for_each(1, async |()| ())
    };
    node.start(failing().rejected_output(|flow| Log::new().sink_behind(&Gate::closed(), flow)))
        .await
        .unwrap();
    idle().await;
    assert!(read.count() < 1_000, "{}", read.count());
    let error = failing()
        .rejected_output(|flow| flow.for_each(1, async |_| Err("full")))
        .run(&node)
        .await
        .unwrap_err();
    assert!(error.to_string().ends_with("error: full"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn b3_a_sink_can_fail_single_items_of_a_list() {
    let source = MemorySource::from_iter(1..=20);
    Node::new("test")
        .start(Flow::from_source(source.clone()).batch(10, SECOND).for_each(1, refuse_sevens))
        .await
        .unwrap();
    let counts = source.settled().await;
    assert_eq!((counts.acked, counts.failed), (18, 2));

    let lists = || Flow::from_iter(1..=20).ordered().batch(10, SECOND);
    let result = lists().for_each(1, refuse_sevens).skip_failures(2).run(&Node::new("test")).await.unwrap();
    assert_eq!(places(result.failures), [(7, "seven".to_owned()), (14, "seven".to_owned())]);
    // This step has no result for the other items.
    let result = lists()
        .map_async(1, refuse_sevens)
        .collect()
        .skip_failures(20)
        .run(&Node::new("test"))
        .await
        .unwrap();
    assert_eq!(result.failures.iter().map(|failure| failure.items).sum::<usize>(), 20);
}

#[tokio::test(start_paused = true)]
async fn w18_a_rejected_item_is_acked_when_the_branch_has_finished_with_it() {
    let (source, gate, rejected) = (MemorySource::from_iter(1..=10), Gate::closed(), Log::new());
    let pipeline = Flow::from_source(source.clone()).batch(10, SECOND).for_each(1, refuse_sevens);
    Node::new("test")
        .start(pipeline.rejected_output(|flow| rejected.sink_behind(&gate, flow)))
        .await
        .unwrap();
    idle().await;
    assert_eq!((source.counts().acked, source.counts().unacked), (9, 1));
    gate.open();
    assert_eq!(
        (source.settled().await.acked, places(rejected.values())),
        (10, vec![(7, "seven".to_owned())])
    );
}
