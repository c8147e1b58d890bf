//! Looks at the heap (Y6).

use std::hint::black_box;

use throng_observer::{Observer, stacks::Selection};
use throng_runtime::{Address, Node};
use tokio::sync::oneshot;

use super::{Ping, begin, worker};

const MB: u64 = 1_000_000;

/// Keeps 200 MB in small blocks, and frees as much at once. Its pages are never touched.
async fn hoard(has_allocated: oneshot::Sender<()>, frees: oneshot::Receiver<()>) {
    let mut kept = Vec::new();
    for _ in 0..2_000 {
        kept.push(keep());
        drop(black_box(Vec::<u8>::with_capacity(100_000)));
    }
    has_allocated.send(()).unwrap();
    frees.await.unwrap();
}

fn keep() -> Vec<u8> {
    let mut block = Vec::with_capacity(10_000);
    block.reserve_exact(100_000);
    block
}

#[tokio::test]
async fn y6_the_heap_is_attributed_to_the_process_and_the_function_until_it_is_freed() {
    let node = Node::new("test");
    let hoarder = worker(&node, "hoarder").await;
    let observer = Observer::new(&node);
    assert_eq!(observer.memory(&Selection::All).await.heap.unwrap().seconds, None);
    let (has_allocated, allocated) = oneshot::channel();
    let (free, frees) = oneshot::channel();
    begin(hoarder, hoard(has_allocated, frees)).await;
    allocated.await.unwrap();
    hoarder.cast(Ping).unwrap();

    let report = observer.memory(&Selection::All).await;
    let heap = report.heap.unwrap();
    let function = &heap.functions[0];
    assert_eq!(function.user.function, "console::stacks::memory::keep");
    // The standard deviation is 14 MB.
    assert!((100 * MB..300 * MB).contains(&function.bytes), "{heap:?}");
    assert_eq!(function.growth.cast_unsigned(), function.bytes);
    assert_eq!(
        (&*heap.kinds[0].user, &*heap.processes[0].user.called),
        ("console::stacks::Worker", "hoarder")
    );
    assert_eq!((&*report.mailboxes[0].process.called, report.mailboxes[0].messages), ("hoarder", 1));

    free.send(()).unwrap();
    hoarder.call(Ping).await.unwrap();
    let heap = observer.memory(&Selection::Process(hoarder.id())).await.heap.unwrap();
    assert!(heap.bytes < 10 * MB && heap.growth.unsigned_abs() > 90 * MB, "{heap:?}");
}
