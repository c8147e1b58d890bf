//! What operators see of the shards and of a rebalance (Z7, Z8).

use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use throng_runtime::status::{Column, Row, StatusTable};
use tokio::time::Instant;

use super::{
    HOME, Sharding, SlotMove, State,
    format::{CURSOR_KEY, MOVES, Move, OUTBOX, Phase},
};
use crate::store::{KeyRange, Revision, StoreError, StoreId, Transaction};

const OUTBOX_COUNT_MAX: usize = 10_000;
/// A rate is measured over at least this time.
const RATE_TIME_MIN: Duration = Duration::from_millis(500);
/// A revision counter that grows faster was raised, as at the start of a database.
const RATE_MAX: f64 = 1e7;

pub(super) static SHARDS: StatusTable<State, 2, 2> = StatusTable::new(
    "store_shards",
    "Shards",
    ["store", "shard"],
    [
        Column::gauge("available", "1 if this node can use the shard, and otherwise 0."),
        Column::counter("relayed", "Posted messages that this node has relayed to the shard."),
    ],
    rows,
);

/// One shard, as [`Sharding::status`] returns it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ShardStatus {
    /// Its name.
    pub name: String,
    /// Where its data is. It is empty if this node has not opened the shard.
    pub location: String,
    /// The id of its store, if it has joined.
    pub id: Option<StoreId>,
    /// Whether it is part of the store. Otherwise it is only in the settings, and the next rebalance adds it.
    pub has_joined: bool,
    /// Its slots of each sharded `Durable`.
    pub slots: BTreeMap<String, Vec<u16>>,
    /// The size of one copy of its data on disk.
    pub bytes: Option<u64>,
    /// The entries that all nodes have written or removed each second, since this node's previous status.
    /// Events and shared tables do not count.
    pub writes_per_second: Option<f64>,
    /// The batches of messages that wait for other shards, counted up to 10,000.
    pub outbox: usize,
    /// Why this node cannot use it, or why it takes no further data.
    pub problem: Option<String>,
}

/// How far a rebalance has got.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct RebalanceProgress {
    /// The slots that have arrived.
    pub slots_moved: usize,
    /// The slots of all moves.
    pub slots_total: usize,
    /// The running move. There is none while the last messages leave a retiring shard.
    pub current: Option<SlotMove>,
    /// The entries that the running move has copied. Its slots arrive after most of them.
    pub entries_copied: u64,
    /// Whether the running move only has copies left to remove.
    pub is_cleaning: bool,
    /// Whether it is being undone.
    pub is_cancelled: bool,
    /// The shard that leaves the store.
    pub retiring: Option<String>,
    /// What delays it.
    pub problem: Option<String>,
}

#[derive(Clone, Copy)]
pub(super) struct RateSample {
    time: Instant,
    revision: Revision,
    rate: Option<f64>,
}

impl Sharding {
    /// The home, the shards that have joined, and the other shards in this node's settings.
    ///
    /// # Errors
    ///
    /// The home fails. The errors of other shards are their [`problem`](ShardStatus::problem).
    ///
    /// # Cancel safety
    ///
    /// It changes no data.
    pub async fn status(&self) -> Result<Vec<ShardStatus>, StoreError> {
        self.current(HOME).await?;
        let durables = self.sharded_names().await?;
        let joined = self.names();
        let open = self.state.names();
        let others = open.iter().filter(|name| !joined.contains(name));
        let reads = Vec::from_iter(joined.iter().chain(others).map(|name| self.status_of(name)));
        let mut all = join_all(reads).await;
        let view = self.view();
        for status in &mut all {
            for durable in &durables {
                status
                    .slots
                    .insert(durable.clone(), Vec::from_iter(view.maps.slots_of(durable, &status.name)));
            }
        }
        Ok(all)
    }

    /// The progress of the running rebalance, if there is one.
    ///
    /// # Errors
    ///
    /// The home fails.
    ///
    /// # Cancel safety
    ///
    /// It changes no data.
    pub async fn progress(&self) -> Result<Option<RebalanceProgress>, StoreError> {
        let Some((plan, _)) = self.read_plan().await? else { return Ok(None) };
        let slots_left = plan.moves.iter().map(|planned| planned.slots.len()).sum();
        let mut progress = RebalanceProgress {
            slots_moved: plan.slots_total.saturating_sub(slots_left),
            slots_total: plan.slots_total,
            current: plan.moves.first().map(Move::summary),
            is_cancelled: plan.is_cancelled,
            retiring: plan.retiring,
            problem: plan.problem,
            ..RebalanceProgress::default()
        };
        if let Some(planned) = plan.moves.first() {
            if let Err(error) = self.read_move(planned, &mut progress).await {
                progress.problem = Some(error.to_string());
            }
            let arrived = self.view().maps.slots_of(&planned.durable, &planned.to);
            progress.slots_moved += arrived.intersection(&planned.slots).count();
        }
        Ok(Some(progress))
    }

    /// Returns a new revision of a shard, and changes nothing.
    pub(super) async fn probe(&self, shard: &str) -> Result<Revision, StoreError> {
        Ok(self.commit_on(shard, Transaction::new().remove(&MOVES, "probe")).await?[0])
    }

    async fn read_move(&self, planned: &Move, progress: &mut RebalanceProgress) -> Result<(), StoreError> {
        self.outage_of(&planned.from).or_else(|| self.outage_of(&planned.to)).map_or(Ok(()), Err)?;
        progress.is_cleaning = self.current(&planned.from).await?.record.phase() == Some(Phase::Cleaning);
        progress.entries_copied =
            self.read_cursor(&planned.to, CURSOR_KEY, planned.id).await?.0.entries_copied;
        Ok(())
    }

    async fn status_of(&self, name: &Arc<str>) -> ShardStatus {
        let id = if **name == *HOME {
            Some(self.home.id())
        } else {
            self.view().member(name).map(|member| member.id)
        };
        let location = self.shard(name).map(|store| store.current_location()).unwrap_or_default();
        let mut status = ShardStatus {
            name: name.to_string(),
            location,
            id,
            has_joined: id.is_some(),
            ..ShardStatus::default()
        };
        let result = tokio::select! {
            biased;
            outage = self.until_outage(name) => Err(outage),
            result = self.measure(name, &mut status) => result,
        };
        ShardStatus { problem: result.err().map(|error| error.to_string()), ..status }
    }

    async fn measure(&self, name: &str, status: &mut ShardStatus) -> Result<(), StoreError> {
        let store = self.store_of(name)?;
        status.bytes = store.backend().bytes().await?;
        if status.has_joined {
            self.current(name).await?;
            status.outbox = store.count(&OUTBOX, KeyRange::prefix([]), OUTBOX_COUNT_MAX).await?;
            status.writes_per_second = self.measure_rate(name).await?;
        }
        store.shortage().map_or(Ok(()), Err)
    }

    async fn measure_rate(&self, name: &str) -> Result<Option<f64>, StoreError> {
        let shard = self.state.shard(name)?;
        let samples = &shard.rate;
        let last = *samples.lock();
        if let Some(recent) = last.filter(|last| last.time.elapsed() < RATE_TIME_MIN) {
            return Ok(recent.rate);
        }
        let revision = self.probe(name).await?;
        let rate_since = |last: RateSample| {
            revision.0.saturating_sub(last.revision.0 + 1) as f64 / last.time.elapsed().as_secs_f64()
        };
        let rate = last.map(rate_since).filter(|rate| *rate < RATE_MAX);
        *samples.lock() = Some(RateSample { time: Instant::now(), revision, rate });
        Ok(rate)
    }
}

/// Returns a status row for each further shard. The home's back end has its own warnings.
fn rows(state: &State) -> Vec<Row<2, 2>> {
    let row_of = |name: Arc<str>| {
        let outage = state.outage_of(&name);
        let relayed = state.shard(&name).map_or(0, |shard| shard.relayed.load(Relaxed));
        let row = Row::new([&state.location, &name], [f64::from(outage.is_none()), relayed as f64]);
        match outage {
            Some(outage) => row.warn(outage),
            None => row,
        }
    };
    state.view.load().names().into_iter().filter(|name| **name != *HOME).map(row_of).collect()
}
