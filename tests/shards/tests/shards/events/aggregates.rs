//! Histories, the stored choice, backups and formats.

use std::{env, fmt::Display, fs};

use throng::{prelude::*, readiness};
use throng_durable::{
    Space, Store, StoreId, Transaction, events::Aggregates, inspect, shards::RebalanceOptions,
};
use throng_test_support::{HANG, eventually};

use super::{fixture::*, link::Link};

#[track_caller]
fn assert_refused<T>(result: Result<T, impl Display>, advice: &str) {
    let error = result.err().unwrap().to_string();
    assert!(error.contains(advice), "{error}");
}

async fn assert_all_refused(store: &Store, accounts: &Aggregates<Account>, advice: &str) {
    let projector = ordered_projector(accounts, &table(store, "versions").await, || ());
    store.node().start(&projector).await.unwrap();
    for id in ["alice", "new"] {
        assert_refused(accounts.dispatch(id, Deposit(vec![1])).await, advice);
        assert_refused(accounts.history(id).next_page().await, advice);
        assert_refused(accounts.erase(id).await, advice);
    }
    assert_refused(projector.catch_up(HANG).await, advice);
    let check = "aggregates account".to_owned();
    eventually("the node is unready", || readiness::failing(store.node()).contains(&check)).await;
}

async fn start_unsharded(store: &Store) -> Aggregates<Account> {
    let accounts = Aggregates::new(store);
    store.node().start(&accounts).await.unwrap();
    accounts
}

#[tokio::test(start_paused = true)]
async fn z6_histories_positions_and_snapshots_survive_moves() {
    let links = links();
    let bank = Bank::start(sharded_store(&Node::new("a"), &links).await).await;
    let mut histories = Vec::new();
    for id in ids().take(12) {
        deposit(&bank.accounts, &id, [1; 100]).await;
        deposit(&bank.accounts, &id, [2; 3]).await;
        histories.push(history(&bank.accounts, &id).await);
    }
    bank.rebalance().await;
    assert!(ids().take(12).any(|id| bank.is_on(&id, "two")));
    bank.retire("two").await;

    let accounts = start_accounts(&sharded_store(&Node::new("b"), &links).await).await;
    for (id, before) in ids().zip(histories) {
        assert_eq!(history(&accounts, &id).await, before);
        assert_eq!(balance(&accounts, &id).await, 106);
        assert_eq!(deposit(&accounts, &id, [1]).await, 104);
        assert!(history(&accounts, &id).await.is_sorted_by(|a, b| a.position < b.position));
    }
    assert_refused(accounts.events(0).next_page().await, "follow them with a `Projector`");
}

#[tokio::test(start_paused = true)]
async fn z6_a_kind_with_events_keeps_its_one_feed() {
    for is_from_release in [false, true] {
        let links = links();
        let store = plain_store(&links[0]);
        let old = start_unsharded(&store).await;
        deposit(&old, "alice", [1]).await;
        if is_from_release {
            store.commit(Transaction::new().remove(&Space::new("throng.layouts"), "account")).await.unwrap();
        }
        let store = sharded_store(&Node::new("new"), &links).await;
        assert_all_refused(&store, &start_accounts(&store).await, "remove `.sharded()`").await;
        let plan = store.sharding().unwrap().plan(&RebalanceOptions::default()).await;
        assert!(plan.unwrap_or_default().is_empty());
        assert_eq!(deposit(&old, "alice", [1]).await, 2);
    }
}

#[tokio::test(start_paused = true)]
async fn z6_a_program_that_does_not_shard_a_sharded_kind_is_refused() {
    let link = Link::new();
    deposit(&start_accounts(&plain_store(&link)).await, "alice", [1]).await;
    let store = plain_store(&link);
    let accounts = start_unsharded(&store).await;
    assert_all_refused(&store, &accounts, "call `.sharded()`").await;
    assert_refused(accounts.events(0).next_page().await, "call `.sharded()`");
}

#[tokio::test(start_paused = true)]
async fn z6_a_kind_without_commands_becomes_sharded_in_a_rolling_deploy() {
    let link = Link::new();
    let store = plain_store(&link);
    let old = start_unsharded(&store).await;
    let old_projector = ordered_projector(&old, &table(&store, "versions").await, || ());
    store.node().start(&old_projector).await.unwrap();
    old_projector.catch_up(HANG).await.unwrap();

    let bank = Bank::start(plain_store(&link)).await;
    deposit_to_all(&bank.accounts).await;
    assert_refused(old.dispatch("alice", Deposit(vec![1])).await, "call `.sharded()`");
    bank.assert_projected(1).await;
    assert_eq!(inspect::projections(&store).await.unwrap(), [bank.projector.status().await.unwrap()]);
}

#[tokio::test]
async fn z6_a_backup_passes_the_check_and_its_projectors_continue_in_any_store() {
    let bank = Bank::start(sharded_store(&Node::new("a"), &links()).await).await;
    deposit_to_all(&bank.accounts).await;
    bank.rebalance().await;
    deposit(&bank.accounts, "erased", [1]).await;
    bank.accounts.erase("erased").timeout(HANG).await.unwrap();
    deposit_to_all(&bank.accounts).await;
    bank.assert_projected(2).await;
    let file = env::temp_dir().join(format!("throng-{}.backup", StoreId::random()));
    bank.store.backup(&file).await.unwrap();

    let report = bank.store.schema().check_backup(&file).unwrap();
    assert!(report.is_ok() && report.unknown_names.is_empty(), "{report}");
    assert!(report.checked >= 4 * 60, "each account has a state, two events and an entry: {report}");
    for store in [Store::in_memory(&Node::new("b")), sharded_store(&Node::new("c"), &links()).await] {
        store.restore(&file).await.unwrap();
        let restored = Bank::start(store).await;
        for id in ids() {
            assert_eq!(history(&restored.accounts, &id).await, history(&bank.accounts, &id).await);
        }
        deposit_to_all(&restored.accounts).await;
        restored.assert_projected(3).await;
    }
    fs::remove_file(file).unwrap();
}

#[tokio::test(start_paused = true)]
async fn z6_layouts_and_partition_records_of_version_1_are_read() {
    let layouts = Space::new("throng.layouts");
    let record = b"\x01\x88\xa4kind\xa7account\xaais_handler\xc2\
        \xaacheckpoint\x82\xa8position\x05\xabfingerprint\xc0\
        \xa5slots\x82\xcc\x80\x92\x02\x07\xcc\xff\x92\x03\x09\
        \xabis_clearing\xc2\xa4stop\xc0\xa4skip\xc0\xa7skipped\x00";
    let store = plain_store(&Link::new());
    let entries = Transaction::new().put(&layouts, "account", *b"\x01\xa5Slots").put(
        &Space::with_feed("throng.projections"),
        "ordered\0\x01",
        *record,
    );
    store.commit(entries).await.unwrap();
    let status = inspect::projections(&store).await.unwrap().remove(0);
    assert_eq!((&*status.name, status.position), ("ordered", 5));
    let accounts = start_accounts(&store).await;
    deposit(&accounts, "alice", [1]).await;
    assert_eq!(history(&accounts, "alice").await[0].position, 1_024 + u64::from(slot("alice")));

    let store = plain_store(&Link::new());
    deposit(&start_unsharded(&store).await, "alice", [1]).await;
    assert_eq!(store.get(&layouts, b"account").await.unwrap().unwrap().value, b"\x01\xa7OneFeed");
}
