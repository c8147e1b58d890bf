//! A model of a store's contents, and random operations that compare a store with it.

use std::collections::BTreeMap;

use rand::{RngExt, SeedableRng, rngs::StdRng};
use throng::store::{Store, StoreError, backend::*, shards::slot_of};

use super::site::Program;

pub(crate) const KEYS: u32 = 60;

/// The last change of each key.
pub(crate) type Contents = BTreeMap<(Space, Vec<u8>), Change>;

pub(crate) struct Model {
    pub(crate) contents: Contents,
    random: StdRng,
}

pub(crate) fn processes() -> Space {
    Space::new("throng.processes")
}

pub(crate) fn key(number: u32) -> Vec<u8> {
    format!("carts\0{number}").into()
}

/// All that a snapshot has.
pub(crate) async fn read_all(store: &Store) -> Contents {
    let mut contents = Contents::new();
    let mut snapshot = store.export().await.unwrap();
    while let Some(SnapshotPage { space, changes }) = snapshot.next_page().await.unwrap() {
        for change in changes {
            assert_eq!(contents.insert((space.clone(), change.key.clone()), change), None);
        }
    }
    contents
}

pub(crate) async fn read_carts(store: &Store) -> Contents {
    let mut contents = read_all(store).await;
    contents.retain(|(_, key), _| key.starts_with(b"carts\0"));
    contents
}

impl Model {
    /// Makes `carts` sharded, and writes each of its keys.
    pub(crate) async fn fill(store: &Store, seed: u64) -> Model {
        store.commit(Transaction::new().put(&Space::new("throng.sharded"), "carts", [])).await.unwrap();
        let mut model = Model { contents: Contents::new(), random: StdRng::seed_from_u64(seed) };
        for number in 0..KEYS {
            model.write(store, number, Some(vec![1, 0])).await;
        }
        model
    }

    /// Writes a record, and for some an event, on condition of the revision that the last write has returned.
    pub(crate) async fn write(&mut self, store: &Store, number: u32, value: Option<Vec<u8>>) {
        let before = self.contents.get(&(processes(), key(number))).map(|change| change.revision);
        let mut transaction = Transaction::new().require(&processes(), key(number), before);
        let outdated = transaction.clone();
        transaction.writes.push(Write { space: processes(), key: key(number), value: value.clone() });
        if number.is_multiple_of(5) {
            let space = Space::with_feed(format!("throng.events.{}.carts", slot_of(&number.to_string())));
            let key = [key(number), vec![0, self.random.random_range(0..3)]].concat();
            transaction.writes.push(Write { space, key, value });
        }
        let revisions = store.commit(transaction.clone()).await.unwrap();
        assert!(Some(revisions[0]) > before);
        for (Write { space, key, value }, revision) in transaction.writes.into_iter().zip(revisions) {
            let place = (space, key.clone());
            self.contents.remove(&place);
            if value.is_some() || place.0.has_feed() {
                self.contents.insert(place, Change { key, value, revision });
            }
        }
        if before.is_some() {
            assert_eq!(store.commit(outdated).await, Err(StoreError::Conflict));
        }
    }

    pub(crate) async fn random_operation(&mut self, store: &Store) {
        let number = self.random.random_range(0..KEYS);
        let limit = self.random.random_range(1..80);
        let range = KeyRange::prefix("carts\0").after(key(number));
        let records = self.contents.iter().filter(|((space, _), _)| *space == processes());
        let mut all = Vec::from_iter(records.map(|(_, Change { key, value, revision })| Entry {
            key: key.clone(),
            value: value.clone().unwrap(),
            revision: *revision,
        }));
        let own = all.iter().find(|entry| entry.key == key(number)).cloned();
        all.retain(|entry| entry.key > key(number));
        let count = limit.min(all.len());
        match self.random.random_range(0..20) {
            0 | 1 => assert_eq!(store.get(&processes(), &key(number)).await.unwrap(), own),
            2 | 3 => assert_eq!(store.scan(&processes(), range, limit).await.unwrap(), all[..count]),
            4 | 5 => {
                all.reverse();
                assert_eq!(store.scan_reverse(&processes(), range, limit).await.unwrap(), all[..count]);
            }
            6 | 7 => assert_eq!(store.count(&processes(), range, limit).await.unwrap(), count),
            8 => assert_eq!(read_carts(store).await, self.contents),
            9 | 10 => self.write(store, number, None).await,
            _ => self.write(store, number, Some(vec![1, limit as u8])).await,
        }
    }

    /// The store has the model's contents, and its shards have no copies and no notes.
    pub(crate) async fn assert_settled(&self, program: &Program) {
        assert_eq!(read_carts(&program.store).await, self.contents);
        let count_values =
            |contents: &Contents| contents.values().filter(|change| change.value.is_some()).count();
        let mut stored = 0;
        for name in program.sharding.names() {
            let shard = program.sharding.shard(&name).unwrap();
            stored += count_values(&read_carts(&shard).await);
            assert_eq!(shard.count(&Space::new("throng.notes"), KeyRange::prefix([]), 1).await, Ok(0));
        }
        assert_eq!(stored, count_values(&self.contents));
    }
}
