//! Compensations (H7, H25, H31).

use throng::{
    jobs::{JobState::*, *},
    status,
};
use tokio::time::{Instant, sleep};

use super::{
    DAY, MINUTE, YEAR,
    app::{App, Flow, Task, child, outcome, task},
    provider::{Behavior::*, Provider},
};

on_each_back_end!(h7_h25_h31_compensations_run_in_reverse_and_a_failed_one_waits_for_an_operator,);

async fn trip(job: &JobCtx, provider: &Provider) -> JobResult<String> {
    for name in ["flight", "hotel", "car", "guide"] {
        let undo = format!("undo {name}");
        job.on_failure(&undo, task(&undo)).await;
        provider.step(job, name).await?;
    }
    Ok("booked".into())
}

/// Waits until the compensation of this name has failed.
async fn halted(app: &App, job: &JobHandle<Flow>, name: &str) -> JobHandle<Task> {
    app.provider.until_called(name).await;
    let compensation = app.jobs.get(app.show(job).await.compensation.unwrap().id);
    app.until(&compensation, Failed, "holds up its workflow").await;
    compensation
}

async fn warnings(app: &App) -> Vec<&'static str> {
    inspect::queues(&app.store).await.unwrap().iter().filter_map(|queue| queue.warning()).collect()
}

async fn h7_h25_h31_compensations_run_in_reverse_and_a_failed_one_waits_for_an_operator(mut app: App) {
    for name in ["car", "undo car", "undo hotel"] {
        app.provider.set(name, Refuses);
    }
    let job = app.run(script!(trip)).await;
    let undo_car = halted(&app, &job, "undo car").await;
    assert_eq!(job.state().await, Ok(Some(Compensating)));
    assert_eq!(warnings(&app).await, ["halted compensations"]);
    assert!(matches!(job.retry().await, Err(JobsError::NotRetryable(_))));
    app.provider.set("undo car", Succeeds);
    undo_car.retry().await.unwrap();
    halted(&app, &job, "undo hotel").await.cancel().await.unwrap();
    assert_eq!(outcome(&job).await, r#"the step "car" failed: refused"#);
    assert_eq!(
        app.provider.calls(),
        ["flight", "hotel", "car", "undo car", "undo car", "undo hotel", "undo flight"]
    );
    assert!(warnings(&app).await.is_empty());
    assert!(matches!(job.retry().await, Err(JobsError::NotRetryable(_))));
}

#[tokio::test(start_paused = true)]
async fn h25_a_job_that_succeeds_after_failed_attempts_runs_no_compensation() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        trip(job, provider).await?;
        provider.call("outside", job.idempotency_key()).await
    }
    let mut app = App::paused();
    app.provider.set("outside", FailsFirst(2));
    assert_eq!(outcome(&app.run(script!(flow)).await).await, "outside");
    sleep(DAY).await;
    assert_eq!(app.provider.calls()[4..], ["outside"; 3]);
}

#[tokio::test(start_paused = true)]
async fn h25_after_a_cancellation_compensations_run_one_at_a_time_when_the_children_have_ended() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        if job.id() == "inner" {
            return trip(job, provider).await;
        }
        job.on_failure("undo", task("undo outer")).await;
        job.call("inner", Flow::<1>("inner".into())).await
    }
    let mut app = App::paused();
    for name in ["hotel", "undo hotel", "undo flight", "undo outer"] {
        app.provider.set(name, Takes(MINUTE));
    }
    let job = app.run(script!(flow)).await;
    app.provider.until_called("hotel").await;
    let began = Instant::now();
    job.cancel().await.unwrap();
    assert_eq!(outcome(&job).await, "the job was cancelled");
    assert_eq!(app.provider.calls(), ["flight", "hotel", "undo hotel", "undo flight", "undo outer"]);
    assert_eq!(began.elapsed().as_secs(), 180);
}

#[tokio::test(start_paused = true)]
async fn h8_h25_h31_a_halted_compensation_outlasts_the_retention_and_a_restart_with_its_warning() {
    // The status table combines the queues of this name in all tests.
    if !throng_test_support::in_own_program() {
        return;
    }
    let mut app = App::paused();
    app.provider.set("hotel", Refuses);
    app.provider.set("undo hotel", Refuses);
    let job = app.run(script!(trip)).await;
    let compensation = halted(&app, &job, "undo hotel").await;
    app.deploy::<1>(script!(trip)).await;
    sleep(YEAR).await;
    let table = status::read().into_iter().find(|table| table.name == "job_queue").unwrap();
    assert!(table.rows.iter().any(|row| row.warning.as_ref().is_some_and(|text| text.contains("halted"))));
    assert_eq!(app.provider.count("undo flight"), 0);
    compensation.cancel().await.unwrap();
    app.until(&job, Failed, "").await;
    assert_eq!(app.provider.count("undo flight"), 1);
}

async fn declined_order(job: &JobCtx, provider: &Provider) -> JobResult<String> {
    for name in ["release", "refund"] {
        job.on_failure(name, task(name)).await;
    }
    tokio::select! {
        shipped = child(job, "ship") => return shipped,
        () = job.sleep("deadline", MINUTE) => job.compensate("declined").await?,
    }
    job.on_failure("later", task("later")).await;
    job.sleep("pause", 2 * DAY).await;
    provider.step(job, "mail").await
}

#[tokio::test(start_paused = true)]
async fn h25_a_workflow_compensates_and_goes_on_and_a_later_failure_repeats_nothing() {
    for (mail, state, calls) in [
        (Succeeds, Succeeded, "ship refund release mail"),
        (Refuses, Failed, "ship refund release mail later"),
    ] {
        let mut app = App::paused();
        app.provider.set("ship", Hangs);
        app.provider.set("mail", mail);
        let job = app.run_with(script!(declined_order), Worker::suspend_after_each_step).await;
        sleep(2 * MINUTE).await;
        assert_eq!(app.jobs.get::<Task>("ship").state().await, Ok(Some(Cancelled)));
        outcome(&job).await;
        assert_eq!(job.state().await, Ok(Some(state)));
        assert_eq!(app.provider.calls().join(" "), calls);
    }
}

#[tokio::test(start_paused = true)]
async fn h25_the_dispatcher_takes_over_when_compensate_is_cancelled_or_fails() {
    for (refund, refunds) in [(Takes(3 * MINUTE), 1), (FailsFirst(5), 6)] {
        let mut app = App::paused();
        app.provider.set("ship", Hangs);
        app.provider.set("refund", refund);
        let job = app.run(script!(declined_order)).await;
        sleep(2 * MINUTE).await;
        job.cancel().await.unwrap();
        job.result().await.unwrap_err();
        assert_eq!(app.provider.calls().join(" "), format!("ship {}release", "refund ".repeat(refunds)));
    }
}
