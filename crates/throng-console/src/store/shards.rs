//! Answers the requests about shards (Z7). Each change is logged.

use std::time::Duration;

use throng_durable::{
    Store, StoreError,
    shards::{RebalanceOptions, RebalanceProgress, ShardStatus, Sharding, SlotMove},
};
use tokio::{sync::mpsc, time::sleep};

use super::{RebalanceInfo, RebalancePlanInfo, ShardInfo, ShardsInfo, SlotMoveInfo, answer::WorkResult};
use crate::protocol::Reply;

/// The time over which the rates of writes are measured.
const RATE_WINDOW: Duration = Duration::from_millis(500);
const PROGRESS_PERIOD: Duration = Duration::from_millis(200);

const UNFINISHED: &str = "the rebalance has ended with slots left to move: it was cancelled, or a further \
    Durable was sharded meanwhile; run the command again to move them";

/// The store of one shard.
pub(super) fn find(store: &Store, name: &str) -> WorkResult<Store> {
    let advice = "`throng store shards` lists the shards, and their problems";
    Ok(store
        .sharding()?
        .shard(name)
        .ok_or_else(|| format!("this node has no open shard {name:?}; {advice}"))?)
}

pub(super) async fn list(store: &Store) -> Result<Reply, StoreError> {
    let sharding = store.sharding()?;
    // A status has the rates since the status before it.
    sharding.status().await?;
    sleep(RATE_WINDOW).await;
    let shards = sharding.status().await?.into_iter().map(shard_info).collect();
    let rebalance = sharding.progress().await?.map(rebalance_info);
    Ok(Reply::Shards(Box::new(ShardsInfo { shards, rebalance })))
}

pub(super) async fn plan(store: &Store, retire: Option<String>) -> Result<Reply, StoreError> {
    let sharding = store.sharding()?;
    let moves = Vec::from_iter(sharding.plan(&options(retire)).await?.into_iter().map(move_info));
    let ends_rollback = !moves.is_empty() && sharding.names().len() == 1;
    Ok(Reply::RebalancePlan(RebalancePlanInfo { moves, ends_rollback }))
}

pub(super) async fn progress(store: &Store) -> Result<Reply, StoreError> {
    let progress = store.sharding()?.progress().await?;
    Ok(Reply::Rebalancing(progress.map(|progress| Box::new(rebalance_info(progress)))))
}

pub(super) async fn rebalance(
    store: &Store,
    retire: Option<String>,
    bytes_per_second_max: Option<u64>,
    replies: &mpsc::Sender<Reply>,
) -> WorkResult<Reply> {
    let sharding = store.sharding()?;
    let mut options = options(retire);
    let is_same = |running: RebalanceProgress| running.retiring == options.retire && !running.is_cancelled;
    // An operator who only watches again keeps the rate.
    if bytes_per_second_max.is_some() || !sharding.progress().await?.is_some_and(is_same) {
        options.bytes_per_second_max = bytes_per_second_max.unwrap_or(options.bytes_per_second_max);
        sharding.start(&options).await?;
        tracing::info!(retire = options.retire, bytes_per_second_max, "an operator requested a rebalance");
    }
    watch(&sharding, replies).await?;
    if !is_complete(&sharding, &options).await? {
        return Err(UNFINISHED.into());
    }
    Ok(Reply::Rebalanced { retired: options.retire })
}

pub(super) async fn cancel(store: &Store, replies: &mpsc::Sender<Reply>) -> WorkResult<Reply> {
    let sharding = store.sharding()?;
    let was_running = sharding.progress().await?.is_some();
    if was_running {
        sharding.cancel().await?;
        tracing::info!("an operator cancelled the rebalance");
        watch(&sharding, replies).await?;
    }
    Ok(Reply::RebalanceCancelled { was_running })
}

/// Sends the progress until no rebalance runs. An outage is shown as a problem, because it only delays moves.
async fn watch(sharding: &Sharding, replies: &mpsc::Sender<Reply>) -> Result<(), String> {
    let mut latest = None;
    loop {
        let info = match (sharding.progress().await, latest) {
            (Ok(None), _) => return Ok(()),
            (Ok(Some(progress)), _) => rebalance_info(progress),
            (Err(error @ StoreError::Unavailable(_)), Some(latest)) => {
                RebalanceInfo { problem: Some(error.to_string()), ..latest }
            }
            (Err(error), _) => {
                return Err(format!("the rebalance continues, but its progress cannot be read: {error}"));
            }
        };
        // The receiver owns this work, so it is there.
        let _ = replies.send(Reply::Rebalancing(Some(Box::new(info.clone())))).await;
        latest = Some(info);
        sleep(PROGRESS_PERIOD).await;
    }
}

/// Another operator may have cancelled the rebalance between two looks at its progress.
async fn is_complete(sharding: &Sharding, options: &RebalanceOptions) -> Result<bool, StoreError> {
    Ok(match &options.retire {
        Some(name) => !sharding.status().await?.iter().any(|shard| shard.name == *name && shard.has_joined),
        None => sharding.plan(options).await?.is_empty(),
    })
}

fn options(retire: Option<String>) -> RebalanceOptions {
    let mut options = RebalanceOptions::default();
    options.retire = retire;
    options
}

fn shard_info(status: ShardStatus) -> ShardInfo {
    ShardInfo {
        name: status.name,
        location: status.location,
        id: status.id.map(|id| id.to_string()),
        has_joined: status.has_joined,
        slots: status.slots.into_iter().map(|(durable, slots)| (durable, slots.len())).collect(),
        bytes: status.bytes,
        writes_per_second: status.writes_per_second,
        outbox: status.outbox,
        problem: status.problem,
    }
}

pub(super) fn rebalance_info(progress: RebalanceProgress) -> RebalanceInfo {
    RebalanceInfo {
        slots_moved: progress.slots_moved,
        slots_total: progress.slots_total,
        current: progress.current.map(move_info),
        entries_copied: progress.entries_copied,
        is_cleaning: progress.is_cleaning,
        is_cancelled: progress.is_cancelled,
        retiring: progress.retiring,
        problem: progress.problem,
    }
}

fn move_info(SlotMove { durable, from, to, slots, .. }: SlotMove) -> SlotMoveInfo {
    SlotMoveInfo { durable, from, to, slots }
}
