//! Enqueues the ticks of one schedule, on the newest worker that declares it (H15, H17, H18).

use std::{future::pending, sync::Arc, time::Duration};

use parking_lot::Mutex;
use throng_durable::{Revision, StoreError, Transaction};
use throng_runtime::{
    __private::warn_limited,
    NodeClock,
    status::{Column, Row, StatusTable},
};
use tokio::time::{Instant, sleep};

use super::{LATE_MAX, Schedule, is_paused, previous};
use crate::{
    Job, JobsError,
    client::submission::Submission,
    format::{SCHEDULES, ScheduleRecord, Template, Timestamp, Uid, decode, encode},
    limits::check_name,
    members::Members,
    reading::now,
    session::{Session, Stage, pause_after},
    wakeups::{Hint, POLL_INTERVAL, RETRY_PAUSE, Retries, pause_max},
};

/// How often a ticker that waits for a tick reads its record.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);

static TICKERS: StatusTable<TickerRow, 1, 2> = StatusTable::new(
    "job_schedule",
    "Schedules",
    ["schedule"],
    [
        Column::seconds("next_tick", "The time until the next tick."),
        Column::seconds("overdue", "How long a due tick has waited, for the previous job or the store."),
    ],
    TickerRow::rows,
);

#[derive(Clone)]
pub(crate) struct DeclaredSchedule {
    pub(crate) name: String,
    schedule: Schedule,
    job: Submission,
}

struct Ticker<'a> {
    session: &'a Session,
    declared: &'a DeclaredSchedule,
    record: ScheduleRecord,
    revision: Option<Revision>,
}

struct TickerRow {
    name: String,
    clock: NodeClock,
    /// The position, and the first tick after it.
    times: Mutex<Option<(Timestamp, Timestamp)>>,
}

/// Returns when the worker stops.
pub(crate) async fn run(session: &Session, declared: &DeclaredSchedule) {
    let mut members = session.membership.latest.subscribe();
    let mut stage = session.stage.subscribe();
    let is_own = |members: &Members| members.ticker(&declared.name) == Some(session.id);
    while *stage.borrow_and_update() == Stage::Serving {
        let was_own = is_own(&members.borrow());
        tokio::select! {
            biased;
            _ = stage.changed() => {}
            _ = members.wait_for(|members| is_own(members) != was_own) => {}
            () = keep_ticking(session, declared), if was_own => {}
        }
    }
}

/// Runs the ticker, and restarts it after errors. The status row stays, and shows the delayed ticks (H31).
async fn keep_ticking(session: &Session, declared: &DeclaredSchedule) {
    let clock = session.store.node().clock();
    let row = Arc::new(TickerRow { name: declared.name.clone(), clock, times: Mutex::default() });
    TICKERS.register(&row);
    let mut retries = Retries::default();
    loop {
        match async { Ticker::take_over(session, declared).await?.serve(&row).await }.await {
            Ok(()) => pending().await,
            Err(StoreError::Conflict) => sleep(RETRY_PAUSE).await,
            Err(error) => pause_after(&session.store, &error, &mut retries).await,
        }
    }
}

impl DeclaredSchedule {
    pub(crate) fn new<J: Job>(
        name: &str,
        schedule: Schedule,
        job: &J,
    ) -> Result<DeclaredSchedule, JobsError> {
        check_name("schedule", name)?;
        let job = Submission::prepare(job, Uid::default())
            .map_err(|error| JobsError::Invalid(format!("invalid job of the schedule {name:?}: {error}")))?;
        Ok(DeclaredSchedule { name: name.to_owned(), schedule, job })
    }

    /// The record with this declaration. A new or changed expression counts from now.
    fn record(&self, stored: Option<ScheduleRecord>, session: &Session) -> ScheduleRecord {
        let now = now(&session.store);
        let new = ScheduleRecord {
            expression: self.schedule.text.clone(),
            zone: self.schedule.zone_name().to_owned(),
            job: self.job.job.name.clone(),
            worker: session.id,
            seed: Uid::new(now),
            position: now,
            last: None,
            template: Some(Template {
                job: self.job.job.clone(),
                spec: self.job.spec.clone(),
                allows_overlap: self.schedule.allows_overlap,
            }),
        };
        let Some(ScheduleRecord { expression, zone, seed, position, last, .. }) = stored else { return new };
        let is_same = self.schedule.has_times(&expression, &zone);
        ScheduleRecord { seed, last, position: if is_same { position } else { position.max(now) }, ..new }
    }
}

impl<'a> Ticker<'a> {
    async fn take_over(
        session: &'a Session,
        declared: &'a DeclaredSchedule,
    ) -> Result<Ticker<'a>, StoreError> {
        let entry = session.store.get(&SCHEDULES, declared.name.as_bytes()).await?;
        let stored: Option<ScheduleRecord> = entry.as_ref().map(|entry| decode(&entry.value)).transpose()?;
        // This worker may not have heard of the newer worker yet.
        if stored.as_ref().is_some_and(|stored| stored.worker > session.id)
            && session.membership.refresh(&session.store).await?.ticker(&declared.name) != Some(session.id)
        {
            return Err(StoreError::Conflict);
        }
        let record = declared.record(stored.clone(), session);
        let mut ticker = Ticker { session, declared, record, revision: entry.map(|entry| entry.revision) };
        if stored.as_ref() != Some(&ticker.record) {
            ticker.commit(Transaction::new()).await?;
        }
        Ok(ticker)
    }

    /// Returns `Ok` if the schedule has no further tick.
    async fn serve(mut self, row: &TickerRow) -> Result<(), StoreError> {
        let DeclaredSchedule { name, schedule, job: next } = self.declared;
        let store = &self.session.store;
        let mut checked_at = Instant::now();
        while let Some(first) = schedule.next(self.record.position) {
            *row.times.lock() = Some((self.record.position, first));
            while first > now(store) {
                self.check_clock();
                // The wall clock may jump.
                sleep(first.since(now(store)).min(pause_max(store, POLL_INTERVAL))).await;
                if checked_at.elapsed() >= CHECK_INTERVAL {
                    self.check_record().await?;
                    checked_at = Instant::now();
                }
            }
            if let Some((_, job)) = self.record.last.as_ref()
                && !schedule.allows_overlap
                && let Err(JobsError::Store(error)) =
                    previous::wait_for(self.session, job, &next.job, name, schedule, first).await
            {
                return Err(error);
            }
            self.tick(first).await?;
        }
        Ok(())
    }

    /// Enqueues one of the ticks from `first` on, or drops them.
    async fn tick(&mut self, first: Timestamp) -> Result<(), StoreError> {
        let DeclaredSchedule { name, schedule, job } = self.declared;
        let now = now(&self.session.store).max(first);
        if is_paused(&self.session.store, name).await? {
            self.record.position = now;
            return self.commit(Transaction::new()).await;
        }
        let due = schedule.choose(first, now);
        if due != Some(first) && !schedule.has_chosen_missed {
            let advice = "run each with `.missed(Missed::All)`, or accept this with `Missed::Latest`";
            warn_limited(
                name,
                "overdue ticks were dropped",
                &format_args!("from {}; {advice}", text_of(first)),
            );
        } else if due != Some(first) {
            let policy = schedule.missed;
            tracing::info!(schedule = name, first = text_of(first), ?policy, "dropping overdue ticks");
        }
        self.record.position = due.unwrap_or(now);
        let Some(tick) = due else { return self.commit(Transaction::new()).await };
        let mut job = job.clone().with_id(format!("{name}@{}", text_of(tick))).enqueued_at(now);
        job.spec.uid = self.record.seed.derive(&job.job.id);
        job.spec.tick = Some(tick);
        self.record.last = Some((tick, job.job.clone()));
        self.commit(Transaction { writes: job.writes().into(), ..Transaction::new() }).await?;
        Hint::Inbox(job.job.queue).send(&self.session.store);
        Ok(())
    }

    async fn commit(&mut self, transaction: Transaction) -> Result<(), StoreError> {
        let name = &*self.declared.name;
        let transaction =
            transaction.require(&SCHEDULES, name, self.revision).put(&SCHEDULES, name, encode(&self.record));
        self.revision = self.session.store.commit(transaction).await?.pop();
        Ok(())
    }

    /// Fails if another worker has written the record. A worker can come and go without this one noticing.
    async fn check_record(&self) -> Result<(), StoreError> {
        let entry = self.session.store.get(&SCHEDULES, self.declared.name.as_bytes()).await?;
        if entry.map(|entry| entry.revision) == self.revision { Ok(()) } else { Err(StoreError::Conflict) }
    }

    /// Warns if the schedule's position is far ahead of this clock. Moving it back could repeat ticks (H15).
    fn check_clock(&self) {
        if self.record.position.since(now(&self.session.store)) > LATE_MAX {
            let cause = format!(
                "it has no tick until {}; correct this clock, or rename the schedule if a clock was ahead",
                text_of(self.record.position),
            );
            warn_limited(&self.declared.name, "a schedule is ahead of this node's clock", &cause);
        }
    }
}

impl TickerRow {
    fn rows(&self) -> Vec<Row<1, 2>> {
        let now = Timestamp::now(&self.clock);
        let Some((position, next)) = *self.times.lock() else { return Vec::new() };
        let row = Row::new([&self.name], [next.since(now).as_secs_f64(), now.since(next).as_secs_f64()]);
        if now.since(next) > LATE_MAX {
            vec![row.warn("overdue")]
        } else if position.since(now) > LATE_MAX {
            vec![row.warn("ahead of the clock")]
        } else {
            vec![row]
        }
    }
}

/// As in `2030-01-31T02:30:00Z`.
fn text_of(tick: Timestamp) -> String {
    jiff::Timestamp::try_from(tick.to_system_time())
        .expect("jiff has computed this time or a later tick")
        .to_string()
}
