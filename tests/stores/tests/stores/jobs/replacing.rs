//! `id_replacing`: the latest enqueue wins (H3).

use super::*;

on_each_back_end!(h3_the_latest_replacement_of_a_running_job_runs_after_it);

fn edit(name: impl ToString, action: Action) -> Task {
    task(name, [action]).id_replacing("document")
}

async fn h3_the_latest_replacement_of_a_running_job_runs_after_it(kind: Kind) {
    let app = App::new(kind).await;
    app.start_all(queue()).await;
    let job = app.enqueue(edit(1, Hold)).await;
    app.ledger.until_running(1).await;
    for (name, bytes) in [(2, 5_000), (3, 0), (4, 2_000)] {
        assert!(app.enqueue(edit(name, Succeed).payload(bytes)).await.is_new());
    }
    app.ledger.release_all();
    assert_eq!(result(&job).await.unwrap(), "4");
    assert_eq!(app.ledger.names(), ["1", "4"]);
    app.assert_counts_equal_records().await;
}

#[tokio::test(start_paused = true)]
async fn h3_a_debounced_job_runs_once_after_its_last_enqueue() {
    let app = App::alone().await;
    app.start(0, forgetful_queue()).await;
    let began = app.now();
    for name in 0..10 {
        app.jobs(0)
            .enqueue_at(app.now() + 5 * SECOND, edit(name, Succeed).payload(name % 2 * 5_000))
            .await
            .unwrap();
        sleep(SECOND).await;
    }
    sleep(HOUR).await;
    assert_eq!(app.ledger.names(), ["9"]);
    assert_at(app.ledger.all()[0].began, began + 14 * SECOND);
    assert_eq!(app.leftovers().await, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn h3_a_replacement_does_not_wait_for_the_backoff_of_a_failing_job() {
    for delay in [SECOND, 3 * SECOND] {
        let app = App::alone().await;
        app.start(0, queue()).await;
        app.enqueue(edit(1, Hold).timeout(2 * SECOND).backoff(DAY, DAY)).await;
        sleep(delay).await;
        assert_eq!(result(&app.enqueue(edit(2, Succeed)).await).await.unwrap(), "2");
    }
}

#[tokio::test(start_paused = true)]
async fn h3_of_concurrent_replacements_the_last_wins_without_conflicts() {
    let app = App::simulated(None).await;
    let jobs = app.enqueue_all((0..50).map(|name| edit(name, Succeed))).await;
    app.start(0, queue()).await;
    assert_eq!(result(&jobs[0]).await.unwrap(), "49");
    assert_eq!(app.proxy(3).conflicts, 0);
}

#[tokio::test(start_paused = true)]
async fn h6_a_cancellation_reaches_a_replacement_that_starts_during_its_commit() {
    let app = App::simulated(None).await;
    app.start(0, queue()).await;
    app.enqueue(edit(1, Sleep(SECOND))).await;
    app.ledger.until_running(1).await;
    let job = app.enqueue(edit(2, Hold)).await;
    app.proxy(3).commit_delay = Some((INBOX, 2 * SECOND));
    job.cancel().await.unwrap();
    assert_eq!(result(&job).await, Err(JobsError::Cancelled));
}
