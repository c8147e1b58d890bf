//! Partitions of five shapes, from seeds, while all nodes write.

use std::{
    collections::BTreeSet,
    panic::catch_unwind,
    sync::atomic::{AtomicU64, Ordering},
    thread,
    time::Duration,
};

use futures_util::future::join_all;
use rand::{RngExt, SeedableRng, rngs::SmallRng, seq::SliceRandom};
use throng_test::SimulatedCluster;
use tokio::time::{Instant, sleep, timeout};

use super::{NotebookCluster, Notebooks, notebook::RemoteNotebookClient};
use crate::simulated_cluster::faults::variable;

const NODES: [&str; 5] = ["a", "b", "c", "d", "e"];
/// The first half is permanent.
const KEYS: u32 = 12;

#[derive(Clone, Copy, Debug)]
enum Shape {
    Halves,
    /// Each node reaches its two neighbours.
    Ring,
    /// One node reaches both halves.
    Bridge,
    /// One half hears the other, and is not heard.
    OneWay,
    Flapping,
}

const SHAPES: [Shape; 5] = [Shape::Halves, Shape::Ring, Shape::Bridge, Shape::OneWay, Shape::Flapping];

fn milliseconds(rng: &mut SmallRng, range: std::ops::Range<u64>) -> Duration {
    Duration::from_millis(rng.random_range(range))
}

async fn partition(cluster: &SimulatedCluster, shape: Shape, rng: &mut SmallRng) {
    let mut nodes = NODES;
    for _ in 0..if matches!(shape, Shape::Flapping) { 4 } else { 1 } {
        nodes.shuffle(rng);
        let size = rng.random_range(1..=2);
        let across =
            |from: usize| nodes[..size].iter().flat_map(move |a| (from..5).map(move |b| (*a, nodes[b])));
        match shape {
            Shape::Halves | Shape::Flapping => cluster.partition(&nodes[..size]),
            Shape::Ring => (0..5).for_each(|node| cluster.cut(nodes[node], nodes[(node + 2) % 5])),
            Shape::Bridge => across(size + 1).for_each(|(a, b)| cluster.cut(a, b)),
            Shape::OneWay => across(size).for_each(|(a, b)| cluster.cut_one_way(a, b)),
        }
        sleep(milliseconds(rng, if matches!(shape, Shape::Flapping) { 500..3_500 } else { 4_000..12_000 }))
            .await;
        // The next cut may come before the nodes have found each other, or during their handoffs.
        let _ = timeout(Duration::from_millis(2), cluster.repair()).await;
        sleep(milliseconds(rng, 0..1_500)).await;
    }
}

/// Returns the writes that were acknowledged.
async fn write(notebooks: Notebooks, writer: u64, mut rng: SmallRng, until: Instant) -> Vec<(u32, u64)> {
    let mut writes = Vec::new();
    while Instant::now() < until {
        let (key, note) = (rng.random_range(0..KEYS), writer << 32 | writes.len() as u64);
        let write = notebooks.via(key).write(note).into_future();
        writes.push(tokio::spawn(async move { write.await.ok().map(|_| (key, note)) }));
        sleep(milliseconds(&mut rng, 0..200)).await;
    }
    join_all(writes).await.into_iter().filter_map(Result::unwrap).collect()
}

/// Returns the number of duplicates that have ended.
async fn cycle(seed: u64) -> usize {
    let (mut rng, shape) = (SmallRng::seed_from_u64(seed), SHAPES[seed as usize % SHAPES.len()]);
    let fixture =
        NotebookCluster::new(SimulatedCluster::with_seed(seed), Notebooks::merging).with(&NODES).await;
    fixture.journal.lock().merge_time = milliseconds(&mut rng, 0..400);
    fixture.start_permanent("a", KEYS / 2).await;
    let until = Instant::now() + Duration::from_secs(16);
    let writers = (0..).zip(NODES).map(|(writer, node)| {
        write(fixture.on(node).clone(), writer, SmallRng::seed_from_u64(rng.random()), until)
    });
    let writers = join_all(writers.collect::<Vec<_>>());
    let (acknowledged, ()) = tokio::join!(writers, partition(&fixture.cluster, shape, &mut rng));
    fixture.cluster.repair().await;
    fixture.settled(KEYS).await;

    let mut notes = BTreeSet::new();
    for key in 0..KEYS {
        notes.extend(fixture.on("a").via(key).read().await.unwrap().into_iter().map(|note| (key, note)));
    }
    let acknowledged = acknowledged.concat();
    let missing: Vec<_> = acknowledged.iter().filter(|write| !notes.contains(write)).collect();
    assert!(
        missing.is_empty() && acknowledged.len() > 100,
        "{shape:?}: of {} writes, these are missing: {missing:?}",
        acknowledged.len()
    );
    fixture.journal.lock().events.iter().filter(|event| event.contains("loses to")).count()
}

/// `THRONG_SEEDS` is the number of seeds, from `THRONG_FIRST_SEED` on.
#[test]
fn k18_k19_k20_after_a_partition_of_any_shape_each_key_has_one_process_with_all_writes() {
    let (first, seeds) = (variable("THRONG_FIRST_SEED").unwrap_or(0), variable("THRONG_SEEDS").unwrap_or(10));
    let (next, conflicts) = (AtomicU64::new(first), AtomicU64::new(0));
    let run_seeds = || {
        while let Some(seed) = Some(next.fetch_add(1, Ordering::Relaxed)).filter(|seed| *seed < first + seeds)
        {
            let runtime = || {
                tokio::runtime::Builder::new_current_thread()
                    .enable_time()
                    .start_paused(true)
                    .build()
                    .unwrap()
            };
            let Ok(lost) = catch_unwind(|| runtime().block_on(cycle(seed))) else {
                panic!(
                    "THRONG_FIRST_SEED={seed} THRONG_SEEDS=1 cargo test-workspace --test testing partitions::"
                );
            };
            conflicts.fetch_add(lost as u64, Ordering::Relaxed);
        }
    };
    thread::scope(|scope| {
        (0..thread::available_parallelism().map_or(1, usize::from)).for_each(|_| drop(scope.spawn(run_seeds)))
    });
    let conflicts = conflicts.into_inner();
    println!("{seeds} seeds, {conflicts} conflicts");
    assert!(conflicts > 0 || seeds < 5);
}
