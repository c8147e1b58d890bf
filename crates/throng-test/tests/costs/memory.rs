//! The memory of an idle durable process on a cluster.

use std::{alloc::System, ops::Range, time::Duration};

use stats_alloc::{INSTRUMENTED_SYSTEM, StatsAlloc};
use throng::{
    durable::{MemoryBackend, Store},
    prelude::*,
};
use throng_test::SimulatedCluster;
use tokio::time::sleep;

use crate::counter::{Counter, DurableCounterClient};

#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

const KEYS: u32 = 2_000;
/// On the heap, without the allocator's overhead.
const BYTES_MAX: usize = 6_000;

fn live_bytes() -> usize {
    let stats = ALLOCATOR.stats();
    stats.bytes_allocated - stats.bytes_deallocated
}

#[tokio::test(start_paused = true)]
async fn u20_an_idle_process_that_has_answered_a_call_costs_few_bytes() {
    let mut cluster = SimulatedCluster::new();
    let node = cluster.start("a").await;
    let store = Store::new(&node, MemoryBackend::new());
    let counters = Durable::<Counter>::new("counters", &store).distributed(node.cluster());
    node.start(&counters).await.unwrap();
    let call = async |keys: Range<u32>| {
        for key in keys {
            counters.via(key).add().await.unwrap();
        }
        sleep(Duration::from_secs(1)).await;
        live_bytes()
    };
    // The store's entries, and the tables that only grow, are there before the measurement.
    call(0..KEYS).await;
    while counters.count() > 0 {
        sleep(Duration::from_secs(60)).await;
    }
    let before = live_bytes();
    let each = (call(0..KEYS).await - before) / KEYS as usize;
    assert_eq!(counters.count(), KEYS as usize);
    println!("{each} bytes each");
    assert!(each < BYTES_MAX, "{each} bytes");
}
