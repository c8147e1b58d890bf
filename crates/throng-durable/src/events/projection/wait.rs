//! Waits on any node until a projector has reached a position (O29).

use std::{collections::BTreeMap, time::Duration};

use throng_codec::key;
use tokio::time::{sleep, timeout};

use super::{
    Projection,
    error::ProjectionError,
    feeds::{Positions, read_heads},
    read_model::Failure,
};
use crate::{
    event_log::{POLL_INTERVAL, Partition, all_feeds},
    format::{EventKey, Feed, PROJECTIONS, ProjectionRecord},
    store::StoreError,
};

/// The pause after a failure of the store.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

pub(super) enum Goal<'a> {
    Position(u64),
    Event {
        id: &'a str,
        version: u64,
    },
    /// The last event of each feed.
    Head,
    /// What the first attempt has found for one of the other goals.
    Resolved(Positions),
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
        self.layout.check(&self.store, self.kind).await?;
        let wanted = self.positions_of(goal).await?;
        *goal = Goal::Resolved(wanted.clone());
        for (partition, wanted) in by_partition(&wanted) {
            self.wait_for_partition(partition, &wanted, detail).await?;
        }
        *detail = "this node's copies of the projection's tables are not up to date".to_owned();
        Ok(self.model.refresh().await.map_err(Failure::into_text).map_err(StoreError::unavailable)?)
    }

    async fn wait_for_partition(
        &self,
        partition: Partition,
        wanted: &Positions,
        detail: &mut String,
    ) -> Result<(), ProjectionError> {
        let news = self.store.subscribe(&PROJECTIONS);
        loop {
            news.clear();
            let found = self.shared_read(partition).await?;
            let revision = found.as_ref().map_or(0, |(_, revision)| revision.0);
            *detail = match found.map(|(record, _)| record) {
                None => {
                    "the projector has not started yet; check that it is a child of a supervisor".to_owned()
                }
                Some(record) if self.is_done(&record, wanted).await? => return Ok(()),
                Some(record) => match record.stop {
                    Some(stop) => {
                        return Err(ProjectionError::Stopped { name: self.name.clone(), stop: stop.into() });
                    }
                    None => {
                        let obstacle = self.obstacle().map_or_else(String::new, |cause| format!("; {cause}"));
                        format!("the projector is at {}{obstacle}", describe_lag(&record, wanted))
                    }
                },
            };
            let _ = timeout(POLL_INTERVAL, news.until_news_after(revision)).await;
        }
    }

    /// The record of another kind of projector says nothing about this one.
    async fn is_done(&self, record: &ProjectionRecord, wanted: &Positions) -> Result<bool, StoreError> {
        let is_recorded = self.owns(record) && !record.is_clearing && lagging_feed(record, wanted).is_none();
        Ok(is_recorded && !self.has_new_table(record).await? && self.has_reached(wanted).await?)
    }

    /// Whether the tables of this projector have the events up to these positions.
    pub(super) async fn includes(&self, wanted: &Positions) -> Result<bool, StoreError> {
        for (partition, wanted) in by_partition(wanted) {
            let is_included = match self.shared_read(partition).await? {
                Some((record, _)) => self.is_done(&record, &wanted).await?,
                None => wanted.values().all(|position| *position == 0),
            };
            if !is_included {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Whether a model outside of the store confirms positions of the record. It does not after a restore of
    /// its database.
    async fn has_reached(&self, wanted: &Positions) -> Result<bool, StoreError> {
        let feeds = Vec::from_iter(wanted.keys().copied());
        let own = self.model.own_checkpoints(&feeds).await;
        let own = own.map_err(Failure::into_text).map_err(StoreError::unavailable)?;
        Ok(own.iter().all(|(feed, own)| own.position >= wanted[feed]))
    }

    async fn positions_of(&self, goal: &Goal<'_>) -> Result<Positions, ProjectionError> {
        Ok(match goal {
            Goal::Resolved(positions) => positions.clone(),
            Goal::Position(position) => Positions::from([self.layout.split_position(*position)]),
            Goal::Head => read_heads(&self.store, self.kind, &all_feeds(self.layout)).await.all()?,
            // A command without events returns this version for a new aggregate.
            Goal::Event { version: 0, .. } => Positions::from([self.layout.split_position(0)]),
            Goal::Event { id, version } => Positions::from([self.find_event(id, *version).await?]),
        })
    }

    async fn find_event(&self, id: &str, version: u64) -> Result<(Feed, u64), ProjectionError> {
        let json = key::encode(&id.to_owned()).map_err(StoreError::invalid)?;
        let feed = self.layout.feed_of(&json);
        let key = EventKey { kind: self.kind, id: &json, version }.encode();
        let entry = self.store.get(&feed.space(self.kind), &key).await?;
        let missing = || ProjectionError::NoEvent { stream: format!("{}[{id}]", self.kind), version };
        entry.map(|entry| (feed, entry.revision.0)).ok_or_else(missing)
    }
}

fn by_partition(positions: &Positions) -> BTreeMap<Partition, Positions> {
    let mut partitions = BTreeMap::<_, Positions>::new();
    for (&feed, &position) in positions {
        partitions.entry(Partition::of(feed)).or_default().insert(feed, position);
    }
    partitions
}

fn lagging_feed(record: &ProjectionRecord, wanted: &Positions) -> Option<Feed> {
    wanted.keys().copied().find(|feed| record.checkpoint_in(*feed).position < wanted[feed])
}

fn describe_lag(record: &ProjectionRecord, wanted: &Positions) -> String {
    let feed = lagging_feed(record, wanted).or(wanted.keys().next().copied());
    let feed = feed.expect("a wait for a partition has one of its feeds");
    let position = record.checkpoint_in(feed).position;
    match feed {
        Feed::Common => format!("position {position} of {}", wanted[&feed]),
        Feed::Slot(slot) => format!("event {position} of {} in slot {slot}", wanted[&feed]),
    }
}
