//! Shows, pauses and runs the schedules of a store (H30).

use std::time::SystemTime;

use serde::{Deserialize, Serialize};
use throng_durable::{
    __private::{Rank, encode},
    KeyRange, Revision, Store, StoreError, Transaction,
};

use crate::{
    JobsError, Schedule,
    client::submission::Submission,
    format::{CONTROLS, JobRef, Key, SCHEDULES, ScheduleRecord, Spec, Uid, decode},
    limits::check_name,
    lookup::Lookup,
    members::{Members, expect_current_workers},
    names::nearest_hint,
    reading::{now, scan},
    schedule::is_paused,
    wakeups::Hint,
};

/// One schedule.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ScheduleStatus {
    /// Its name.
    pub name: String,
    /// Its cron expression.
    pub expression: String,
    /// Its time zone.
    pub zone: String,
    /// The name of its job's type.
    pub job: String,
    /// The node that enqueues its ticks. It is missing if no live worker declares the schedule.
    pub node: Option<String>,
    /// The first tick that was neither enqueued nor dropped. A time in the past is overdue.
    #[serde(with = "crate::milliseconds")]
    pub next_tick: Option<SystemTime>,
    /// The last tick that was enqueued.
    #[serde(with = "crate::milliseconds")]
    pub last_tick: Option<SystemTime>,
    /// The job of that tick.
    pub last_job: Option<JobRef>,
    /// Whether it is [paused](pause_schedule).
    #[serde(default)]
    pub is_paused: bool,
}

/// All schedules that a worker has ever declared, by name.
///
/// # Errors
///
/// The store fails.
///
/// # Cancel safety
///
/// It changes no job.
pub async fn schedules(store: &Store) -> Result<Vec<ScheduleStatus>, JobsError> {
    let members = Members::read(store).await?;
    let mut schedules = Vec::new();
    for entry in scan(store, &SCHEDULES, KeyRange::prefix([])).read_all().await? {
        let name = String::from_utf8_lossy(&entry.key).into_owned();
        let ScheduleRecord { expression, zone, job, position, last, .. } = decode(&entry.value)?;
        let node = members.ticker(&name).map(|worker| members.workers[&worker].node.clone());
        let schedule = Schedule::parse(&expression, &zone).ok();
        let next_tick = schedule.and_then(|schedule| schedule.next_after(position.to_system_time()));
        let (last_tick, last_job) = last.map(|(tick, job)| (tick.to_system_time(), job)).unzip();
        let is_paused = is_paused(store, &name).await?;
        schedules.push(ScheduleStatus {
            name,
            expression,
            zone,
            job,
            node,
            next_tick,
            last_tick,
            last_job,
            is_paused,
        });
    }
    Ok(schedules)
}

/// Skips the ticks of a schedule until [`resume_schedule`]. The pause outlasts deploys.
///
/// # Errors
///
/// The schedule is unknown, a worker of release 0.1.3 is live, or the store fails.
///
/// # Cancel safety
///
/// The request of a dropped future may take effect.
pub async fn pause_schedule(store: &Store, schedule: &str) -> Result<(), JobsError> {
    read(store, schedule).await?;
    expect_current_workers(store, "the pause of a schedule").await?;
    let pause = Transaction::new().put(&CONTROLS, Key::schedule_pause(schedule), []);
    Rank::Urgent.scope(store.commit_from_reserve(pause)).await?;
    tracing::warn!(schedule, "an operator paused a schedule");
    Ok(())
}

/// Ends the [pause](pause_schedule) of a schedule.
///
/// # Errors
///
/// The schedule is unknown, or the store fails.
///
/// # Cancel safety
///
/// The request of a dropped future may take effect.
pub async fn resume_schedule(store: &Store, schedule: &str) -> Result<(), JobsError> {
    read(store, schedule).await?;
    while is_paused(store, schedule).await? {
        // Only a running worker skips the ticks of a pause, so they may still be due.
        let (mut record, revision) = read(store, schedule).await?;
        record.position = record.position.max(now(store));
        let skip = Transaction::new().require(&SCHEDULES, schedule, Some(revision)).put(
            &SCHEDULES,
            schedule,
            encode(&record),
        );
        match Rank::Urgent
            .scope(store.commit_from_reserve(skip.remove(&CONTROLS, Key::schedule_pause(schedule))))
            .await
        {
            Ok(_) => break,
            Err(StoreError::Conflict) => {}
            Err(error) => return Err(error.into()),
        }
    }
    tracing::warn!(schedule, "an operator resumed a schedule");
    Ok(())
}

/// Enqueues the job of a schedule as an extra tick at this moment, also during a pause.
///
/// # Errors
///
/// The schedule is unknown, its last job has not finished and must not overlap, or the store fails.
///
/// # Cancel safety
///
/// The request of a dropped future may take effect.
pub async fn run_schedule(store: &Store, schedule: &str) -> Result<JobRef, JobsError> {
    loop {
        match Rank::Urgent.scope(add_tick(store, schedule)).await {
            Err(JobsError::Store(StoreError::Conflict)) => {}
            result => return result,
        }
    }
}

/// The ticker's next commit has a conflict, so it reads the record again, and waits for this job.
async fn add_tick(store: &Store, schedule: &str) -> Result<JobRef, JobsError> {
    let refuse =
        |cause: &str| JobsError::Invalid(format!("the schedule {schedule:?} cannot run now: {cause}"));
    let (mut record, revision) = read(store, schedule).await?;
    let template = record.template.clone().ok_or_else(|| refuse("upgrade its worker of release 0.1.3"))?;
    if let Some((_, last)) = &record.last
        && !template.allows_overlap
        && Lookup::read(store, last).await?.record.is_some_and(|last| !last.state().is_finished())
    {
        return Err(refuse(&format!("its job {last} has not finished; wait for it, or cancel it")));
    }
    let now = now(store);
    let uid = Uid::new(now);
    let spec = Spec { uid, tick: Some(now), ..template.spec };
    let tick = Submission { job: template.job, spec }.with_id(format!("{schedule}@{uid}")).enqueued_at(now);
    record.last = Some((now, tick.job.clone()));
    let enqueue = Transaction { writes: tick.writes().into(), ..Transaction::new() };
    store
        .commit(enqueue.require(&SCHEDULES, schedule, Some(revision)).put(
            &SCHEDULES,
            schedule,
            encode(&record),
        ))
        .await?;
    Hint::Inbox(tick.job.queue.clone()).send(store);
    tracing::warn!(schedule, id = tick.job.id, "an operator ran a schedule");
    Ok(tick.job)
}

async fn read(store: &Store, schedule: &str) -> Result<(ScheduleRecord, Revision), JobsError> {
    check_name("schedule", schedule)?;
    if let Some(entry) = store.get(&SCHEDULES, schedule.as_bytes()).await? {
        return Ok((decode(&entry.value)?, entry.revision));
    }
    let hint = nearest_hint(schedule, schedules(store).await?.iter().map(|known| &*known.name));
    Err(JobsError::Invalid(format!("unknown schedule {schedule:?}{hint}")))
}
