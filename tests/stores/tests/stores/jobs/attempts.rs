//! Attempts, outcomes and backoff (H4, H5).

use super::*;

on_each_back_end!(
    h4_a_job_has_one_outcome_on_all_nodes_and_one_idempotency_key,
    h5_errors_panics_and_timeouts_are_retried_up_to_the_limit,
);

async fn h4_a_job_has_one_outcome_on_all_nodes_and_one_idempotency_key(kind: Kind) {
    let app = App::new(kind).await;
    assert!(matches!(result(&app.jobs(0).get::<Task>(17)).await, Err(JobsError::NotFound { .. })));
    app.start_all(queue()).await;
    let handles = [0, 1, 2].map(|node| app.jobs(node).get::<Task>(17));
    for name in ["first", "second"] {
        let job = task(name, [Fail, Succeed]).backoff(MILLISECOND, MILLISECOND);
        app.enqueue(job.id_until_finished("17")).await;
        assert_eq!(results(&handles).await, [name; 3]);
    }
    let keys = Vec::from_iter(app.ledger.all().into_iter().map(|run| run.idempotency_key));
    assert!(keys.len() == 4 && keys[0] == keys[1] && keys[1] != keys[2] && keys[2] == keys[3], "{keys:?}");
    assert_eq!(app.show(&handles[0]).await.idempotency_key, keys[3]);
}

#[tokio::test(start_paused = true)]
async fn h4_an_attempt_is_a_process_whose_kill_affects_no_other_attempt() {
    let app = App::alone().await;
    app.start(0, queue()).await;
    app.enqueue(task("neighbour", [Hold])).await;
    sleep(SECOND).await;
    let before = Vec::from_iter(app.node(0).processes());
    let job = app.enqueue(task("killed", [Hold, Succeed])).await;
    sleep(SECOND).await;
    let new = Vec::from_iter(app.node(0).processes().filter(|process| !before.contains(process)));
    assert_eq!(new.len(), 1);
    app.node(0).exit(new[0], Exit::Kill);
    result(&job).await.unwrap();
    assert_eq!(app.ledger.attempts("killed"), [1, 2]);
    assert_eq!(app.ledger.of("neighbour")[0].ended, None);
}

#[tokio::test(start_paused = true)]
async fn h4_a_job_is_run_and_awaited_although_all_hints_are_lost() {
    let mut app = App::simulated(None).await;
    for node in 0..3 {
        app.boot_without_hints(node);
    }
    app.start_all(queue()).await;
    sleep(20 * SECOND).await;
    let began = app.now();
    results(&app.enqueue_all((0..3).map(|name| task(name, [Sleep(16 * SECOND)]))).await).await;
    assert!(app.now() <= began + 20 * SECOND, "each of the four readers polls once a second");
    assert_eq!(sorted(app.ledger.all().iter().map(|run| run.node)), [0, 1, 2]);
}

async fn h5_errors_panics_and_timeouts_are_retried_up_to_the_limit(kind: Kind) {
    let app = App::new(kind).await;
    app.start_all(queue()).await;
    let tasks = [
        task("recovers", [Fail, Panic, Hold, Succeed]).timeout(50 * MILLISECOND),
        task("exhausted", [Fail]).attempts(12),
        task("permanent", [FailPermanently]),
        task("snoozes", [Snooze(MILLISECOND), Snooze(Duration::ZERO), Succeed]).attempts(1),
    ];
    let jobs = app.enqueue_all(tasks.map(|task| task.backoff(MILLISECOND, MILLISECOND))).await;
    let outcomes = join_all(jobs.iter().map(result)).await;
    assert_eq!(
        outcomes,
        [Ok("recovers".into()), failed("error 12"), failed("refused"), Ok("snoozes".into())]
    );

    assert_eq!(app.ledger.attempts("recovers"), [1, 2, 3, 4]);
    let errors = app.errors(&jobs[0]).await;
    assert_eq!([&errors[0], &errors[2]], ["error 1", "timed out after 50ms"]);
    assert_contains(&errors[1], "planted");
    assert_eq!(app.errors(&jobs[1]).await, Vec::from_iter((3..=12).map(|number| format!("error {number}"))));
    assert_eq!(app.ledger.attempts("permanent"), [1]);
    assert_eq!(app.ledger.attempts("snoozes"), [1, 1, 1]);
    assert_eq!(app.errors(&jobs[3]).await, [""; 0]);
    app.assert_counts_equal_records().await;
}

#[tokio::test(start_paused = true)]
async fn h5_the_backoff_doubles_to_its_maximum_and_a_snooze_does_not_raise_it() {
    let app = App::alone().await;
    app.start(0, queue()).await;
    let began = app.now();
    let job = task("job", [Fail, Panic, Snooze(20 * SECOND), Hold, Fail, Succeed]);
    result(&app.enqueue(job.backoff(2 * SECOND, 10 * SECOND).timeout(3 * SECOND)).await).await.unwrap();
    assert_eq!(app.ledger.attempts("job"), [1, 2, 3, 3, 4, 5]);
    for (run, second) in app.ledger.all().iter().zip([0, 2, 6, 26, 37, 47]) {
        assert_at(run.began, began + second * SECOND);
    }
}

#[tokio::test(start_paused = true)]
async fn h5_the_default_is_20_attempts_of_5_minutes_with_jittered_pauses_from_a_second_to_an_hour() {
    let app = App::alone().await;
    app.start(0, queue()).await;
    let jobs = app.enqueue_all(["one", "two"].map(|name| task(name, [Hold]))).await;
    sleep(DAY).await;
    assert_eq!(result(&jobs[0]).await, failed("timed out after 300s"));
    let runs = app.ledger.of("one");
    assert_eq!(runs.len(), 20);
    for (earlier, pair) in runs.windows(2).enumerate() {
        assert_at(pair[0].ended.unwrap(), pair[0].began + 300 * SECOND);
        let pause = pair[1].began.duration_since(pair[0].ended.unwrap()).unwrap();
        let full = HOUR.min(SECOND * (1 << earlier));
        assert!((full / 2..=full + MILLISECOND).contains(&pause), "{pause:?} of {full:?}");
    }
    assert_ne!(runs[19].began, app.ledger.of("two")[19].began);
}

#[tokio::test(start_paused = true)]
async fn h5_the_longest_snooze_backoff_and_timeout_overflow_nothing() {
    let app = App::alone().await;
    app.start(0, queue().keep_succeeded(Duration::MAX).rate(100, Duration::MAX)).await;
    let job = task("job", [Snooze(Duration::MAX), Fail, Sleep(SECOND)]).timeout(Duration::MAX);
    let job = app.enqueue(job.backoff(Duration::MAX, Duration::MAX)).await;
    for _ in 0..2 {
        sleep(DAY).await;
        assert_eq!(job.state().await, Ok(Some(Scheduled)));
        job.retry().await.unwrap();
    }
    sleep(30 * DAY).await;
    result(&job).await.unwrap();
    assert_eq!(app.errors(&job).await, ["error 2"]);
}
