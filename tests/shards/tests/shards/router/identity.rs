//! A missing, wrong or outdated shard gives an error that names it, and never an empty state.

use std::fmt::Debug;

use throng::{
    Node,
    store::{Store, StoreError, backend::*, shards::RebalanceOptions},
};

use super::{
    contents::{KEYS, Model, key, processes},
    site::{Disk, Site},
};

#[track_caller]
fn assert_refused(result: Result<impl Debug, StoreError>, parts: &[&str]) {
    let error = result.unwrap_err().to_string();
    assert!(parts.iter().all(|part| error.contains(part)), "{error}");
}

#[tokio::test(start_paused = true)]
async fn z3_a_missing_replaced_emptied_or_outdated_shard_is_refused() {
    let site = Site::new(&["two"]);
    let program = site.program(1).await;
    Model::fill(&program.store, 1).await;
    program.sharding.start(&RebalanceOptions::default()).await.unwrap();
    let outdated = Disk::new(2);
    outdated.data.import(program.sharding.shard("two").unwrap().export().await.unwrap()).await.unwrap();
    program.until_rebalanced().await;
    let is_on =
        |shard: &str, number: &u32| *program.sharding.shard_of("carts", &number.to_string()) == *shard;
    let [stayed, moved] = ["home", "two"].map(|shard| key((0..KEYS).find(|key| is_on(shard, key)).unwrap()));

    for (disk, cause) in [
        (None, "missing from this node's settings"),
        (Some(Disk::new(9)), "expected the store"),
        (Some(Disk::new(2)), "has lost its slots"),
        (Some(outdated), "was restored alone"),
    ] {
        let mut wrong = site.clone();
        wrong.0.remove("two");
        wrong.0.extend(disk.map(|disk| ("two", disk)));
        let store = wrong.program(2).await.store;
        let parts = [r#"shard "two""#, cause];
        assert_refused(store.get(&processes(), &moved).await, &parts);
        assert_refused(store.commit(Transaction::new().put(&processes(), &*moved, [1])).await, &parts);
        assert_refused(store.count(&processes(), KeyRange::prefix([]), 1).await, &parts);
        assert_refused(store.export().await.map(drop), &parts);
        assert!(store.get(&processes(), &stayed).await.unwrap().is_some());
        assert_eq!(store.sharding().unwrap().outages().len(), 1);
    }

    let swapped = Site([("home", site.0["two"].clone()), ("two", site.0["home"].clone())].into());
    assert_refused(swapped.program(3).await.store.get(&processes(), &stayed).await, &["is no home"]);
}

#[tokio::test(start_paused = true)]
async fn z3_a_store_with_other_data_does_not_become_a_shard_and_stays_usable() {
    let site = Site::new(&["two"]);
    let other = Store::new(&Node::new("other"), site.0["two"].data.clone());
    let write = || other.commit(Transaction::new().put(&Space::new("seats"), "14c", "alice"));
    write().await.unwrap();
    let program = site.program(1).await;
    Model::fill(&program.store, 1).await;
    assert_refused(
        program.sharding.start(&RebalanceOptions::default()).await,
        &[r#"shard "two""#, "not empty"],
    );
    write().await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn z11_invalid_names_and_repeated_stores_are_refused() {
    let node = Node::new("shop");
    let [home, two, three] = [(); 3].map(|()| Store::in_memory(&node));
    let with_two = || Store::sharded(home.clone()).shard("two", two.clone());
    for name in ["", "home", "Two", "a b"] {
        assert_refused(with_two().shard(name, three.clone()).open().await, &["invalid shard name"]);
    }
    assert_refused(with_two().shard("two", three).open().await, &["two shards have the name"]);
    assert_refused(with_two().shard("three", home.clone()).open().await, &["are the same store"]);
    assert_refused(home.sharding(), &["not sharded"]);
}
