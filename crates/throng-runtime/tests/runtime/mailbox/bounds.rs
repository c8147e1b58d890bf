//! Overflow policies of bounded mailboxes.

use throng_runtime::{
    Address, Bounds, CallError, CastError, Exit, MailboxFull, Name, Node, Overflow, census, sys,
};
use throng_test_support::{Log, in_own_program};

use crate::mailbox::gated_server::{
    GatedServer, Job, Question, busy_server, busy_server_with, queue_len, wait_for_queue,
};

fn two(overflow: Overflow) -> Option<Bounds> {
    Some(Bounds::messages(2).on_overflow(overflow))
}

#[tokio::test]
async fn p36_the_queue_length_excludes_the_current_message() {
    let node = Node::new("test");
    let (server, mut control) = busy_server(&node, None).await;
    (1..=300).for_each(|number| server.cast(Job(number)).unwrap());
    assert_eq!(queue_len(server), 300);
    control.work(100).await;
    wait_for_queue(server, 200).await;
    control.work(201).await;
    wait_for_queue(server, 0).await;
}

#[tokio::test]
async fn p34_an_unbounded_mailbox_takes_every_message() {
    let node = Node::new("test");
    let (server, mut control) = busy_server(&node, None).await;
    (1..10_000).for_each(|number| server.cast(Job(number)).unwrap());
    assert_eq!(control.work(10_000).await, (0..10_000).collect::<Vec<_>>());
}

#[tokio::test]
async fn p34_refuse_returns_the_message_and_fails_calls() {
    let node = Node::new("test");
    let (server, mut control) = busy_server(&node, two(Overflow::Refuse)).await;
    server.cast(Job(1)).unwrap();
    server.send(Job(2)).await.unwrap();
    let refused = server.cast(Job(3)).unwrap_err();
    assert!(matches!(refused, CastError::Full { .. }), "{refused}");
    assert_eq!(refused.into_message(), Job(3));
    assert!(matches!(server.send(Job(4)).await.unwrap_err(), CastError::Full { message: Job(4), .. }));
    assert!(matches!(server.call(Question(5)).await.unwrap_err(), CallError::Overloaded { .. }));
    assert_eq!(queue_len(server), 2);
    assert_eq!(control.work(3).await, [0, 1, 2]);
    server.cast(Job(6)).unwrap();
    assert_eq!(control.work(1).await, [6]);
}

#[tokio::test]
async fn p34_drop_newest_discards_casts_silently_and_fails_calls() {
    let node = Node::new("test");
    let (server, mut control) = busy_server(&node, two(Overflow::DropNewest)).await;
    (1..=9).for_each(|number| server.cast(Job(number)).unwrap());
    server.send(Job(10)).await.unwrap();
    assert!(matches!(server.call(Question(5)).await.unwrap_err(), CallError::Overloaded { .. }));
    assert_eq!(control.work(3).await, [0, 1, 2]);
}

#[tokio::test]
async fn p36_observers_see_how_many_messages_were_dropped() {
    let node = Node::new("test");
    for (overflow, dropped) in [(Overflow::DropNewest, 8), (Overflow::DropOldest, 8), (Overflow::Refuse, 0)] {
        let (server, mut control) = busy_server(&node, two(overflow)).await;
        // Those that were refused are with their sender, who knows.
        (1..=10).for_each(|number| drop(server.cast(Job(number))));
        assert_eq!(node.process_info(server).unwrap().dropped, dropped, "{overflow:?}");
        control.work(3).await;
        assert_eq!(sys::get_status(server).await.unwrap().dropped, dropped, "{overflow:?}");
    }
}

#[tokio::test]
async fn p34_drop_oldest_fails_the_oldest_call_at_once() {
    let node = Node::new("test");
    let (server, mut control) = busy_server(&node, two(Overflow::DropOldest)).await;
    let oldest = server.call(Question(1)).no_timeout().send();
    (2..=9).for_each(|number| server.cast(Job(number)).unwrap());
    assert!(matches!(oldest.await.unwrap_err(), CallError::Overloaded { .. }));
    let newest = server.call(Question(10)).send();
    assert_eq!(queue_len(server), 2);
    assert_eq!(control.work(3).await, [0, 9, 10]);
    assert_eq!(newest.await.unwrap(), 10);
}

#[tokio::test]
async fn p34_kill_ends_the_process_with_a_typed_reason() {
    let node = Node::new("test");
    let (server, _control) = busy_server(&node, two(Overflow::Kill)).await;
    let ended = node.wait(server);
    (1..=2).for_each(|number| server.cast(Job(number)).unwrap());
    let error = server.call(Question(3)).await.unwrap_err();
    assert!(matches!(error, CallError::Exited { reason: Exit::Error(_), .. }), "{error}");
    let Exit::Error(reason) = ended.await else { panic!("not an error") };
    let full = reason.downcast_ref::<MailboxFull>().unwrap();
    assert_eq!(full.messages, 2);
    assert!(matches!(server.send(Job(4)).await.unwrap_err(), CastError::NoProcess { message: Job(4), .. }));
    server.cast(Job(5)).unwrap(); // lost in silence, as to every dead process (P3)
}

/// Regression test: a call to a process with a closed mailbox failed before the process had ended, so its
/// name was not free yet for a process that was started next.
#[tokio::test]
async fn p34_a_call_to_an_overflowed_process_fails_when_its_name_is_free() {
    const SERVER: Name<GatedServer> = Name::new("server");
    let node = Node::new("test");
    // Ten crashes of one kind are reported a minute, and another test reads such a report.
    for _ in 0..5 {
        let bounds = Bounds::messages(1).on_overflow(Overflow::Kill);
        let (server, _control) = busy_server_with(&node, |child| child.name(SERVER).mailbox(bounds)).await;
        server.cast(Job(1)).unwrap();
        server.cast(Job(2)).unwrap(); // it is this one that is too much
        let call = server.call(Question(3)).send();
        let given_up = server.call(Question(4)).send();
        let sent = server.send(Job(5));
        drop(given_up);
        assert!(matches!(call.await.unwrap_err(), CallError::Exited { reason: Exit::Error(_), .. }));
        assert!(!node.is_alive(server));
        assert_eq!(node.whereis(SERVER), None);
        assert!(matches!(sent.await.unwrap_err(), CastError::NoProcess { message: Job(5), .. }));
    }
}

#[tokio::test]
async fn p34_the_overflow_kill_report_names_the_server() {
    if !in_own_program() {
        return;
    }
    let (log, _guard) = Log::capture();
    let node = Node::new("test");
    let (server, mut control) = busy_server(&node, two(Overflow::Kill)).await;
    // It crashes during a question: other tests may have exhausted the rate limit of crashes during a job.
    control.work(1).await;
    let _question = server.call(Question(0)).send();
    wait_for_queue(server, 0).await;
    (1..=3).for_each(|number| server.cast(Job(number)).unwrap());
    node.wait(server).await;
    let report = log.lines();
    assert_eq!(report.len(), 1, "{report:#?}");
    for part in ["process crashed", "gated_server::GatedServer\"", "the mailbox is full"] {
        assert!(report[0].contains(part), "{part:?} is not in {}", report[0]);
    }
}

#[tokio::test]
async fn p34_block_lets_senders_wait_their_turn() {
    let node = Node::new("test");
    let (server, mut control) = busy_server(&node, two(Overflow::Block)).await;
    (1..=2).for_each(|number| server.cast(Job(number)).unwrap());
    assert!(matches!(server.cast(Job(9)).unwrap_err(), CastError::Full { message: Job(9), .. }));
    let mut third = Box::pin(server.send(Job(3)));
    assert!(poll_once(&mut third).await.is_none());
    let fourth = server.call(Question(4)).send();
    let mut fifth = Box::pin(server.send(Job(5)));
    assert!(poll_once(&mut fifth).await.is_none());
    assert_eq!(queue_len(server), 2);
    assert_eq!(control.work(6).await, [0, 1, 2, 3, 4, 5]);
    assert_eq!(fourth.await.unwrap(), 4);
    third.await.unwrap();
    fifth.await.unwrap();
}

#[tokio::test]
async fn p34_a_cancelled_blocked_send_withdraws_its_message() {
    let node = Node::new("test");
    let (server, mut control) = busy_server(&node, two(Overflow::Block)).await;
    (1..=2).for_each(|number| server.cast(Job(number)).unwrap());
    let mut given_up = Box::pin(server.send(Job(3)));
    assert!(poll_once(&mut given_up).await.is_none());
    let abandoned = server.call(Question(4)).send();
    let mut kept = Box::pin(server.send(Job(5)));
    assert!(poll_once(&mut kept).await.is_none());
    drop((given_up, abandoned));
    assert_eq!(control.work(4).await, [0, 1, 2, 5]);
    kept.await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn p34_a_call_waits_for_room_within_its_own_timeout_and_is_not_handled_after_it() {
    let node = Node::new("test");
    let (server, mut control) = busy_server(&node, two(Overflow::Block)).await;
    (1..=2).for_each(|number| server.cast(Job(number)).unwrap());
    assert!(matches!(server.call(Question(3)).await.unwrap_err(), CallError::Timeout { .. }));
    assert_eq!(control.work(3).await, [0, 1, 2]);
    server.cast(Job(4)).unwrap();
    assert_eq!(control.work(1).await, [4]);
}

#[tokio::test]
async fn p34_an_exit_fails_blocked_senders_and_returns_their_messages() {
    let node = Node::new("test");
    let (server, _control) = busy_server(&node, two(Overflow::Block)).await;
    (1..=2).for_each(|number| server.cast(Job(number)).unwrap());
    let mut waiting = Box::pin(server.send(Job(3)));
    assert!(poll_once(&mut waiting).await.is_none());
    let call = server.call(Question(4)).no_timeout().send();
    server.exit(Exit::Kill);
    assert!(matches!(waiting.await.unwrap_err(), CastError::NoProcess { message: Job(3), .. }));
    assert!(matches!(call.await.unwrap_err(), CallError::Exited { reason: Exit::Killed, .. }));
    node.wait(server).await;
    assert_eq!(census::queue_len(server.id()), 0);
}

#[tokio::test]
async fn p34_message_payloads_count_toward_the_byte_limit() {
    let node = Node::new("test");
    let bounds = Bounds::messages(1_000).bytes(10_000).on_overflow(Overflow::Refuse);
    let (server, mut control) = busy_server(&node, Some(bounds)).await;
    // A job weighs a thousandth of its number.
    server.cast(Job(9_000_000)).unwrap();
    assert!(matches!(server.cast(Job(1_000_000)).unwrap_err(), CastError::Full { .. }));
    server.cast(Job(1)).unwrap();
    assert!(matches!(server.cast(Job(11_000_000)).unwrap_err(), CastError::Full { .. }));
    control.work(3).await;
    assert!(
        matches!(server.send(Job(11_000_000)).await.unwrap_err(), CastError::Full { .. }),
        "it never fits"
    );
}

#[tokio::test]
async fn p34_runtime_messages_do_not_count_toward_the_limit() {
    let node = Node::new("test");
    let (server, mut control) = busy_server(&node, two(Overflow::Refuse)).await;
    (1..=2).for_each(|number| server.cast(Job(number)).unwrap());
    node.send_after(server, std::time::Duration::ZERO, Job(3));
    wait_for_queue(server, 3).await;
    let looked = sys::with_state(&server, |_| ());
    assert_eq!(control.work(4).await, [0, 1, 2, 3]);
    looked.await.unwrap();
    (4..=5).for_each(|number| server.cast(Job(number)).unwrap());
    let stopping = tokio::spawn({
        let node = node.clone();
        async move { node.stop(server, Exit::Normal, None).await }
    });
    // In its place in the queue, behind what was sent before.
    assert_eq!(control.work(2).await, [4, 5]);
    stopping.await.unwrap().unwrap();
}

/// Polls once.
async fn poll_once<F: Future + Unpin>(future: &mut F) -> Option<F::Output> {
    use std::{future::poll_fn, pin::Pin, task::Poll};
    poll_fn(|cx| match Pin::new(&mut *future).poll(cx) {
        Poll::Ready(output) => Poll::Ready(Some(output)),
        Poll::Pending => Poll::Ready(None),
    })
    .await
}
