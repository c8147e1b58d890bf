//! Sleeps and suspension (H22, H32).

use std::time::{Duration, UNIX_EPOCH};

use futures_util::future::join_all;
use throng::jobs::{JobState::*, *};
use tokio::time::{Instant, sleep};

use super::{
    DAY, HOUR, MILLISECOND, MINUTE, SECOND,
    app::{App, GO, Script, outcome},
    provider::{Behavior::*, Provider},
};

on_each_back_end!(h22_a_suspended_job_is_dropped_holds_no_slot_and_resumes_uncounted,);

/// Notes that the future of a workflow is dropped.
struct DropNote<'a>(&'a Provider);

impl Drop for DropNote<'_> {
    fn drop(&mut self) {
        self.0.note("dropped");
    }
}

async fn h22_a_suspended_job_is_dropped_holds_no_slot_and_resumes_uncounted(mut app: App) {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        if job.id() == "flow" {
            let _note = DropNote(provider);
            job.sleep("long", DAY).await;
        }
        for number in 0..5 {
            job.sleep(&number.to_string(), number * 20 * MILLISECOND).await;
        }
        Ok(format!("attempt {}", job.attempt()))
    }
    let sleeper =
        app.run_with(script!(flow), |worker| worker.queue(Queue::new("default").concurrency(1))).await;
    let step = app.until(&sleeper, Suspended, "long").await.steps.remove(0);
    assert_eq!(step.deadline, Some(step.started_at + DAY));
    assert_eq!(app.provider.notes(), ["dropped"]);
    let other = app.enqueue("other").await;
    assert_eq!(outcome(&other).await, "attempt 1");
    assert!(app.show(&other).await.steps.iter().all(|step| step.finished_at >= step.deadline));
}

async fn sleep_for<const DAYS: u32>(job: &JobCtx, provider: &Provider) -> JobResult<String> {
    job.sleep("sleep", DAYS * DAY).await;
    provider.step(job, "awake").await
}

#[tokio::test(start_paused = true)]
async fn h22_a_sleep_keeps_its_deadline_through_a_signal_a_retry_and_a_deploy() {
    let mut app = App::paused();
    let began = Instant::now();
    let job = app.run(script!(sleep_for::<2>)).await;
    sleep(DAY).await;
    app.deploy::<1>(script!(sleep_for::<9>)).await;
    job.retry().await.unwrap();
    job.signal(&GO, 1).await.unwrap();
    assert_eq!(outcome(&job).await, "awake");
    assert_eq!(began.elapsed().as_secs(), (2 * DAY).as_secs());
}

#[tokio::test(start_paused = true)]
async fn h22_of_two_sleeps_that_have_ended_without_a_worker_the_earlier_wins() {
    async fn flow(job: &JobCtx, _: &Provider) -> JobResult<String> {
        job.sleep_until("past", UNIX_EPOCH).await;
        tokio::select! {
            biased;
            () = job.sleep("endless", Duration::MAX) => Ok("endless".into()),
            () = job.sleep("long", 2 * HOUR) => Ok("long".into()),
            () = job.sleep("short", HOUR) => Ok("short".into()),
        }
    }
    let mut app = App::paused();
    let job = app.run(script!(flow)).await;
    app.until(&job, Suspended, "short").await;
    app.stop().await;
    sleep(DAY).await;
    app.deploy::<1>(script!(flow)).await;
    assert_eq!(outcome(&job).await, "short");
}

#[tokio::test(start_paused = true)]
async fn h22_resuming_obeys_the_concurrency_and_the_rate() {
    for queue in [Queue::new("default").concurrency(2), Queue::new("default").rate(2, MINUTE)] {
        async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
            job.wait_for(&GO, DAY).await;
            provider.step(job, "work").await
        }
        let mut app = App::paused();
        app.provider.set("work", Takes(MINUTE));
        let mut jobs = vec![app.run_with(script!(flow), |worker| worker.queue(queue.clone())).await];
        jobs.extend(join_all(["b", "c", "d", "e"].map(|id| app.enqueue(id))).await);
        sleep(HOUR).await;
        for job in &jobs {
            job.signal(&GO, 1).await.unwrap();
        }
        for started in [2, 4, 5] {
            sleep(50 * SECOND).await;
            assert_eq!(app.provider.count("work"), started, "{queue:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn h32_skipping_a_year_costs_about_as_much_as_skipping_a_day() {
    let cost = async |script: Script| {
        let mut app = App::paused();
        assert_eq!(outcome(&app.run(script).await).await, "awake");
        let state = app.disk.state.lock();
        state.scans + state.commits
    };
    let day = cost(script!(sleep_for::<1>)).await;
    let year = cost(script!(sleep_for::<365>)).await;
    println!("scans and commits: {day} for a day, {year} for a year");
    assert!(year < 2 * day && year < 1_000);
}
