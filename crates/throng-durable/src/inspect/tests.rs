//! Inspects records that are written by hand, so that each case of the format is certain to occur.

use serde_json::json;
use throng_runtime::Node;

use super::*;
use crate::{
    format::{
        CallId, EXPIRY, Expiry, ExpiryKey, MessageId, MessageKey, MessageRecord, StoredState, Timer,
        process_key,
    },
    store::Transaction,
    time::Timestamp,
};

const ALICE: &str = r#""alice""#;

fn id(number: u64) -> MessageId {
    MessageId(1, number)
}

/// A record whose timers are due at their numbers.
fn record(has_state: bool, timers: &[(&str, u64)]) -> Record {
    let timer =
        |&(name, number): &(&str, u64)| (name.to_owned(), Timer { due: Timestamp(number), id: id(number) });
    let state = has_state.then(|| StoredState { version: 3, bytes: vec![0x91, 7].into() });
    Record { state, timers: timers.iter().map(timer).collect(), ..Record::default() }
}

fn put_record(name: &str, key: &str, record: &Record) -> Transaction {
    Transaction::new().put(&PROCESSES, process_key(name, key), format::encode(record))
}

fn message_key(name: &str, number: u64, time: u64) -> Vec<u8> {
    MessageKey { due: Timestamp(time), id: id(number), key: ALICE.into() }.encode(name)
}

/// A message to Alice. It is failing if it has a next attempt.
fn put_message(name: &str, number: u64, timer: Option<&str>, next_attempt: Option<u64>) -> Transaction {
    let timer = timer.map(str::to_owned);
    let failure = next_attempt.map(|_| (2, "it panicked".to_owned()));
    let message = MessageRecord {
        name: "cart.expire".to_owned(),
        body: vec![0xc0].into(),
        timer,
        failure,
        first_revision: None,
        cause: None,
    };
    let space = if next_attempt.is_some() { &FAILING } else { &MESSAGES };
    let key = message_key(name, number, next_attempt.unwrap_or(number));
    Transaction::new().put(space, key, format::encode(&message))
}

async fn store_with(transactions: impl IntoIterator<Item = Transaction>) -> Store {
    let store = Store::in_memory(&Node::new("inspect"));
    let writes = transactions.into_iter().flat_map(|transaction| transaction.writes).collect();
    store.commit(Transaction { writes, ..Transaction::new() }).await.unwrap();
    store
}

async fn all<T>(mut pages: Pages<T>) -> Vec<T> {
    let mut all = Vec::new();
    while let Some(page) = pages.next_page().await.unwrap() {
        assert!((1..=1_000).contains(&page.len()));
        all.extend(page);
    }
    all
}

async fn record_of_alice(store: &Store) -> Option<Record> {
    let entry = store.get(&PROCESSES, &process_key("carts", ALICE)).await.unwrap();
    entry.map(|entry| format::decode(&entry.value).unwrap())
}

#[tokio::test]
async fn names_come_from_records_and_messages() {
    let records = [("cart", "1"), ("carts", "1"), ("carts", "2")]
        .map(|(name, key)| put_record(name, key, &record(true, &[])));
    let messages = [put_message("bills", 1, None, None), put_message("mails", 2, None, Some(9))];
    let store = store_with(records.into_iter().chain(messages)).await;
    assert_eq!(names(&store).await.unwrap(), ["bills", "cart", "carts", "mails"]);
}

#[tokio::test]
async fn keys_come_in_pages_without_deleted_keys_and_other_names() {
    let has_state = |key: &u32| !(1_500..3_700).contains(key);
    let records =
        (1_000..5_000).map(|key| put_record("cart", &key.to_string(), &record(has_state(&key), &[])));
    let store = store_with(records.chain([put_record("carts", "1", &record(true, &[]))])).await;
    let expected = Vec::from_iter((1_000..5_000).filter(has_state).map(|key| key.to_string()));
    assert_eq!(all(keys(&store, "cart")).await, expected);
    assert_eq!(process(&store, "cart", "1500").await, Ok(None));
}

#[tokio::test]
async fn a_key_has_its_state_and_its_waiting_and_failing_timers() {
    let store = store_with([
        put_record("carts", ALICE, &record(true, &[("a", 30), ("b", 20), ("c", 10)])),
        put_message("carts", 30, Some("a"), None),
        put_message("carts", 20, Some("b"), Some(99)),
    ])
    .await;
    let StoredProcess { state, timers } = process(&store, "carts", ALICE).await.unwrap().unwrap();
    assert_eq!(state, Some(ProcessState { version: 3, bytes: 2, contents: Some(json!([7])) }));
    let timers =
        Vec::from_iter(timers.iter().map(|timer| (&*timer.name, timer.message.as_deref(), timer.is_failing)));
    assert_eq!(
        timers,
        [("c", None, false), ("b", Some("cart.expire"), true), ("a", Some("cart.expire"), false)]
    );
    assert_eq!(process(&store, "carts", "7").await, Ok(None));
}

#[tokio::test]
async fn a_damaged_record_is_listed_and_is_an_error_to_read() {
    let store = store_with([Transaction::new().put(&PROCESSES, process_key("carts", "7"), [1, 0xc1])]).await;
    assert_eq!(all(keys(&store, "carts")).await, ["7"]);
    assert!(matches!(process(&store, "carts", "7").await, Err(StoreError::Damaged(_))));
}

#[tokio::test]
async fn u17_failing_messages_are_listed_and_dropped_beyond_the_first_page() {
    let carts = (0..1_200).map(|number| put_message("carts", number, None, Some(number)));
    let store = store_with(carts.chain([put_message("mails", 5_000, None, Some(8))])).await;
    assert_eq!(all(failing(&store, None)).await.len(), 1_201);
    let mail = all(failing(&store, Some("mails"))).await.pop().unwrap();
    assert_eq!(
        (&*mail.key, &*mail.message, mail.attempts, mail.reason.as_deref()),
        (ALICE, "cart.expire", 2, Some("it panicked"))
    );
    assert_eq!(mail.next_attempt, Timestamp(8).to_system_time());
    assert_eq!(drop_message(&store, mail.id).await, Ok(Some(mail)));
    assert_eq!(drop_message(&store, id(5_000)).await, Ok(None));
    assert_eq!(all(failing(&store, None)).await.len(), 1_200);
}

#[tokio::test]
async fn u17_a_dropped_timer_leaves_its_record_unless_it_was_replaced() {
    let with_calls = |mut record: Record| {
        record.calls.record(CallId { caller: 1, number: 1 }, None, Timestamp(77));
        record
    };
    let expiry = ExpiryKey { time: Timestamp(77), key: ALICE, of: Expiry::Record }.encode("carts");
    for (before, after, expires) in [
        (record(true, &[("a", 1)]), Some(record(true, &[])), false),
        (record(false, &[("a", 1), ("b", 2)]), Some(record(false, &[("b", 2)])), false),
        (record(false, &[("a", 2)]), Some(record(false, &[("a", 2)])), false),
        (record(false, &[("a", 1)]), None, false),
        (with_calls(record(true, &[("a", 1)])), Some(with_calls(record(true, &[]))), false),
        (with_calls(record(false, &[("a", 1)])), Some(with_calls(record(false, &[]))), true),
    ] {
        let store =
            store_with([put_record("carts", ALICE, &before), put_message("carts", 1, Some("a"), Some(9))])
                .await;
        assert!(drop_message(&store, id(1)).await.unwrap().is_some());
        assert_eq!(record_of_alice(&store).await, after);
        assert_eq!(store.get(&EXPIRY, &expiry).await.unwrap().is_some(), expires, "{before:?}");
        assert_eq!(all(failing(&store, None)).await, []);
    }
}

#[tokio::test]
async fn u17_a_drop_is_retried_after_a_commit_of_the_process_or_another_failure() {
    let changed = put_record("carts", ALICE, &record(true, &[("a", 1), ("b", 2)]));
    let moved = put_message("carts", 1, Some("a"), Some(10)).remove(&FAILING, message_key("carts", 1, 9));
    for (race, after) in [(changed, record(true, &[("b", 2)])), (moved, record(true, &[]))] {
        let before = put_record("carts", ALICE, &record(true, &[("a", 1)]));
        let store = store_with([before, put_message("carts", 1, Some("a"), Some(9))]).await;
        // The first transaction is queued, and not yet applied, while the drop reads.
        let (raced, dropped) = tokio::join!(biased; store.commit_in_turn(race), drop_message(&store, id(1)));
        assert!(raced.is_ok() && dropped.unwrap().is_some());
        assert_eq!(record_of_alice(&store).await, Some(after));
        assert_eq!(all(failing(&store, None)).await, []);
    }
}
