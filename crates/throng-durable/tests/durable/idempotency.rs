//! Idempotency keys (U14).

use throng::{durable::PlantedFault, prelude::*};
use throng_test::advance;

use crate::{
    Control, DAY, MINUTE, Verdict,
    account::{Bank, DurableAccountClient, Site, Step::*, note},
    disk::Fault,
    expect, settle,
};

fn refusal<R: std::fmt::Debug>(outcome: Result<R, CallError>) -> String {
    match outcome {
        Err(CallError::NotAccepted { reason, .. }) => reason.to_string(),
        other => panic!("not refused: {other:?}"),
    }
}

#[tokio::test(start_paused = true)]
async fn u14_a_repeat_gets_the_stored_reply_for_24_hours_also_after_a_crash() {
    let call = |bank: &Bank| bank.alice().run(vec![Add(1), note("ran")]).idempotency_key("a");
    let bank = Bank::start().await;
    assert_eq!(call(&bank).await.unwrap(), 1);
    bank.alice().deposit(10).await.unwrap();
    let bank = bank.restart().await;
    advance(DAY - MINUTE).await;
    assert_eq!(call(&bank).await.unwrap(), 1);
    assert_eq!(bank.effects(), ["ran"]);
    advance(3 * MINUTE).await;
    assert_eq!(bank.disk().entries().await, [("throng.processes".to_owned(), 1)]);
    assert_eq!(call(&bank).await.unwrap(), 12);
}

#[tokio::test(start_paused = true)]
async fn u14_a_clock_that_jumps_ahead_expires_no_key_early() {
    let call = |bank: &Bank| bank.alice().deposit(1).idempotency_key("a");
    let bank = Bank::start().await;
    assert_eq!(call(&bank).await.unwrap(), 1);
    bank.node.clock().set_skew(400 * DAY.as_micros() as i64);
    advance(DAY - MINUTE).await;
    assert_eq!(call(&bank).await.unwrap(), 1);
    advance(4 * MINUTE).await;
    assert_eq!(call(&bank).await.unwrap(), 2);
}

async fn repeat_during_the_commit(control: Control) -> Verdict {
    let bank = Site::new(control).start().await;
    bank.disk().hold();
    let call = || bank.alice().deposit(5).idempotency_key("a").send();
    let (first, in_the_same_batch) = (call(), call());
    settle().await;
    let in_the_next_batch = call();
    settle().await;
    bank.disk().release();
    let replies = [first.await, in_the_same_batch.await, in_the_next_batch.await].map(Result::unwrap);
    expect("the replies and the balance", (replies, bank.balance("alice").await), ([5; 3], 5))
}

#[tokio::test(start_paused = true)]
async fn u14_a_repeat_during_the_commit_does_not_run() {
    repeat_during_the_commit(Control::None).await.unwrap();
    repeat_during_the_commit(Control::Process(PlantedFault::PendingCommitsIgnored)).await.unwrap_err();
}

#[tokio::test(start_paused = true)]
async fn u14_the_same_key_with_other_arguments_is_an_error_and_keys_count_for_one_process() {
    let bank = Bank::start().await;
    bank.alice().deposit(5).idempotency_key("a").await.unwrap();
    assert!(
        refusal(bank.alice().deposit(6).idempotency_key("a").await)
            .contains("\"a\" was already used for a different")
    );
    assert!(refusal(bank.alice().delegate(5).idempotency_key("a").await).contains("a different message"));
    assert_eq!(bank.account("bob").deposit(6).idempotency_key("a").await.unwrap(), 6);
    assert_eq!(bank.balance("alice").await, 5);
}

#[tokio::test(start_paused = true)]
async fn u14_a_reply_without_changes_is_stored_and_a_failure_is_not() {
    let bank = Bank::start().await;
    assert_eq!(bank.alice().balance().idempotency_key("read").await.unwrap(), 0);
    let call = || bank.alice().run(vec![Add(1), PanicIfBroken]).idempotency_key("write");
    *bank.site.world.is_broken.lock() = true;
    call().await.unwrap_err();
    *bank.site.world.is_broken.lock() = false;
    bank.disk().fail_next(Fault::AnswerLost);
    assert_eq!(call().await.unwrap(), 1);
    assert_eq!(bank.alice().balance().idempotency_key("read").await.unwrap(), 0);
}

#[tokio::test(start_paused = true)]
async fn u14_a_deferred_call_is_in_progress_until_its_reply_is_stored() {
    let bank = Bank::start().await;
    let call = |bank: &Bank| bank.alice().defer(vec![Add(1)]).idempotency_key("a").send();
    let first = call(&bank);
    assert!(refusal(call(&bank).await).contains("still in progress"));
    bank.run([Add(1), AnswerWaiting]).await;
    assert_eq!(first.await.unwrap(), 2);
    let bank = bank.restart().await;
    assert_eq!((call(&bank).await.unwrap(), bank.balance("alice").await), (2, 2));
}

#[tokio::test(start_paused = true)]
async fn u14_an_empty_or_long_key_is_refused_and_any_text_works() {
    let bank = Bank::start().await;
    for key in [String::new(), "k".repeat(257)] {
        assert!(refusal(bank.alice().deposit(1).idempotency_key(key).await).contains("1 to 256"));
    }
    for key in ["\0", "\0", "a\0b", "é\n", &"k".repeat(256)] {
        bank.alice().deposit(1).idempotency_key(key).await.unwrap();
    }
    assert_eq!(bank.balance("alice").await, 4);
    advance(DAY + 2 * MINUTE).await;
    assert_eq!(bank.disk().entries().await, [("throng.processes".to_owned(), 1)]);
}

#[tokio::test(start_paused = true)]
async fn u14_a_repeat_is_recognized_whatever_the_order_of_its_maps() {
    let bank = Bank::start().await;
    let tags = |last| crate::account::Tags { all: (0..=last).map(|tag| (tag.to_string(), tag)).collect() };
    for _ in 0..10 {
        assert_eq!(bank.alice().tag(tags(7)).idempotency_key("a").await.unwrap(), 8);
    }
    refusal(bank.alice().tag(tags(8)).idempotency_key("a").await);
}

#[tokio::test(start_paused = true)]
async fn u14_json_arguments_with_the_same_bytes_in_another_order_are_no_repeat() {
    use serde_json::json;

    let bank = Bank::start().await;
    let pay = |order| bank.alice().pay(order).idempotency_key("a");
    let order = json!({ "payer": "ada", "payee": "bob", "amount": "19.00", "path": [1, 2] });
    pay(order.clone()).await.unwrap();
    refusal(pay(json!({ "payer": "ada", "payee": "bob", "amount": "91.00", "path": [1, 2] })).await);
    refusal(pay(json!({ "payer": "bob", "payee": "ada", "amount": "19.00", "path": [1, 2] })).await);
    refusal(pay(json!({ "payer": "ada", "payee": "bob", "amount": "19.00", "path": [2, 1] })).await);
    pay(order).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn u14_nested_options_and_the_order_of_an_unknown_sequence_are_part_of_the_arguments() {
    let bank = Bank::start().await;
    let amend = |note, stops: [u32; 2]| {
        bank.alice().amend(note, crate::account::Route(stops.into())).idempotency_key("a")
    };
    amend(None, [1, 2]).await.unwrap();
    refusal(amend(Some(None), [1, 2]).await);
    refusal(amend(None, [2, 1]).await);
    amend(None, [1, 2]).await.unwrap();
}
