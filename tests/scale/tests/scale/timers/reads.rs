//! Which nodes read from the store, and how much.

use std::sync::Arc;

use parking_lot::Mutex;
use throng_durable::{Backend, KeyRange, Space};
use throng_scale::{Deployment, Part, simulate};

use super::*;

#[tokio::test(start_paused = true)]
async fn k38_u66_one_node_reads_the_timers_and_each_fires_once_on_time() {
    let site = Site::start(8).await;
    site.set_timers(40, |key| 5 * SECOND + key * SECOND / 5).await;
    sleep(5 * SECOND - SECOND / 10).await;
    for fired in 0..=40 {
        assert_eq!(site.rings.keys(), Vec::from_iter(0..fired));
        sleep(SECOND / 5).await;
    }
    let [scanner] = site.readers_of(MESSAGES).try_into().unwrap();
    assert!(site.hosts[&scanner].store.scanned(MESSAGES).unwrap() <= 2 * 40);
}

#[tokio::test(start_paused = true)]
async fn k38_posted_messages_and_short_timers_wait_for_no_scan() {
    let site = Site::start(5).await;
    for key in 0..10 {
        site.run(2 * key, vec![Step::Schedule(SECOND / 50), Step::Post(2 * key + 1)]).await;
        sleep(SECOND / 20).await;
        assert_eq!(site.rings.keys().len(), 2 * key + 2);
    }
    site.until_each_has_rung(20).await;
    assert_eq!(site.readers_of(MESSAGES).len(), 1);
}

#[tokio::test(start_paused = true)]
async fn k38_replaced_timers_cost_their_owner_no_reads() {
    let site = Site::start(3).await;
    let scanner = site.scanner().await;
    let key = (0..100).find(|key| site.alarms().node_of(key).unwrap() != scanner).unwrap();
    for _ in 0..50 {
        site.run(key, vec![Step::Schedule(SECOND), Step::Schedule(SECOND)]).await;
        sleep(SECOND / 10).await;
    }
    sleep(2 * SECOND).await;
    assert_eq!(site.rings.keys(), [key]);
    assert!(site.hosts[&site.alarms().node_of(&key).unwrap()].store.gets() < 10);
}

#[tokio::test(start_paused = true)]
async fn k38_one_node_reads_a_burst_that_keeps_the_inboxes_busy() {
    const TIMERS: usize = 11_000;
    let site = Site::start(2).await;
    site.set_timers(TIMERS, |_| 6 * SECOND).await;
    site.until_each_has_rung(TIMERS).await;
    let [scanner] = site.readers_of(MESSAGES).try_into().unwrap();
    let scanned = site.hosts[&scanner].store.scanned(MESSAGES).unwrap();
    assert!(scanned <= 2 * TIMERS, "{scanned}");
}

#[tokio::test(start_paused = true)]
async fn k38_without_a_cluster_the_other_programs_read_only_the_first_message() {
    let site = Site::start_with(6, |alarms, _| alarms).await;
    // On a virtual clock, such programs scan once a minute.
    site.set_timers(300, |key| 58 * SECOND + key * SECOND / 100).await;
    sleep(10 * SECOND).await;
    site.until_each_has_rung(300).await;
    for host in site.hosts.values().skip(1) {
        let scanned = host.store.scanned(MESSAGES).unwrap();
        assert!(scanned <= 15, "{scanned}");
    }
}

#[tokio::test(start_paused = true)]
async fn k32_idle_hosts_read_nothing_and_still_start_permanent_processes() {
    let site = Site::start(5).await;
    let scanner = site.scanner().await;
    sleep(70 * SECOND).await;
    // The first host by name looks for deleted data once a minute.
    for (name, host) in site.hosts.iter().skip(1).filter(|(name, _)| **name != scanner) {
        assert_eq!((host.store.gets(), host.store.scanned_spaces()), (0, Vec::new()), "{name}");
    }
    for key in 0..20 {
        site.alarms().start_permanent(&key).await.unwrap();
    }
    sleep(SECOND + SECOND / 5).await;
    assert_eq!(site.hosts.values().map(|host| host.alarms.count()).sum::<usize>(), 20);
}

#[tokio::test(start_paused = true)]
async fn k32_one_node_reads_the_expiries_and_the_owners_remove_the_records() {
    let site = Site::start(4).await;
    site.set_timers(20, |_| 3_600 * SECOND).await;
    join_all((0..20).map(|key| site.run(key, vec![Step::Delete]))).await;
    let space = Space::new("throng.processes");
    let records = async || site.data.count(&space, KeyRange::prefix([]), 100).await.unwrap();
    assert_eq!(records().await, 20);
    // A call expires after 65 s. That is rounded up to a minute, and sweeps are a minute apart.
    sleep(190 * SECOND).await;
    assert_eq!(records().await, 0);
    assert_eq!(site.readers_of("throng.expiry").len(), 1);
}

/// The idle bytes per second between the voters and each client, in both directions.
async fn idle_bytes_of_clients(parts: &[Part]) -> Vec<usize> {
    const SECONDS: usize = 60;
    let deployment = Deployment::start(8, parts).await;
    let bytes = Arc::new(Mutex::new(BTreeMap::<String, usize>::new()));
    let counted = bytes.clone();
    let first_client = node_name(3);
    deployment.cluster.observe_frames(move |from, to, _, message| {
        if from.min(to) < first_client.as_str() && first_client.as_str() <= from.max(to) {
            *counted.lock().entry(from.max(to).to_owned()).or_default() += message.len();
        }
    });
    sleep(SECONDS as u32 * SECOND).await;
    bytes.lock().values().map(|bytes| bytes / SECONDS).collect()
}

#[test]
fn k32_ten_idle_durables_add_less_than_100_bytes_a_second_between_a_client_and_the_voters() {
    // In the first order, the `Durable`s use a store in memory.
    let without_reads = simulate(idle_bytes_of_clients(&[Part::Durables(10), Part::Raft]));
    let with_reads = simulate(idle_bytes_of_clients(&[Part::Raft, Part::Durables(10)]));
    println!("bytes per second: {without_reads:?} without reads, and {with_reads:?} with them");
    assert!(with_reads.iter().zip(&without_reads).all(|(with, without)| *with < without + 100));
}
