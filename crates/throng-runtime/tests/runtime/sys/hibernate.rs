//! Hibernation (G14).

use std::time::Duration;

use throng_runtime::{Address, Node, sys};
use tokio::time::Instant;

use crate::sys::test_server::{Hibernate, Note, child, next_event, start_server};

const SECOND: Duration = Duration::from_secs(1);

#[tokio::test]
async fn g14_requested_hibernation_waits_for_queued_messages() {
    let node = Node::new("test");
    let (server, mut events, _) = start_server(&node).await;
    server.cast(Hibernate).unwrap();
    assert_eq!(next_event(&mut events).await, "hibernate");
    server.cast(Note(1)).unwrap();
    assert_eq!(next_event(&mut events).await, "1", "the next message finds it as it was");
    server.sync().await.unwrap();
    assert!(events.try_recv().is_err(), "once for each request");
}

#[tokio::test(start_paused = true)]
async fn g14_a_server_hibernates_once_per_idle_period() {
    let node = Node::new("test");
    let (child, mut events, _) = child();
    let server = node.start(child.hibernate_after(SECOND)).await.unwrap();
    let began = Instant::now();
    assert_eq!(next_event(&mut events).await, "hibernate");
    assert!(began.elapsed() >= SECOND);
    tokio::time::sleep(SECOND * 60).await;
    assert!(events.try_recv().is_err(), "once");
    server.cast(Note(1)).unwrap();
    tokio::time::sleep(SECOND * 3 / 4).await;
    server.cast(Note(2)).unwrap();
    let last = Instant::now();
    for words in ["1", "2", "hibernate"] {
        assert_eq!(next_event(&mut events).await, words);
    }
    assert!(last.elapsed() >= SECOND, "any message begins the time anew");
    assert_eq!(sys::with_state(&server, |state| state.done.capacity()).await.unwrap(), 2);
}

#[tokio::test]
async fn g14_a_panic_in_hibernate_ends_the_server() {
    struct PanicsInHibernate;
    impl throng_runtime::GenServer for PanicsInHibernate {
        type Args = ();
        async fn init((): (), ctx: &mut throng_runtime::Ctx<Self>) -> throng_runtime::Init<Self> {
            ctx.hibernate();
            Ok(PanicsInHibernate)
        }
        fn hibernate(&mut self) {
            panic!("cannot sleep")
        }
    }
    let node = Node::new("test");
    let restless = throng_runtime::GenServer::child(());
    let (_, ended) = node.start_monitor::<PanicsInHibernate>(restless).await.unwrap();
    assert!(ended.await.to_string().ends_with("cannot sleep"));
}
