//! Concurrency and rates (H9, H10, H12).

use super::*;

on_each_back_end!(
    h9_each_concurrency_limit_is_reached_and_never_exceeded,
    h10_no_period_has_more_grants_than_the_rate_while_the_dispatcher_changes,
    h12_the_lowest_limits_of_the_live_workers_apply,
);

/// The most times within any one period.
fn busiest(times: impl IntoIterator<Item = SystemTime>, period: Duration) -> usize {
    let times = sorted(times);
    let from = |index: usize| times[index..].partition_point(|time| *time < times[index] + period);
    (0..times.len()).map(from).max().unwrap()
}

fn of_key(app: &App, key: &str) -> impl Iterator<Item = Run> {
    app.ledger.all().into_iter().filter(move |run| run.key.as_deref() == Some(key))
}

async fn h9_each_concurrency_limit_is_reached_and_never_exceeded(kind: Kind) {
    let app = App::new(kind).await;
    let limits = queue().concurrency(7).concurrency_per_key(2).concurrency_per_node(3);
    let expect = async |running: usize, ready: u64| {
        app.until_count(Ready, ready).await;
        app.ledger.until_running(running).await;
    };
    app.start(0, limits.clone()).await;
    let mut jobs = app.enqueue_all((0..10).map(|name| task(name, [Hold]).key("busy"))).await;
    expect(2, 8).await;
    jobs.extend(app.enqueue_all((10..30).map(|name| task(name, [Hold]))).await);
    expect(3, 27).await;
    app.start(1, limits.clone()).await;
    expect(6, 24).await;
    app.start(2, limits).await;
    expect(7, 23).await;
    app.assert_counts_equal_records().await;

    app.ledger.release_all();
    results(&jobs).await;
    assert_eq!(app.ledger.peak(), Load { total: 7, per_key: 2, per_node: 3 });
    assert_eq!(app.ledger.all().len(), 30);
}

#[tokio::test(start_paused = true)]
async fn h9_a_node_runs_32_attempts_by_default_and_a_full_queue_delays_no_other_queue() {
    let app = App::alone().await;
    app.start_worker(0, app.worker(0).job::<Mail>(app.env(0))).await;
    app.enqueue_all((0..40).map(|name| task(name, [Hold]))).await;
    sleep(SECOND).await;
    assert_eq!(app.ledger.peak().total, 32);
    result(&app.enqueue(Mail(task("mail", [Succeed]))).await).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn h9_the_limits_hold_while_each_node_is_cut_off_and_crashes() {
    let mut app = App::simulated(None).await;
    let limits = queue().concurrency(6).concurrency_per_key(2).concurrency_per_node(4);
    app.start_all(limits.clone()).await;
    let job = |name: u32| task(name, [Sleep((1 + name % 7) * SECOND)]).key(name % 4);
    let jobs = app.enqueue_all((0..90).map(job)).await;
    for node in 0..3 {
        sleep(2 * SECOND).await;
        app.proxy(node).is_cut = true;
        sleep(7 * SECOND).await;
        app.proxy(node).is_cut = false;
        sleep(4 * SECOND).await;
        app.crash(node).await;
        app.boot(node);
        app.start(node, limits.clone()).await;
    }
    results(&jobs).await;
    let peak = app.ledger.peak();
    assert!(peak.total == 6 && peak.per_key == 2 && peak.per_node <= 4, "{peak:?}");
    assert!(app.ledger.all().len() > 90, "attempts were lost");
    app.assert_counts_equal_records().await;
}

async fn h10_no_period_has_more_grants_than_the_rate_while_the_dispatcher_changes(kind: Kind) {
    let app = App::new(kind).await;
    let limits = queue().rate(5, HOUR).rate_per_key(2, HOUR);
    let phases = [("a", 2), ("b", 4), ("c", 5)];
    for (node, (key, granted)) in phases.into_iter().enumerate() {
        let worker = app.start(node, limits.clone()).await;
        app.enqueue_all(vec![task(key, [Succeed]).key(key); 4]).await;
        app.until_count(Succeeded, granted).await;
        app.assert_counts_equal_records().await;
        app.stop(worker).await;
    }
    assert_eq!(app.ledger.names(), ["a", "a", "b", "b", "c"]);

    let period = 100 * MILLISECOND;
    app.start_all(queue().rate(2, period)).await;
    app.until_count(Succeeded, 12).await;
    assert!(busiest(app.ledger.all()[5..].iter().map(|run| run.granted), period) <= 2);
}

#[tokio::test(start_paused = true)]
async fn h10_a_backlog_reaches_90_percent_of_the_rate_and_never_exceeds_it() {
    for (starts, period) in [(1, 100 * MILLISECOND), (7, 3 * SECOND), (100, SECOND)] {
        let app = App::simulated(None).await;
        app.start_all(queue().rate(starts, period).concurrency(10)).await;
        for node in 0..3 {
            app.proxy(node).read_delay = Some((ASSIGNMENTS, 2 * MILLISECOND));
        }
        let job = task("job", [Sleep(20 * MILLISECOND)]);
        results(&app.enqueue_all(vec![job; 5 * starts as usize + 1]).await).await;
        let runs = app.ledger.all();
        assert_eq!(busiest(runs.iter().map(|run| run.granted), period), starts as usize);
        let time = runs.last().unwrap().began.duration_since(runs[0].began).unwrap();
        assert!(time.mul_f64(0.9) <= 5 * period, "five periods of {period:?} took {time:?}");
    }
}

/// Fixed windows and token buckets both allow nearly twice the rate here.
#[tokio::test(start_paused = true)]
async fn h10_a_burst_at_the_end_of_a_period_counts_in_the_next_and_so_do_retries() {
    let app = App::alone().await;
    app.start(0, queue().rate(10, SECOND)).await;
    app.enqueue(task("first", [Succeed])).await;
    sleep(990 * MILLISECOND).await;
    let job = |name| task(name, [Fail, Snooze(MILLISECOND), Succeed]).backoff(MILLISECOND, MILLISECOND);
    results(&app.enqueue_all((0..15).map(job)).await).await;
    assert_eq!(busiest(app.ledger.all().iter().map(|run| run.began), SECOND), 10);
}

#[tokio::test(start_paused = true)]
async fn h10_the_rates_hold_across_a_crash_of_the_dispatcher_within_the_difference_of_the_clocks() {
    for skew_micros in [0, -500_000, 500_000_i64] {
        let app = App::simulated(None).await;
        let period = 10 * SECOND;
        app.start_all(queue().rate(8, period).rate_per_key(3, period)).await;
        let dispatcher = app.dispatcher().await;
        app.node(dispatcher).clock().set_skew(skew_micros);
        let tasks = (0..12).flat_map(|_| [task("limited", [Succeed]).key("a"), task("free", [Succeed])]);
        let jobs = app.enqueue_all(tasks).await;
        sleep(SECOND).await;
        app.crash(dispatcher).await;
        results(&jobs).await;
        let period = period - Duration::from_micros(skew_micros.unsigned_abs());
        assert_eq!(busiest(app.ledger.all().iter().map(|run| run.began), period), 8);
        assert_eq!(busiest(of_key(&app, "a").map(|run| run.began), period), 3);
    }
}

#[tokio::test(start_paused = true)]
async fn h10_each_key_reaches_its_own_rate() {
    let app = App::alone().await;
    app.start(0, queue().rate_per_key(2, SECOND)).await;
    let began = app.now();
    results(&app.enqueue_all((0..30).map(|name| task(name, [Succeed]).key(name / 10))).await).await;
    for key in ["0", "1", "2"] {
        for (number, run) in (0..).zip(of_key(&app, key)) {
            assert_at(run.began, began + SECOND * (number / 2));
        }
    }
}

/// Only the voters have a cluster.
async fn h12_the_lowest_limits_of_the_live_workers_apply(kind: Kind) {
    let app = App::new(kind).await;
    app.start(0, queue().concurrency(6).concurrency_per_key(1).rate(1_000, SECOND)).await;
    app.start_worker(1, app.worker(1)).await;
    let strict = app.start(2, queue().concurrency(2).concurrency_per_node(4).rate(2_000, HOUR)).await;
    until("the dispatcher knows all workers", async || app.status().await.concurrency == Some(2)).await;
    let status = app.status().await;
    assert_eq!((status.concurrency_per_key, status.concurrency_per_node), (Some(1), 4));
    assert_eq!(status.rate, Some((2_000, HOUR)));
    results(&app.enqueue_all((0..8).map(|name| task(name, [Sleep(20 * MILLISECOND)]))).await).await;
    assert!(app.ledger.peak().total <= 2);

    app.stop(strict).await;
    app.enqueue_all(vec![task("held", [Hold]); 8]).await;
    app.ledger.until_running(6).await;
    assert_eq!(sorted(app.ledger.running().iter().map(|run| run.node)), [0, 0, 0, 1, 1, 1]);
}

#[tokio::test(start_paused = true)]
async fn h12_a_lower_limit_kills_no_attempt_and_ends_with_its_worker() {
    let app = App::simulated(None).await;
    app.start(0, queue().concurrency(3)).await;
    app.enqueue_all((0..6).map(|name| task(name, [Hold]))).await;
    app.ledger.until_running(3).await;
    app.start(1, queue().concurrency(1)).await;
    app.ledger.release(0);
    sleep(5 * SECOND).await;
    assert_eq!(app.ledger.running().len(), 2);
    app.crash(1).await;
    app.ledger.until_running(3).await;
}

/// Its blocking code outlasts its timeout.
#[derive(Serialize, Deserialize)]
struct Render;

#[derive(Default)]
struct Renderer {
    in_use: Mutex<()>,
    was_free: Mutex<Vec<bool>>,
}

impl Job for Render {
    const NAME: &str = "render";
    type Env = Arc<Renderer>;
    type Output = ();

    fn options(&self) -> JobOptions {
        JobOptions::new().attempts(1).timeout(MILLISECOND)
    }

    async fn run(self, renderer: &Arc<Renderer>, job: &JobCtx) -> JobResult<()> {
        let renderer = renderer.clone();
        let render = move || {
            let guard = renderer.in_use.try_lock();
            std::thread::sleep(100 * MILLISECOND);
            renderer.was_free.lock().push(guard.is_some());
            Ok(())
        };
        job.blocking(render).await?;
        std::future::pending().await
    }
}

#[tokio::test]
async fn h9_blocking_code_keeps_its_slot_after_a_timeout() {
    let app = App::alone().await;
    let renderer = Arc::<Renderer>::default();
    app.start_worker(0, app.worker(0).queue(queue().concurrency(1)).job::<Render>(renderer.clone())).await;
    for job in join_all((0..4).map(|_| app.enqueue(Render))).await {
        assert_eq!(result(&job).await, failed("timed out after 1ms"));
    }
    assert_eq!(*renderer.was_free.lock(), [true; 4]);
}
