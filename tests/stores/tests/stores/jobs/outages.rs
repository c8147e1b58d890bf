//! Outages of the store, and restored backups (H29).

use super::*;

on_each_back_end!(
    h29_without_the_store_an_enqueue_fails_and_workers_resume_by_themselves,
    h29_a_restored_backup_repeats_later_effects_with_the_same_idempotency_keys,
);

async fn h29_without_the_store_an_enqueue_fails_and_workers_resume_by_themselves(kind: Kind) {
    let app = App::with_proxies(kind).await;
    app.start(0, queue().concurrency(1)).await;
    let jobs = [app.enqueue(task("first", [Hold])).await, app.enqueue(task("second", [Succeed])).await];
    app.ledger.until_running(1).await;
    app.proxy(0).is_cut = true;
    app.ledger.release_all();
    app.ledger.until_running(0).await;
    for job in [task("refused", [Succeed]), task("refused", [Succeed]).id("17")] {
        assert_eq!(
            app.jobs(0).enqueue(job).await.unwrap_err(),
            StoreError::unavailable("the link is cut").into()
        );
    }
    assert_eq!(app.ledger.names(), ["first"]);
    app.proxy(0).is_cut = false;
    results(&jobs).await;
    assert_eq!(app.ledger.names(), ["first", "second"]);
    app.assert_counts_equal_records().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn h29_jobs_resume_after_postgres_is_killed_and_restarted() {
    let mut app = App::new(Kind::Postgres).await;
    app.start_all(queue().concurrency(2)).await;
    let jobs = app.enqueue_all((0..6).map(|name| task(name, [Hold]))).await;
    app.ledger.until_running(2).await;
    let server = app.site.server.as_mut().unwrap();
    server.kill();
    app.ledger.release_all();
    tokio::join!(results(&jobs), server.restart());
    assert_eq!(app.ledger.peak().total, 2);
}

#[tokio::test(start_paused = true)]
async fn h29_no_attempt_starts_in_an_outage_and_only_an_outage_beyond_the_lease_kills_attempts() {
    for (outage, attempts) in [(2 * SECOND, vec![1]), (10 * SECOND, vec![1, 2]), (60 * SECOND, vec![1, 2])] {
        let app = App::simulated(None).await;
        let cut = |is_cut| {
            for node in 0..3 {
                app.proxy(node).is_cut = is_cut;
            }
        };
        app.start_all(queue()).await;
        let running = app.jobs(0).enqueue(task("running", [Sleep(5 * SECOND)])).await.unwrap();
        let due = app.jobs(0).enqueue_at(app.now() + SECOND, task("due", [Succeed])).await.unwrap();
        app.ledger.until_running(1).await;
        let interrupt = async {
            cut(true);
            sleep(outage).await;
            assert_eq!(app.ledger.names(), ["running"]);
            cut(false);
            app.now()
        };
        let jobs = [running, due];
        let (end, _) = tokio::join!(interrupt, results(&jobs));
        assert_eq!(app.ledger.attempts("running"), attempts, "{outage:?}");
        assert_eq!(app.ledger.attempts("due"), [1], "{outage:?}");
        assert!(app.ledger.all().iter().all(|run| run.began < end + 5 * SECOND), "{outage:?}");
        app.assert_counts_equal_records().await;
    }
}

#[tokio::test(start_paused = true)]
async fn h29_a_worker_that_starts_in_an_outage_begins_when_the_store_is_back() {
    let app = App::simulated(None).await;
    let job = app.enqueue(task("job", [Succeed])).await;
    app.proxy(0).is_cut = true;
    app.node(0).start(app.worker(0)).await.unwrap();
    sleep(30 * SECOND).await;
    app.proxy(0).is_cut = false;
    timeout(SECOND, job.result()).await.unwrap().unwrap();
}

async fn h29_a_restored_backup_repeats_later_effects_with_the_same_idempotency_keys(kind: Kind) {
    const NAMES: [&str; 3] = ["done", "running", "waiting"];
    let app = App::new(kind).await;
    let backup = app.site.folder.join("backup");
    let origin = App::alone().await;
    origin.start(0, queue().concurrency(1)).await;
    origin.ledger.release("done");
    let jobs = origin.enqueue_all(NAMES.map(|name| task(name, [Hold]).id(name))).await;
    eventually("the second job runs", || origin.ledger.all().len() == 2).await;
    origin.store().backup(&backup).await.unwrap();
    origin.ledger.release_all();
    results(&jobs).await;

    app.store().restore(backup).await.unwrap();
    app.ledger.release_all();
    app.start(0, queue().concurrency(1)).await;
    assert_eq!(results(&NAMES.map(|id| app.jobs(1).get(id))).await, NAMES);
    let effects =
        |app: &App| Vec::from_iter(app.ledger.all().into_iter().map(|run| (run.name, run.idempotency_key)));
    assert_eq!(effects(&app), effects(&origin)[1..]);
    app.assert_counts_equal_records().await;
}
