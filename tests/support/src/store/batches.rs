//! Group commit. These tests run on one thread, so transactions that are polled together wait together.

use std::sync::mpsc;

use futures_util::{FutureExt, future::join_all};
use throng_durable::{
    KeyRange, Revision, StoreError, Transaction,
    limits::{QUEUE_BYTES_MAX, VALUE_BYTES_MAX},
};
use throng_runtime::telemetry::{self, events::STORE_COMMITTED};

use super::{Storage, carts, keys, new_store, put, stock, value};

/// Each call of the back end emits one event.
pub async fn u4_waiting_transactions_form_one_batch_and_each_conflicts_alone<S: Storage>() {
    let (_storage, store) = new_store::<S>().await;
    let (handler, (sender, batches)) = (store.id().to_string(), mpsc::channel());
    let thread = std::thread::current().id();
    telemetry::attach(&*handler, &[&STORE_COMMITTED], move |event| {
        // Other tests have stores with the same location.
        if std::thread::current().id() == thread {
            sender.send(["transactions", "conflicts"].map(|name| event.measurement(name).unwrap())).unwrap();
        }
    })
    .unwrap();

    let commit = |key: u8| {
        let required = key.is_multiple_of(3).then_some(Revision(1));
        store.commit(Transaction::new().require(&carts(), [key], required).put(&carts(), [key], ""))
    };
    for (key, result) in join_all((0..30).map(commit)).await.into_iter().enumerate() {
        assert_eq!(result.err(), key.is_multiple_of(3).then_some(StoreError::Conflict));
    }
    telemetry::detach(&handler);
    assert_eq!(Vec::from_iter(batches.try_iter()), [[30.0, 10.0]]);
    let applied = Vec::from_iter((0..30).filter(|key| key % 3 != 0).map(|key| [key]));
    assert_eq!(keys(&store, &carts(), KeyRange::prefix(""), 99).await, applied);
}

/// They do not see the writes of a transaction that conflicts, which also takes no position.
pub async fn u4_conditions_see_earlier_writes_of_their_batch<S: Storage>() {
    let (_storage, store) = new_store::<S>().await;
    let (stock, new) = (&stock(), Transaction::new);
    let (applied, conflict) = (|position| Ok(vec![Revision(position)]), Err(StoreError::Conflict));
    let (batch, expected): (Vec<_>, Vec<_>) = [
        (new().require(stock, "a", None).put(stock, "a", "1"), applied(1)),
        (new().require(stock, "a", None).put(stock, "b", "lost"), conflict.clone()),
        (
            new().require(stock, "b", None).require(stock, "a", Some(Revision(1))).remove(stock, "a"),
            applied(2),
        ),
        (new().require_position(stock, Revision(1)).put(stock, "a", "lost"), conflict),
        (
            new().require_position(stock, Revision(2)).require(stock, "a", None).put(stock, "a", "2"),
            applied(3),
        ),
    ]
    .into_iter()
    .unzip();
    assert_eq!(join_all(batch.into_iter().map(|transaction| store.commit(transaction))).await, expected);
    assert_eq!([value(&store, stock, "a").await, value(&store, stock, "b").await], [Some("2".into()), None]);
}

/// The refused transaction is not applied, and the queue has room again afterwards.
pub async fn u4_a_full_queue_answers_overloaded<S: Storage>() {
    let (_storage, store) = new_store::<S>().await;
    // They conflict, so that the back end has little to write.
    let large = Transaction::new().require(&carts(), "a", Some(Revision(1)));
    let large = large.put(&carts(), "a", vec![0; VALUE_BYTES_MAX - 12]);
    let mut transactions = vec![large; QUEUE_BYTES_MAX / VALUE_BYTES_MAX];
    transactions.push(Transaction::new().put(&carts(), "refused", ""));
    let mut commits = Vec::from_iter(transactions.into_iter().map(|one| Box::pin(store.commit(one))));
    let first_polls = Vec::from_iter(commits.iter_mut().filter_map(|commit| commit.now_or_never()));
    assert_eq!(first_polls, [Err(StoreError::Overloaded)]);
    commits.pop();
    assert!(join_all(commits).await.into_iter().all(|result| result == Err(StoreError::Conflict)));
    put(&store, &carts(), "a", "").await;
    assert_eq!(value(&store, &carts(), "refused").await, None);
}

/// It keeps its place before later transactions.
pub async fn u4_a_commit_goes_on_when_its_future_is_dropped<S: Storage>() {
    let (_storage, store) = new_store::<S>().await;
    assert_eq!(store.commit(Transaction::new().put(&stock(), "a", "1")).now_or_never(), None);
    assert_eq!(put(&store, &stock(), "b", "1").await, Revision(2));
    assert_eq!(value(&store, &stock(), "a").await, Some("1".into()));
}
