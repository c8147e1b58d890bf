//! An outage of one shard stops only its keys (Z8, U19).

use throng_shard_tests::access;
use tokio::time::Instant;

use super::*;

/// Checks that a call fails in time, with an error of the store that names the shard.
async fn failure(bank: &Bank, shard: &str, timeout: Duration) -> StoreError {
    let began = Instant::now();
    let call = bank.hosts[0].wallets.via(bank.key_on(shard)).run(vec![Add(1)]);
    let error = call.timeout(timeout).await.unwrap_err();
    assert!(began.elapsed() <= timeout, "{:?} of virtual time", began.elapsed());
    assert_says(&error, shard);
    assert_says(&error, access::MISSING);
    let CallError::Exited { reason: Exit::Error(cause), .. } = &error else { panic!("{error}") };
    cause.downcast_ref::<StoreError>().unwrap().clone()
}

/// Sets timers for ten keys of each shard, which note the number of their shard.
async fn set_timers(bank: &Bank) {
    for (number, shard) in (0..).zip(SHARDS) {
        for key in bank.keys_on(shard).take(10) {
            bank.run(key, [Schedule(8 * SECOND, vec![Note(number)])]).await;
        }
    }
}

fn fired_timers(bank: &Bank) -> [usize; 3] {
    [0, 1, 2].map(|shard| bank.sorted_notes().into_iter().filter(|note| *note == shard).count())
}

#[tokio::test(start_paused = true)]
async fn z8_calls_to_a_lost_shard_name_it_and_the_processes_of_other_shards_keep_running() {
    for (lost, other) in [("two", HOME), (HOME, "three")] {
        let bank = Bank::spread().await;
        let processes = |key| Vec::from_iter(bank.hosts.iter().filter_map(|host| host.wallets.whereis(&key)));
        bank.run(bank.key_on(lost), [Add(1)]).await;
        bank.run(bank.key_on(other), []).await;
        let before = processes(bank.key_on(other));
        bank.set_outage(lost, true);
        assert!(matches!(failure(&bank, lost, SECOND / 20).await, StoreError::Unconfirmed(_)));
        failure(&bank, lost, 5 * SECOND).await;
        assert!(matches!(failure(&bank, lost, SECOND).await, StoreError::Unavailable(_)));
        for key in bank.keys_on(other).take(10) {
            assert_eq!(bank.run(key, [Add(1)]).await, 1);
        }
        assert_eq!(processes(bank.key_on(other)), before);
        assert_eq!(processes(bank.key_on(lost)), []);
        bank.set_outage(lost, false);
        assert_eq!(bank.run(bank.key_on(lost), [Add(1)]).await, 2);
    }
}

#[tokio::test(start_paused = true)]
async fn z8_an_outage_of_the_home_stops_the_durables_that_are_not_sharded() {
    let bank = Bank::spread().await;
    bank.set_outage(HOME, true);
    assert_says(bank.hosts[0].tills.via(bank.key_on("two")).run(vec![Add(1)]).await.unwrap_err(), HOME);
}

#[tokio::test(start_paused = true)]
async fn z8_the_timers_of_other_shards_fire_on_time_with_and_without_a_cluster() {
    for (lost, is_distributed) in [(HOME, true), ("two", true), (HOME, false), ("two", false)] {
        let mut bank = Bank::empty();
        bank.is_distributed = is_distributed;
        bank.start_node("a", &SHARDS).await;
        bank.start_node("b", &SHARDS).await;
        bank.rebalance(RebalanceOptions::default()).await;
        set_timers(&bank).await;
        bank.set_outage(lost, true);
        let (_, ()) = tokio::join!(failure(&bank, lost, 5 * SECOND), sleep(8 * SECOND + SECOND / 4));
        assert_eq!(fired_timers(&bank), SHARDS.map(|shard| if shard == lost { 0 } else { 10 }));
        bank.set_outage(lost, false);
        eventually("the other timers fire", || fired_timers(&bank) == [10; 3]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn z8_a_shard_that_refuses_writes_delays_no_timer_of_another() {
    let bank = Bank::spread().await;
    set_timers(&bank).await;
    for host in &bank.hosts {
        host.access("two").state().is_full = true;
    }
    sleep(8 * SECOND + SECOND / 4).await;
    assert_eq!(fired_timers(&bank), [10, 0, 10]);
}

/// One of the hosts is the scanner.
#[tokio::test(start_paused = true)]
async fn z8_a_host_that_cannot_reach_a_shard_gives_up_only_its_keys_and_takes_them_again() {
    for (number, lost) in [(0, "two"), (1, "two"), (2, "two"), (1, HOME)] {
        let bank = Bank::spread().await;
        let host = &bank.hosts[number];
        let is_own = |key: &u32| bank.owner(*key).as_deref() == Some(host.node.name());
        let [given_up, kept] = [lost, "three"].map(|shard| bank.keys_on(shard).find(is_own).unwrap());
        set_timers(&bank).await;
        host.access(lost).set_outage(true);
        assert_eq!(host.wallets.via(given_up).run(vec![Add(1)]).await.unwrap(), 1);
        assert!(!is_own(&given_up) && is_own(&kept));
        sleep(7 * SECOND).await;
        assert_eq!(fired_timers(&bank), [10; 3]);
        host.access(lost).set_outage(false);
        eventually("it owns the key again", || is_own(&given_up)).await;
        assert_eq!(bank.run(given_up, [Add(1)]).await, 2);
    }
}

#[tokio::test(start_paused = true)]
async fn z8_other_hosts_serve_the_keys_of_a_shard_that_the_settings_of_one_host_lack() {
    let mut bank = Bank::spread().await;
    bank.start_node("d", &[HOME, "two"]).await;
    let wallets = &bank.hosts[3].wallets;
    for key in 0..40 {
        assert_eq!(wallets.via(key).run(vec![Add(1)]).await.unwrap(), 1);
    }
    let moving = bank.keys_on("two").filter(|key| bank.owner(*key).unwrap() == "d");
    let moving = Vec::from_iter(moving.take(10));
    for key in &moving {
        bank.run(*key, [Add(1)]).await;
    }
    bank.rebalance(RebalanceOptions::retiring("two")).await;
    assert!(moving.iter().any(|key| bank.owner(*key).unwrap() != "d"));
    for key in moving {
        assert_eq!(wallets.via(key).run(vec![Add(1)]).await.unwrap(), 2 + u32::from(key < 40));
    }
}
