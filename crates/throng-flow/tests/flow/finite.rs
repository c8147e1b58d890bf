//! Finite flows: folds, results and failures.

use std::{
    convert::Infallible,
    sync::{Arc, Barrier, mpsc},
    thread,
};

use throng_flow::{Flow, FlowError, Pipeline, Position, Window, input_queue};
use throng_runtime::{Exit, Node, Overflow, Supervisor};

use crate::support::{Counter, Gate, Log, SECOND, collect, idle, labelled, sorted, status_rows};

#[tokio::test(start_paused = true)]
async fn w1_a_flow_runs_nothing_and_opens_nothing_until_it_is_run() {
    let (node, opened) = (Node::new("test"), Counter::default());
    let counter = opened.clone();
    let pipeline = Flow::from_blocking_iter(move || Ok::<_, Infallible>([counter.add()])).collect();
    let missing = Flow::text("no such file").collect();
    idle().await;
    assert_eq!((opened.count(), node.processes().count()), (0, 0));
    assert_eq!(pipeline.run(&node).await.unwrap(), [1]);
    assert!(missing.run(&node).await.unwrap_err().to_string().starts_with("cannot read `no such file`: "));
}

#[tokio::test(start_paused = true)]
async fn w2_stages_read_iterators_themselves() {
    let (node, gate, log) = (Node::new("test"), Gate::closed(), Log::new());
    node.start(log.sink_behind(&gate, Flow::from_iters([0..3, 3..6])).name("iterators")).await.unwrap();
    let sections = Vec::from_iter(status_rows("flow_section", "iterators").into_iter().map(|row| row.label));
    assert_eq!(sections, ["1 iterator → for_each"]);
    gate.open();
    idle().await;
    assert_eq!(sorted(log.values()), [0, 1, 2, 3, 4, 5]);
}

#[tokio::test(start_paused = true)]
async fn w3_a_section_has_a_stage_for_each_core_unless_it_is_set() {
    let (node, (_queue, flow)) = (Node::new("test"), input_queue::<u8>(1, Overflow::Block));
    node.start(flow.map(|item| item).buffer(1).filter(|_| true).stages(7).for_each(3, async |_| ()))
        .await
        .unwrap();
    idle().await;
    let stages = ["map #", "filter #", "for_each #"].map(|steps| labelled(&node, steps).len() / 2);
    assert_eq!(stages, [thread::available_parallelism().unwrap().get(), 7, 3]);
}

#[tokio::test(start_paused = true)]
async fn w3_the_hash_of_keys_has_a_new_seed_in_each_run() {
    // The order of the results follows from the hashes.
    let keys = || Flow::from_iter(0..200).key_by(|key| *key).stages(4).group().map(|(key, _)| key).collect();
    let node = Node::new("test");
    assert_ne!(keys().run(&node).await.unwrap(), keys().run(&node).await.unwrap());
    assert_eq!(keys().hash_seed(1).run(&node).await.unwrap(), keys().hash_seed(1).run(&node).await.unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn w5_a_fold_has_one_state_for_each_stage() {
    // Each of the three items waits until three stages have one.
    let (states, barrier) = (Counter::default(), Arc::new(Barrier::new(3)));
    let counter = states.clone();
    let flow = Flow::from_iter([1, 2, 4]).inspect(move |_| _ = barrier.wait()).stages(3).blocking();
    let sum = flow.fold(move || (counter.add(), 0).1, |sum, item| *sum += item).merge(|a, b| a + b);
    assert_eq!((sum.run(&Node::new("test")).await.unwrap(), states.count()), (7, 3));
}

#[tokio::test(flavor = "multi_thread")]
async fn v1_a_fold_with_keys_emits_one_result_for_each_at_the_end() {
    let sums = Flow::from_iter(0..100_000_u64)
        .key_by(|item| item % 1_000)
        .unordered()
        .fold(|key| *key, |sum, _| *sum += 1);
    assert_eq!(sorted(collect(sums).await), Vec::from_iter((0..1_000).map(|key| (key, key + 100))));
}

#[tokio::test(start_paused = true)]
async fn w6_stages_without_items_add_nothing() {
    let sum = |items: Vec<u32>| {
        Flow::from_iter(items).stages(8).fold(|| 100, |sum, item| *sum += item).merge(|a, b| a + b)
    };
    let node = Node::new("test");
    assert_eq!([sum(vec![1]).run(&node).await.unwrap(), sum(vec![]).run(&node).await.unwrap()], [101, 100]);
}

#[tokio::test(flavor = "multi_thread")]
async fn w7_scan_emits_while_it_folds() {
    let add = |sum: &mut u64, item| {
        *sum += item;
        *sum
    };
    let totals = collect(Flow::from_iter(1..=2_000).map(|item| item).scan(|| 0, add)).await;
    assert!(totals.into_iter().eq((1..=2_000).map(|item| item * (item + 1) / 2)));
    let by_key = Flow::from_iter(1..=6).key_by(|item| item % 2).scan(|key| 100 * key, add);
    assert_eq!(sorted(collect(by_key).await), [2, 6, 12, 101, 104, 109]);
}

#[tokio::test(start_paused = true)]
async fn w8_distinct_remembers_the_last_keys_or_those_of_a_window() {
    let items = || Flow::from_iter("aabacaddd".chars()).ordered();
    assert_eq!(String::from_iter(collect(items().distinct_by(2, |item| *item)).await), "abcd", "fault 61");
    let windowed = items().key_by(|_| ()).window(Window::count(4)).distinct_by(|item| *item);
    assert_eq!(String::from_iter(collect(windowed).await), "abcadd");
}

#[tokio::test(flavor = "multi_thread")]
async fn w9_groups_keep_the_order_of_the_source() {
    let groups = collect(
        Flow::from_iter(0..10_000).map(|item| item).stages(4).batch_max(8).key_by(|item| item % 2).group(),
    )
    .await;
    assert_eq!(sorted(groups), [0, 1].map(|key| (key, Vec::from_iter((key..10_000).step_by(2)))));
}

#[tokio::test(flavor = "multi_thread")]
async fn w11_top_merges_the_greatest_items_of_all_stages() {
    let top = |count, items| {
        Flow::from_iter((0..items).map(|item: u32| item * 7_919 % 10_007)).stages(3).top(count, u32::cmp)
    };
    let node = Node::new("test");
    assert_eq!(top(3, 10_007).run(&node).await.unwrap(), [10_006, 10_005, 10_004]);
    assert_eq!(top(5, 3).run(&node).await.unwrap(), [7_919, 5_831, 0]);
    assert!(top(0, 3).run(&node).await.unwrap().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn w13_the_first_failure_ends_the_flow_and_names_step_item_and_cause() {
    let node = Node::new("test");
    let flow = Flow::from_iter(1..)
        .label("orders")
        .filter(|item| item % 2 == 0)
        .flat_map(|item| [item; 3])
        .buffer(2);
    let (line, failing) =
        (line!(), flow.try_map(|item| if item == 700 { Err("no stock") } else { Ok(item) }));
    let error = failing.label("reserve").for_each(2, async |_| ()).run(&node).await.unwrap_err();
    let expected =
        format!("the step `reserve` ({}:{line}) failed at item 700 of `orders`: error: no stock", file!());
    assert_eq!((error.to_string(), node.processes().count()), (expected, 0));
}

#[tokio::test(start_paused = true)]
async fn w13_a_panic_is_a_failure_wherever_it_happens() {
    let folded =
        |init: fn() -> u8, add: fn(&mut u8, u8)| Flow::from_iter([1]).fold(init, add).merge(|a, _| a);
    let merged = Flow::from_iter([1, 2])
        .key_by(|item| *item)
        .stages(64)
        .group()
        .fold(|| 0, |_, _| ())
        .merge(|_, _| panic!("here"));
    for pipeline in
        [folded(|| panic!("here"), |_, _| ()), folded(|| 0, |_, _| panic!("here")), merged.hash_seed(1)]
    {
        let Err(FlowError::Item(failure)) = pipeline.run(&Node::new("test")).await else {
            panic!("no failure")
        };
        assert!(
            matches!(failure.cause, Exit::Panic(panic) if panic.message() == "here" && panic.location().is_some())
        );
    }
}

#[tokio::test(start_paused = true)]
async fn w13_failures_are_skipped_up_to_a_limit_and_returned() {
    let parsed = |max| {
        Flow::from_iter(["1", "x", "3", "y"]).try_map(str::parse::<u8>).ordered().collect().skip_failures(max)
    };
    let node = Node::new("test");
    let result = parsed(2).run(&node).await.unwrap();
    let positions = Vec::from_iter(result.failures.into_iter().filter_map(|failure| failure.position));
    assert_eq!(result.value, [1, 3]);
    assert_eq!(positions, [2, 4].map(|number| Position::Item { source: "iterator".into(), number }));
    let error = parsed(1).run(&node).await.unwrap_err();
    assert!(error.to_string().starts_with("more items failed than `skip_failures(1)` allows"), "{error}");
    assert!(matches!(error, FlowError::TooManyFailures { failures, .. } if failures.len() == 2));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn w17_blocking_steps_leave_the_worker_to_others_and_are_limited() {
    let (node, started, (entered, entries), gate) =
        (Node::new("test"), Counter::default(), mpsc::channel(), Arc::new(Barrier::new(3)));
    let (counter, barrier) = (started.clone(), gate.clone());
    let block = move |_: &u8| {
        if counter.add() <= 2 {
            entered.send(()).unwrap();
            barrier.wait();
        }
    };
    let (pipeline, runner) =
        (Flow::from_iter(0..9).inspect(block).blocking().stages(2).collect(), node.clone());
    let running = node.task(async move { pipeline.run(&runner).await });
    entries.iter().take(2).count();
    assert_eq!((node.task(async { "answered" }).await.unwrap(), started.count()), ("answered", 2));
    gate.wait();
    assert_eq!(running.await.unwrap().unwrap().len(), 9);
}

#[tokio::test(start_paused = true)]
async fn invalid_settings_are_refused_before_an_item_is_read() {
    let read = Counter::default();
    let (flow, sink) =
        (|| Flow::from_iter(read.numbers()), |flow: Flow<usize>| flow.for_each(1, async |_| ()));
    let cases: [(Pipeline, &str); 8] = [
        (sink(flow().stages(0)), "`stages` and `max_concurrency` have to be from 1 to 10000, not 0"),
        (
            flow().for_each(usize::MAX, async |_| ()),
            "`stages` and `max_concurrency` have to be from 1 to 10000",
        ),
        (sink(flow().batch_max(0)), "`batch_max`"),
        (sink(flow().capacity(0)), "`capacity`"),
        (sink(flow().buffer(0)), "the limits of a buffer"),
        (sink(flow().batch(0, SECOND).map(|list| list.len())), "the limits of `batch`"),
        (sink(flow().key_by(|_| ()).window(Window::count(0)).distinct_by(|_| ())), "a window needs"),
        (flow().broadcast([]), "at least one branch"),
    ];
    for (pipeline, expected) in cases {
        let error = pipeline.run(&Node::new("test")).await.unwrap_err();
        assert!(matches!(&error, FlowError::Invalid(problem) if problem.contains(expected)), "{error}");
    }
    let error = Node::new("test").start(sink(flow().stages(0))).await.unwrap_err();
    assert!(error.to_string().contains("the flow is invalid") && read.count() == 0, "{error}");
}

/// The advice of the guide: full batches for cheap items, single items for async steps.
#[tokio::test(start_paused = true)]
async fn w15_the_defaults_follow_the_advice_on_tuning() {
    use futures_util::StreamExt;
    let (node, cheap, awaited) = (Node::new("test"), Counter::default(), Counter::default());
    let mut stream = Flow::from_iter(cheap.numbers()).stream(&node);
    stream.by_ref().take(10_000).count().await;
    let flow = Flow::from_iter(awaited.numbers()).for_each(8, |_| std::future::pending::<()>());
    node.start(flow).await.unwrap();
    idle().await;
    assert!((4 * 256..=6 * 1_024).contains(&(cheap.count() - 10_000)), "a buffer has four full batches");
    assert_eq!(awaited.count(), 8);
}

#[tokio::test(start_paused = true)]
async fn the_failure_of_a_list_names_its_length_and_the_label_of_the_sink() {
    let sink = Flow::from_iter(0..5).batch(5, SECOND).for_each(1, async |_| Err("full")).label("store");
    let error = sink.run(&Node::new("test")).await.unwrap_err().to_string();
    assert!(
        error.starts_with("the step `store`") && error.contains("a list of 5 items that begins at item 1"),
        "{error}"
    );
}

/// Fault 66.
#[tokio::test(start_paused = true)]
async fn w7_a_state_emits_its_rest_at_the_end_and_at_a_drain() {
    let add = |sum: &mut u32, item| -> Option<u32> {
        *sum += item;
        None
    };
    let keyed = Flow::from_iter(1..=4).key_by(|item| item % 2).scan_with_rest(|_| 0, add, |_, sum| Some(sum));
    assert_eq!(sorted(collect(keyed.filter_map(|sum| sum)).await), [4, 6]);

    let (node, (queue, flow), log) = (Node::new("test"), input_queue(9, Overflow::Block), Log::new());
    let pipeline =
        node.start(log.sink(flow.scan_with_rest(|| 0, add, Some).filter_map(|sum| sum))).await.unwrap();
    for item in [1, 2] {
        queue.try_push(item).unwrap();
    }
    node.stop(pipeline, Exit::Shutdown, None).await.unwrap();
    assert_eq!(log.values(), [3]);
}

/// Fault 68.
#[tokio::test(start_paused = true)]
async fn w14_a_supervised_pipeline_that_ends_well_logs_no_warning() {
    let ((logged, _guard), node) = (throng_test_support::Log::capture_of("warn"), Node::new("test"));
    let (queue, flow) = input_queue::<u8>(1, Overflow::Block);
    queue.close();
    let children = [Flow::from_iter([1]).for_each(1, async |_| ()).name("a"), flow.for_each(1, async |_| ())];
    node.start(children.into_iter().fold(Supervisor::one_for_one("jobs"), |jobs, job| jobs.child(job)))
        .await
        .unwrap();
    idle().await;
    assert_eq!((node.processes().count(), logged.text()), (1, String::new()));
}
