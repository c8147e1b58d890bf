//! Suspended servers: messages wait, signals and system requests are handled (Y2).

use std::time::Duration;

use throng_runtime::{Address, CallError, Exit, Node, Supervisor, sys};
use tokio::time::Instant;

use crate::sys::test_server::{Idle, Note, child, next_event, start_server};

const SECOND: Duration = Duration::from_secs(1);

#[tokio::test(start_paused = true)]
async fn y2_a_suspended_server_handles_no_message_and_goes_on_in_order_when_it_is_resumed() {
    let node = Node::new("test");
    let (server, mut events, _) = start_server(&node).await;
    sys::suspend(&server).await.unwrap();
    (1..=3).for_each(|number| server.cast(Note(number)).unwrap());
    let error = server.call(Note(4)).await.unwrap_err();
    assert!(matches!(error, CallError::Timeout { .. }), "{error}");
    assert!(events.try_recv().is_err());
    let status = sys::get_status(server).await.unwrap();
    assert_eq!((status.suspended, status.queue_len), (true, 4));
    assert!(sys::get_state(&server).await.unwrap().done.is_empty());
    sys::resume(&server).await.unwrap();
    for words in ["1", "2", "3", "4"] {
        assert_eq!(next_event(&mut events).await, words);
    }
}

#[tokio::test(start_paused = true)]
async fn y2_suspend_is_idempotent() {
    let node = Node::new("test");
    let (server, _events, _) = start_server(&node).await;
    sys::suspend(&server).await.unwrap();
    sys::suspend(&server).await.unwrap();
    sys::resume(&server).await.unwrap();
    server.call(Note(1)).await.unwrap();
}

#[tokio::test]
async fn g18_a_stop_reaches_a_suspended_server_past_the_messages_that_wait() {
    let node = Node::new("test");
    for stop_first in [true, false] {
        let (server, mut events, gate) = start_server(&node).await;
        if stop_first {
            // The stop waits in its queue already when it is suspended.
            server.cast(crate::sys::test_server::Wait).unwrap();
            tokio::task::yield_now().await;
        }
        server.cast(Note(1)).unwrap();
        let stop = tokio::spawn({
            let node = node.clone();
            async move { node.stop(server, Exit::Normal, None).await }
        });
        let suspended = sys::suspend(&server);
        if stop_first {
            tokio::task::yield_now().await;
            gate.add_permits(1);
        }
        let _ = suspended.await; // it may have stopped first
        stop.await.unwrap().unwrap();
        let last = std::iter::from_fn(|| events.try_recv().ok()).last().unwrap();
        assert_eq!(last, "terminate: normal");
    }
}

#[tokio::test]
async fn y2_a_suspended_server_is_stopped_by_signals() {
    let node = Node::new("test");
    let (server, mut events, _) = start_server(&node).await;
    sys::suspend(&server).await.unwrap();
    (1..=1_000).for_each(|number| server.cast(Note(number)).unwrap());
    node.stop(server, Exit::shutdown_with("enough"), None).await.unwrap();
    assert_eq!(next_event(&mut events).await, "terminate: shutdown (enough)");
    assert!(events.recv().await.is_none(), "it handled nothing");
}

#[tokio::test]
async fn y2_a_suspended_child_stops_with_its_supervisor() {
    let node = Node::new("test");
    let (child, mut events, _) = child();
    let tree = node.start(Supervisor::one_for_one("tree").child(child)).await.unwrap();
    let children = Supervisor::which_children(&tree).await.unwrap();
    let throng_runtime::ChildStatus::Running(id) = children[0].status else { panic!("not running") };
    let status = sys::get_status(id).await.unwrap();
    assert_eq!(status.parent, Some(tree.id()));
    node.stop(tree, Exit::Normal, None).await.unwrap();
    assert_eq!(next_event(&mut events).await, "terminate: shutdown");
}

#[tokio::test(start_paused = true)]
async fn g13_a_system_request_resets_the_idle_timeout() {
    let node = Node::new("test");
    let (server, mut events, _) = start_server(&node).await;
    server.call(Idle(SECOND)).await.unwrap();
    tokio::time::sleep(SECOND * 3 / 4).await;
    sys::get_state(&server).await.unwrap();
    let asked = Instant::now();
    assert_eq!(next_event(&mut events).await, "idle");
    assert!(asked.elapsed() >= SECOND, "after {:?}", asked.elapsed());
}

#[tokio::test(start_paused = true)]
async fn y2_the_idle_timeout_does_not_fire_while_suspended() {
    let node = Node::new("test");
    let (server, mut events, _) = start_server(&node).await;
    server.call(Idle(SECOND)).await.unwrap();
    sys::suspend(&server).await.unwrap();
    tokio::time::sleep(SECOND * 60).await;
    assert!(events.try_recv().is_err());
    sys::resume(&server).await.unwrap();
    let resumed = Instant::now();
    assert_eq!(next_event(&mut events).await, "idle");
    assert!(resumed.elapsed() >= SECOND);
}
