//! Replicated stores on simulated nodes, whose crashes drop unsynced writes.

mod buffer;
mod commits;
mod conflicts;
mod creation;
mod damage;
mod disks;
mod health;
mod majority;
mod membership;
mod nodes;
mod only_voter;
mod ranges;
mod shutdown;
mod snapshots;

use std::time::Duration;

use throng_durable::{KeyRange, Space, Store, StoreError, Transaction};
use tokio::time::sleep;

fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

fn space() -> Space {
    Space::new("carts")
}

async fn put(store: &Store, key: &str, value: impl Into<Vec<u8>>) -> Result<(), StoreError> {
    store.commit(Transaction::new().put(&space(), key, value)).await.map(drop)
}

async fn get(store: &Store, key: &str) -> Result<Option<String>, StoreError> {
    Ok(store.get(&space(), key.as_bytes()).await?.map(|entry| String::from_utf8(entry.value).unwrap()))
}

/// Writes keys that begin with `prefix`, each in a commit of its own.
async fn fill(store: &Store, prefix: &str, count: usize, bytes: usize) {
    for number in 0..count {
        put(store, &format!("{prefix}{number}"), vec![b'x'; bytes]).await.unwrap();
    }
}

/// Writes until the store refuses, and checks that it still reads, exports and deletes. Only one key stays.
async fn fill_the_disk_and_free_it(store: &Store) {
    let mut written = 0;
    let refusal = loop {
        match put(store, &format!("key{written}"), vec![1; 60_000]).await {
            Ok(()) => written += 1,
            Err(refusal) => break refusal,
        }
        sleep(seconds(1) / 10).await;
    };
    assert_names(refusal, "nearly full");
    assert_eq!(count(store).await, written);
    assert!(store.export().await.unwrap().next_page().await.unwrap().is_some());
    for number in 1..written {
        store.commit(Transaction::new().remove(&space(), format!("key{number}"))).await.unwrap();
    }
    store.compact().await.unwrap();
}

async fn count(store: &Store) -> usize {
    let (mut range, mut count) = (KeyRange::prefix(""), 0);
    loop {
        let page = store.scan(&space(), range.clone(), usize::MAX).await.unwrap();
        let Some(last) = page.last() else { return count };
        (range, count) = (range.after(last.key.clone()), count + page.len());
    }
}

#[track_caller]
fn assert_names(error: impl ToString, part: &str) {
    let text = error.to_string();
    assert!(text.contains(part), "{text:?} lacks {part:?}");
}
