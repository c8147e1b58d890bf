//! Requests that overlap with crashes, deploys, backlogs and each other.

use futures_util::{StreamExt, stream::FuturesUnordered};

use super::*;

on_each_back_end!(h4_a_stream_of_results_that_is_not_polled_holds_up_no_other_read);

/// Takes this number of steps of 10 s, and returns it. It has two attempts, and a compensation.
#[derive(Serialize, Deserialize)]
struct Walk(u32);

impl Job for Walk {
    const NAME: &str = "walk";
    type Env = ();
    type Output = u32;

    fn options(&self) -> JobOptions {
        JobOptions::new().id_until_finished("walk").attempts(2)
    }

    async fn run(self, _: &(), job: &JobCtx) -> JobResult<u32> {
        job.on_failure("undo", task("undo", [Succeed])).await;
        for number in 0..self.0 {
            let work = |_| async {
                sleep(10 * SECOND).await;
                Ok(())
            };
            job.step(&format!("step {number}"), work).await?;
        }
        Ok(self.0)
    }
}

/// It cannot decode a [`Task`].
#[derive(Serialize, Deserialize)]
struct Canary(bool);

impl Job for Canary {
    const NAME: &str = "task";
    type Env = ();
    type Output = ();

    async fn run(self, _: &(), _: &JobCtx) -> JobResult<()> {
        Ok(())
    }
}

/// The reads of the stream once kept all permits of the back end.
async fn h4_a_stream_of_results_that_is_not_polled_holds_up_no_other_read(kind: Kind) {
    let app = App::new(kind).await;
    let jobs = app.enqueue_all((0..100).map(|number| task(number, [Succeed]))).await;
    let mut stream = FuturesUnordered::from_iter(jobs.iter().map(JobHandle::result));
    assert!(timeout(Duration::ZERO, stream.next()).await.is_err());
    app.start(2, queue()).await;
    assert_eq!(result(&app.enqueue(task("other", [Succeed]).id("other")).await).await.unwrap(), "other");
    assert_eq!(stream.map(Result::unwrap).count().await, 100);
}

#[tokio::test(start_paused = true)]
async fn h3_a_job_that_is_enqueued_after_a_cancel_runs_whenever_the_earlier_job_ends() {
    for millis in (0..80).step_by(3) {
        let app = App::simulated(None).await;
        app.start_worker(0, app.worker(0).job::<Walk>(())).await;
        app.proxy(0).commit_delay = Some((INBOX, 10 * MILLISECOND));
        let earlier = app.enqueue(Walk(0)).await;
        sleep(millis * MILLISECOND).await;
        earlier.cancel().await.unwrap();
        let later = app.enqueue(Walk(1)).await;
        assert_eq!((later.is_new(), result(&later).await), (true, Ok(1)), "after {millis} ms");
    }
}

#[tokio::test(start_paused = true)]
async fn h6_no_attempt_starts_after_the_result_has_said_cancelled() {
    let app = App::simulated(None).await;
    app.start(0, queue()).await;
    app.proxy(0).commit_delay = Some((ASSIGNMENTS, SECOND));
    let job = app.enqueue(task("job", [Hold])).await;
    sleep(10 * MILLISECOND).await;
    job.cancel().await.unwrap();
    assert_eq!(result(&job).await, Err(JobsError::Cancelled));
    let ended = app.now();
    sleep(10 * SECOND).await;
    assert!(app.ledger.all().iter().all(|run| run.ended.is_some_and(|time| time <= ended)));
}

#[tokio::test(start_paused = true)]
async fn h21_crashes_in_different_steps_do_not_add_up() {
    let mut app = App::simulated(None).await;
    let job = app.enqueue(Walk(4)).await;
    for _ in 0..4 {
        app.start_worker(0, app.worker(0).job::<Walk>(())).await;
        sleep(18 * SECOND).await;
        app.crash(0).await;
        app.boot(0);
    }
    assert_eq!(result(&job).await, Ok(4));
}

#[tokio::test(start_paused = true)]
async fn h13_a_job_with_one_attempt_runs_although_it_was_assigned_to_a_dead_worker() {
    let app = App::simulated(None).await;
    app.start_all(queue()).await;
    app.crash((app.dispatcher().await + 1) % 3).await;
    results(&app.enqueue_all((0..9).map(|number| task(number, [Sleep(SECOND)]).attempts(1))).await).await;
    assert_eq!(app.ledger.all().len(), 9);
    assert_eq!(app.status().await.last_loss.unwrap().attempts, 3);
}

#[tokio::test(start_paused = true)]
async fn h8_a_job_whose_retry_waits_in_a_long_inbox_does_not_expire() {
    let app = App::alone().await;
    let worker = app.start(0, forgetful_queue()).await;
    let jobs = app.enqueue_all((0..601).map(|number| task(number, [FailPermanently, Succeed]))).await;
    app.until_count(Failed, 601).await;
    app.stop(worker).await;
    for job in &jobs[1..] {
        job.retry().await.unwrap();
    }
    sleep(HOUR).await;
    assert_contains(jobs[0].retry().await.unwrap_err(), "retention time is over");
    app.start(0, forgetful_queue()).await;
    results(&jobs[1..]).await;
}

#[tokio::test(start_paused = true)]
async fn h12_a_limit_ends_with_a_rolling_deploy_that_removes_it_and_with_a_rollback() {
    let app = App::simulated(None).await;
    let old = app.start(0, queue().concurrency(1)).await;
    app.start_worker(1, app.worker(1)).await;
    app.enqueue_all(vec![task("held", [Hold]); 3]).await;
    sleep(5 * SECOND).await;
    assert_eq!(app.ledger.peak().total, 1);
    app.stop(old).await;
    app.ledger.until_running(3).await;

    let canary = app.start(2, queue().concurrency(1)).await;
    until("the limit applies", async || app.status().await.concurrency == Some(1)).await;
    app.stop(canary).await;
    until("the limit is gone", async || app.status().await.concurrency.is_none()).await;
}

#[tokio::test(start_paused = true)]
async fn h12_a_long_retention_outlasts_the_only_worker_that_declares_it() {
    let app = App::alone().await;
    let declaring = app.start(0, queue().keep_succeeded(90 * DAY)).await;
    app.start_worker(1, app.worker(1)).await;
    let job = app.enqueue(task("kept", [Succeed])).await;
    sleep(2 * DAY).await;
    app.stop(declaring).await;
    sleep(HOUR).await;
    assert_eq!(job.state().await, Ok(Some(Succeeded)));
}

#[tokio::test(start_paused = true)]
async fn h12_each_worker_has_its_own_limit_per_node() {
    let app = App::simulated(None).await;
    app.start(0, queue().concurrency_per_node(64)).await;
    app.start(1, queue().concurrency_per_node(2)).await;
    app.enqueue_all(vec![task("held", [Hold]); 70]).await;
    sleep(5 * SECOND).await;
    let on_node = |node| app.ledger.running().iter().filter(|run| run.node == node).count();
    assert_eq!([on_node(0), on_node(1)], [64, 2]);
}

#[tokio::test(start_paused = true)]
async fn h27_the_jobs_that_a_canary_has_blocked_run_when_it_is_withdrawn() {
    let app = App::simulated(None).await;
    app.start(0, queue()).await;
    let canary = app.start_worker(1, Worker::new(&app.stores[1]).job::<Canary>(())).await;
    sleep(SECOND).await;
    let jobs = app.enqueue_all((0..4).map(|number| task(number, [Sleep(SECOND)]))).await;
    app.until_count(Blocked, 2).await;
    let blocked = app.list(&inspect::Filter { state: Some(Blocked), ..Default::default() }, 10).await;
    assert_contains(blocked[0].error.as_ref().unwrap(), "the arguments cannot be decoded");
    app.stop(canary).await;
    results(&jobs).await;
}

#[tokio::test(start_paused = true)]
async fn h11_priority_counts_among_a_thousand_jobs_that_are_due_together() {
    let app = App::alone().await;
    app.start(0, queue().rate(1, DAY)).await;
    let due = app.now() + HOUR;
    for number in 0..1_000 {
        app.jobs(0).enqueue_at(due, task(number, [Succeed])).await.unwrap();
    }
    sleep(SECOND).await;
    app.jobs(0).enqueue_at(due, task("urgent", [Succeed]).priority(0)).await.unwrap();
    sleep(HOUR).await;
    assert_eq!(app.ledger.names(), ["urgent"]);
}

#[tokio::test(start_paused = true)]
async fn h10_a_new_key_starts_at_once_among_many_keys_that_wait_for_their_rates() {
    let app = App::alone().await;
    app.start(0, queue().rate_per_key(1, HOUR)).await;
    let twice = |key: u32| [task(key, [Succeed]).key(key), task(key, [Succeed]).key(key)];
    for group in 0..3 {
        let enqueued = app.now();
        app.enqueue_all((group..600).step_by(3).flat_map(twice)).await;
        sleep(100 * SECOND).await;
        assert_at(app.ledger.all()[200 * group as usize + 199].began, enqueued);
    }
    sleep(HOUR).await;
    for key in 0..600 {
        let runs = app.ledger.of(&key.to_string());
        assert_at(runs[1].began, runs[0].began + HOUR);
    }
}

#[tokio::test(start_paused = true)]
async fn h4_a_result_arrives_at_once_on_a_node_whose_clock_is_ahead() {
    let app = App::simulated(None).await;
    app.start(0, queue()).await;
    app.store().node().clock().set_skew(5_000_000);
    let enqueued = app.now();
    result(&app.enqueue(task("job", [Sleep(100 * MILLISECOND)])).await).await.unwrap();
    assert_at(app.now(), enqueued + 100 * MILLISECOND);
}
