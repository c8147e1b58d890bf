//! Handlers are atomic, and a failed commit releases no reply (U12).

use throng::{durable::StoreError, prelude::*};
use throng_shard_tests::servers::without_shard;
use throng_test::advance;

use crate::{
    HOUR, SECOND,
    account::{AccountClient, Bank, DurableAccountClient, Step::*, post, schedule},
    cause,
    disk::Fault,
    settle,
};

#[tokio::test(start_paused = true)]
async fn u12_a_handler_that_panics_or_fails_changes_nothing_and_earlier_handlers_are_committed() {
    for end in [Panic, Fail] {
        let bank = Bank::start().await;
        bank.run([schedule("kept", SECOND, [Add(1_000)])]).await;
        bank.disk().hold();
        let before = [bank.alice().deposit(1).send(), bank.alice().deposit(2).send()];
        let steps = vec![
            Add(10),
            schedule("kept", HOUR, []),
            schedule("dropped", SECOND, [Add(100)]),
            post("bob", [Add(1)]),
            NoteAfterCommit("saved".into()),
            Delete,
            end,
        ];
        let (failing, after) = (bank.alice().run(steps).send(), bank.alice().deposit(4).send());
        assert!(matches!(failing.await, Err(CallError::Exited { reason, .. }) if !reason.is_clean()));
        bank.disk().release();
        let [first, second] = before;
        assert_eq!([first.await.unwrap(), second.await.unwrap(), after.await.unwrap()], [1, 3, 7]);
        advance(2 * SECOND).await;
        assert_eq!((bank.balance("alice").await, bank.balance("bob").await), (1_007, 0));
        assert!(bank.effects().is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn u12_a_handler_that_is_killed_changes_nothing() {
    let bank = Bank::start().await;
    let call = bank.alice().run(vec![Add(1), Sleep(HOUR)]).send();
    settle().await;
    bank.alices_pid().unwrap().exit(Exit::Kill);
    assert!(matches!(call.await, Err(CallError::Exited { reason: Exit::Killed, .. })));
    assert_eq!(bank.balance("alice").await, 0);
}

#[tokio::test(start_paused = true)]
async fn u12_a_deferred_reply_of_a_handler_that_panics_does_not_leave() {
    let bank = Bank::start().await;
    let by_key = bank.alice().defer(Vec::new()).send();
    settle().await;
    let by_id = bank.alices_pid().unwrap().defer(Vec::new()).send();
    bank.alice().run(vec![Add(9), AnswerWaiting, Panic]).await.unwrap_err();
    assert!(matches!(by_id.await, Err(CallError::Exited { reason: Exit::Panic(_), .. })));
    settle().await;
    bank.run([Add(1), AnswerWaiting]).await;
    assert_eq!(by_key.await.unwrap(), 1);
}

/// DurableServer #15, erlang/otp #3975 and #4392: success was reported for a state that was not saved.
#[tokio::test(start_paused = true)]
async fn u12_on_a_full_disk_no_write_succeeds_and_the_error_names_the_cause() {
    let bank = Bank::start().await;
    bank.alice().deposit(1).await.unwrap();
    let pid = bank.alices_pid().unwrap();
    bank.disk().set_full(true);
    let by_id = pid.deposit(1).await.unwrap_err();
    assert!(matches!(cause(by_id), StoreError::Unavailable(_)));
    for timeout in [SECOND / 20, SECOND, 30 * SECOND] {
        let error = bank.alice().deposit(1).timeout(timeout).await.unwrap_err();
        assert!(error.to_string().contains("accounts[alice]"), "{error}");
        assert_eq!(without_shard(cause(error)), StoreError::unavailable("no space left on device"));
    }
    assert!(!bank.node.is_alive(pid));
    assert_eq!(bank.balance("alice").await, 1);
    bank.disk().set_full(false);
    assert_eq!(bank.alice().deposit(1).await.unwrap(), 2);
}

#[tokio::test(start_paused = true)]
async fn u12_an_error_never_denies_an_attempt_that_may_have_been_applied() {
    let bank = Bank::start().await;
    bank.disk().fail_next(Fault::Late);
    (0..100).for_each(|_| bank.disk().fail_next(Fault::Refused));
    let error = bank.alice().deposit(1).await.unwrap_err();
    assert!(matches!(cause(error), StoreError::Unconfirmed(_)));
}

#[tokio::test(start_paused = true)]
async fn u12_terminate_saves_nothing() {
    let bank = Bank::start().await;
    bank.run([Add(666), Stop]).await;
    advance(HOUR).await;
    assert_eq!(bank.balance("alice").await, 666);
}

#[tokio::test(start_paused = true)]
async fn u12_terminate_cannot_reply_with_what_it_has_changed() {
    let bank = Bank::start().await;
    let call = bank.alice().defer(vec![Add(666)]).send();
    bank.node.stop_supervised(bank.tree).await;
    assert!(matches!(call.await, Err(CallError::Exited { reason: Exit::Shutdown, .. })));
}

#[tokio::test(start_paused = true)]
async fn u12_a_reply_that_cannot_be_encoded_fails_its_handler() {
    let bank = Bank::start().await;
    let error = cause(bank.alice().unprintable().await.unwrap_err());
    assert!(matches!(error, throng::durable::DurableError::Unstorable { what: "the reply", .. }));
    assert_eq!(bank.balance("alice").await, 0);
}
