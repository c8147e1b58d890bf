//! Jobs that enqueue their own id (H3).

use std::{collections::BTreeSet, sync::Arc};

use serde::{Deserialize, Serialize};
use throng::jobs::{JobState::*, *};
use tokio::time::sleep;

use super::{
    DAY, SECOND, YEAR,
    app::{App, Flow, GO, outcome, task},
    provider::{Behavior::*, Provider},
};

on_each_back_end!(h3_a_subscription_that_enqueues_its_own_id_bills_each_month,);

/// A job without steps, whose arguments are too large for its record.
#[derive(Serialize, Deserialize)]
struct Poll {
    round: u32,
    cursor: String,
}

impl Job for Poll {
    const NAME: &str = "poll";
    type Env = (Jobs, Arc<Provider>);
    type Output = String;

    fn options(&self) -> JobOptions {
        JobOptions::new().id("poll")
    }

    async fn run(self, (jobs, provider): &Self::Env, job: &JobCtx) -> JobResult<String> {
        jobs.enqueue(Poll { round: self.round + 1, cursor: self.cursor }).await?;
        provider.call(&self.round.to_string(), job.idempotency_key()).await
    }
}

async fn h3_a_subscription_that_enqueues_its_own_id_bills_each_month(mut app: App) {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        provider.step(job, "bill").await?;
        if provider.count("bill") < 12 {
            job.enqueue("next month", Flow::<1>(job.id().into())).await;
        }
        Ok(format!("{} months", provider.count("bill")))
    }
    assert_eq!(outcome(&app.run(script!(flow)).await).await, "12 months");
    assert_eq!(BTreeSet::from_iter(app.provider.keys("bill")).len(), 12);
}

#[tokio::test(start_paused = true)]
async fn h3_next_runs_take_constant_space_and_obey_signals_a_cancellation_and_a_retry() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        job.enqueue("next month", Flow::<1>(job.id().into())).await;
        job.wait_for(&GO, 30 * DAY).await;
        provider.step(job, "bill").await
    }
    let mut app = App::paused();
    let job = app.run(script!(flow)).await;
    sleep(10 * YEAR).await;
    assert_eq!(app.provider.count("bill"), 121);
    assert_eq!(app.stored_entries().await, 4);
    assert!(!app.enqueue("flow").await.is_new());

    job.signal(&GO, 1).await.unwrap();
    sleep(25 * DAY).await;
    job.cancel().await.unwrap();
    sleep(10 * DAY).await;
    assert_eq!(job.state().await, Ok(Some(Cancelled)));
    assert_eq!(app.provider.count("bill"), 122);

    job.retry().await.unwrap();
    sleep(31 * DAY).await;
    assert_eq!(app.provider.count("bill"), 124);
}

#[tokio::test(start_paused = true)]
async fn h3_a_plain_job_has_one_next_run_after_retries_or_a_failure_and_leaves_no_data() {
    let app = App::paused();
    app.provider.set("1", FailsFirst(2));
    app.provider.set("2", Refuses);
    app.provider.set("3", Hangs);
    let worker = Worker::new(&app.store).job::<Poll>((app.jobs.clone(), app.provider.clone()));
    app.store.node().start(worker).await.unwrap();
    let job = app.jobs.enqueue(Poll { round: 0, cursor: "x".repeat(100_000) }).await.unwrap();
    app.provider.until_called("3").await;
    job.cancel().await.unwrap();
    sleep(15 * DAY).await;
    assert_eq!(app.provider.calls(), ["0", "1", "1", "1", "2", "3"]);
    assert_eq!(app.stored_entries().await, 0);
}

#[tokio::test(start_paused = true)]
async fn h3_while_a_run_compensates_a_signal_and_a_cancellation_reach_its_next_run() {
    async fn flow(job: &JobCtx, _: &Provider) -> JobResult<String> {
        if job.wait_for(&GO, SECOND).await.is_some() {
            return Ok("signalled".into());
        }
        job.enqueue("again", Flow::<1>(job.id().into())).await;
        job.on_failure("undo", task("undo")).await;
        Err(JobError::permanent("cancelled"))
    }
    for expected in ["signalled", "cancelled"] {
        let mut app = App::paused();
        app.provider.set("undo", Takes(10 * SECOND));
        let job = app.run(script!(flow)).await;
        app.provider.until_called("undo").await;
        job.signal(&GO, 1).await.unwrap();
        if expected == "cancelled" {
            job.cancel().await.unwrap();
        }
        assert_eq!(outcome(&job).await, expected);
    }
}
