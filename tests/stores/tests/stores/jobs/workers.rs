//! Workers that fail or stop (H13, H14).

use super::*;

on_each_back_end!(
    h13_the_attempts_of_a_lost_worker_count_as_failed_and_are_retried,
    h14_a_stopping_worker_takes_no_jobs_and_returns_killed_attempts_uncounted,
);

/// A folder has no leases, so its program crashes and starts again.
async fn h13_the_attempts_of_a_lost_worker_count_as_failed_and_are_retried(kind: Kind) {
    let mut app = App::with_proxies(kind).await;
    // A busy machine may lose this lease more than once.
    app.stores[0].set_lease_time(SECOND);
    app.start(0, queue()).await;
    app.enqueue(task("job", [Hold]).id("17")).await;
    app.ledger.until_running(1).await;
    if kind == Kind::Folder {
        app.crash(0).await;
        app.boot(1);
    } else {
        app.proxy(0).is_cut = true;
    }
    app.start(1, queue()).await;
    eventually("the job moves", || app.ledger.running().iter().any(|run| run.node == 1)).await;
    app.ledger.until_running(1).await;
    app.ledger.release_all();
    let job = app.jobs(1).get::<Task>(17);
    result(&job).await.unwrap();
    let errors = app.errors(&job).await;
    assert_contains(&errors[0], "died, or lost its lease");
    assert_eq!(app.ledger.attempts("job").pop(), Some(errors.len() as u32 + 1));
    app.assert_counts_equal_records().await;
}

#[tokio::test(start_paused = true)]
async fn h13_a_worker_that_is_cut_off_kills_its_attempts_before_they_start_elsewhere() {
    for victim in 0..3 {
        let app = App::simulated(None).await;
        app.start_all(queue()).await;
        app.enqueue_all((0..3).map(|name| task(name, [Hold]))).await;
        app.ledger.until_running(3).await;
        let cut = app.now();
        app.proxy(victim).is_cut = true;
        sleep(10 * SECOND).await;
        let runs = app.ledger.all();
        assert_eq!(runs.len(), 4, "the jobs of the other workers go on");
        let lost = runs.iter().find(|run| run.node == victim).unwrap();
        assert_eq!((&runs[3].idempotency_key, runs[3].attempt), (&lost.idempotency_key, 2));
        assert!(lost.ended.unwrap() < runs[3].began && runs[3].began < cut + 4 * SECOND, "{runs:#?}");

        app.proxy(victim).is_cut = false;
        sleep(2 * SECOND).await;
        result(&app.enqueue(task("later", [Succeed])).await).await.unwrap();
        assert_eq!(app.ledger.of("later")[0].node, victim);
    }
}

#[tokio::test(start_paused = true)]
async fn h13_a_job_that_keeps_ending_its_nodes_fails_at_its_limit() {
    let app = App::simulated(None).await;
    app.start_all(queue()).await;
    let job = app.enqueue(task("job", [Hold]).attempts(2)).await;
    for _ in 0..2 {
        app.ledger.until_running(1).await;
        app.crash(app.ledger.running()[0].node).await;
    }
    assert_contains(result(&job).await.unwrap_err(), "died, or lost its lease");
    assert_eq!(app.ledger.attempts("job"), [1, 2]);
}

#[tokio::test(start_paused = true)]
async fn h13_a_long_job_runs_once_while_other_workers_come_and_go() {
    let app = App::alone().await;
    app.start(0, queue()).await;
    let job = app.enqueue(task("job", [Hold]).timeout(365 * DAY)).await;
    for _ in 0..3 {
        sleep(30 * DAY).await;
        app.stop(app.start(1, queue()).await).await;
    }
    app.ledger.release_all();
    result(&job).await.unwrap();
    assert_eq!(app.ledger.attempts("job"), [1]);
}

#[tokio::test(start_paused = true)]
async fn h13_an_outcome_that_was_committed_before_a_crash_counts() {
    let app = App::simulated(None).await;
    app.start(0, queue()).await;
    let job = app.enqueue(task("job", [Hold])).await;
    app.ledger.until_running(1).await;
    app.proxy(0).read_delay = Some((INBOX, HOUR));
    app.ledger.release_all();
    sleep(SECOND).await;
    app.crash(0).await;
    assert_eq!(job.state().await, Ok(Some(Running)));
    app.start(1, queue()).await;
    result(&job).await.unwrap();
    assert_eq!(app.ledger.attempts("job"), [1]);
}

async fn h14_a_stopping_worker_takes_no_jobs_and_returns_killed_attempts_uncounted(kind: Kind) {
    let app = App::new(kind).await;
    let patient = app.start_worker(0, app.worker(0).shutdown_timeout(HANG)).await;
    let finishes = app.enqueue(task("finishes", [Hold])).await;
    app.ledger.until_running(1).await;
    let meanwhile = async {
        until("the worker stops", async || app.status().await.workers.is_empty()).await;
        let killed = app.enqueue(task("killed", [Hold, Succeed]).attempts(1)).await;
        app.until_count(Ready, 1).await;
        app.ledger.release("finishes");
        killed
    };
    let ((), killed) = tokio::join!(app.stop(patient), meanwhile);
    assert_eq!(app.ledger.names(), ["finishes"]);

    let hasty = app.start_worker(1, app.worker(1).shutdown_timeout(50 * MILLISECOND)).await;
    app.ledger.until_running(1).await;
    app.stop(hasty).await;
    app.start(2, queue()).await;
    assert_eq!(results(&[finishes, killed]).await, ["finishes", "killed"]);
    assert_eq!(app.ledger.attempts("finishes"), [1]);
    assert_eq!(app.ledger.attempts("killed"), [1, 1]);
    app.assert_counts_equal_records().await;
}

#[tokio::test(start_paused = true)]
async fn h14_a_supervisor_gives_the_attempts_15_seconds_and_another_worker_takes_over_at_once() {
    let app = App::simulated(None).await;
    let tree = app.node(0).start(Supervisor::one_for_one("app").child(app.worker(0))).await.unwrap();
    let jobs = app.enqueue_all([task("short", [Sleep(14 * SECOND)]), task("long", [Hold, Succeed])]).await;
    app.ledger.until_running(2).await;
    let other = app.start(1, queue()).await;
    let deadline = app.now() + 15 * SECOND;
    app.stop(tree.id()).await;
    results(&jobs).await;
    app.stop(other).await;
    assert_at(app.ledger.of("long")[0].ended.unwrap(), deadline);
    assert_at(app.now(), deadline);
    assert_eq!(app.ledger.attempts("short"), [1]);
    assert_eq!(app.ledger.attempts("long"), [1, 1]);
}

#[tokio::test(start_paused = true)]
async fn h14_a_rolling_restart_under_load_costs_no_attempt() {
    for slow_space in [ASSIGNMENTS, INBOX, WORKERS] {
        let app = App::simulated(None).await;
        let limits = queue().concurrency(5);
        let mut workers = app.start_all(limits.clone()).await;
        let job = |name: u32| task(name, [Sleep((1 + name % 9) * 20 * MILLISECOND)]).attempts(1);
        let jobs = app.enqueue_all((0..150).map(job)).await;
        for node in [0, 1, 2, 0, 1, 2] {
            app.proxy(node).read_delay = Some((slow_space, 70 * MILLISECOND));
            sleep(300 * MILLISECOND).await;
            app.stop(workers[node]).await;
            workers[node] = app.start(node, limits.clone()).await;
        }
        results(&jobs).await;
        assert_eq!((app.ledger.all().len(), app.ledger.peak().total), (150, 5), "{slow_space}");
    }
}

#[tokio::test(start_paused = true)]
async fn h14_a_grant_that_is_committed_after_its_worker_has_left_costs_no_attempt() {
    let app = App::simulated(None).await;
    let workers = app.start_all(queue()).await;
    let dispatcher = app.dispatcher().await;
    app.proxy(dispatcher).commit_delay = Some((ASSIGNMENTS, SECOND));
    let jobs = app.enqueue_all((0..3).map(|name| task(name, [Succeed]).attempts(1))).await;
    sleep(10 * MILLISECOND).await;
    app.stop(workers[(dispatcher + 1) % 3]).await;
    assert_eq!(results(&jobs).await, ["0", "1", "2"]);
}

#[tokio::test(start_paused = true)]
async fn h14_a_worker_stops_without_its_store() {
    let app = App::simulated(None).await;
    let worker = app.start(0, queue()).await;
    app.enqueue(task("job", [Hold])).await;
    app.ledger.until_running(1).await;
    app.proxy(0).is_cut = true;
    timeout(20 * SECOND, app.stop(worker)).await.unwrap();
    assert!(app.ledger.running().is_empty());
}
