//! Statistics, event log, tracing and listeners of a server (Y1, Y3).

use std::sync::Arc;

use parking_lot::Mutex;
use throng_runtime::{
    Address, Node, Pid,
    sys::{self, SysEventKind},
};
use throng_test_support::Log;

use crate::sys::test_server::{Later, Note, TestServer, child, start_server};

async fn send_sample_messages(server: Pid<TestServer>) {
    server.cast(Note(1)).unwrap();
    server.call(Note(2)).await.unwrap();
    server.call(Later).await.unwrap();
    // The event of a handler's end comes just after its answer.
    sys::suspend(&server).await.unwrap();
    sys::resume(&server).await.unwrap();
}

#[tokio::test]
async fn y1_statistics_count_from_when_they_are_turned_on_until_they_are_turned_off() {
    let node = Node::new("test");
    let (server, _events, _) = start_server(&node).await;
    server.call(Note(0)).await.unwrap();
    assert_eq!(sys::statistics(&server).await.unwrap(), None);
    sys::start_statistics(&server).await.unwrap();
    send_sample_messages(server).await;
    let counted = sys::statistics(&server).await.unwrap().unwrap();
    assert_eq!((counted.messages_in, counted.messages_out), (3, 1));
    assert!(counted.since <= counted.now);
    assert!(!counted.busy.is_zero());
    sys::start_statistics(&server).await.unwrap();
    assert_eq!(sys::get_status(server).await.unwrap().statistics.unwrap().messages_in, 3, "it went on");
    sys::stop_statistics(&server).await.unwrap();
    assert_eq!(sys::statistics(&server).await.unwrap(), None);
}

fn short(event: &sys::SysEvent) -> (SysEventKind, &'static str) {
    (event.kind, event.message.rsplit("::").next().unwrap())
}

const EXPECTED: [(SysEventKind, &str); 6] = [
    (SysEventKind::In, "Note"),
    (SysEventKind::NoReply, "Note"),
    (SysEventKind::InCall, "Note"),
    (SysEventKind::Out, "Note"),
    (SysEventKind::InCall, "Later"),
    (SysEventKind::NoReply, "Later"),
];

#[tokio::test]
async fn y3_the_log_records_messages_and_replies() {
    let node = Node::new("test");
    let (server, _events, _) = start_server(&node).await;
    sys::log(&server, 100).await.unwrap();
    send_sample_messages(server).await;
    let log = sys::get_log(&server).await.unwrap();
    assert_eq!(log.iter().map(short).collect::<Vec<_>>(), EXPECTED);
    sys::log(&server, 2).await.unwrap();
    assert_eq!(sys::get_log(&server).await.unwrap().len(), 2);
    (0..10).for_each(|number| server.cast(Note(number)).unwrap());
    server.sync().await.unwrap();
    assert_eq!(sys::get_log(&server).await.unwrap().len(), 2, "it keeps no more than it was told to");
}

#[tokio::test]
async fn y3_listeners_receive_each_event_and_their_panics_are_contained() {
    let node = Node::new("test");
    let (server, _events, _) = start_server(&node).await;
    let seen = Arc::new(Mutex::new(Vec::new()));
    sys::install(&server, |_, _| panic!("a bad listener")).await.unwrap();
    let noted = seen.clone();
    sys::install(&server, move |_, event| noted.lock().push(short(event))).await.unwrap();
    send_sample_messages(server).await;
    assert_eq!(*seen.lock(), EXPECTED);
    assert_eq!(sys::get_status(server).await.unwrap().listeners, 2);
    sys::no_debug(&server).await.unwrap();
    server.call(Note(3)).await.unwrap();
    assert_eq!(seen.lock().len(), EXPECTED.len());
    assert!(Arc::try_unwrap(seen).is_ok(), "what was installed is gone");
}

#[tokio::test]
async fn y3_a_trace_goes_to_tracing() {
    let (log, _capturing) = Log::capture();
    let node = Node::new("test");
    let (child, _events, _) = child();
    let server = node.start(child.id("server 7")).await.unwrap();
    sys::trace(&server, true).await.unwrap();
    assert!(sys::get_status(server).await.unwrap().traced);
    send_sample_messages(server).await;
    sys::trace(&server, false).await.unwrap();
    server.call(Note(3)).await.unwrap();
    let words = log.text();
    let traced: Vec<_> = words.lines().filter(|line| line.contains("server traced")).collect();
    assert_eq!(traced.len(), EXPECTED.len(), "{words}");
    assert!(traced[3].contains("Out") && traced[3].contains(&server.id().to_string()), "{words}");
    assert!(traced[3].contains("label=\"server 7\""), "{words}");
}
