//! The schedules of a store (H30).

use std::time::SystemTime;

use serde::{Deserialize, Serialize};
use throng_durable::{KeyRange, Store};

use crate::{
    JobsError, Schedule,
    format::{JobRef, SCHEDULES, ScheduleRecord, decode},
    members::Members,
    reading::scan,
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
        schedules.push(ScheduleStatus { name, expression, zone, job, node, next_tick, last_tick, last_job });
    }
    Ok(schedules)
}
