//! Waits on any node until a projector has reached a position (O29).

use std::time::Duration;

use throng_codec::key;
use tokio::time::{sleep, timeout};

use super::{Projection, ProjectionError, read_model::Failure};
use crate::{
    format::{EVENTS, EventKey, PROJECTIONS, ProjectionRecord},
    process::events::feed::{POLL_INTERVAL, head},
    store::StoreError,
};

/// The pause after a failure of the store.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

#[derive(Clone, Copy)]
pub(super) enum Goal<'a> {
    Position(u64),
    Event {
        id: &'a str,
        version: u64,
    },
    /// The last event of the store.
    Head,
}

impl Projection {
    pub(super) async fn wait(&self, mut goal: Goal<'_>, limit: Duration) -> Result<(), ProjectionError> {
        let mut detail = "the store did not reply".to_owned();
        let attempts = async {
            loop {
                match self.wait_once(&mut goal, &mut detail).await {
                    Err(ProjectionError::Store(
                        error @ (StoreError::Unavailable(_) | StoreError::Overloaded),
                    )) => {
                        detail = match error {
                            // The cause names the server, which may be the database of the projection.
                            StoreError::Unavailable(cause) => cause.to_string(),
                            other => other.to_string(),
                        };
                        sleep(RETRY_PAUSE).await;
                    }
                    result => return result,
                }
            }
        };
        let result = timeout(limit, attempts).await;
        result.unwrap_or_else(|_| {
            Err(ProjectionError::Timeout { name: self.name.clone(), timeout: limit, detail })
        })
    }

    /// Keeps in `detail` what a timeout would say.
    async fn wait_once(&self, goal: &mut Goal<'_>, detail: &mut String) -> Result<(), ProjectionError> {
        let wanted = self.position_of(*goal).await?;
        *goal = Goal::Position(wanted);
        let news = self.store.subscribe(&PROJECTIONS);
        loop {
            news.clear();
            let found = self.shared_read().await?;
            let revision = found.as_ref().map_or(0, |(_, revision)| revision.0);
            *detail = match found.map(|(record, _)| record) {
                None => {
                    "the projector has not started yet; check that it is a child of a supervisor".to_owned()
                }
                Some(record) if self.is_done(&record, wanted).await? => break,
                Some(record) => match record.stop {
                    Some(stop) => {
                        return Err(ProjectionError::Stopped { name: self.name.clone(), stop: stop.into() });
                    }
                    None => {
                        let obstacle = self.obstacle().map_or_else(String::new, |cause| format!("; {cause}"));
                        format!(
                            "the projector is at position {} of {wanted}{obstacle}",
                            record.checkpoint.position
                        )
                    }
                },
            };
            let _ = timeout(POLL_INTERVAL, news.until_news_after(revision)).await;
        }
        *detail = "this node's copies of the projection's tables are not up to date".to_owned();
        Ok(self.model.refresh().await.map_err(Failure::into_text).map_err(StoreError::unavailable)?)
    }

    /// The record of another kind of projector says nothing about this one.
    async fn is_done(&self, record: &ProjectionRecord, wanted: u64) -> Result<bool, StoreError> {
        let is_recorded = self.owns(record) && !record.is_clearing && record.checkpoint.position >= wanted;
        Ok(is_recorded && !self.has_new_table(record).await? && self.has_reached(wanted).await?)
    }

    /// Whether the tables of this projector have the events up to a position.
    pub(super) async fn includes(&self, position: u64) -> Result<bool, StoreError> {
        match self.shared_read().await? {
            Some((record, _)) => self.is_done(&record, position).await,
            None => Ok(position == 0),
        }
    }

    /// Whether a model outside of the store confirms a position of the record. It does not after a restore of
    /// its database.
    async fn has_reached(&self, position: u64) -> Result<bool, StoreError> {
        let own =
            self.model.own_checkpoint().await.map_err(Failure::into_text).map_err(StoreError::unavailable)?;
        Ok(own.is_none_or(|own| own.position >= position))
    }

    async fn position_of(&self, goal: Goal<'_>) -> Result<u64, ProjectionError> {
        match goal {
            Goal::Position(position) => Ok(position),
            Goal::Head => Ok(head(&self.store).await?),
            // A command without events returns this version for a new aggregate.
            Goal::Event { version: 0, .. } => Ok(0),
            Goal::Event { id, version } => {
                let json = key::encode(&id.to_owned()).map_err(StoreError::invalid)?;
                let entry = self
                    .store
                    .get(&EVENTS, &EventKey { kind: self.kind, id: &json, version }.encode())
                    .await?;
                let missing = || ProjectionError::NoEvent { stream: format!("{}[{id}]", self.kind), version };
                entry.map(|entry| entry.revision.0).ok_or_else(missing)
            }
        }
    }
}
