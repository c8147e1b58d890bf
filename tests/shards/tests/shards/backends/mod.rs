//! What each back end does for a sharded store: the lock-out, readiness, locks and feeds.

mod contract;
mod places;
mod postgres;
mod raft;
mod released;

use std::fmt::{Debug, Display};

use throng_durable::{KeyRange, Revision, Space, Store, StoreError, Transaction};

fn carts() -> Space {
    Space::new("carts")
}

async fn put(store: &Store, key: &str) -> Result<Revision, StoreError> {
    Ok(store.commit(Transaction::new().put(&carts(), key, key)).await?[0])
}

async fn keys(store: &Store) -> Vec<String> {
    let entries = store.scan(&carts(), KeyRange::prefix(""), 99).await.unwrap();
    entries.into_iter().map(|entry| String::from_utf8(entry.key).unwrap()).collect()
}

/// Makes a store that of a program which knows shards, without any routing.
fn accepting(store: Store) -> Store {
    store.own_backend().accept_shards(true);
    store
}

async fn lock_out(store: &Store) {
    store.own_backend().require_shards().await.unwrap();
}

#[track_caller]
fn assert_fails(result: Result<impl Debug, impl Display>, part: &str) {
    let error = result.unwrap_err().to_string();
    assert!(error.contains(part), "{error:?} lacks {part:?}");
}

async fn assert_is_locked_out(store: &Store) {
    let advice = "`Store::sharded`";
    let all = || KeyRange::prefix("");
    assert_fails(put(store, "refused").await, advice);
    assert_fails(store.commit(Transaction::new().require(&carts(), "none", None)).await, advice);
    assert_fails(store.get(&carts(), b"none").await, advice);
    assert_fails(store.scan(&carts(), all(), usize::MAX).await, advice);
    assert_fails(store.scan_reverse(&carts(), all(), 1).await, advice);
    assert_fails(store.count(&carts(), all(), 1).await, advice);
    assert_fails(store.changes(&Space::with_feed("stock"), Revision(0), 1).await, advice);
    assert_fails(store.export().await.map(drop), advice);
    let empty = Store::in_memory(store.node()).export().await.unwrap();
    assert_fails(store.import(empty).await, advice);
}
