//! Repeating signals, and runs that continue as new (H34, H35).

use std::{collections::BTreeSet, pin::pin, sync::Arc, time::Duration};

use futures_util::future::try_join_all;
use serde::{Deserialize, Serialize};
use throng::jobs::{JobState::*, *};
use throng_test_support::Log;
use tokio::time::sleep;

use super::{
    DAY, HOUR, MILLISECOND, MINUTE,
    app::{App, Flow, GO, ITEM, job_ref, outcome},
    disk::{Fault, Side},
    dropped::review,
    provider::{Behavior::*, Provider},
};

on_each_back_end!(h34_h35_values_arrive_in_order_and_once_through_many_runs,);

const MONTH: Duration = Duration::from_secs(730 * 3_600);

/// Bills its plan at the end of a month. `ITEM` changes the plan, and `GO` ends it.
#[derive(Serialize, Deserialize)]
struct Subscription {
    plan: u32,
    months: u32,
}

impl Job for Subscription {
    const NAME: &str = "subscription";
    type Env = Arc<Provider>;
    type Output = String;

    async fn run(mut self, provider: &Arc<Provider>, job: &JobCtx) -> JobResult<String> {
        let mut month = pin!(job.sleep("month", MONTH));
        loop {
            tokio::select! {
                () = &mut month => break,
                Some(plan) = job.wait_for(&ITEM, Duration::MAX) => self.plan = plan,
                _ = job.wait_for(&GO, Duration::MAX) => return Ok(format!("{} months", self.months)),
            }
        }
        provider.step(job, self.plan).await?;
        job.continue_as_new(Subscription { months: self.months + 1, ..self }).await
    }
}

fn subscriptions(app: &App) -> Worker {
    Worker::new(&app.store).job::<Subscription>(app.provider.clone())
}

/// Calls the provider with each value, until `GO`.
async fn collect<const PER_RUN: u32>(job: &JobCtx, provider: &Provider) -> JobResult<String> {
    for round in 0..PER_RUN {
        let item = tokio::select! {
            Some(item) = job.wait_for(&ITEM, Duration::MAX) => item.to_string(),
            _ = job.wait_for(&GO, Duration::MAX) => return Ok("closed".into()),
        };
        job.step(&round.to_string(), |key| provider.call(&item, key)).await?;
    }
    job.continue_as_new(Flow::<1>(job.id().into())).await
}

async fn close_and_expect(app: &App, job: &JobHandle<Flow>, items: u32) {
    job.signal(&GO, 1).await.unwrap();
    assert_eq!(outcome(job).await, "closed");
    assert_eq!(app.provider.calls(), Vec::from_iter((0..items).map(|item| item.to_string())));
}

async fn h34_h35_values_arrive_in_order_and_once_through_many_runs(mut app: App) {
    app.jobs.get::<Flow>("flow").signal(&ITEM, 0).await.unwrap();
    let job = app.run(script!(collect::<3>)).await;
    for item in 1..20 {
        job.signal(&ITEM, item).await.unwrap();
    }
    close_and_expect(&app, &job, 20).await;
    assert_eq!(job.signal(&ITEM, 20).await, Err(JobsError::Ended("succeeded")));
}

#[tokio::test(start_paused = true)]
async fn h35_a_subscription_runs_for_ten_years_with_changes_of_plan_in_constant_space() {
    let app = App::paused();
    app.store.node().start(subscriptions(&app)).await.unwrap();
    let job = app.jobs.enqueue(Subscription { plan: 0, months: 0 }).await.unwrap();
    let mut sizes = BTreeSet::new();
    sleep(DAY).await;
    for plan in 1..=120 {
        job.signal(&ITEM, 0).await.unwrap();
        job.signal(&ITEM, plan).await.unwrap();
        sleep(MONTH).await;
        sizes.insert(app.stored_entries().await);
    }
    println!("stored entries in each of 120 months: {sizes:?}");
    assert_eq!(sizes.len(), 1);
    assert_eq!(app.provider.calls(), Vec::from_iter((1..=120).map(|plan| plan.to_string())));
    job.signal(&GO, 1).await.unwrap();
    assert_eq!(outcome(&job).await, "120 months");
    sleep(2 * DAY).await;
    assert_eq!(app.stored_entries().await, 0);
}

#[tokio::test(start_paused = true)]
async fn h34_after_an_outage_values_and_a_deadline_keep_their_order() {
    let app = App::paused();
    let job = app.jobs.enqueue(Subscription { plan: 0, months: 0 }).await.unwrap();
    testing::run_due_jobs(&subscriptions(&app)).await.unwrap();
    for plan in 1..=40 {
        job.signal(&ITEM, plan).await.unwrap();
    }
    sleep(MONTH + DAY).await;
    job.signal(&ITEM, 41).await.unwrap();
    app.store.node().start(subscriptions(&app).suspend_after_each_step()).await.unwrap();
    sleep(MONTH + DAY).await;
    assert_eq!(app.provider.calls(), ["40", "41"]);
}

#[tokio::test(start_paused = true)]
async fn h34_a_burst_costs_linear_reads() {
    let mut reads = Vec::new();
    for items in [100, 1_000] {
        let mut app = App::paused();
        let job = app.enqueue("flow").await;
        for item in 0..items {
            job.signal(&ITEM, item).await.unwrap();
        }
        // This back end reads a whole range to find its last entry, which each sender asks for.
        app.disk.state.lock().entries_read = 0;
        app.deploy::<1>(script!(collect::<20>)).await;
        close_and_expect(&app, &job, items).await;
        reads.push(app.disk.state.lock().entries_read);
    }
    assert!(reads[1] <= 12 * reads[0], "{reads:?}");
}

#[tokio::test(start_paused = true)]
async fn h35_a_steady_sender_does_not_hold_up_the_next_run() {
    let mut app = App::paused();
    let job = app.run(script!(collect::<1>)).await;
    let mut sent = 0;
    while app.provider.calls().len() < 5 {
        try_join_all([job.signal(&ITEM, 0), job.signal(&ITEM, 0)]).await.unwrap();
        sent += 2;
        assert!(sent < 1_000);
    }
    let (log, _guard) = Log::capture();
    job.cancel().await.unwrap();
    assert_eq!(job.result().await, Err(JobsError::Cancelled));
    sleep(15 * DAY).await;
    assert_eq!(log.lines_with("still wait").len(), 1);
    assert_eq!(app.stored_entries().await, 0);
}

#[tokio::test(start_paused = true)]
async fn h34_an_unconfirmed_commit_neither_loses_nor_doubles_a_value() {
    for (commit, side) in (1..25).flat_map(|commit| [(commit, Side::Before), (commit, Side::After)]) {
        let mut app = App::paused();
        let job = app.run(script!(collect::<2>)).await;
        sleep(MINUTE).await;
        let commits = app.disk.state.lock().commits;
        app.disk.state.lock().fault = Some((commits + commit, side, Fault::Unconfirmed));
        for item in 0..3 {
            job.signal(&ITEM, item).await.unwrap();
        }
        close_and_expect(&app, &job, 3).await;
    }
}

#[tokio::test(start_paused = true)]
async fn h34_waits_at_the_same_time_get_different_values_and_a_zero_limit_drains() {
    async fn flow(job: &JobCtx, _: &Provider) -> JobResult<String> {
        job.sleep("pause", HOUR).await;
        let pair = tokio::join!(job.wait_for(&ITEM, HOUR), job.wait_for(&ITEM, HOUR));
        let mut rest = Vec::new();
        while let Some(item) = job.wait_for(&ITEM, Duration::ZERO).await {
            rest.push(item);
        }
        Ok(format!("{pair:?} {rest:?}"))
    }
    let mut app = App::paused();
    let job = app.run(script!(flow)).await;
    for item in 0..40 {
        job.signal(&ITEM, item).await.unwrap();
    }
    assert_eq!(outcome(&job).await, format!("(Some(0), Some(1)) {:?}", Vec::from_iter(2..40)));
}

#[tokio::test(start_paused = true)]
async fn h34_an_operator_adds_values_and_replaces_a_value_that_does_not_fit() {
    let mut app = App::paused();
    let job = app.enqueue("flow").await;
    let store = app.store.clone();
    let send = async |value| inspect::signal(&store, &job_ref::<Flow>("flow"), "item", &value).await.unwrap();
    send(0.into()).await;
    app.deploy::<1>(script!(collect::<9>)).await;
    sleep(MINUTE).await;
    send("one".into()).await;
    app.until(&job, Blocked, "throng jobs signal").await;
    job.signal(&ITEM, 2).await.unwrap();
    send(1.into()).await;
    send(3.into()).await;
    close_and_expect(&app, &job, 4).await;
}

#[tokio::test(start_paused = true)]
async fn h34_a_blocked_loop_goes_on_when_a_deploy_lets_its_signal_repeat() {
    let mut app = App::paused();
    let job = app.run(|job, provider| Box::pin(review(job, provider, Signal::new("item")))).await;
    job.signal(&Signal::new("item"), 0).await.unwrap();
    app.until(&job, Blocked, "Signal::repeating").await;
    app.deploy::<1>(|job, provider| Box::pin(review(job, provider, ITEM))).await;
    for verdict in [0, 1] {
        job.signal(&ITEM, verdict).await.unwrap();
    }
    assert_eq!(outcome(&job).await, "approved after 10 mails");
}

#[tokio::test(start_paused = true)]
async fn h35_a_deploy_that_continues_before_a_received_value_blocks_the_job() {
    let mut app = App::paused();
    let job = app.run(script!(collect::<9>)).await;
    for item in 0..3 {
        job.signal(&ITEM, item).await.unwrap();
    }
    sleep(MINUTE).await;
    app.deploy::<1>(script!(collect::<2>)).await;
    job.signal(&ITEM, 3).await.unwrap();
    app.until(&job, Blocked, "lose that value").await;
    app.deploy::<1>(script!(collect::<3>)).await;
    close_and_expect(&app, &job, 4).await;
}

#[tokio::test(start_paused = true)]
async fn h35_a_signal_at_any_moment_reaches_one_run_also_with_an_enqueued_next_run() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        if job.wait_for(&GO, Duration::ZERO).await.is_some() {
            provider.step(job, "signalled").await?;
        }
        provider.step(job, "run").await?;
        if provider.count("run") < 5 {
            job.enqueue("again", Flow::<1>(job.id().into())).await;
        }
        Ok("done".into())
    }
    for delay in 0..50 {
        let mut app = App::paused();
        let job = app.run(script!(flow)).await;
        sleep(2 * delay * MILLISECOND).await;
        job.signal(&GO, 1).await.unwrap();
        assert_eq!(outcome(&job).await, "done");
        assert_eq!(app.provider.count("signalled"), 1, "{delay}");
    }
}

#[tokio::test(start_paused = true)]
async fn h35_a_parent_awaits_and_cancels_the_last_run_of_its_child() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        match job.id() {
            "flow" => job.call("inner", Flow::<1>("inner".into())).await,
            _ => collect::<1>(job, provider).await,
        }
    }
    let mut app = App::paused();
    app.provider.set("3", Takes(MINUTE));
    let parent = app.run(script!(flow)).await;
    let inner = app.jobs.get::<Flow>("inner");
    for item in 0..4 {
        inner.signal(&ITEM, item).await.unwrap();
    }
    sleep(HOUR).await;
    parent.cancel().await.unwrap();
    assert_eq!(parent.result().await, Err(JobsError::Cancelled));
    assert_eq!(inner.state().await, Ok(Some(Cancelled)));
    parent.retry().await.unwrap();
    sleep(HOUR).await;
    close_and_expect(&app, &inner, 4).await;
    assert_eq!(outcome(&parent).await, "closed");
}
