//! An operator's retry of a workflow (H7).

use futures_util::{TryFutureExt, future::try_join_all};
use throng::jobs::{JobState::*, *};
use tokio::time::{Instant, sleep};

use super::{
    DAY, HOUR, SECOND,
    app::{App, Flow, Script, child, outcome},
    provider::{Behavior::*, Provider},
};

on_each_back_end!(h7_a_retry_keeps_the_steps_and_repeats_the_failed_and_the_cancelled_child,);

async fn retry(job: &JobHandle<Flow>) -> String {
    job.retry().await.unwrap();
    outcome(job).await
}

async fn h7_a_retry_keeps_the_steps_and_repeats_the_failed_and_the_cancelled_child(mut app: App) {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        provider.step(job, "handled").await.unwrap_err();
        child(job, "done").await?;
        try_join_all(["fails", "cancelled"].map(|name| child(job, name))).await?;
        provider.step(job, "last").await
    }
    app.provider.set("handled", Refuses);
    app.provider.set("fails", Hangs);
    app.provider.set("cancelled", Hangs);
    app.provider.set("last", FailsFirst(5));
    let job = app.run(script!(flow)).await;
    app.provider.until_called("cancelled").await;
    app.provider.set("fails", Refuses);
    assert_eq!(outcome(&job).await, r#"the step "fails" failed: refused"#);
    app.provider.set("fails", Succeeds);
    app.provider.set("cancelled", Succeeds);
    assert_eq!(retry(&job).await, r#"the step "last" failed: busy"#);
    assert_eq!(retry(&job).await, "last");
    for (name, calls) in [("handled", 1), ("done", 1), ("fails", 2), ("cancelled", 2), ("last", 6)] {
        let keys = app.provider.keys(name);
        assert_eq!(keys, vec![keys[0].clone(); calls], "{name}");
    }
}

/// Each retry cleared one error and brought the other back, so the job could never succeed.
#[tokio::test(start_paused = true)]
async fn h7_one_retry_repeats_all_steps_that_have_failed_together() {
    async fn steps(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        Ok(try_join_all(["a", "b", "c"].map(|name| provider.step(job, name))).await?.concat())
    }
    async fn children(job: &JobCtx, _: &Provider) -> JobResult<String> {
        Ok(try_join_all(["a", "b", "c"].map(|name| child(job, name))).await?.concat())
    }
    let scripts: [Script; 2] = [script!(steps), script!(children)];
    for script in scripts {
        let mut app = App::paused();
        app.provider.set("a", Refuses);
        app.provider.set("b", Refuses);
        let job = app.run(script).await;
        app.until(&job, Failed, "").await;
        app.provider.set("a", Succeeds);
        app.provider.set("b", Succeeds);
        assert_eq!(retry(&job).await, "abc");
        assert_eq!(["a", "b", "c"].map(|name| app.provider.count(name)), [2, 2, 1]);
    }
}

/// The job's record still named the step as the cause of its end, so the second retry cleared its result.
#[tokio::test(start_paused = true)]
async fn h7_a_step_that_has_succeeded_after_one_retry_is_kept_by_the_next() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        provider.step(job, "charge").await.map_err(|_| JobError::permanent("not paid"))?;
        job.sleep("pause", HOUR).await;
        Ok("done".into())
    }
    let mut app = App::paused();
    app.provider.set("charge", Refuses);
    let job = app.run(script!(flow)).await;
    assert_eq!(outcome(&job).await, "not paid");
    app.provider.set("charge", Succeeds);
    job.retry().await.unwrap();
    app.until(&job, Suspended, "pause").await;
    job.cancel().await.unwrap();
    app.until(&job, Cancelled, "").await;
    assert_eq!(retry(&job).await, "done");
    assert_eq!(app.provider.count("charge"), 2);
}

/// The retry ignored the stored reply and called the child again, whose record had expired.
#[tokio::test(start_paused = true)]
async fn h7_h24_a_child_that_has_succeeded_unnoticed_does_not_run_again_after_its_retention() {
    async fn flow(job: &JobCtx, _: &Provider) -> JobResult<String> {
        child(job, "charge").await
    }
    let mut app = App::paused();
    app.provider.set("charge", Takes(SECOND));
    let job = app.run(script!(flow)).await;
    app.until(&job, Suspended, "charge").await;
    inspect::pause(&app.store, "default").await.unwrap();
    sleep(2 * DAY).await;
    job.cancel().await.unwrap();
    app.until(&job, Cancelled, "").await;
    inspect::resume(&app.store, "default").await.unwrap();
    assert_eq!(retry(&job).await, "charge");
    assert_eq!(app.provider.count("charge"), 1);
}

#[tokio::test(start_paused = true)]
async fn h7_a_retry_ends_the_delay_of_a_step() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        job.step("work", |key| provider.call("work", key).map_err(|_| JobError::snooze(DAY))).await
    }
    let mut app = App::paused();
    app.provider.set("work", FailsFirst(1));
    let began = Instant::now();
    let job = app.run(script!(flow)).await;
    app.until(&job, Suspended, "work").await;
    assert_eq!(retry(&job).await, "work");
    assert!(began.elapsed() < SECOND);
}

#[tokio::test(start_paused = true)]
async fn h21_a_wrapped_error_of_a_step_fails_the_workflow_at_once_and_a_retry_repeats_that_step() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        let hotel = provider.step(job, "hotel").await;
        provider.step(job, "audit").await?;
        match job.id() {
            "display" => Ok(hotel.map_err(|error| format!("trip: {error}"))?),
            _ => Ok(hotel.map_err(|error| format!("trip: {error:?}"))?),
        }
    }
    let mut app = App::paused();
    app.deploy::<1>(script!(flow)).await;
    for id in ["display", "debug"] {
        app.provider.set("hotel", Refuses);
        let job = app.enqueue(id).await;
        assert!(outcome(&job).await.starts_with("trip: "));
        assert_eq!(app.show(&job).await.summary.failures, 1);
        app.provider.set("hotel", Succeeds);
        assert_eq!(retry(&job).await, "hotel");
    }
}
