//! Signals (H23, H27).

use std::time::Duration;

use throng::jobs::{JobState::*, *};
use tokio::time::{sleep, timeout};

use super::{
    DAY, HOUR, MILLISECOND, MINUTE, SECOND,
    app::{App, Flow, GO, outcome},
    provider::{Behavior::*, Provider},
};

on_each_back_end!(
    h23_a_signal_keeps_its_first_value_and_may_precede_its_wait_and_its_job,
    h27_a_signal_of_a_wrong_type_blocks_its_job_until_it_is_corrected,
);

async fn wait_an_hour(job: &JobCtx, _: &Provider) -> JobResult<String> {
    Ok(format!("{:?}", job.wait_for(&GO, HOUR).await))
}

async fn h23_a_signal_keeps_its_first_value_and_may_precede_its_wait_and_its_job(mut app: App) {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        provider.step(job, "work").await?;
        let mut values = Vec::new();
        for (name, limit) in [
            ("before job", Duration::ZERO),
            ("before wait", Duration::ZERO),
            ("never", MILLISECOND),
            ("go", DAY),
            ("go", DAY),
        ] {
            values.push(job.wait_for(&Signal::<u32>::new(name), limit).await);
        }
        Ok(format!("{values:?}"))
    }
    let job = app.jobs.get::<Flow>("flow");
    let set_twice = async |name, value: u32| {
        job.signal(&Signal::new(name), value).await.unwrap();
        job.signal(&Signal::new(name), 99_u32).await.unwrap();
    };
    set_twice("before job", 1).await;
    app.provider.set("work", Hangs);
    app.run(script!(flow)).await;
    app.provider.until_called("work").await;
    set_twice("before wait", 2).await;
    app.provider.set("work", Succeeds);
    app.until(&job, Suspended, "signal:go").await;
    set_twice("go", 3).await;
    assert_eq!(outcome(&job).await, "[Some(1), Some(2), None, Some(3), Some(3)]");
}

async fn h27_a_signal_of_a_wrong_type_blocks_its_job_until_it_is_corrected(mut app: App) {
    let job = app.run(script!(wait_an_hour)).await;
    job.signal(&Signal::new("go"), "seven".to_owned()).await.unwrap();
    let details = app.until(&job, Blocked, "send the signal again").await;
    assert_eq!(details.summary.failures, 0);
    job.signal(&GO, 7).await.unwrap();
    assert_eq!(outcome(&job).await, "Some(7)");
}

#[tokio::test(start_paused = true)]
async fn h23_the_time_at_which_a_signal_was_stored_decides_also_without_a_worker() {
    let mut app = App::paused();
    let in_time = app.run(script!(wait_an_hour)).await;
    let late = app.enqueue("late").await;
    sleep(HOUR - SECOND).await;
    app.stop().await;
    in_time.signal(&GO, 1).await.unwrap();
    sleep(2 * SECOND).await;
    late.signal(&GO, 2).await.unwrap();
    sleep(2 * DAY).await;
    app.deploy::<1>(script!(wait_an_hour)).await;
    assert_eq!([outcome(&in_time).await, outcome(&late).await], ["Some(1)", "None"]);
}

#[tokio::test(start_paused = true)]
async fn h23_a_wait_that_has_timed_out_stays_so_and_a_later_wait_gets_the_signal() {
    async fn flow(job: &JobCtx, _: &Provider) -> JobResult<String> {
        Ok(format!("{:?}", [job.wait_for(&GO, MINUTE).await, job.wait_for(&GO, Duration::MAX).await]))
    }
    let mut app = App::paused();
    let job = app.run(script!(flow)).await;
    app.until(&job, Suspended, "signal:go#2").await;
    job.signal(&GO, 1).await.unwrap();
    assert_eq!(outcome(&job).await, "[None, Some(1)]");
}

#[tokio::test(start_paused = true)]
async fn h23_a_signal_for_an_unknown_job_is_kept_for_a_day() {
    let mut app = App::paused();
    app.deploy::<1>(script!(wait_an_hour)).await;
    for (id, age, expected) in [("kept", DAY - MINUTE, "Some(1)"), ("expired", DAY + MINUTE, "None")] {
        app.jobs.get::<Flow>(id).signal(&GO, 1).await.unwrap();
        sleep(age).await;
        assert_eq!(outcome(&app.enqueue(id).await).await, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn h23_a_signal_reaches_a_job_while_one_of_its_steps_runs() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        tokio::select! {
            name = provider.step(job, "work") => name,
            value = job.wait_for(&GO, DAY) => Ok(format!("{value:?}")),
        }
    }
    let mut app = App::paused();
    app.provider.set("work", Takes(2 * SECOND));
    let job = app.run(script!(flow)).await;
    sleep(SECOND).await;
    job.signal(&GO, 1).await.unwrap();
    assert_eq!(outcome(&job).await, "Some(1)");
}

/// Sends a signal in each millisecond from a job's enqueue to its suspension.
async fn count_lost_wakeups(set: fn(Worker) -> Worker) -> usize {
    let mut lost = 0;
    for delay in 0..60 {
        let mut app = App::paused();
        let job = app.run_with(script!(wait_an_hour), set).await;
        sleep(delay * MILLISECOND).await;
        job.signal(&GO, 1).await.unwrap();
        lost += usize::from(timeout(MINUTE, job.result()).await.is_err());
    }
    lost
}

#[tokio::test(start_paused = true)]
async fn h23_a_signal_wakes_a_job_that_is_suspending_unless_a_fault_is_planted() {
    assert_eq!(count_lost_wakeups(|worker| worker).await, 0);
    let lost = count_lost_wakeups(|worker| worker.plant(PlantedFault::WakesOnlySuspended)).await;
    assert!((1..60).contains(&lost), "{lost} signals woke no job");
}
