//! What an operator changes without a deploy, and what has to wait for an upgrade (H30).

use throng::{
    durable::Transaction,
    jobs::inspect::{Change, Filter, Limit},
};
use throng_durable::__private::{encode, to_json};

use super::*;

/// Continues as new until its number is 0.
#[derive(Serialize, Deserialize)]
struct Countdown {
    #[serde(alias = "n")]
    number: u32,
    note: Option<String>,
}

impl Job for Countdown {
    const NAME: &str = "countdown";
    type Env = ();
    type Output = ();

    async fn run(self, _: &(), job: &JobCtx) -> JobResult<()> {
        let Some(number) = self.number.checked_sub(1) else { return Ok(()) };
        job.continue_as_new(Countdown { number, ..self }).await
    }
}

fn hourly(app: &App) -> Worker {
    app.worker(0).schedule(
        "hourly",
        Schedule::cron("@hourly", "UTC").unwrap(),
        task("tick", [Hold]).timeout(DAY),
    )
}

#[tokio::test(start_paused = true)]
async fn h30_limits_change_at_run_time_and_outlast_a_deploy_until_their_reset() {
    let app = App::simulated(None).await;
    let declared = || queue().concurrency(1).concurrency_per_node(2);
    let worker = app.start(0, declared()).await;
    app.enqueue_all((0..9).map(|name| task(name, [Hold]))).await;
    for limit in [Limit::Concurrency(4), Limit::ConcurrencyPerNode(9)] {
        inspect::set_limits(app.store(), "default", &[limit]).await.unwrap();
    }
    app.ledger.until_running(4).await;
    app.stop(worker).await;
    app.start(1, declared()).await;
    app.ledger.until_running(4).await;
    assert_eq!(app.status().await.overridden, ["concurrency", "concurrency_per_node"]);

    inspect::reset_limits(app.store(), "default").await.unwrap();
    sleep(SECOND).await;
    for (name, running) in [(0, 3), (1, 2), (2, 1), (3, 1)] {
        app.ledger.release(name);
        sleep(SECOND).await;
        assert_eq!(app.ledger.running().len(), running);
    }
    for (queue, limit, error) in [("default", 0, "must not be zero"), ("defualt", 1, "unknown queue")] {
        assert_contains(
            inspect::set_limits(app.store(), queue, &[Limit::Concurrency(limit)]).await.unwrap_err(),
            error,
        );
    }
}

#[tokio::test(start_paused = true)]
async fn h30_a_paused_schedule_skips_ticks_through_a_deploy_and_a_manual_tick_overlaps_none() {
    let app = App::alone().await;
    let worker = app.start_worker(0, hourly(&app)).await;
    sleep(MILLISECOND).await;
    inspect::pause_schedule(app.store(), "hourly").await.unwrap();
    app.stop(worker).await;
    let worker = app.start_worker(0, hourly(&app)).await;
    sleep(DAY).await;
    assert!(app.ledger.all().is_empty() && inspect::schedules(app.store()).await.unwrap()[0].is_paused);

    app.stop(worker).await;
    sleep(DAY).await;
    inspect::resume_schedule(app.store(), "hourly").await.unwrap();
    assert!(inspect::schedules(app.store()).await.unwrap()[0].next_tick > Some(app.now()));
    app.start_worker(0, hourly(&app)).await;
    sleep(MILLISECOND).await;
    inspect::run_schedule(app.store(), "hourly").await.unwrap();
    sleep(2 * HOUR).await;
    assert_contains(inspect::run_schedule(app.store(), "hourly").await.unwrap_err(), "has not finished");
    assert_contains(
        inspect::run_schedule(app.store(), "huorly").await.unwrap_err(),
        r#"nearest is "hourly""#,
    );
    assert_eq!(app.ledger.all().len(), 1);
    app.ledger.release_all();
    eventually("the next tick runs", || app.ledger.all().len() >= 2).await;
}

#[tokio::test(start_paused = true)]
async fn h30_jobs_are_found_and_cancelled_by_their_key() {
    let app = App::alone().await;
    app.enqueue_all(["ann", "anne", "ann"].map(|key| task(key, [Hold]).key(key))).await;
    app.enqueue(task("no key", [Hold])).await;
    let all = Filter::default();
    assert_eq!(inspect::list_by_key(app.store(), &all, "ann", None, 9).await.unwrap().jobs.len(), 2);
    app.start(0, queue().concurrency_per_key(1)).await;
    app.ledger.until_running(3).await;
    assert_eq!(
        inspect::change_all_by_key(app.store(), &all, "ann", Change::Cancel, drop).await.unwrap().changed,
        2
    );
    app.until_count(Cancelled, 2).await;
    assert_eq!(sorted(app.ledger.running().into_iter().map(|run| run.name)), ["anne", "no key"]);
}

#[tokio::test(start_paused = true)]
async fn h30_an_enqueue_from_json_checks_the_type_and_each_field() {
    let app = App::simulated(None).await;
    app.start_worker(0, app.worker(0).job::<Countdown>(())).await;
    let job = inspect::enqueue(&app.stores[0], "countdown", &r#"{"n": 2}"#.parse().unwrap()).await.unwrap();
    result(&app.jobs(1).get::<Countdown>(job.id)).await.unwrap();
    for (node, name, arguments, error) in [
        (0, "cuontdown", "{}", r#"the nearest is "countdown""#),
        (1, "countdown", "{}", "this node has no worker"),
        (0, "countdown", "{}", "missing field `number`"),
        (0, "countdown", r#"{"number": 1, "ntoe": "x"}"#, r#"no field "ntoe""#),
    ] {
        assert_contains(
            inspect::enqueue(&app.stores[node], name, &arguments.parse().unwrap()).await.unwrap_err(),
            error,
        );
    }
}

#[tokio::test(start_paused = true)]
async fn h30_what_a_worker_of_0_1_3_would_ignore_is_refused_or_waits() {
    let app = App::alone().await;
    let worker = || hourly(&app).job::<Countdown>(());
    let earlier = app.start_worker(0, worker()).await;
    let stored = app.stored().await[WORKERS][0].clone();
    let mut declaration = to_json(&stored.value.unwrap()[1..]).unwrap();
    declaration.as_object_mut().unwrap().remove("protocol").unwrap();
    app.store()
        .commit(Transaction::new().put(&Space::new(WORKERS), stored.key, encode(&declaration)))
        .await
        .unwrap();
    sleep(60 * SECOND).await;

    for refused in [
        inspect::set_limits(app.store(), "default", &[Limit::Concurrency(1)]).await,
        inspect::pause_schedule(app.store(), "hourly").await,
        app.jobs(0).enqueue(task("edit", []).id_replacing("document")).await.map(drop),
    ] {
        assert_contains(refused.unwrap_err(), "upgrade it first");
    }
    let job = app.enqueue(Countdown { number: 2, note: None }).await;
    sleep(65 * SECOND).await;
    assert_eq!(job.state().await, Ok(Some(Scheduled)));
    app.stop(earlier).await;
    app.start_worker(0, worker()).await;
    result(&job).await.unwrap();
}
