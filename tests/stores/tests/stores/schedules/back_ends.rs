//! Schedules on each back end. Its clock is real, so each test restores positions that are in the past.

use std::time::SystemTime;

use throng::{
    Exit, ProcessId,
    jobs::{
        Jobs, Missed, Schedule, Worker, inspect,
        testing::{run_due_jobs, until_idle},
    },
    status,
    store::Store,
};
use throng_test_support::{
    backend::{Link, Operation},
    eventually, until,
};
use tokio::{runtime::Builder, task::spawn_blocking};

use super::support::*;
use crate::site::{Kind, Site};

on_each_back_end!(
    h15_three_workers_enqueue_each_overdue_tick_once_and_in_order,
    h15_a_tick_whose_answer_is_lost_is_not_enqueued_again,
    h16_a_skipped_and_a_repeated_time_are_each_caught_up_once,
    h17_the_policy_and_the_previous_job_decide_which_ticks_run,
    h18_the_newest_declaration_applies_and_a_change_counts_from_now,
);

/// A daily schedule whose next tick is about twelve hours away.
struct Daily {
    schedule: Schedule,
    since: SystemTime,
    overdue: Vec<SystemTime>,
    next: SystemTime,
}

impl Daily {
    fn with_five_overdue_ticks() -> Daily {
        let since = SystemTime::now() - 5 * DAY;
        let schedule = daily_in(12);
        let overdue = Vec::from_iter(ticks_after(&schedule, since).take(5));
        Daily { next: overdue[4] + DAY, schedule, since, overdue }
    }
}

fn daily_in(hours: i64) -> Schedule {
    let hour = (stamp(SystemTime::now()).as_second() / 3_600 + hours) % 24;
    utc(&format!("0 {hour} * * *")).missed(Missed::All)
}

/// A site on which a worker has declared these schedules at a time, and has not run since.
async fn site_since(kind: Kind, since: SystemTime, schedule: &Schedule, names: &[&str]) -> Site {
    let site = Site::new(kind).await;
    let file = site.folder.join("past.backup");
    let schedules = Vec::from_iter(names.iter().map(|name| (name.to_string(), schedule.clone())));
    let back_up = async move || {
        let (_node, store) = node_at(since);
        let mut worker = Worker::new(&store);
        for (name, schedule) in schedules {
            worker = worker.schedule(&name, schedule, Report::Quick);
        }
        run_due_jobs(&worker).await.unwrap();
        store.backup(&file).await.unwrap();
        file
    };
    let paused = || Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
    let file = spawn_blocking(move || paused().block_on(back_up())).await.unwrap();
    site.stores[0].restore(&file).await.unwrap();
    site
}

/// The lease is long enough for a busy machine.
async fn start(store: &Store, worker: Worker) -> ProcessId {
    store.set_lease_time(2 * MINUTE);
    store.node().start(worker).await.unwrap().id()
}

async fn until_next_tick_is(store: &Store, tick: Option<SystemTime>) {
    until("the next tick", async || inspect::schedules(store).await.unwrap()[0].next_tick == tick).await;
}

async fn h15_three_workers_enqueue_each_overdue_tick_once_and_in_order(kind: Kind) {
    let Daily { schedule, since, overdue, next } = Daily::with_five_overdue_ticks();
    let site = site_since(kind, since, &schedule, &["daily"]).await;
    let runs = Runs::default();
    for store in &site.stores {
        start(store, runs.worker(store).schedule("daily", schedule.clone(), Report::Quick)).await;
    }
    until_idle(&site.stores[1]).await;
    assert_eq!(runs.ticks("daily"), overdue);
    let status = inspect::schedules(&site.stores[2]).await.unwrap().remove(0);
    assert_eq!((status.last_tick, status.next_tick), (Some(overdue[4]), Some(next)));
}

async fn h15_a_tick_whose_answer_is_lost_is_not_enqueued_again(kind: Kind) {
    let Daily { schedule, since, overdue, .. } = Daily::with_five_overdue_ticks();
    let site = site_since(kind, since, &schedule, &["daily"]).await;
    let (link, store) = Link::to(&site.stores[0], &site.nodes[0]);
    link.set(|faults| faults.loses_answer_in = Some("throng-jobs.inbox"));
    let runs = Runs::default();
    start(&store, runs.worker(&store).schedule("daily", schedule, Report::Quick)).await;
    until_idle(&store).await;
    assert_eq!(runs.ticks("daily"), overdue);
    assert_eq!(link.operations(Operation::Write, "throng-jobs.schedules"), 6, "the takeover and five ticks");
}

async fn h16_a_skipped_and_a_repeated_time_are_each_caught_up_once(kind: Kind) {
    let schedule = Schedule::cron("30 2 * MAR,OCT SUN#L", "Europe/Berlin").unwrap().missed(Missed::All);
    let site = site_since(kind, time("2024-01-01T00:00Z"), &schedule, &["change"]).await;
    let runs = Runs::default();
    start(&site.stores[1], runs.worker(&site.stores[1]).schedule("change", schedule, Report::Quick)).await;
    eventually("three ticks", || runs.all().len() >= 3).await;
    let expected = ["2024-03-31T03:00+02", "2024-10-27T02:30+02", "2025-03-30T03:00+02"];
    assert_eq!(runs.ticks("change")[..3], expected.map(time));
}

async fn h17_the_policy_and_the_previous_job_decide_which_ticks_run(kind: Kind) {
    let Daily { schedule, since, overdue, .. } = Daily::with_five_overdue_ticks();
    // Status tables belong to the whole program.
    let held = &format!("held on {kind:?}");
    let site = site_since(kind, since, &schedule, &["latest", "skip", "overlap", held]).await;
    let store = &site.stores[0];
    let runs = Runs::default();
    let worker = runs
        .worker(store)
        .schedule("latest", schedule.clone().missed(Missed::Latest), Report::Quick)
        .schedule("skip", schedule.clone().missed(Missed::Skip), Report::Quick)
        .schedule("overlap", schedule.clone().allow_overlap(), Report::Held)
        .schedule(held, schedule, Report::Held);
    start(store, worker).await;
    eventually("five jobs overlap", || runs.ticks("overlap").len() == 5).await;
    until_idle(store).await;
    assert_eq!(runs.ticks("latest"), overdue[4..]);
    assert!(runs.ticks("skip").is_empty());
    assert_eq!(runs.ticks(held), overdue[..1]);
    let mut rows = status::read().into_iter().flat_map(|table| table.rows);
    assert!(rows.any(|row| row.labels.first() == Some(held) && row.warning.is_some()), "H31");

    let first = Jobs::new(&site.stores[2]).get::<Report>(format!("{held}@{}", stamp(overdue[0])));
    first.signal(&RELEASE, ()).await.unwrap();
    until_idle(store).await;
    assert_eq!(runs.ticks(held), overdue[..2]);
}

async fn h18_the_newest_declaration_applies_and_a_change_counts_from_now(kind: Kind) {
    let site = site_since(kind, SystemTime::now() - 5 * DAY, &daily_in(12), &["daily"]).await;
    let [old, new, reader] = [0, 1, 2].map(|node| &site.stores[node]);
    let schedules = [daily_in(6), daily_in(18)];
    let ticks = schedules.each_ref().map(|schedule| schedule.next_after(SystemTime::now()));
    let runs = Runs::default();
    let old_worker =
        start(old, runs.worker(old).schedule("daily", schedules[0].clone(), Report::Quick)).await;
    until_next_tick_is(reader, ticks[0]).await;
    let new_worker =
        start(new, runs.worker(new).schedule("daily", schedules[1].clone(), Report::Quick)).await;
    until_next_tick_is(reader, ticks[1]).await;
    new.node().stop(new_worker, Exit::Shutdown, None).await.unwrap();
    until_next_tick_is(reader, ticks[0]).await;
    old.node().stop(old_worker, Exit::Shutdown, None).await.unwrap();
    let status = inspect::schedules(reader).await.unwrap().remove(0);
    assert_eq!((status.node, status.last_tick), (None, None));
}
