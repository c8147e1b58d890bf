//! Seeded transactions, and what the store in memory has after each of them.

use throng_durable::{Change, Entry, KeyRange, Revision, Space, Store, StoreError, Transaction};
use throng_runtime::Node;
use throng_test_support::Rng;

use crate::simulated::space;

const KEYS: u8 = 12;

pub(super) struct Script {
    pub(super) transactions: Vec<Transaction>,
    /// The contents before the first transaction, and after each.
    pub(super) contents: Vec<Contents>,
}

/// Each back end has revisions of its own, except in feeds.
#[derive(PartialEq, Eq)]
pub(super) struct Contents {
    ascending: Vec<(Vec<u8>, Vec<u8>)>,
    descending: Vec<(Vec<u8>, Vec<u8>)>,
    changes: Vec<Change>,
}

fn feed() -> Space {
    Space::with_feed("stock")
}

impl Script {
    pub(super) async fn new(rng: &mut Rng, length: usize) -> Script {
        let model = Store::in_memory(&Node::new("model"));
        let transactions = Vec::from_iter((0..length).map(|_| random_transaction(rng)));
        let mut contents = vec![Contents::of(&model).await.unwrap()];
        for transaction in &transactions {
            model.commit(transaction.clone()).await.unwrap();
            contents.push(Contents::of(&model).await.unwrap());
        }
        Script { transactions, contents }
    }

    /// Commits the transactions from `done` on, and counts those that are acknowledged.
    pub(super) async fn run(&self, store: &Store, done: &mut usize) -> Result<(), StoreError> {
        while let Some(transaction) = self.transactions.get(*done) {
            store.commit(transaction.clone()).await?;
            *done += 1;
        }
        Ok(())
    }
}

/// The positions of the feed show a transaction that is applied twice.
fn random_transaction(rng: &mut Rng) -> Transaction {
    let mut transaction = Transaction::new();
    for space in [feed(), space(), space(), space()] {
        let key = [rng.below(KEYS)];
        transaction = match rng.chance(30) {
            true => transaction.remove(&space, key),
            false => transaction.put(&space, key, vec![rng.byte(); rng.between(1_000, 3_500)]),
        };
    }
    transaction
}

impl Contents {
    pub(super) async fn of(store: &Store) -> Result<Contents, StoreError> {
        let pairs = |page: Vec<Entry>| page.into_iter().map(|entry| (entry.key, entry.value)).collect();
        let all = KeyRange::prefix("");
        Ok(Contents {
            ascending: pairs(store.scan(&space(), all.clone(), 99).await?),
            descending: pairs(store.scan_reverse(&space(), all.after([KEYS / 3]), 5).await?),
            changes: store.changes(&feed(), Revision(0), 99).await?,
        })
    }
}
