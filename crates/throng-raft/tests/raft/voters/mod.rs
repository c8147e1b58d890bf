//! Replicated stores with real files and connections.

mod files;
mod fixture;
mod nodes;
mod only_voter;

use throng_durable::{Space, Store, Transaction};
use throng_test_support::store_conformance;

use self::nodes::Voters;

store_conformance!(mod conformance for Voters);

fn space() -> Space {
    Space::new("carts")
}

async fn put(store: &Store, key: &str) {
    store.commit(Transaction::new().put(&space(), key, key)).await.unwrap();
}

async fn has(store: &Store, key: &str) -> bool {
    store.get(&space(), key.as_bytes()).await.unwrap().is_some()
}
