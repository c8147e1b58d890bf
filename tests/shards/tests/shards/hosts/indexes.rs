//! Queries and collections during moves and outages (U47).

use throng::{queries::Count, store::inspect};

use super::{wallet::BALANCES, *};

const KEYS: u32 = 40;

/// The balances are so far apart that they keep the order of the keys.
async fn fill(bank: &Bank) {
    for key in 0..KEYS {
        bank.run(key, [Add(10_000 * (key + 1)), Insert(0)]).await;
    }
}

async fn assert_each_key_is_found_once(host: &bank::Host) {
    let query = host.wallets.query(&BALANCES);
    assert_eq!(query.count(100).await, Ok(Count::Exactly(KEYS as usize)));
    let first = query.clone().limit(25).page().await.unwrap();
    let rest = query.clone().after(first.next).page().await.unwrap();
    assert_eq!(
        Vec::from_iter(first.rows.iter().chain(&rest.rows).map(|row| row.key)),
        Vec::from_iter(0..KEYS)
    );
    assert!(query.rev().page().await.unwrap().rows.iter().map(|row| row.key).eq((0..KEYS).rev()));
}

#[tokio::test(start_paused = true)]
async fn u47_pages_counts_watches_and_items_stay_complete_during_and_after_moves() {
    let bank = Bank::at_home().await;
    fill(&bank).await;
    let host = &bank.hosts[1];
    let mut counts = host.wallets.query(&BALANCES).watch_count(100);
    assert_eq!(counts.next().await, Some(Ok(Count::Exactly(KEYS as usize))));
    let next_count = tokio::spawn(async move { counts.next().await });
    let sharding = host.store.sharding().unwrap();
    let mut rounds = 0;
    for mut options in [RebalanceOptions::default(), RebalanceOptions::retiring("two")] {
        options.bytes_per_second_max = 10_000;
        sharding.start(&options).await.unwrap();
        inspect::reindex(&host.store, "wallets").await.unwrap();
        until("the rebalance ends", async || {
            let has_ended = sharding.progress().await.unwrap().is_none();
            let key = rounds % KEYS;
            let line = rounds / KEYS + 1;
            bank.run(key, [Add(1), Insert(line)]).await;
            assert_eq!(host.wallets.via(key).lines().await.unwrap(), Vec::from_iter(0..=line));
            assert_each_key_is_found_once(host).await;
            rounds += 1;
            has_ended
        })
        .await;
    }
    assert!(rounds > 10, "only {rounds} rounds have met the moves");
    assert!(!next_count.is_finished());
    bank.run(KEYS, [Add(1)]).await;
    assert_eq!(next_count.await.unwrap(), Some(Ok(Count::Exactly(KEYS as usize + 1))));
}

#[tokio::test(start_paused = true)]
async fn u47_queries_name_an_unavailable_shard_and_the_items_of_other_shards_stay_readable() {
    let bank = Bank::spread().await;
    fill(&bank).await;
    let host = &bank.hosts[1];
    let query = || host.wallets.query(&BALANCES);
    let mut counts = query().watch_count(100);
    let complete = counts.next().await;
    bank.set_outage("two", true);
    assert_says(counts.next().await.unwrap().unwrap_err(), "two");
    assert_says(query().page().await.unwrap_err(), "two");
    assert_says(query().count(100).await.unwrap_err(), "two");
    assert_says(host.wallets.states().next().await.unwrap().unwrap_err(), "two");

    let key = bank.key_on("three");
    assert_eq!(host.wallets.via(key).lines().await.unwrap(), [0]);
    assert_eq!(inspect::collections(&host.store, "wallets", &key.to_string()).await.unwrap().len(), 1);
    assert!(inspect::waiting_for(&host.store, "wallets", &key.to_string()).next_page().await.is_ok());
    bank.set_outage("two", false);
    assert_eq!(counts.next().await, complete);
}
