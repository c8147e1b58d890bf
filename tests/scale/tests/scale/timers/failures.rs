//! No timer is lost or stranded when the scanner or another host fails.

use std::sync::Arc;

use parking_lot::Mutex;
use throng_durable::hosts::Hosts;

use super::{metered_store::ScanFault, *};

const KEYS: usize = 30;
const DAY: Duration = Duration::from_secs(86_400);

/// Sets timers that only a scan can find, and returns the scanner.
async fn start_with_timers() -> (Site, String) {
    let site = Site::start(5).await;
    let scanner = site.scanner().await;
    site.set_timers(KEYS, |_| 4 * SECOND).await;
    (site, scanner)
}

/// Checks that the timers are not early, and at most `delay_max` late.
async fn assert_timers_fire(site: &Site, delay_max: Duration) {
    sleep(4 * SECOND - SECOND / 10).await;
    assert!(site.rings.keys().is_empty());
    sleep(delay_max + SECOND / 5).await;
    for key in 0..KEYS {
        assert_eq!(site.alarms().via(key).rung().await.unwrap(), 1, "key {key}");
    }
}

#[tokio::test(start_paused = true)]
async fn u66_another_host_scans_when_the_scanner_dies() {
    let (mut site, scanner) = start_with_timers().await;
    site.hosts.remove(&scanner);
    site.cluster.crash(&scanner).await;
    assert_timers_fire(&site, Duration::ZERO).await;
    site.scanner().await;
}

#[tokio::test(start_paused = true)]
async fn u66_another_host_scans_while_the_scanner_is_frozen() {
    let (mut site, scanner) = start_with_timers().await;
    let frozen = site.hosts.remove(&scanner).unwrap();
    site.cluster.pause(&scanner);
    assert_timers_fire(&site, 2 * SECOND).await;
    site.cluster.resume(&scanner);
    site.hosts.insert(scanner.clone(), frozen);
    sleep(15 * SECOND).await;
    assert_eq!(site.scanner().await, scanner);
    site.until_each_has_rung(KEYS).await;
}

#[tokio::test(start_paused = true)]
async fn u66_another_host_scans_when_the_scanner_is_cut_off() {
    let (mut site, scanner) = start_with_timers().await;
    site.cluster.partition(&[&scanner]);
    site.hosts.remove(&scanner).unwrap().store.set_fault(Some(ScanFault::Hangs));
    assert_timers_fire(&site, 2 * SECOND).await;
}

#[tokio::test(start_paused = true)]
async fn u66_a_host_that_does_not_hear_the_scanner_gets_its_timers() {
    let (site, scanner) = start_with_timers().await;
    let other = site.hosts.keys().rfind(|name| **name != scanner).unwrap();
    site.cluster.cut_one_way(&scanner, other);
    assert_timers_fire(&site, 2 * SECOND).await;
}

#[tokio::test(start_paused = true)]
async fn u66_another_host_scans_when_the_scanner_drains() {
    let (site, scanner) = start_with_timers().await;
    site.hosts[&scanner].alarms.drain().await;
    assert_timers_fire(&site, Duration::ZERO).await;
    assert_ne!(site.scanner().await, scanner);
}

#[tokio::test(start_paused = true)]
async fn u66_a_scanner_whose_clock_is_a_day_wrong_moves_no_timer() {
    for set_clock in [SimulatedCluster::set_clock_ahead, SimulatedCluster::set_clock_behind] {
        let (mut site, scanner) = start_with_timers().await;
        set_clock(&mut site.cluster, &scanner, DAY);
        assert_timers_fire(&site, Duration::ZERO).await;
    }
}

/// Checks that the timers of all other hosts fire on time.
async fn assert_only_own_timers_suffer(site: &Site, node: &str) {
    let of_others = |keys: Vec<usize>| {
        Vec::from_iter(keys.into_iter().filter(|key| site.alarms().node_of(key).unwrap() != node))
    };
    sleep(4 * SECOND - SECOND / 10).await;
    assert!(of_others(site.rings.keys()).is_empty());
    sleep(SECOND / 5).await;
    assert_eq!(of_others(site.rings.keys()), of_others((0..KEYS).collect()));
}

#[tokio::test(start_paused = true)]
async fn u66_a_scanner_whose_clock_is_seconds_wrong_moves_no_timer_of_another_host() {
    for set_clock in [SimulatedCluster::set_clock_ahead, SimulatedCluster::set_clock_behind] {
        let (mut site, scanner) = start_with_timers().await;
        set_clock(&mut site.cluster, &scanner, 8 * SECOND);
        assert_only_own_timers_suffer(&site, &scanner).await;
        site.until_each_has_rung(KEYS).await;
    }
}

#[tokio::test(start_paused = true)]
async fn u66_the_hosts_scan_for_themselves_while_the_scanner_cannot_read() {
    for fault in [ScanFault::Hangs, ScanFault::Fails, ScanFault::ReturnsLaterFormat] {
        let (site, scanner) = start_with_timers().await;
        site.hosts[&scanner].store.set_fault(Some(fault));
        assert_only_own_timers_suffer(&site, &scanner).await;
        site.hosts[&scanner].store.set_fault(None);
        site.until_each_has_rung(KEYS).await;
        sleep(2 * SECOND).await;
        assert_eq!(site.scanner().await, scanner, "{fault:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn u66_a_blocked_key_on_the_scanner_delays_no_other_host() {
    let site = Site::start(5).await;
    let scanner = site.scanner().await;
    let blocked = (KEYS..1_000).find(|key| site.alarms().node_of(key).unwrap() == scanner).unwrap();
    site.run(0, vec![Step::Block(blocked); 2_000]).await;
    site.set_timers(KEYS, |_| 4 * SECOND).await;
    assert_only_own_timers_suffer(&site, &scanner).await;
    sleep(SECOND / 4).await;
    assert_eq!(site.rings.keys().len(), KEYS);
    assert_eq!(site.readers_of(MESSAGES), [scanner]);
}

#[tokio::test(start_paused = true)]
async fn u66_hosts_that_have_different_stores_by_mistake_fire_their_own_timers() {
    let mut site = Site::start(2).await;
    let node = site.cluster.start("stray").await;
    let rings = site.rings.clone();
    let store = Store::new(&node, MemoryBackend::new());
    let alarms: Durable<Alarm, usize> = Durable::with_args("alarms", &store, move |key| (key, rings.clone()));
    node.start(&alarms.distributed(node.cluster())).await.unwrap();
    sleep(3 * SECOND).await;
    site.set_timers(KEYS, |_| 4 * SECOND).await;
    assert_timers_fire(&site, Duration::ZERO).await;
}

#[tokio::test(start_paused = true)]
async fn k39_with_a_released_host_all_hosts_scan_and_it_gets_no_offer() {
    const ANNOUNCEMENT: &[u8] = b"\x89\xabincarnation\x07\xa8sequence\x01\xa6weight\x01\xa7version\x01\
        \xa9is_moving\xc2\xa5store\xc0\xa6outage\xc0\xa5links\x90\xa5clock\x00";
    let mut site = Site::start(3).await;
    let port = site.cluster.start("released").await.cluster().port("alarms");
    let received = Arc::new(Mutex::new(String::new()));
    let log = received.clone();
    port.listen(Box::new(move |_, message, respond| {
        log.lock().push_str(&String::from_utf8_lossy(message));
        respond(&[b"\x01\x81\xa9Announced", ANNOUNCEMENT].concat());
    }));
    let announce_for_three_seconds = async || {
        for _ in 0..3 {
            for name in site.hosts.keys() {
                port.notify(name, None, &[b"\x01\x81\xa8Announce", ANNOUNCEMENT].concat()).unwrap();
            }
            sleep(SECOND).await;
        }
    };
    announce_for_three_seconds().await;
    site.reset_meters();
    let key_of = |node: &str| (0..100).find(|key| site.alarms().node_of(key).unwrap() == node).unwrap();
    let own = key_of(&node_name(0));
    site.run(own, vec![Step::Post(key_of("released")), Step::Schedule(4 * SECOND)]).await;
    announce_for_three_seconds().await;
    announce_for_three_seconds().await;
    assert_eq!(site.rings.keys(), [own]);
    assert_eq!(site.readers_of(MESSAGES).len(), 3);
    let received = received.lock().clone();
    assert!(received.contains("\u{1}\u{fffd}Scan") && !received.contains("Offer"), "{received}");

    site.cluster.crash("released").await;
    wait_until("its message is delivered", || site.rings.keys().len() == 2).await;
    sleep(2 * SECOND).await;
    site.scanner().await;
}
