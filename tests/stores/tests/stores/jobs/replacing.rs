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
