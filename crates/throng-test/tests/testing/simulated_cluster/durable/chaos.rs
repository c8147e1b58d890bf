//! Random faults under load: no call fails, and each takes effect once, at the place that its reply names.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering::Relaxed},
};

use rand::{RngExt, SeedableRng, rngs::SmallRng};

use super::{journal::Step::*, *};

/// Adds numbers from `first` on. Returns each with the length of the journal after it.
async fn write(journal: DurableVia<Journal>, first: u32, is_over: Arc<AtomicBool>) -> Vec<(u32, usize)> {
    let mut written = Vec::new();
    for number in (first..).take_while(|_| !is_over.load(Relaxed)) {
        written.push((number, journal.run(vec![Add(number)]).timeout(30 * SECOND).await.unwrap()));
        sleep(150 * MILLISECOND).await;
    }
    written
}

/// The callers are on "a" and "b", so only "c" and "d" end.
async fn inject_faults(fixture: &mut JournalCluster, random: &mut SmallRng) {
    let (any, mortal) =
        (["a", "b", "c", "d"][random.random_range(0..4)], ["c", "d"][random.random_range(0..2)]);
    let time = random.random_range(0..4_000) * MILLISECOND;
    match random.random_range(0..7) {
        0 => drop(fixture.crash(mortal).await),
        1 => fixture.stop(mortal).await,
        2 => fixture.cluster.pause(mortal),
        3 => fixture.cluster.partition(&[any]),
        4 => fixture.cluster.cut("a", mortal),
        5 => fixture.cluster.reset("b", mortal),
        _ => fixture.access(any).set_outage(true),
    }
    sleep(time).await;
    fixture.cluster.resume(mortal);
    fixture.hosts.values().for_each(|host| host.access.set_outage(false));
    fixture.cluster.repair().await;
    if !fixture.hosts.contains_key(mortal) {
        fixture.start_node(mortal).await;
    }
}

async fn run(seed: u64) {
    println!("seed {seed}: repeat it with DURABLE_SEED={seed}");
    let (mut fixture, mut random) =
        (JournalCluster::with(Setup { seed, ..Setup::default() }).await, SmallRng::seed_from_u64(seed));
    fixture.start_node("d").await;
    let is_over = Arc::new(AtomicBool::new(false));
    let start = |key: &str, from, first| tokio::spawn(write(fixture.via(from, key), first, is_over.clone()));
    let writers = Vec::from_iter(keys(6).map(|key| [start(&key, "a", 0), start(&key, "b", 1 << 20)]));
    for _ in 0..6 {
        sleep(random.random_range(0..300) * MILLISECOND).await;
        inject_faults(&mut fixture, &mut random).await;
    }
    is_over.store(true, Relaxed);
    for (key, [first, second]) in keys(6).zip(writers) {
        let mut written = [first.await.unwrap(), second.await.unwrap()].concat();
        written.sort_by_key(|(_, length)| *length);
        let stored = Vec::from_iter(fixture.entries("c", &key).await.into_iter().zip(1..));
        assert!(stored == written, "seed {seed}, {key}: {stored:?} is stored, and {written:?} was answered");
    }
}

#[tokio::test(start_paused = true)]
async fn u13_calls_take_effect_once_under_random_faults() {
    let chosen = std::env::var("DURABLE_SEED").ok().map(|seed| seed.parse().unwrap());
    for seed in chosen.map_or(0..=1, |seed| seed..=seed) {
        run(seed).await;
    }
}
