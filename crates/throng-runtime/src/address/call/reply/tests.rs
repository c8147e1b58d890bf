use std::task::Waker;

use super::*;

fn poll<R>(waiting: &mut Waiting<R>) -> Poll<Result<R, CallFailure>> {
    Pin::new(waiting).poll(&mut Context::from_waker(Waker::noop()))
}

#[test]
fn p29_a_reply_that_comes_before_giving_up_is_returned() {
    let (cell, mut waiting) = ReplyCell::with_waiter();
    assert!(poll(&mut waiting).is_pending());
    cell.settle(Ok(1)).unwrap();
    assert!(matches!(waiting.give_up(), Some(Ok(1))));
}

#[test]
fn p29_a_late_reply_is_returned_to_its_sender() {
    let (cell, mut waiting) = ReplyCell::with_waiter();
    assert!(poll(&mut waiting).is_pending());
    assert!(waiting.give_up().is_none());
    assert!(!cell.is_open());
    assert!(matches!(cell.settle(Ok(1)), Err(Ok(1))));
}

#[test]
fn p30_a_second_reply_is_returned_to_its_sender() {
    let (cell, mut waiting) = ReplyCell::with_waiter();
    cell.settle(Ok(1)).unwrap();
    assert!(matches!(cell.settle(Ok(2)), Err(Ok(2))));
    cell.abandon(CallFailure::ReplyDropped);
    assert!(matches!(poll(&mut waiting), Poll::Ready(Ok(1))));
}

#[test]
fn x4_an_unread_reply_is_dropped_with_the_waiter() {
    let (cell, waiting) = ReplyCell::with_waiter();
    let answer = Arc::new(());
    cell.settle(Ok(answer.clone())).unwrap();
    drop(waiting);
    assert_eq!(Arc::strong_count(&answer), 1);
}
