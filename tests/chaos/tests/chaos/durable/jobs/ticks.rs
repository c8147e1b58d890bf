//! Strikes the node of the schedules at a tick, and checks that each tick has one job (H15, H17, H18).

use std::{collections::BTreeMap, iter::successors, time::Duration};

use throng::jobs::{
    JobState,
    inspect::{JobDetails, ScheduleStatus},
};
use throng_chaos::durable::jobs::{JobCall, SCHEDULES, since_epoch};
use throng_test_support::Rng;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::{
    client::{Client, RETRY_PAUSE},
    verdict::Verdict,
};
use crate::{
    durable::{
        faults::Faults,
        plan::{Fault, FaultKind},
    },
    schedule::name,
};

/// The next tick of each schedule.
pub(super) type Ticks = BTreeMap<String, Duration>;

pub(super) fn tick_after(time: Duration) -> Duration {
    Duration::from_mins(time.as_secs() / 60 + 1)
}

/// Waits until all schedules are stored.
pub(super) async fn upcoming(client: &Client<'_>) -> Ticks {
    loop {
        let schedules: Vec<ScheduleStatus> = client.call(JobCall::Schedules).await;
        if schedules.len() == SCHEDULES.len() {
            let tick = |status: ScheduleStatus| (status.name, since_epoch(status.next_tick.unwrap()));
            return schedules.into_iter().map(tick).collect();
        }
        sleep(RETRY_PAUSE).await;
    }
}

/// A random fault would seldom meet the commit of a tick.
pub(super) async fn strike_at_next(client: &Client<'_>, faults: &Faults<'_>) -> Result<(), String> {
    let plan = client.fleet.plan;
    let rng = &mut Rng::from(!plan.seed);
    let now = client.call(JobCall::Now).await;
    let tick = Instant::now() + (tick_after(now) - now);
    sleep_until(tick - RETRY_PAUSE).await;
    let ticker = match timeout_at(tick, client.call_once::<Vec<ScheduleStatus>>(JobCall::Schedules)).await {
        Ok(Ok(schedules)) => (0..plan.nodes).find(|node| schedules[0].node == Some(name(*node))),
        _ => None,
    };
    sleep_until(tick + Duration::from_millis(rng.below(20))).await;
    let fault = Fault::new(rng.one_of([FaultKind::Kill, FaultKind::Pause]), rng);
    faults.carry_out(&fault, ticker.unwrap_or_default()).await
}

/// Returns a time up to which all ticks are enqueued.
pub(super) async fn until_none_is_overdue(client: &Client<'_>) -> Duration {
    let now = client.call(JobCall::Now).await;
    while upcoming(client).await.values().any(|tick| *tick <= now) {
        sleep(RETRY_PAUSE).await;
    }
    now
}

pub(super) fn check(first_ticks: &Ticks, until: Duration, jobs: &[JobDetails], verdict: &mut Verdict) {
    for (schedule, first) in first_ticks {
        for tick in successors(Some(*first), |tick| Some(tick_after(*tick))).take_while(|tick| *tick <= until)
        {
            let minutes = tick.as_secs() / 60;
            let time = format!("T{:02}:{:02}:00Z", minutes / 60 % 24, minutes % 60);
            let mut found = Vec::from_iter(jobs.iter().map(|job| &job.summary));
            found.retain(|summary| summary.job.id.starts_with(schedule) && summary.job.id.ends_with(&time));
            let is_right = found.len() == 1
                && found[0].state == JobState::Succeeded
                && since_epoch(found[0].enqueued_at) >= tick;
            verdict.require(is_right, "ticks are missed, doubled or early", (schedule, time, found));
            verdict.counts.add("ticks", schedule, 1);
        }
    }
}
