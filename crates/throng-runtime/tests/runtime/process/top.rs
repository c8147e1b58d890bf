//! The processes with the longest queues and the most CPU time.

use std::{
    future::{pending, poll_fn},
    task::Poll,
    time::Duration,
};

use throng_runtime::{Address, Exit, Node};

use crate::process::probe::{Note, Probe, within};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn top_ranks_processes_by_cpu_time_and_queue_length() {
    let node = Node::new("test");
    let idle: Vec<_> = (0..100).map(|_| node.spawn(async |_| pending::<()>().await)).collect();
    let (stuck, _seen) = Probe::start(&node).await;
    let (release, released) = std::sync::mpsc::channel::<()>();
    let (begins, begun) = tokio::sync::oneshot::channel();
    let blocked = tokio::spawn(within(stuck, move |_| begins.send(()).is_ok() && released.recv().is_ok()));
    begun.await.unwrap();
    let watching = node.top(3, Duration::from_millis(50));
    // Whenever the measurement waits, the queue grows.
    let casting = poll_fn(|_| {
        stuck.cast(Note(0)).unwrap();
        Poll::<()>::Pending
    });
    let top = tokio::select! {
        biased;
        top = watching => top,
        () = casting => unreachable!(),
    };
    assert_eq!(top.busy[0].0, stuck.id());
    assert_eq!(top.queues[0].0, stuck.id());
    assert_eq!(top.growing[0].0, stuck.id());
    assert!(top.queues.len() == 1 && top.busy.len() <= 3, "who does nothing stands out in nothing: {top:?}");
    release.send(()).unwrap();
    assert!(blocked.await.unwrap());
    for id in idle {
        node.exit(id, Exit::Kill);
    }
}
