//! Orders and answers trips, through bursts of kills and pauses and a rolling deploy.

use std::{cell::Cell, time::Duration};

use futures_util::{FutureExt, StreamExt, stream};
use throng::jobs::inspect::JobRef;
use throng_chaos::durable::jobs::{Effect, Item, JobCall, JobOutcome, JobSettings, TripOrder};
use throng_test_support::Rng;
use tokio::time::sleep;

use super::{
    books,
    client::{Client, RETRY_PAUSE},
    verdict::Verdict,
};
use crate::durable::{
    action::Action,
    all_workloads::Run,
    faults::Faults,
    plan::{Fault, FaultKind, Plan},
    scenario::Outcome,
};

pub(super) const FAULTS: &[FaultKind] = &[FaultKind::Kill, FaultKind::Pause];
const TRIPS_PER_BURST: usize = 500;
const OPEN_TRIPS_MAX: usize = 300;
/// The number of open trips beside other workloads.
const OPEN_TRIPS_SHARED: usize = 4;

/// What the client of one trip has done and seen.
#[derive(Debug)]
pub(super) struct Trip {
    pub(super) number: usize,
    pub(super) script: Script,
    pub(super) job: JobRef,
    pub(super) outcome: JobOutcome,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Script {
    Approved,
    /// The signal precedes the enqueue.
    ApprovedEarly,
    /// The signal races with its timeout.
    ApprovedLate,
    /// Version 1 begins it, and version 2 ends it.
    ApprovedAfterDeploy,
    Refused,
    Unanswered,
    SoldOut(Item),
    Cancelled,
}

struct Trips<'a> {
    client: &'a Client<'a>,
    faults: &'a Faults<'a>,
    open_max: usize,
    finished: Cell<usize>,
    is_deployed: Cell<bool>,
}

pub(super) async fn run(client: &Client<'_>, count: usize, verdict: &mut Verdict) -> Result<(), String> {
    let faults = &Faults::new(client.fleet, None);
    let trips = Trips::new(client, faults, count.div_ceil(5).clamp(2, OPEN_TRIPS_MAX));
    let (orders, ()) = tokio::try_join!(trips.order_all(0..count).map(Ok), trips.strike_in_bursts(count))?;
    audit(client, &orders, verdict).await;
    Ok(())
}

/// Books trips beside other workloads. Its own fault is the rolling deploy.
pub(in crate::durable) async fn run_until_calm(run: &Run<'_>) -> Result<Outcome, String> {
    let client = &Client::new(run.fleet);
    let trips = Trips::new(client, &run.faults, OPEN_TRIPS_SHARED);
    let count = Cell::new(usize::MAX);
    let deploy = async {
        until(|| trips.finished.get() > 0).await;
        trips.deploy().await?;
        // Version 2 begins some trips too.
        let count_min = trips.finished.get() + 2 * trips.open_max;
        run.until_calm().await?;
        count.set(count_min);
        Ok::<_, String>(())
    };
    let work = async {
        let numbers = (0..).take_while(|number| *number < count.get());
        let (orders, ()) = tokio::try_join!(trips.order_all(numbers).map(Ok), deploy)?;
        let mut verdict = Verdict::default();
        audit(client, &orders, &mut verdict).await;
        Ok(verdict.into_outcome())
    };
    client.unless_stuck(work).await
}

async fn audit(client: &Client<'_>, trips: &[Trip], verdict: &mut Verdict) {
    client.final_jobs(verdict).await;
    let jobs = client.show_all(trips.iter().map(|trip| trip.job.clone())).await;
    let ledger = client.ledger(|effect| matches!(effect, Effect::Book(..) | Effect::Refund(..))).await;
    books::check(trips, &jobs, &ledger, verdict);
}

impl<'a> Trips<'a> {
    fn new(client: &'a Client<'a>, faults: &'a Faults<'a>, open_max: usize) -> Trips<'a> {
        Trips { client, faults, open_max, finished: Cell::new(0), is_deployed: Cell::new(false) }
    }

    async fn order_all(&self, numbers: impl Iterator<Item = usize>) -> Vec<Trip> {
        stream::iter(numbers).map(|number| self.order(number)).buffer_unordered(self.open_max).collect().await
    }

    async fn order(&self, number: usize) -> Trip {
        let client = self.client;
        let rng = &mut Rng::from(client.fleet.plan.seed.rotate_left(24) ^ number as u64);
        let script =
            if number < self.open_max.div_ceil(10) { Script::ApprovedAfterDeploy } else { Script::new(rng) };
        let answer = |is_approved| client.call::<()>(JobCall::Approve(number, is_approved));
        if script == Script::ApprovedEarly {
            answer(true).await;
        }
        let job: JobRef = client.call(JobCall::Order(script.order(number))).await;
        let delay_max =
            if matches!(script, Script::ApprovedLate | Script::Cancelled) { 10_000 } else { 3_000 };
        sleep(Duration::from_millis(rng.below(delay_max))).await;
        match script {
            Script::Approved | Script::ApprovedLate => answer(true).await,
            Script::ApprovedAfterDeploy => {
                until(|| self.is_deployed.get()).await;
                answer(true).await;
            }
            Script::Refused => {
                answer(false).await;
                // A signal is set once (H23).
                answer(true).await;
            }
            Script::Cancelled => _ = client.call::<Duration>(JobCall::Cancel(job.clone())).await,
            Script::ApprovedEarly | Script::Unanswered | Script::SoldOut(_) => {}
        }
        let outcome = client.call(JobCall::Await(job.clone())).await;
        self.finished.set(self.finished.get() + 1);
        Trip { number, script, job, outcome }
    }

    /// The bursts follow the progress, so that a slow machine gets the same faults as a fast machine.
    async fn strike_in_bursts(&self, count: usize) -> Result<(), String> {
        let fleet = self.client.fleet;
        let bursts = (count / TRIPS_PER_BURST).max(2);
        for burst in 1..=bursts {
            until(|| self.finished.get() >= count.saturating_sub(self.open_max) * burst / (bursts + 1)).await;
            fleet.note(&format!("{} trips have finished", self.finished.get()));
            let plan = Plan::short(fleet.plan.seed.wrapping_add(burst as u64), FAULTS);
            let deploy = async { if burst == bursts / 2 { self.deploy().await } else { Ok(()) } };
            tokio::try_join!(self.faults.carry_out_all(&plan.overlapping), deploy)?;
            fleet.until_healthy().await?;
        }
        Ok(())
    }

    async fn deploy(&self) -> Result<(), String> {
        let fleet = self.client.fleet;
        let stop = Fault { kind: FaultKind::Stop, strikes_leader: false, time: Duration::ZERO, seed: 0 };
        for node in 0..fleet.plan.nodes {
            fleet.act(node, Action::Deploy(JobSettings::InsuredTrips));
            self.faults.carry_out(&stop, node).await?;
            fleet.until_healthy().await?;
        }
        self.is_deployed.set(true);
        Ok(())
    }
}

impl Script {
    fn new(rng: &mut Rng) -> Script {
        match rng.below(14) {
            0 => Script::ApprovedEarly,
            1 => Script::ApprovedLate,
            2 => Script::Refused,
            3 => Script::Unanswered,
            4 => Script::SoldOut(rng.one_of([Item::Flight, Item::Hotel, Item::Car])),
            5 => Script::Cancelled,
            _ => Script::Approved,
        }
    }

    fn order(self, number: usize) -> TripOrder {
        let approval_timeout = match self {
            Script::ApprovedEarly | Script::ApprovedLate | Script::Unanswered => Duration::from_millis(500),
            _ => Duration::from_hours(24),
        };
        let sold_out = if let Script::SoldOut(item) = self { Some(item) } else { None };
        TripOrder { number, sold_out, approval_timeout }
    }
}

/// It has no deadline, because the client notices a lack of progress.
async fn until(condition: impl Fn() -> bool) {
    while !condition() {
        sleep(RETRY_PAUSE).await;
    }
}
