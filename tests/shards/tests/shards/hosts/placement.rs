//! Which shard has what (Z1, Z2).

use throng::durable::{Backend, KeyRange, Space};

use super::*;

const SPACES: [&str; 6] = [
    "throng.processes",
    "throng.messages",
    "throng.replies",
    "throng.entries",
    "throng.lists",
    "throng.items",
];

/// The number of a name's entries in each space of a shard.
async fn stored(bank: &Bank, shard: &str, name: &str) -> Vec<usize> {
    let mut counts = Vec::new();
    for space in SPACES.map(Space::new) {
        counts.push(
            bank.hosts[0].access(shard).backend().count(&space, KeyRange::prefix(name), 1_000).await.unwrap(),
        );
    }
    counts
}

async fn write_to_each_space(wallet: DurableVia<wallet::Wallet>) {
    let steps = vec![Add(1), Insert(1), Schedule(HANG, vec![])];
    assert_eq!(wallet.run(steps).idempotency_key("click").await.unwrap(), 1);
}

#[tokio::test(start_paused = true)]
async fn z1_all_that_a_process_owns_is_on_its_shard_and_moves_without_ending_it() {
    let bank = Bank::at_home().await;
    let wallets = &bank.hosts[0].wallets;
    for key in 0..30 {
        write_to_each_space(wallets.via(key)).await;
    }
    let processes = || Vec::from_iter((0..30).map(|key| wallets.whereis(&key)));
    let before = processes();
    bank.rebalance(RebalanceOptions::default()).await;
    // The first half are repeats.
    for key in 0..60 {
        write_to_each_space(wallets.via(key)).await;
    }
    for shard in SHARDS {
        let keys = bank.keys_on(shard).take_while(|key| *key < 60).count();
        assert!(keys > 0);
        assert_eq!(stored(&bank, shard, "wallets").await, [keys; 6], "{shard}");
    }
    assert_eq!(processes(), before);
}

#[tokio::test(start_paused = true)]
async fn z2_a_durable_that_is_not_sharded_stays_at_the_home_and_needs_no_other_shard() {
    let bank = Bank::spread().await;
    let tills = &bank.hosts[0].tills;
    bank.set_outage("two", true);
    bank.set_outage("three", true);
    sleep(5 * SECOND).await;
    for key in 0..20 {
        write_to_each_space(tills.via(key)).await;
    }
    assert_eq!(stored(&bank, HOME, "tills").await, [20; 6]);
    tills.via(0).run(vec![Schedule(5 * SECOND, vec![Put(7)])]).await.unwrap();
    eventually("the timer writes", || bank.hosts[1].env.table.get(&7) == Some(1)).await;
    assert_eq!(tills.query(&wallet::BALANCES).page().await.unwrap().rows.len(), 20);
}

#[tokio::test(start_paused = true)]
async fn z2_a_sharded_durable_runs_on_a_plain_store_which_later_becomes_the_home() {
    let mut bank = Bank::empty();
    bank.start_node("plain", &[]).await;
    for key in 0..20 {
        bank.run(key, [Add(key)]).await;
    }
    bank.start_node("sharded", &SHARDS).await;
    bank.hosts.remove(0).wallets.drain().await;
    bank.rebalance(RebalanceOptions::default()).await;
    assert!(bank.key_on("two") < 20);
    for key in 0..20 {
        assert_eq!(bank.run(key, [Add(1)]).await, key + 1);
    }
}

#[tokio::test(start_paused = true)]
async fn z7_a_rebalance_right_after_the_start_of_a_durable_includes_it() {
    let bank = Bank::at_home().await;
    let host = &bank.hosts[0];
    let sharding = host.store.sharding().unwrap();
    host.access(HOME).state().is_full = true;
    host.node.start(&bank::durable("late", &host.store, &host.env).sharded()).await.unwrap();
    sleep(SECOND / 10).await;
    host.access(HOME).state().is_full = false;
    let plan = sharding.plan(&RebalanceOptions::default()).await.unwrap();
    assert!(plan.iter().any(|planned| planned.durable == "late"));
}
