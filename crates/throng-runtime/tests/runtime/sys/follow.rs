//! Following the events of a server, within limits (O22).

use std::time::Duration;

use throng_runtime::{Address, CallError, Node, sys};

use crate::sys::test_server::{Note, start_server};

const LONG: Duration = Duration::from_secs(3_600);

#[tokio::test]
async fn o22_following_ends_after_the_requested_number_of_events() {
    let node = Node::new("test");
    let (server, _events, _) = start_server(&node).await;
    let mut following = sys::follow(server, 3, LONG).await.unwrap();
    for number in 0..10 {
        server.call(Note(number)).await.unwrap();
    }
    let mut told = 0;
    while following.next().await.is_some() {
        told += 1;
    }
    assert_eq!(told, 3);
    assert_eq!(sys::get_status(server).await.unwrap().listeners, 0);
}

#[tokio::test]
async fn o22_a_dropped_follower_is_removed_and_others_continue() {
    let node = Node::new("test");
    let (server, _events, _) = start_server(&node).await;
    let mut kept = sys::follow(server, 10, LONG).await.unwrap();
    for _ in 0..100 {
        drop(sys::follow(server, 10, LONG).await.unwrap());
    }
    assert_eq!(sys::get_status(server).await.unwrap().listeners, 1);
    server.cast(Note(1)).unwrap();
    assert!(kept.next().await.unwrap().message.ends_with("Note"));
}

#[tokio::test(start_paused = true)]
async fn o22_following_ends_on_timeout_or_server_exit() {
    let node = Node::new("test");
    let (server, _events, _) = start_server(&node).await;
    let mut short = sys::follow(server, 10, Duration::from_secs(5)).await.unwrap();
    assert!(short.next().await.is_none());
    let mut long = sys::follow(server, 10, LONG).await.unwrap();
    node.exit(server, throng_runtime::Exit::Kill);
    assert!(long.next().await.is_none());

    let raw = node.spawn(async |_| std::future::pending::<()>().await);
    assert!(matches!(sys::follow(raw, 1, LONG).await, Err(CallError::NoProcess { .. })));
}
