//! What operators see and change (H30, H31).

use throng::{jobs::inspect::Filter, status};

use super::*;

on_each_back_end!(
    h30_jobs_are_listed_shown_retried_and_cancelled_and_a_pause_is_stored,
    h31_status_tables_show_counts_waits_ticks_and_blocked_jobs,
);

/// Its next tick is months away.
fn yearly(app: &App) -> Schedule {
    let schedules = ["0 0 1 1 *", "0 0 1 7 *"].map(|expression| Schedule::cron(expression, "UTC").unwrap());
    schedules.into_iter().max_by_key(|schedule| schedule.next_after(app.now())).unwrap()
}

async fn h30_jobs_are_listed_shown_retried_and_cancelled_and_a_pause_is_stored(kind: Kind) {
    let app = App::new(kind).await;
    let job = |id, script: &[Action]| task(id, script).id(id);
    app.enqueue(job("done", &[Succeed])).await;
    app.enqueue(job("failed", &[FailPermanently, Succeed]).key("ann")).await;
    app.enqueue(job("later", &[Fail]).backoff(DAY, DAY)).await;
    app.enqueue(job("running", &[Hold]).priority(9)).await;
    app.enqueue(job("ready", &[Succeed]).priority(9)).await;
    app.enqueue(TaskV2(job("newer", &[Succeed]))).await;
    let mail = app.enqueue(Mail(job("mail", &[Succeed]))).await;
    assert_eq!(app.list(&Filter::default(), 2).await.len(), 7, "jobs are listed before a worker runs");
    assert_eq!(app.status().await.warning(), Some("no worker"));

    let worker = app.worker(0).queue(queue().concurrency(1));
    let worker = app.start_worker(0, worker.schedule("report", yearly(&app), task("tick", [Succeed]))).await;
    eventually("the job runs", || app.ledger.of("running").len() == 1).await;
    until_state(&mail, Blocked).await;
    check_lists(&app).await;
    check_details(&app).await;
    check_schedules(&app).await;
    check_actions(&app, worker).await;
}

async fn check_lists(app: &App) {
    let all = Filter::default;
    let cases = [
        (all(), "running later ready newer done failed mail"),
        (Filter { queue: Some("mail".into()), ..all() }, "mail"),
        (Filter { queue: Some("unknown".into()), ..all() }, ""),
        (Filter { state: Some(Running), ..all() }, "running"),
        (Filter { state: Some(Blocked), ..all() }, "newer mail"),
        (Filter { state: Some(Blocked), name: Some("task".into()), ..all() }, "newer"),
        (Filter { version: Some(2), ..all() }, "newer"),
    ];
    for (filter, expected) in cases {
        for page_size in [1, 50] {
            let ids = Vec::from_iter(app.list(&filter, page_size).await.into_iter().map(|job| job.job.id));
            assert_eq!(ids.join(" "), expected, "{filter:?}");
        }
    }
    assert_contains(inspect::list(app.store(), &all(), Some("x"), 1).await.unwrap_err(), "invalid cursor");
}

async fn check_details(app: &App) {
    let show = async |id: &str| app.show(&app.jobs(0).get::<Task>(id)).await;
    let done = show("done").await;
    assert_eq!(done.arguments.unwrap()["name"], "done");
    assert_eq!(done.result.unwrap(), "done");
    assert!(!done.can_retry && !done.can_cancel);
    let failed = show("failed").await;
    assert_eq!((failed.summary.key.as_deref(), &*failed.errors[0].text), (Some("ann"), "refused"));
    assert!(failed.can_retry && !failed.can_cancel);
    assert_eq!(show("later").await.explanation.unwrap(), "it waits for its next attempt");
    assert_eq!(show("running").await.summary.node.unwrap(), "a");
    assert_eq!(inspect::find(app.store(), "mail", "mail").await.unwrap().queue, "mail");
    assert!(matches!(inspect::find(app.store(), "mail", "done").await, Err(JobsError::NotFound { .. })));
}

async fn check_schedules(app: &App) {
    let schedules = async || inspect::schedules(app.store()).await.unwrap();
    until("the schedule is stored", async || !schedules().await.is_empty()).await;
    let schedule = schedules().await.remove(0);
    assert_eq!((&*schedule.name, &*schedule.job, schedule.node.as_deref()), ("report", "task", Some("a")));
    assert!(schedule.next_tick.unwrap() > app.now() + 100 * DAY);
}

async fn check_actions(app: &App, worker: ProcessId) {
    let store = app.store();
    let find = async |id: &str| inspect::find(store, "task", id).await.unwrap();
    assert_contains(inspect::pause(store, "defualt").await.unwrap_err(), "unknown queue \"defualt\"");
    inspect::pause(store, "default").await.unwrap();
    app.ledger.release_all();
    app.until_count(Succeeded, 2).await;
    app.stop(worker).await;

    app.start(1, queue()).await;
    inspect::retry(store, &find("failed").await).await.unwrap();
    inspect::cancel(store, &find("later").await).await.unwrap();
    app.assert_counts_equal_records().await;
    let status = app.status().await;
    assert!(status.is_paused);
    assert_eq!([Ready, Running, Succeeded, Cancelled].map(|state| status.count(state)), [2, 0, 2, 1]);
    inspect::resume(store, "default").await.unwrap();
    app.until_count(Succeeded, 4).await;
}

/// The values and the warning of the row `watched`, if the table has it exactly once.
fn watched(table: &str) -> Option<(BTreeMap<&'static str, f64>, Option<String>)> {
    let mut table = status::read().into_iter().find(|other| other.name == table)?;
    table.rows.retain(|row| row.labels == ["watched"]);
    let [row] = &table.rows[..] else { return None };
    let values = table.columns.iter().zip(&row.values).map(|(column, value)| (column.name, value.unwrap()));
    Some((values.collect(), row.warning.clone()))
}

async fn h31_status_tables_show_counts_waits_ticks_and_blocked_jobs(kind: Kind) {
    // Status tables belong to the whole program.
    static TURN: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
    let app = App::new(kind).await;
    let _turn = TURN.lock().await;
    let job = |action| Watched(task("job", [action]));
    for action in [Succeed, Succeed, FailPermanently, Snooze(DAY), Hold] {
        app.enqueue(job(action)).await;
    }
    app.jobs(0).enqueue_at(app.now() - HOUR, Watched(task("old", [Succeed]).priority(9))).await.unwrap();
    let blocked = app.enqueue(WatchedV2(task("blocked", [Succeed]))).await;
    let schedule = yearly(&app);
    let until_tick = schedule.next_after(app.now()).unwrap().duration_since(app.now()).unwrap();
    let mut workers = Vec::new();
    for node in 0..3 {
        let worker = Worker::new(&app.stores[node]).job::<Watched>(app.env(node));
        let worker = worker.queue(Queue::new("watched").concurrency(1));
        workers
            .push(app.start_worker(node, worker.schedule("watched", schedule.clone(), job(Succeed))).await);
    }

    let is_near = |seconds: f64, time: Duration| (seconds - time.as_secs_f64()).abs() < HANG.as_secs_f64();
    let shows = |counts: [u8; 7], expected: Option<&str>| {
        let Some((values, warning)) = watched("job_queue") else { return false };
        let states = [Scheduled, Ready, Running, Blocked, Succeeded, Failed, Cancelled];
        states.map(|state| values[state.as_str()] as u8) == counts
            && is_near(values["longest_wait"], HOUR)
            && warning.as_deref() == expected
    };
    eventually("the queue is shown", || shows([1, 1, 1, 1, 2, 1, 0], Some("blocked jobs"))).await;
    blocked.cancel().await.unwrap();
    eventually("the warning ends", || shows([1, 1, 1, 0, 2, 1, 1], None)).await;
    eventually("the next tick is shown", || {
        watched("job_schedule").is_some_and(|(values, _)| is_near(values["next_tick"], until_tick))
    })
    .await;

    app.ledger.release_all();
    for worker in workers {
        app.stop(worker).await;
    }
    eventually("the rows are gone", || watched("job_queue").or(watched("job_schedule")).is_none()).await;
}

#[tokio::test(start_paused = true)]
async fn h31_the_longest_wait_counts_from_the_due_time_of_the_oldest_ready_job() {
    let app = App::alone().await;
    app.start(0, queue()).await;
    inspect::pause(app.store(), "default").await.unwrap();
    app.jobs(0).enqueue_at(app.now() + HOUR, task("first", [Succeed]).priority(9)).await.unwrap();
    app.jobs(0).enqueue_at(app.now() + 2 * HOUR, task("second", [Succeed]).priority(0)).await.unwrap();
    sleep(MILLISECOND).await;
    assert_eq!(app.status().await.longest_wait, None);
    sleep(3 * HOUR).await;
    assert_eq!(app.status().await.longest_wait.unwrap().as_secs(), 7_200);
}
