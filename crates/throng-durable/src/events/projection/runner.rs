//! The process of a partition: reads its record and its feeds, and commits one batch after the other.

use std::{future::poll_fn, sync::Arc, time::Duration};

use throng_runtime::{__private::catch, Backoff, Ctx, GenServer, Init};
use tokio::time::{sleep, timeout};

use super::{
    Projection,
    pace::Pace,
    read_model::{Advance, Batch, Failure, ModelFuture},
    reader::Reader,
};
use crate::{
    backup::copy_kind,
    context::DurableCtx,
    event_log::{
        News, POLL_INTERVAL, Partition,
        projectors::{self, checkpoint_of},
        replacement,
    },
    events::{error::EventError, recorded::event_name},
    format::{Feed, PROJECTIONS, ProjectionRecord, StoredStop, name_prefix},
    server::{AcceptedMessages, DurableServer, Persist},
    store::{Change, Revision, Transaction},
};

const REASON_BYTES_MAX: usize = 1_000;

/// It has no state of its own. Its linked process does the work.
pub(super) struct Runner;

struct Run {
    projection: Arc<Projection>,
    partition: Partition,
    reader: Reader,
    news: News,
    pace: Pace,
    /// Whether it has yet to check the layout, and to try an event that an earlier runner could not decode.
    is_new: bool,
    /// The position at which it has last looked for the first writes to its shared tables.
    tables_checked_at: u64,
}

impl GenServer for Runner {
    type Args = (Arc<Projection>, Partition);

    async fn init((projection, partition): Self::Args, ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.load().await?;
        ctx.spawn_link(async move |ctx| {
            ctx.set_label(format!("{} runner", partition.runner_key(&projection.name)));
            Run::new(projection, partition).run().await;
        });
        Ok(Runner)
    }
}

impl Persist for Runner {
    type State = ();

    fn state(&self) -> &() {
        &()
    }
}

impl DurableServer for Runner {
    const NAME: &'static str = "throng.projector";

    fn accept(_: &mut AcceptedMessages<Self>) {}
}

impl Run {
    fn new(projection: Arc<Projection>, partition: Partition) -> Run {
        let reader = Reader::new(&projection.store, projection.kind, partition);
        let news = News::new(&projection.store, projection.kind, partition);
        Run { projection, partition, reader, news, pace: Pace::FULL, is_new: true, tables_checked_at: 0 }
    }

    async fn run(mut self) {
        let backoff = Backoff::new(Duration::from_millis(10), POLL_INTERVAL);
        let mut failures = 0;
        loop {
            match self.advance().await {
                Ok(()) | Err(Failure::Conflict) => {
                    failures = 0;
                    let outage = self.reader.outage.take().map(|error| error.to_string());
                    self.projection.report_obstacle(self.partition, outage);
                }
                Err(failure) => {
                    failures += 1;
                    self.projection.report_obstacle(self.partition, Some(failure.into_text()));
                    sleep(backoff.delay(failures)).await;
                }
            }
            // A store in memory answers without a wait.
            tokio::task::yield_now().await;
        }
    }

    /// Makes one commit, or waits until the next poll. It begins with the record, which operators change.
    async fn advance(&mut self) -> Result<(), Failure> {
        let projection = self.projection.clone();
        let Projection { store, name, kind, layout, .. } = &*projection;
        if self.is_new {
            if projection.model.is_external()
                && let Some(copy) = copy_kind(store).await?
            {
                projection
                    .report_obstacle(self.partition, Some(format!("{}, so it does not run", copy.reason())));
                copy.until_promoted(store).await;
            }
            layout.prepare(store, kind).await?;
        }
        self.reader.pause().await;
        self.news.clear();
        let Some((record, revision)) = projectors::read(store, name, self.partition).await? else {
            return self.create_record().await;
        };
        if self.is_new && record.stop.as_ref().is_some_and(|stop| stop.is_undecodable) {
            return self.save(&ProjectionRecord { stop: None, ..record }, revision).await;
        }
        self.is_new = false;
        if record.stop.is_some() || (record.is_clearing && self.partition != self.partition.first()) {
            sleep(POLL_INTERVAL).await;
            return Ok(());
        }
        if record.is_clearing {
            return self.clear(record, revision).await;
        }
        if !projection.owns(&record) {
            let stop = general_stop(name_conflict(&record));
            return self.stop(record, revision, stop).await;
        }
        if projection.has_new_table(&record).await? {
            if !projection.may_add_table(self.partition).await? {
                let cause = "its first partition runs in a program with other tables; finish the deploy";
                return Err(Failure::Unavailable(cause.to_owned()));
            }
            self.begin_rebuild(revision).await?;
            projection.report_new_table();
            return Ok(());
        }
        if let Some(updated) = self.with_current_tables(&record).await? {
            return self.save(&updated, revision).await;
        }
        self.follow_feeds(record, revision).await
    }

    async fn follow_feeds(&mut self, record: ProjectionRecord, revision: Revision) -> Result<(), Failure> {
        let own = self.projection.model.own_checkpoints(&self.partition.feeds()).await?;
        if own.iter().any(|(feed, own)| own.position == 0 && record.checkpoint_in(*feed).position > 0) {
            // Its tables may still have rows.
            self.begin_rebuild(revision).await?;
            self.projection.report_lost_position();
            return Ok(());
        }
        let from = record.advanced_to(own);
        match self.reader.read(&from, self.pace.limit).await {
            Err(EventError::Store(error)) => Err(error.into()),
            Err(EventError::PositionLost { position }) => {
                let reason = format!(
                    "the projection's tables include an event at position {position} that the store does \
                     not have (the store may have been restored or failed over, or another store may have a \
                     projector with this name)"
                );
                self.stop(record, revision, general_stop(reason)).await
            }
            Err(other) => self.stop(record, revision, general_stop(other.to_string())).await,
            Ok(_) if from != record => self.save(&from, revision).await,
            Ok(changes) if changes.is_empty() => {
                let _ =
                    timeout(self.news.poll_interval(), self.news.until_after(from.checkpoint.position)).await;
                Ok(())
            }
            Ok(changes) => self.project(record, revision, changes).await,
        }
    }

    /// A projector that was renamed, and has kept its tables, would apply their events a second time.
    async fn create_record(&self) -> Result<(), Failure> {
        let Projection { store, name, model, .. } = &*self.projection;
        let namesakes = projectors::read_partitions(store, name).await?;
        if let Some(other) = namesakes.iter().find(|other| !self.projection.owns(&other.record)) {
            return Err(Failure::Misconfigured(name_conflict(&other.record)));
        }
        self.projection.check_past_events().await?;
        let mut predecessor = self.projection.predecessor().await?;
        if predecessor.is_some() && !model.has_entries().await? {
            predecessor = None;
        }
        let stop = predecessor.map(|other| {
            general_stop(format!(
                "its shared tables already have entries, probably from the projector {other:?}, so events would \
                 be applied twice; give a new projector new tables"
            ))
        });
        let record = ProjectionRecord { stop, ..self.projection.new_record() };
        projectors::commit(store, self.reset(&record, None)).await?;
        if let Some(stop) = record.stop {
            self.projection.report_stop(stop.into());
        }
        Ok(())
    }

    /// Returns another record if this one has other tables, or one of them has had its first write.
    async fn with_current_tables(
        &mut self,
        record: &ProjectionRecord,
    ) -> Result<Option<ProjectionRecord>, Failure> {
        let tables = self.projection.model.table_names();
        let position = record.checkpoint.position;
        if tables == record.tables && position == self.tables_checked_at {
            return Ok(None);
        }
        let (mut written_tables, mut others): (Vec<_>, Vec<_>) =
            tables.iter().cloned().partition(|name| record.written_tables.contains(name));
        let newly_written = self.projection.written_among(&others).await?;
        self.tables_checked_at = position;
        if tables == record.tables && newly_written.is_empty() {
            return Ok(None);
        }
        others.retain(|name| !newly_written.contains(name));
        if record.tables.is_empty() && position > 0 && !others.is_empty() {
            self.projection.report_unwritten_tables(&others);
        }
        written_tables.extend(newly_written);
        Ok(Some(ProjectionRecord { tables, written_tables, ..record.clone() }))
    }

    async fn project(
        &mut self,
        record: ProjectionRecord,
        revision: Revision,
        changes: Vec<(Feed, Change)>,
    ) -> Result<(), Failure> {
        let Projection { store, kind, model, .. } = &*self.projection;
        let count = changes.len();
        let prefix = name_prefix(kind);
        let advances = advances_of(&record, &changes);
        let last_feed = changes.last().map_or(Feed::Common, |(feed, _)| *feed);
        let mut events = Vec::from_iter(changes.into_iter().map(with_public_position));
        let position = events.last().map(|event| event.revision.0);
        let last_event = events.last().map(event_name).unwrap_or_default();
        // Changes without a value are the removals of erased events.
        events.retain(|event| event.value.is_some());
        events.retain(|event| event.key.starts_with(&prefix) && Some(event.revision.0) != record.skip);
        let advanced = record.advanced_to(advances.iter().map(|advance| (advance.feed, advance.to)));
        let since = self.projection.since.get().copied();
        let batch = Batch { events, since, advances, record: self.replacement(&advanced, revision) };
        let stop_at_event = |reason| StoredStop { position, ..general_stop(reason) };
        let failed = |cause| stop_at_event(format!("processing {last_event} failed: {cause}"));
        let projected = catching(model.project(store, batch)).await;
        let stop = match projected {
            Err(Failure::Undecodable(reason)) => StoredStop { is_undecodable: true, ..stop_at_event(reason) },
            Err(Failure::Failed(cause)) => failed(cause),
            Err(Failure::Misconfigured(cause)) => StoredStop { is_general: true, ..failed(cause) },
            Err(Failure::Damaged(reason)) => return self.stop(record, revision, general_stop(reason)).await,
            Err(Failure::Unavailable(cause)) => {
                // The size of the batch may be what the database cannot bear.
                self.pace.shrink(count);
                return Err(Failure::Unavailable(if count == 1 {
                    format!("processing {last_event} is delayed: {cause}")
                } else {
                    cause
                }));
            }
            Err(Failure::Conflict) => return Err(Failure::Conflict),
            Ok(()) => {
                self.reader.pass(last_feed);
                self.pace.succeed();
                return Ok(());
            }
        };
        self.retry_or_stop(count, record, revision, stop).await
    }

    async fn begin_rebuild(&self, revision: Revision) -> Result<(), Failure> {
        let record = ProjectionRecord { is_clearing: true, ..self.projection.new_record() };
        Ok(projectors::commit(&self.projection.store, self.reset(&record, Some(revision))).await?)
    }

    async fn clear(&mut self, record: ProjectionRecord, revision: Revision) -> Result<(), Failure> {
        let Projection { store, model, .. } = &*self.projection;
        let done = self.projection.new_record();
        let more = self.replacement(&record, revision);
        let last = self.reset(&done, Some(revision));
        match catching(model.clear(store, more, last)).await {
            Err(Failure::Failed(cause) | Failure::Misconfigured(cause) | Failure::Damaged(cause)) => {
                let reason = format!("cannot clear the projection's tables for the rebuild: {cause}");
                self.retry_or_stop(1, record, revision, general_stop(reason)).await
            }
            result => result.map(|()| self.pace = Pace::FULL),
        }
    }

    async fn retry_or_stop(
        &mut self,
        events: usize,
        record: ProjectionRecord,
        revision: Revision,
        stop: StoredStop,
    ) -> Result<(), Failure> {
        let Some(pause) = self.pace.fail(events) else {
            return self.stop(record, revision, stop).await;
        };
        if !pause.is_zero() {
            self.projection.report_retry(&stop.reason);
            sleep(pause).await;
        }
        Ok(())
    }

    async fn stop(
        &self,
        record: ProjectionRecord,
        revision: Revision,
        mut stop: StoredStop,
    ) -> Result<(), Failure> {
        stop.reason.truncate(stop.reason.floor_char_boundary(REASON_BYTES_MAX));
        self.save(&ProjectionRecord { stop: Some(stop.clone()), ..record }, revision).await?;
        self.projection.report_stop(stop.into());
        Ok(())
    }

    async fn save(&self, record: &ProjectionRecord, revision: Revision) -> Result<(), Failure> {
        Ok(projectors::commit(&self.projection.store, self.replacement(record, revision)).await?)
    }

    fn replacement(&self, record: &ProjectionRecord, revision: Revision) -> Transaction {
        replacement(&self.projection.name, self.partition, revision, record)
    }

    /// Replaces the records of all partitions, if the record of this partition has the revision.
    fn reset(&self, record: &ProjectionRecord, revision: Option<Revision>) -> Transaction {
        let Projection { name, layout, .. } = &*self.projection;
        projectors::reset(name, *layout, record).require(
            &PROJECTIONS,
            self.partition.record_key(name),
            revision,
        )
    }
}

fn advances_of(record: &ProjectionRecord, changes: &[(Feed, Change)]) -> Vec<Advance> {
    let mut advances = Vec::new();
    for (feed, last) in changes.chunk_by(|a, b| a.0 == b.0).filter_map(<[_]>::last) {
        advances.push(Advance { feed: *feed, from: record.checkpoint_in(*feed), to: checkpoint_of(last) });
    }
    advances
}

fn with_public_position((feed, change): (Feed, Change)) -> Change {
    Change { revision: feed.public_position(change.revision), ..change }
}

fn name_conflict(other: &ProjectionRecord) -> String {
    let role = if other.is_handler { "an event handler" } else { "a projection" };
    format!(
        "its name and stored position already belong to {role} of the aggregate kind {:?}; give the \
         projector another name",
        other.kind
    )
}

/// A stop whose cause is no event.
fn general_stop(reason: String) -> StoredStop {
    StoredStop { position: None, reason, is_undecodable: false, is_general: false }
}

/// Turns a panic of the application's code into a failure.
async fn catching(mut work: ModelFuture<'_, ()>) -> Result<(), Failure> {
    poll_fn(|cx| {
        catch(|| work.as_mut().poll(cx))
            .unwrap_or_else(|panic| Err(Failure::Failed(panic.to_string())).into())
    })
    .await
}
