//! The tests that all back ends share.

use throng::Node;
use throng_durable::{Outcome, Revision, Space, Store, Transaction, limits::VALUE_BYTES_MAX};
use throng_test_support::{store::Storage, until};

use super::{accepting, assert_is_locked_out, carts, keys, lock_out, put};

macro_rules! tests {
    ($module:ident: $place:ident $(#[$attribute:meta])?) => {
        mod $module {
            use crate::backends::places::$place;

            #[tokio::test]
            $(#[$attribute])?
            async fn z4_the_lock_out_lasts_and_is_no_data() {
                super::lock_out_lasts::<$place>().await;
            }

            #[tokio::test]
            $(#[$attribute])?
            async fn z7_the_largest_routed_commit_is_stored_and_counted() {
                let place = <$place as super::Storage>::create().await;
                super::commit_largest(&super::open(&place).await).await;
            }
        }
    };
}

tests!(memory: Memory);
tests!(folder: Folder);
tests!(raft: Voter);
tests!(postgres: Server #[ignore = "needs PostgreSQL"]);

pub(crate) async fn open(place: &impl Storage) -> Store {
    place.open_store(&Node::new("test")).await
}

async fn lock_out_lasts<S: Storage>() {
    let place = S::create().await;
    accepting(open(&place).await).close().await.unwrap();
    let rolled_back = open(&place).await;
    assert!(keys(&rolled_back).await.is_empty());

    let store = accepting(rolled_back);
    lock_out(&store).await;
    lock_out(&store).await;
    assert_eq!(store.export().await.unwrap().next_page().await, Ok(None));
    let origin = Store::in_memory(store.node());
    put(&origin, "imported").await.unwrap();
    store.import(origin.export().await.unwrap()).await.unwrap();
    store.close().await.unwrap();

    let later = open(&place).await;
    assert_eq!(later.id(), store.id());
    assert_is_locked_out(&later).await;
    let later = accepting(later);
    put(&later, "later").await.unwrap();
    assert_eq!(keys(&later).await, ["imported", "later"]);
}

/// It has over 8 MiB, and each value has the 16 further bytes of a moved value.
pub(crate) async fn commit_largest(store: &Store) {
    let backend = store.own_backend();
    let value = vec![7; VALUE_BYTES_MAX + 16];
    let feed = Space::with_feed("throng.events.7.account");
    let mut transaction = Transaction::new();
    for key in ["a", "b"] {
        transaction = transaction.put(&carts(), key, &*value).put(&feed, key, &*value);
    }
    let before = backend.bytes().await.unwrap().unwrap();
    let outcomes = backend.commit(vec![transaction]).await.unwrap();
    assert!(matches!(*outcomes, [Outcome::Applied(_)]));
    assert!(store.get(&carts(), b"b").await.unwrap().unwrap().value == value);
    assert!(store.changes(&feed, Revision(1), 1).await.unwrap()[0].value == Some(value));
    until("the store grows", async || backend.bytes().await.unwrap() > Some(before)).await;
}
