//! What operators see of projectors and ask of them. It needs only the store (O30).

use super::{
    Projection, ProjectionError, ProjectionStop,
    record::{self, replacement},
};
use crate::{
    format::{self, PROJECTIONS, ProjectionRecord},
    process::events::feed::head,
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
    /// The position up to which the events have taken effect.
    pub position: u64,
    /// The number of later events in the store, of all kinds.
    pub behind: u64,
    /// The number of events that were skipped since its first start or its last rebuild.
    pub skipped: u64,
    /// Where and why it has stopped, if it has.
    pub stop: Option<ProjectionStop>,
}

impl Projection {
    pub(super) async fn status(&self) -> Result<ProjectionStatus, StoreError> {
        let record = self.shared_read().await?.map_or_else(|| self.new_record(), |(record, _)| record);
        Ok(status_of(self.name.clone(), record, head(&self.store).await?))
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
    let records = record::read_all(store).await?;
    let head = head(store).await?;
    Ok(records.into_iter().map(|(name, record)| status_of(name, record, head)).collect())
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
    let (ProjectionRecord { kind, is_handler, .. }, _) = expect(store, name).await?;
    if is_handler {
        return Err(ProjectionError::IsHandler { name: name.to_owned() });
    }
    // The write has no condition, because a busy runner could win every race.
    let record = ProjectionRecord { is_clearing: true, ..ProjectionRecord::new(kind, false) };
    Ok(record::commit(store, Transaction::new().put(&PROJECTIONS, name, format::encode(&record))).await?)
}

/// Commits a change if `edit` returns true. A stopped runner writes nothing, so only other operators can
/// conflict.
async fn change(
    store: &Store,
    name: &str,
    edit: impl Fn(&mut ProjectionRecord) -> bool,
) -> Result<bool, ProjectionError> {
    loop {
        let (mut record, revision) = expect(store, name).await?;
        if !edit(&mut record) {
            return Ok(false);
        }
        match record::commit(store, replacement(name, Some(revision), &record)).await {
            Err(StoreError::Conflict) => {}
            committed => return Ok(committed.map(|()| true)?),
        }
    }
}

async fn expect(store: &Store, name: &str) -> Result<(ProjectionRecord, Revision), ProjectionError> {
    record::read(store, name).await?.ok_or_else(|| ProjectionError::Unknown { name: name.to_owned() })
}

fn status_of(name: String, record: ProjectionRecord, head: u64) -> ProjectionStatus {
    let ProjectionRecord { kind, is_handler, checkpoint, skipped, stop, .. } = record;
    let position = checkpoint.position;
    let stop = stop.map(ProjectionStop::from);
    ProjectionStatus {
        name,
        kind,
        is_handler,
        position,
        behind: head.saturating_sub(position),
        skipped,
        stop,
    }
}
