//! The removal of finished jobs (H8).

use super::*;

on_each_back_end!(h8_expired_jobs_leave_nothing_but_the_records_of_queues_and_workers);

const NOTE: Signal<u32> = Signal::new("note");

/// Leaves jobs with each outcome, with data and with rate windows, and a signal without a job.
async fn finish_jobs(app: &App) {
    let early = app.jobs(0).get::<Task>("signalled");
    for number in 0..300 {
        early.signal(&Signal::named(number.to_string()), number).await.unwrap();
    }
    app.jobs(0).get::<Task>("unknown").signal(&NOTE, 1).await.unwrap();
    let tasks = [
        task("signalled", [Succeed]).id("signalled"),
        task("large", [Echo(1)]).payload(5_000).key("a"),
        task("failed", [FailPermanently]).key("b"),
        task("replaced", [Succeed]).payload(5_000).id("17"),
        task("successor", [Fail, Succeed]).payload(5_000).id_until_finished("17"),
    ];
    for task in tasks {
        let _ = result(&app.enqueue(task).await).await;
    }
    let cancelled = app.enqueue(task("cancelled", [Hold])).await;
    app.ledger.until_running(1).await;
    cancelled.signal(&NOTE, 2).await.unwrap();
    cancelled.cancel().await.unwrap();
    result(&cancelled).await.unwrap_err();
    cancelled.signal(&Signal::new("late"), 3).await.unwrap();
}

/// The jobs finish on a paused clock that is 15 days behind, so that the test need not wait.
async fn h8_expired_jobs_leave_nothing_but_the_records_of_queues_and_workers(kind: Kind) {
    let app = App::new(kind).await;
    let backup = app.site.folder.join("backup");
    let path = backup.clone();
    on_paused_clock(async move || {
        let past = App::alone().await;
        past.node(0).clock().set_skew(-((15 * DAY).as_micros() as i64));
        past.start(0, queue().rate_per_key(5, HOUR)).await;
        finish_jobs(&past).await;
        past.store().backup(path).await.unwrap();
    })
    .await;
    app.store().restore(backup).await.unwrap();
    assert!(app.leftovers().await.len() > 300);
    app.start(0, queue()).await;
    until("nothing is left", async || app.leftovers().await.is_empty()).await;
    app.assert_counts_equal_records().await;
}

#[tokio::test(start_paused = true)]
async fn h8_by_default_a_success_is_kept_for_a_day_and_other_outcomes_for_14_days() {
    let app = App::alone().await;
    app.start(0, queue().rate_per_key(5, HOUR)).await;
    finish_jobs(&app).await;
    let margin = 5 * SECOND;
    let phases = [
        (DAY - margin, [3, 1, 1]),
        (2 * margin, [0, 1, 1]),
        (13 * DAY - 2 * margin, [0, 1, 1]),
        (2 * margin, [0, 0, 0]),
    ];
    for (time, counts) in phases {
        sleep(time).await;
        let status = app.status().await;
        assert_eq!([Succeeded, Failed, Cancelled].map(|state| status.count(state)), counts);
        app.assert_counts_equal_records().await;
    }
    assert_eq!(app.leftovers().await, [""; 0]);
    assert!(matches!(result(&app.jobs(0).get::<Task>(17)).await, Err(JobsError::NotFound { .. })));
    result(&app.enqueue(task("replaced", [Succeed]).id("17")).await).await.unwrap();
    let runs = app.ledger.of("replaced");
    assert_ne!(runs[0].idempotency_key, runs[1].idempotency_key);
}

#[tokio::test(start_paused = true)]
async fn h8_unfinished_jobs_are_never_removed() {
    let app = App::alone().await;
    app.start(0, forgetful_queue().concurrency(1)).await;
    let retried = app.enqueue(task("retried", [FailPermanently, Hold]).timeout(1_000 * DAY)).await;
    result(&retried).await.unwrap_err();
    retried.retry().await.unwrap();
    app.enqueue(task("ready", [Succeed])).await;
    app.enqueue(TaskV2(task("blocked", [Succeed]))).await;
    app.jobs(0).enqueue_at(app.now() + 1_000 * DAY, task("scheduled", [Succeed])).await.unwrap();
    sleep(365 * DAY).await;
    let status = app.status().await;
    assert_eq!([Scheduled, Ready, Running, Blocked].map(|state| status.count(state)), [1; 4]);
    app.assert_counts_equal_records().await;
}

#[tokio::test(start_paused = true)]
async fn h8_many_jobs_are_removed_in_pages_also_when_no_worker_has_their_queue() {
    let app = App::simulated(None).await;
    let worker = app.start(0, forgetful_queue()).await;
    app.enqueue_all((0..800).map(|name| task(name, [Succeed]))).await;
    app.until_count(Succeeded, 800).await;
    app.stop(worker).await;
    app.start_worker(1, Worker::new(&app.stores[1]).job::<Mail>(app.env(1))).await;
    sleep(12 * SECOND).await;
    assert_eq!(app.leftovers().await, [""; 0]);
    assert!(app.proxy(1).writes_max < 800);
    assert_eq!(app.stored().await[WORKERS].len(), 1, "the record of the stopped worker is removed");
}
