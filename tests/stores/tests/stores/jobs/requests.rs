//! `cancel` and `retry` (H6, H7).

use super::*;

on_each_back_end!(
    h6_a_cancel_ends_a_job_in_each_unfinished_state_and_keeps_an_outcome,
    h7_a_retry_ends_a_wait_and_gives_a_failed_or_cancelled_job_new_attempts,
);

async fn h6_a_cancel_ends_a_job_in_each_unfinished_state_and_keeps_an_outcome(kind: Kind) {
    let app = App::new(kind).await;
    let cancel = async |id: &str| {
        let job = app.jobs(0).get::<Task>(id);
        job.cancel().await?;
        result(&job).await
    };
    assert!(matches!(cancel("unknown").await, Err(JobsError::NotFound { .. })));
    let unread = app.enqueue(task("unread", [Succeed])).await;
    assert_eq!(cancel(unread.id()).await, Err(JobsError::Cancelled));

    app.start_all(queue().concurrency(1)).await;
    let succeeded = app.enqueue(task("succeeded", [Succeed])).await;
    let refused = app.enqueue(task("refused", [FailPermanently])).await;
    let scheduled = app.enqueue(task("scheduled", [Fail]).backoff(DAY, DAY)).await;
    let running = app.enqueue(task("running", [Hold])).await;
    let ready = app.enqueue(task("ready", [Succeed])).await;
    let blocked = app.enqueue(TaskV2(task("blocked", [Succeed]))).await;
    until_state(&blocked, Blocked).await;
    eventually("the job runs", || app.ledger.of("running").len() == 1).await;
    for id in [scheduled.id(), ready.id(), blocked.id(), running.id(), running.id()] {
        assert_eq!(cancel(id).await, Err(JobsError::Cancelled));
    }
    assert!(app.ledger.running().is_empty());
    assert_eq!(cancel(succeeded.id()).await.unwrap(), "succeeded");
    assert_eq!(cancel(refused.id()).await, failed("refused"));
    result(&app.enqueue(task("last", [Succeed])).await).await.unwrap();
    assert_eq!(app.ledger.names(), ["succeeded", "refused", "scheduled", "running", "last"]);
    app.assert_counts_equal_records().await;
}

#[tokio::test(start_paused = true)]
async fn h6_a_cancel_kills_attempts_on_all_nodes_at_once_also_in_a_paused_queue() {
    let app = App::simulated(None).await;
    app.start_all(queue()).await;
    let jobs = app.enqueue_all((0..6).map(|name| task(name, [Hold]))).await;
    app.ledger.until_running(6).await;
    inspect::pause(app.store(), "default").await.unwrap();
    for (name, job) in jobs.iter().enumerate() {
        sleep(300 * MILLISECOND).await;
        let requested = app.now();
        job.cancel().await.unwrap();
        assert_eq!(result(job).await, Err(JobsError::Cancelled));
        assert_at(app.ledger.of(&name.to_string())[0].ended.unwrap(), requested);
    }
}

/// The dispatcher's reads are slow, so the cancel arrives at each point between its reads and its commits.
#[tokio::test(start_paused = true)]
async fn h6_a_cancel_that_races_with_the_start_and_the_end_leaves_one_outcome() {
    let app = App::simulated(None).await;
    app.start(0, queue()).await;
    let mut outcomes = Vec::new();
    for space in [INBOX, RECORDS, ASSIGNMENTS] {
        app.proxy(0).read_delay = Some((space, 5 * MILLISECOND));
        for delay in 0..20 {
            let job = app.enqueue(task("job", [Sleep(3 * MILLISECOND)])).await;
            sleep(delay * MILLISECOND).await;
            job.cancel().await.unwrap();
            let outcome = result(&job).await;
            sleep(100 * MILLISECOND).await;
            assert_eq!(result(&job).await, outcome, "{space}, {delay} ms");
            outcomes.push(outcome);
        }
    }
    assert!(outcomes.contains(&Ok("job".into())) && outcomes.contains(&Err(JobsError::Cancelled)));
    app.assert_counts_equal_records().await;
}

#[tokio::test(start_paused = true)]
async fn h6_a_cancelled_job_of_a_dead_worker_is_not_retried() {
    let app = App::simulated(None).await;
    app.start_all(queue()).await;
    let job = app.enqueue(task("job", [Hold])).await;
    app.ledger.until_running(1).await;
    app.crash(app.ledger.all()[0].node).await;
    job.cancel().await.unwrap();
    assert_eq!(result(&job).await, Err(JobsError::Cancelled));
    assert_eq!(app.ledger.attempts("job"), [1]);
}

async fn h7_a_retry_ends_a_wait_and_gives_a_failed_or_cancelled_job_new_attempts(kind: Kind) {
    let app = App::new(kind).await;
    app.start(1, queue()).await;
    let retry = async |job: &JobHandle<Task>| {
        job.retry().await?;
        result(job).await
    };
    let delayed = app.jobs(0).enqueue_at(app.now() + DAY, task("delayed", [Succeed])).await.unwrap();
    assert_eq!(retry(&delayed).await.unwrap(), "delayed");
    assert_eq!(retry(&delayed).await, Err(JobsError::NotRetryable("it has succeeded")));
    assert!(matches!(retry(&app.jobs(0).get("unknown")).await, Err(JobsError::NotFound { .. })));

    let failing =
        app.enqueue(task("failing", [Fail, Fail, Fail, Succeed]).attempts(2).backoff(DAY, DAY)).await;
    until_state(&failing, Scheduled).await;
    assert_eq!(retry(&failing).await, failed("error 2"));
    failing.retry().await.unwrap();
    until_state(&failing, Scheduled).await;
    assert_eq!(retry(&failing).await.unwrap(), "failing");
    assert_eq!(app.ledger.attempts("failing"), [1, 2, 1, 2]);

    let cancelled = app.enqueue(task("cancelled", [Hold, Succeed])).await;
    app.ledger.until_running(1).await;
    // It does nothing to a running job.
    cancelled.retry().await.unwrap();
    cancelled.cancel().await.unwrap();
    assert_eq!(result(&cancelled).await, Err(JobsError::Cancelled));
    assert_eq!(retry(&cancelled).await.unwrap(), "cancelled");
    assert_eq!(app.ledger.attempts("cancelled"), [1, 1]);
    app.assert_counts_equal_records().await;
}

#[tokio::test(start_paused = true)]
async fn h7_waiting_requests_apply_in_their_order_although_the_clocks_differ() {
    let app = App::simulated(None).await;
    app.node(1).clock().set_skew(-60_000_000);
    let job = app.enqueue(task("job", [Succeed])).await;
    job.cancel().await.unwrap();
    app.jobs(1).get::<Task>(job.id()).retry().await.unwrap();
    assert_eq!(job.state().await, Ok(Some(Ready)));
    app.start(0, queue()).await;
    result(&job).await.unwrap();
}

/// The dispatcher has read the job as ready when both requests are committed, and then grants it.
#[tokio::test(start_paused = true)]
async fn h7_an_acknowledged_retry_of_a_cancelled_job_survives_a_grant_that_was_on_its_way() {
    let app = App::simulated(None).await;
    app.start(0, queue()).await;
    app.proxy(0).commit_delay = Some((ASSIGNMENTS, SECOND));
    let job = app.enqueue(task("job", [Sleep(SECOND)])).await;
    sleep(10 * MILLISECOND).await;
    job.cancel().await.unwrap();
    assert_eq!(job.state().await, Ok(Some(Cancelled)));
    job.retry().await.unwrap();
    assert_eq!(result(&job).await.unwrap(), "job");
}
