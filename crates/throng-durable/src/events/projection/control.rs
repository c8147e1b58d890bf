//! What operators see of projectors and ask of them. It needs only the store (O30).

use super::{
    Projection,
    error::ProjectionError,
    feeds::{Positions, read_heads},
    stop::ProjectionStop,
};
use crate::{
    event_log::{Partition, PartitionRecord, all_feeds, projectors, replacement},
    format::ProjectionRecord,
    store::{Revision, Store, StoreError, Transaction},
};

/// How far a [`Projector`](super::Projector) is.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ProjectionStatus {
    /// The name of the projector.
    pub name: String,
    /// The kind of the aggregates whose events it follows.
    pub kind: String,
    /// Whether it is an event handler.
    pub is_handler: bool,
    /// The position up to which the events have taken effect. For a sharded kind, the number of those events.
    pub position: u64,
    /// The number of later events in the store, of all kinds that are not sharded. For a sharded kind, the
    /// number of its own later events on the available shards.
    pub behind: u64,
    /// The number of events that were skipped since its first start or its last rebuild.
    pub skipped: u64,
    /// Where and why it has stopped, if it has. For a sharded kind, that of its first stopped partition.
    pub stop: Option<ProjectionStop>,
}

/// A status, with its figures for each feed.
pub(super) struct Progress {
    pub(super) status: ProjectionStatus,
    pub(super) positions: Positions,
    /// The slots of unavailable shards are missing.
    pub(super) heads: Positions,
}

impl Projection {
    pub(super) async fn progress(&self) -> Result<Progress, StoreError> {
        let mut records = Vec::new();
        for partition in Partition::all(self.layout) {
            let found = self.shared_read(partition).await?;
            let (record, revision) = found.unwrap_or_else(|| (self.new_record(), Revision(0)));
            records.push(PartitionRecord { partition, record, revision });
        }
        progress_of(&self.store, self.name.clone(), &records).await
    }
}

/// The projections and event handlers that have run on the store, sorted by name.
///
/// # Errors
///
/// The store fails, or is damaged.
///
/// # Cancel safety
///
/// A read changes nothing.
pub async fn projections(store: &Store) -> Result<Vec<ProjectionStatus>, StoreError> {
    let mut all = Vec::new();
    for (name, records) in projectors::read_all(store).await? {
        all.push(progress_of(store, name, &records).await?.status);
    }
    Ok(all)
}

/// As [`Projector::resume`](super::Projector::resume), by name.
///
/// # Errors
///
/// No projector has the name, or the store fails.
///
/// # Cancel safety
///
/// After the first poll, the projector may be resumed.
pub async fn resume_projection(store: &Store, name: &str) -> Result<bool, ProjectionError> {
    change(store, name, |record| record.stop.take().is_some()).await
}

/// As [`Projector::skip`](super::Projector::skip), by name.
///
/// # Errors
///
/// No projector of this name is stopped at this position, or the store fails.
///
/// # Cancel safety
///
/// After the first poll, the event may be skipped.
pub async fn skip_event(store: &Store, name: &str, position: u64) -> Result<(), ProjectionError> {
    let skip = |record: &mut ProjectionRecord| {
        record.skip = Some(position);
        record.skipped += 1;
        record.stop.take().is_some_and(|stop| stop.position == Some(position))
    };
    let is_skipped = change(store, name, skip).await?;
    is_skipped.then_some(()).ok_or_else(|| ProjectionError::NotStoppedAt { name: name.to_owned(), position })
}

/// As [`Projector::rebuild`](super::Projector::rebuild), by name.
///
/// # Errors
///
/// No projection has the name, or the store fails.
///
/// # Cancel safety
///
/// After the first poll, the rebuild may take place.
pub async fn rebuild_projection(store: &Store, name: &str) -> Result<(), ProjectionError> {
    let first = expect(store, name).await?.swap_remove(0);
    if first.record.is_handler {
        return Err(ProjectionError::IsHandler { name: name.to_owned() });
    }
    // The write has no condition, because a busy runner could win every race.
    let record = ProjectionRecord { is_clearing: true, ..ProjectionRecord::new(first.record.kind, false) };
    Ok(projectors::commit(store, projectors::reset(name, first.partition.layout(), &record)).await?)
}

/// Commits the records for which `edit` returns true. A stopped runner writes nothing, so only other
/// operators can conflict.
async fn change(
    store: &Store,
    name: &str,
    edit: impl Fn(&mut ProjectionRecord) -> bool,
) -> Result<bool, ProjectionError> {
    loop {
        let mut transaction = Transaction::new();
        for PartitionRecord { partition, mut record, revision } in expect(store, name).await? {
            if edit(&mut record) {
                let Transaction { conditions, writes, .. } = replacement(name, partition, revision, &record);
                transaction.conditions.extend(conditions);
                transaction.writes.extend(writes);
            }
        }
        if transaction.is_check() {
            return Ok(false);
        }
        match projectors::commit(store, transaction).await {
            Err(StoreError::Conflict) => {}
            committed => return Ok(committed.map(|()| true)?),
        }
    }
}

/// Returns at least one record.
async fn expect(store: &Store, name: &str) -> Result<Vec<PartitionRecord>, ProjectionError> {
    let records = projectors::read_partitions(store, name).await?;
    if records.is_empty() { Err(ProjectionError::Unknown { name: name.to_owned() }) } else { Ok(records) }
}

async fn progress_of(
    store: &Store,
    name: String,
    records: &[PartitionRecord],
) -> Result<Progress, StoreError> {
    let first = &records[0];
    let feeds = all_feeds(first.partition.layout());
    let heads = read_heads(store, &first.record.kind, &feeds).await.available(&feeds)?;
    let mut positions = Positions::new();
    let mut behind = 0;
    for PartitionRecord { partition, record, .. } in records {
        for feed in partition.feeds() {
            let position = record.checkpoint_in(feed).position;
            behind += heads.get(&feed).map_or(0, |head| head.saturating_sub(position));
            positions.insert(feed, position);
        }
    }
    let status = ProjectionStatus {
        name,
        kind: first.record.kind.clone(),
        is_handler: first.record.is_handler,
        position: positions.values().sum(),
        behind,
        skipped: records.iter().map(|each| each.record.skipped).sum(),
        stop: records.iter().find_map(|each| each.record.stop.clone()).map(ProjectionStop::from),
    };
    Ok(Progress { status, positions, heads })
}
