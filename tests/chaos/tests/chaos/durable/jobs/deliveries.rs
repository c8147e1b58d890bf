//! Enqueues, cancels and awaits mails and texts while faults overlap.

use std::{cell::Cell, time::Duration};

use futures_util::{
    FutureExt, StreamExt,
    stream::{self, FuturesUnordered},
};
use throng::jobs::inspect::JobRef;
use throng_chaos::durable::{
    CallFailure,
    jobs::{Delivery, Effect, JobCall, JobOutcome, MAILS, TEXTS},
};
use throng_test_support::Rng;
use tokio::time::sleep;

use super::{
    client::{Client, RETRY_PAUSE},
    limits, outcomes,
    ticks::{self, Ticks},
    verdict::Verdict,
};
use crate::durable::{all_workloads::Run, faults::Faults, scenario::Outcome};

/// These jobs are enqueued at once, so that the queues are at their limits from the beginning.
const BACKLOG: usize = 50;
const JOBS_PER_SECOND: usize = 7;
/// Beside other workloads, at most this number of deliveries are open besides the backlog.
const OPEN_MAX: usize = 3;
/// Each of these deliveries waits up to this time before its enqueue.
const PAUSE_MAX: Duration = Duration::from_secs(4);

/// What the client of one delivery has done and seen.
#[derive(Debug)]
pub(super) struct Enqueue {
    pub(super) delivery: Delivery,
    pub(super) route: Route,
    pub(super) reply: Result<JobRef, CallFailure>,
    /// When its cancellation was acknowledged.
    pub(super) cancelled_at: Option<Duration>,
    pub(super) outcome: Option<JobOutcome>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Route {
    /// One enqueue with a generated id.
    Direct,
    /// Two clients enqueue the same id until both succeed.
    Repeated,
    /// One call to a durable process.
    Handler,
}

pub(super) async fn run(client: &Client<'_>, verdict: &mut Verdict) -> Result<(), String> {
    let fleet = client.fleet;
    let faults = Faults::new(fleet, None);
    let first_ticks = ticks::upcoming(client).await;
    let (time, _) = *fleet.plan.overlapping.last().unwrap();
    let numbers = 0..BACKLOG + JOBS_PER_SECOND * time.as_secs() as usize;
    let enqueues = FuturesUnordered::from_iter(numbers.map(|number| deliver(client, number, time)));
    let (enqueues, (), ()) = tokio::try_join!(
        enqueues.collect::<Vec<_>>().map(Ok),
        faults.carry_out_all(&fleet.plan.overlapping),
        ticks::strike_at_next(client, &faults),
    )?;
    fleet.until_healthy().await?;
    audit(client, &first_ticks, &enqueues, verdict).await;
    Ok(())
}

/// Delivers beside other workloads. Its own fault strikes a tick.
pub(in crate::durable) async fn run_until_calm(run: &Run<'_>) -> Result<Outcome, String> {
    let client = &Client::new(run.fleet);
    let is_calm = Cell::new(false);
    let strike = async {
        ticks::strike_at_next(client, &run.faults).await?;
        run.until_calm().await?;
        is_calm.set(true);
        Ok::<_, String>(())
    };
    let deliver = |number| deliver(client, number, PAUSE_MAX);
    let backlog = FuturesUnordered::from_iter((0..BACKLOG / 2).map(deliver));
    let later = stream::iter((BACKLOG..).take_while(|_| !is_calm.get())).map(deliver);
    let enqueues = stream::select(backlog, later.buffer_unordered(OPEN_MAX)).collect::<Vec<_>>();
    let work = async {
        let first_ticks = ticks::upcoming(client).await;
        let (enqueues, ()) = tokio::try_join!(enqueues.map(Ok), strike)?;
        let mut verdict = Verdict::default();
        audit(client, &first_ticks, &enqueues, &mut verdict).await;
        Ok(verdict.into_outcome())
    };
    client.unless_stuck(work).await
}

async fn audit(client: &Client<'_>, first_ticks: &Ticks, enqueues: &[Enqueue], verdict: &mut Verdict) {
    let ticked_until = ticks::until_none_is_overdue(client).await;
    let submitted = submitted(client).await;
    let mut jobs = client.final_jobs(verdict).await;
    jobs.retain(|summary| [MAILS, TEXTS].contains(&summary.job.queue.as_str()));
    let jobs = client.show_all(jobs.into_iter().map(|summary| summary.job)).await;
    let ledger = client.ledger(|effect| matches!(effect, Effect::Connect | Effect::Heartbeat)).await;
    outcomes::check(enqueues, &submitted, &jobs, verdict);
    limits::check(&jobs, &ledger, ticked_until, verdict);
    ticks::check(first_ticks, ticked_until, &jobs, verdict);
}

async fn deliver(client: &Client<'_>, number: usize, time: Duration) -> Enqueue {
    let rng = &mut Rng::from(client.fleet.plan.seed.rotate_left(24) ^ number as u64);
    let route = rng.one_of([Route::Direct, Route::Repeated, Route::Handler]);
    let delivery = Delivery {
        number: Some(number),
        has_id: route == Route::Repeated,
        is_text: rng.one_in(2),
        customer: rng.one_of([0, 0, 1, 2, 3, 4, 5]),
        // The long attempts outlast a lease, and so a change of the dispatcher.
        heartbeats: if rng.one_in(14) { 45 } else { rng.below(4) },
        failures: rng.one_of([0, 0, 0, 0, 0, 0, 1]),
        is_refused: rng.one_in(12),
    };
    if number >= BACKLOG {
        sleep(Duration::from_millis(rng.below(time.as_millis() as u64))).await;
    }
    let repeat = || client.call::<JobRef>(JobCall::Enqueue(delivery));
    let reply = match route {
        Route::Direct => client.call_once(JobCall::Enqueue(delivery)).await,
        Route::Repeated => Ok(tokio::join!(repeat(), repeat()).0),
        Route::Handler => client.call_once(JobCall::Submit(delivery)).await,
    };
    let mut enqueue = Enqueue { delivery, route, reply, cancelled_at: None, outcome: None };
    let Ok(job) = &enqueue.reply else { return enqueue };
    if rng.one_in(if delivery.heartbeats > 10 { 2 } else { 8 }) {
        sleep(Duration::from_millis(rng.below(4_000))).await;
        enqueue.cancelled_at = Some(client.call(JobCall::Cancel(job.clone())).await);
    }
    enqueue.outcome = Some(client.call(JobCall::Await(job.clone())).await);
    enqueue
}

/// The ids of the jobs in the states of the durable processes.
async fn submitted(client: &Client<'_>) -> Vec<String> {
    let mut ids = Vec::new();
    for node in client.fleet.started() {
        loop {
            match client.fleet.call_jobs::<Vec<String>>(node, JobCall::Submitted).await {
                Ok(submitted) => break ids.extend(submitted),
                Err(_) => sleep(RETRY_PAUSE).await,
            }
        }
    }
    ids
}
