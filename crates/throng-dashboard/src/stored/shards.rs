//! Reads the status of sharded stores. All open pages share one reading, because it asks every shard.

use std::{sync::Arc, time::Duration};

use throng_durable::{
    __private::store_local,
    Store,
    shards::{HOME, RebalanceProgress, ShardStatus, Sharding},
};
use throng_runtime::Node;
use tokio::{sync::Mutex, time::Instant};

use super::{StoredError, if_available};

/// Age at which a reading is replaced.
const AGE_MAX: Duration = Duration::from_secs(1);

/// What was read of one store.
pub(crate) struct ShardsReading {
    pub(crate) store_id: String,
    pub(crate) location: String,
    pub(crate) shards: Result<Shards, StoredError>,
    taken: Instant,
}

pub(crate) struct Shards {
    /// The home comes first.
    pub(crate) all: Vec<ShardStatus>,
    pub(crate) rebalance: Option<RebalanceProgress>,
}

#[derive(Default)]
struct LatestReading(Mutex<Option<Arc<ShardsReading>>>);

pub(crate) async fn read_shards(node: &Node) -> Vec<Arc<ShardsReading>> {
    let mut readings = Vec::new();
    for store in Store::of_node(node) {
        if let Ok(sharding) = store.sharding() {
            readings.push(recent_reading(&store, &sharding).await);
        }
    }
    readings
}

async fn recent_reading(store: &Store, sharding: &Sharding) -> Arc<ShardsReading> {
    let latest = store_local::<LatestReading>(store);
    let mut latest = latest.0.lock().await;
    if let Some(reading) = latest.as_ref().filter(|reading| reading.taken.elapsed() < AGE_MAX) {
        return reading.clone();
    }
    let shards = if_available(store, read(sharding)).await;
    let reading = ShardsReading {
        store_id: store.id().to_string(),
        location: store.location().to_owned(),
        shards,
        taken: Instant::now(),
    };
    latest.insert(Arc::new(reading)).clone()
}

async fn read(sharding: &Sharding) -> Result<Shards, StoredError> {
    let mut all = sharding.status().await?;
    // A shard keeps its place and its colour when it joins or retires.
    all.sort_by_key(|shard| (shard.name != HOME, shard.name.clone()));
    Ok(Shards { all, rebalance: sharding.progress().await? })
}
