//! Blocked jobs, refused settings, and the largest values (H27, H28).

use throng_test_support::Log;

use super::*;

on_each_back_end!(
    h27_a_blocked_job_uses_no_attempt_delays_no_job_and_runs_on_a_later_worker,
    h28_values_up_to_the_limit_are_stored_and_invalid_jobs_are_refused,
);

/// The other fields of a [`Task`] take less than 128 bytes.
const PAYLOAD_BYTES_MAX: usize = VALUE_BYTES_MAX - 128;

/// It has the name of [`Task`], with other arguments and another result.
#[derive(Serialize, Deserialize)]
struct Changed(u32);

impl Job for Changed {
    const NAME: &str = "task";
    type Env = ();
    type Output = u32;

    fn options(&self) -> JobOptions {
        JobOptions::new().attempts(1).key("a")
    }

    async fn run(self, (): &(), _: &JobCtx) -> JobResult<u32> {
        Ok(self.0)
    }
}

async fn assert_blocked<J: Job>(app: &App, job: &JobHandle<J>, reason: &str) {
    until_state(job, Blocked).await;
    let details = app.show(job).await;
    assert_contains(details.explanation.unwrap(), reason);
    assert_eq!((details.summary.failures, details.errors.len()), (0, 0));
}

async fn h27_a_blocked_job_uses_no_attempt_delays_no_job_and_runs_on_a_later_worker(kind: Kind) {
    let app = App::new(kind).await;
    app.start(0, queue().concurrency(1).concurrency_per_key(1)).await;
    let job = |name| task(name, [Succeed]).attempts(1).key("a");
    let other = app.enqueue(OtherType(job("other"))).await;
    let mail = app.enqueue(Mail(job("mail"))).await;
    let newer = app.enqueue(TaskV2(job("newer"))).await;
    let changed = app.enqueue(Changed(7)).await;
    let large = app.enqueue(task("large", [Echo(VALUE_BYTES_MAX), Succeed]).payload(1).attempts(1)).await;
    result(&app.enqueue(job("behind")).await).await.unwrap();
    assert_blocked(&app, &other, "no live worker has the job type \"other\"").await;
    assert_blocked(&app, &mail, "in the queue \"mail\"").await;
    assert_blocked(&app, &newer, "version 2").await;
    assert_blocked(&app, &changed, "the arguments cannot be decoded").await;
    assert_blocked(&app, &large, "the size of the result").await;
    app.assert_counts_equal_records().await;

    large.retry().await.unwrap();
    result(&large).await.unwrap();
    assert_eq!(app.ledger.attempts("large"), [1, 1]);
    let worker = Worker::new(&app.stores[1]).job::<TaskV2>(app.env(1)).job::<OtherType>(app.env(1));
    app.start_worker(1, worker.job::<Mail>(app.env(1))).await;
    tokio::try_join!(result(&other), result(&mail), result(&newer)).unwrap();
    assert_eq!(app.ledger.of("newer")[0].node, 1);

    app.start_worker(2, Worker::new(&app.stores[2]).job::<Changed>(())).await;
    assert_eq!(result(&changed).await, Ok(7));
    assert!(matches!(
        result(&app.jobs(0).get::<Task>(changed.id())).await,
        Err(JobsError::Unreadable { .. })
    ));
    app.assert_counts_equal_records().await;
}

#[tokio::test(start_paused = true)]
async fn h27_many_blocked_jobs_use_no_rate_cause_no_commits_and_are_all_released() {
    let app = App::simulated(None).await;
    let limited = app.start(0, queue().rate(1, HOUR)).await;
    join_all((0..600).map(|name| app.enqueue(OtherType(task(name, [Succeed]))))).await;
    result(&app.enqueue(task("behind", [Succeed])).await).await.unwrap();
    app.until_count(Blocked, 600).await;
    sleep(2 * SECOND).await;
    app.proxy(0).writes_max = 0;
    sleep(10 * SECOND).await;
    assert_eq!(app.proxy(0).writes_max, 0);
    app.stop(limited).await;
    app.start_worker(1, app.worker(1).job::<OtherType>(app.env(1))).await;
    app.until_count(Succeeded, 601).await;
}

#[tokio::test(start_paused = true)]
async fn h27_ready_jobs_are_blocked_when_their_last_worker_dies_unless_their_whole_queue_has_none() {
    for is_queue_served in [true, false] {
        let app = App::simulated(None).await;
        // The rate outlasts its worker, and the jobs are blocked when their turn comes.
        app.start(0, queue().rate(1, 8 * SECOND)).await;
        let mut other = Worker::new(&app.stores[1]).job::<Mail>(app.env(1));
        if is_queue_served {
            other = other.job::<OtherType>(app.env(1));
        }
        app.start_worker(1, other).await;
        result(&app.enqueue(task("first", [Succeed])).await).await.unwrap();
        app.enqueue_all((0..3).map(|name| task(name, [Succeed]))).await;
        app.until_count(Ready, 3).await;
        app.crash(0).await;
        sleep(10 * SECOND).await;
        let status = app.status().await;
        let expected = if is_queue_served { (0, Some("blocked jobs")) } else { (3, Some("no worker")) };
        assert_eq!((status.count(Ready), status.warning()), expected);
        assert_eq!(status.count(Ready) + status.count(Blocked), 3);
    }
}

async fn h28_values_up_to_the_limit_are_stored_and_invalid_jobs_are_refused(kind: Kind) {
    let app = App::new(kind).await;
    let job = || task("job", [Echo(1)]);
    let long = "x".repeat(257);
    let refusals = [
        (job().payload(VALUE_BYTES_MAX), "the size of the arguments"),
        (job().id(&long), "the job's id is 257 bytes"),
        (job().key(&long), "the job's key is 257 bytes"),
        (job().id(""), "is empty"),
        (job().key("a\0b"), "zero byte"),
        (job().priority(10), "`priority`"),
        (job().attempts(0), "`attempts`"),
        (job().timeout(Duration::ZERO), "`timeout`"),
    ];
    for (job, cause) in refusals {
        assert_contains(app.jobs(0).enqueue(job).await.unwrap_err(), cause);
    }
    assert!(app.stored().await.is_empty());
    app.start(0, queue()).await;
    let largest = app.enqueue(job().payload(PAYLOAD_BYTES_MAX)).await;
    assert_eq!(result(&largest).await.unwrap().len(), PAYLOAD_BYTES_MAX);
}

/// A transaction has at most 4 MiB.
#[tokio::test(start_paused = true)]
async fn h28_many_of_the_largest_values_are_enqueued_finished_replaced_and_removed_at_once() {
    let app = App::simulated(None).await;
    let enqueue = async |action: Action| {
        let job = |id: u32| task("", [action]).id_until_finished(&id.to_string()).payload(PAYLOAD_BYTES_MAX);
        app.enqueue_all((0..12).map(job)).await
    };
    let held = enqueue(Hold).await;
    app.start(0, forgetful_queue()).await;
    app.ledger.until_running(12).await;
    // The successors wait in the records of the cancelled jobs, and then all start together.
    app.proxy(0).read_delay = Some((ASSIGNMENTS, SECOND));
    for job in &held {
        job.cancel().await.unwrap();
    }
    for _ in 0..2 {
        let jobs = enqueue(Echo(1)).await;
        assert!(results(&jobs).await.iter().all(|output| output.len() == PAYLOAD_BYTES_MAX));
    }
    sleep(15 * SECOND).await;
    assert_eq!(app.ledger.all().len(), 36);
    assert_eq!(app.leftovers().await, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn h28_an_invalid_setting_fails_the_start_with_its_name() {
    let app = App::alone().await;
    let with = |queue: Queue| app.worker(0).queue(queue);
    let nightly =
        |worker: Worker, job| worker.schedule("nightly", Schedule::cron("0 2 * * *", "UTC").unwrap(), job);
    let job = || task("job", [Succeed]);
    let refusals = [
        (with(queue().concurrency(0)), "`concurrency` of the queue \"default\""),
        (with(queue().concurrency_per_key(0)), "`concurrency_per_key`"),
        (with(queue().concurrency_per_node(0)), "`concurrency_per_node`"),
        (with(queue().rate(0, SECOND)), "`rate`"),
        (with(queue().rate_per_key(1, Duration::ZERO)), "`rate_per_key`"),
        (with(Queue::new("")), "invalid queue name \"\""),
        (with(Queue::new(&"x".repeat(129))), "1 to 128 bytes"),
        (with(queue()).queue(queue()), "two queues with the name \"default\""),
        (app.worker(0).job::<TaskV2>(app.env(0)), "two job types with the name \"task\""),
        (nightly(nightly(app.worker(0), job()), job()), "two schedules with the name \"nightly\""),
        (nightly(app.worker(0), job().attempts(0)), "invalid job of the schedule \"nightly\""),
    ];
    for (worker, cause) in refusals {
        assert_contains(app.node(0).start(worker).await.unwrap_err(), cause);
    }
    assert!(app.stored().await.is_empty());
}

#[test]
fn h28_an_unknown_zone_and_an_invalid_or_impossible_expression_are_refused_by_name() {
    assert_contains(Schedule::cron("0 2 * * *", "Europe/Atlantis").unwrap_err(), "\"Europe/Atlantis\"");
    for expression in ["", "nightly", "60 * * * *", "* * * *", "0 0 2 * * *", "*/0 * * * *", "0 0 30 2 *"] {
        assert_contains(Schedule::cron(expression, "UTC").unwrap_err(), &format!("{expression:?}"));
    }
}

#[tokio::test(start_paused = true)]
async fn h28_a_worker_warns_of_a_mistyped_queue_and_of_a_type_whose_queue_has_changed() {
    let (log, _guard) = Log::capture();
    let app = App::alone().await;
    app.enqueue(Mail(task("stored", [Succeed]))).await;
    let worker = app.worker(0).job::<MovedMail>(app.env(0)).queue(queue()).queue(Queue::new("outgiong"));
    app.start_worker(0, worker).await;
    sleep(SECOND).await;
    let [unused] = &log.lines_with("have no effect")[..] else { panic!("{}", log.text()) };
    assert_contains(unused, "outgiong");
    assert_contains(unused, "outgoing");
    let [moved] = &log.lines_with("the queue of a job type has changed")[..] else {
        panic!("{}", log.text())
    };
    assert_contains(moved, "add a type with a new `NAME`");
}

#[tokio::test(start_paused = true)]
async fn h28_a_limit_per_key_is_reported_if_no_job_has_a_key() {
    let (log, _guard) = Log::capture();
    let app = App::alone().await;
    app.start(0, queue().rate_per_key(1, HOUR)).await;
    results(&app.enqueue_all((0..30).map(|name| task(name, [Succeed]))).await).await;
    assert_eq!(log.lines_with("a limit per key has no effect").len(), 1);
}
