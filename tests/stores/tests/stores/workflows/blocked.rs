//! Workflows that are blocked by their code, their records or a limit (H27, H31).

use futures_util::future::try_join_all;
use throng::{
    durable::{KeyRange, Space, Transaction},
    jobs::{
        JobState::*,
        limits::{NAME_BYTES_MAX, STEPS_MAX, VALUE_BYTES_MAX},
        *,
    },
};
use throng_test_support::until;
use tokio::time::sleep;

use super::{
    DAY, SECOND, YEAR,
    app::{App, Flow, child, outcome, task},
    disk::DATA,
    provider::Provider,
};

on_each_back_end!(h27_h31_a_repeated_name_blocks_a_workflow_without_compensation_until_a_deploy,);

async fn correct(job: &JobCtx, provider: &Provider) -> JobResult<String> {
    job.on_failure("undo", task("undo")).await;
    provider.step(job, "charge").await
}

async fn h27_h31_a_repeated_name_blocks_a_workflow_without_compensation_until_a_deploy(mut app: App) {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        correct(job, provider).await?;
        provider.step(job, job.id()).await
    }
    app.deploy::<1>(script!(flow)).await;
    let job = app.enqueue("charge").await;
    app.until(&job, Blocked, r#"the step name "charge" is repeated"#).await;
    assert_eq!(outcome(&app.enqueue("other").await).await, "other");
    let warning = async || inspect::queues(&app.store).await.unwrap()[0].warning();
    until("the queue warns", async || warning().await == Some("blocked jobs")).await;
    app.deploy::<1>(script!(correct)).await;
    assert_eq!(outcome(&job).await, "charge");
    assert_eq!(app.provider.calls(), ["charge", "charge", "other"]);
    assert_eq!(app.show(&job).await.errors, []);
}

async fn text_step(job: &JobCtx, name: impl ToString, bytes: usize) -> JobResult<String> {
    job.step(&name.to_string(), |_| async { Ok("x".repeat(bytes)) }).await
}

#[tokio::test(start_paused = true)]
async fn h27_each_misuse_and_each_limit_blocks_a_workflow_and_names_the_cause() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        job.on_failure("undo", task("undo")).await;
        match job.id() {
            "nested" => job.step("outer", |_| provider.step(job, "inner")).await,
            "step name" => provider.step(job, "x".repeat(NAME_BYTES_MAX + 1)).await,
            "signal name" => Ok(job.wait_for(&Signal::new(""), DAY).await.unwrap()),
            "child id" => job.call("child", task("")).await,
            "result" => text_step(job, "large", VALUE_BYTES_MAX).await,
            "bytes" => {
                try_join_all((0..17).map(|number| text_step(job, number, 1_000_000))).await?;
                provider.step(job, "last").await
            }
            _ => Ok(try_join_all((0..STEPS_MAX).map(|number| provider.step(job, number))).await?.concat()),
        }
    }
    let mut app = App::paused();
    app.deploy::<1>(script!(flow)).await;
    for (id, cause) in [
        ("nested", r#"the step "inner" is inside another step"#),
        ("step name", "invalid step name"),
        ("signal name", "invalid signal name"),
        ("child id", r#"in the step "child""#),
        ("result", r#"exceeds the limit of 1048576, in the step "large""#),
        ("bytes", "exceed the limit of 16777216 bytes"),
        ("steps", "exceeds the limit of 4096 steps"),
    ] {
        assert_eq!(app.until(&app.enqueue(id).await, Blocked, cause).await.summary.failures, 0);
    }
    sleep(YEAR).await;
    assert!(app.provider.calls().is_empty());
    let job = app.jobs.get::<Flow>("bytes");
    job.cancel().await.unwrap();
    assert_eq!(outcome(&job).await, "the job was cancelled");
    assert_eq!(app.provider.calls(), ["undo"]);
}

#[tokio::test(start_paused = true)]
async fn h27_a_workflow_at_the_limits_runs_and_replays() {
    async fn flow(job: &JobCtx, _: &Provider) -> JobResult<String> {
        text_step(job, "x".repeat(NAME_BYTES_MAX), VALUE_BYTES_MAX - 16).await?;
        try_join_all((2..STEPS_MAX).map(|number| text_step(job, number, 3_800))).await?;
        job.sleep("replay", SECOND).await;
        Ok("done".into())
    }
    let mut app = App::paused();
    assert_eq!(outcome(&app.run(script!(flow)).await).await, "done");
}

#[tokio::test(start_paused = true)]
async fn h27_a_workflow_that_a_limit_has_blocked_can_enqueue_the_rest_of_its_work() {
    async fn fill(job: &JobCtx) -> JobResult<Vec<String>> {
        let (steps, bytes) = if job.id() == "steps" { (STEPS_MAX, 0) } else { (17, 1_000_000) };
        try_join_all((0..steps).map(|number| text_step(job, number, bytes))).await
    }
    async fn too_long(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        fill(job).await?;
        provider.step(job, "more").await
    }
    async fn corrected(job: &JobCtx, _: &Provider) -> JobResult<String> {
        fill(job).await?;
        job.enqueue("rest", task("rest")).await;
        Ok("done".into())
    }
    for id in ["steps", "bytes"] {
        let mut app = App::paused();
        app.deploy::<1>(script!(too_long)).await;
        let job = app.enqueue(id).await;
        app.until(&job, Blocked, "`enqueue` a job").await;
        app.deploy::<1>(script!(corrected)).await;
        assert_eq!(outcome(&job).await, "done");
        app.provider.until_called("rest").await;
    }
}

async fn charge_and_sleep(job: &JobCtx, provider: &Provider) -> JobResult<String> {
    let receipt = correct(job, provider).await;
    job.sleep("pause", SECOND).await;
    receipt
}

#[tokio::test(start_paused = true)]
async fn h27_a_step_with_a_changed_type_or_kind_blocks_a_workflow_until_the_rollback() {
    async fn other_type(job: &JobCtx, _: &Provider) -> JobResult<String> {
        Ok(job.step("charge", |_| async { Ok(1_u32) }).await?.to_string())
    }
    async fn other_kind(job: &JobCtx, _: &Provider) -> JobResult<String> {
        child(job, "charge").await
    }
    let mut app = App::paused();
    let job = app.run(script!(charge_and_sleep)).await;
    app.until(&job, Suspended, "pause").await;
    app.deploy::<2>(script!(other_type)).await;
    app.until(&job, Blocked, "the recorded result cannot be decoded").await;
    app.deploy::<2>(script!(other_kind)).await;
    app.until(&job, Blocked, "was recorded by `step`, and not by `call`").await;
    app.deploy::<1>(script!(charge_and_sleep)).await;
    assert_eq!(outcome(&job).await, "charge");
    assert_eq!(app.provider.calls(), ["charge"]);
}

/// The attempt took the error for an outage of the store, and kept its slot for ever.
#[tokio::test(start_paused = true)]
async fn h27_a_damaged_record_of_a_step_blocks_a_workflow_until_a_retry() {
    let mut app = App::paused();
    let job = app.run(script!(charge_and_sleep)).await;
    app.until(&job, Suspended, "pause").await;
    let data = Space::new(DATA);
    let step = app.store.scan(&data, KeyRange::prefix([]), 1).await.unwrap().remove(0);
    app.store.commit(Transaction::new().put(&data, &*step.key, "damaged")).await.unwrap();
    until("the job is blocked", async || job.state().await == Ok(Some(Blocked))).await;
    app.store.commit(Transaction::new().put(&data, step.key, step.value)).await.unwrap();
    app.until(&job, Blocked, r#"the record of "charge" cannot be decoded"#).await;
    job.retry().await.unwrap();
    assert_eq!(outcome(&job).await, "charge");
    assert_eq!(app.provider.calls(), ["charge"]);
}

#[tokio::test(start_paused = true)]
async fn h27_a_workflow_that_has_used_half_of_its_steps_gets_a_warning() {
    async fn flow(job: &JobCtx, _: &Provider) -> JobResult<String> {
        try_join_all((0..=STEPS_MAX / 2).map(|number| text_step(job, number, 0))).await?;
        Ok("done".into())
    }
    let (log, _guard) = throng_test_support::Log::capture();
    let mut app = App::paused();
    assert_eq!(outcome(&app.run(script!(flow)).await).await, "done");
    assert_eq!(log.lines_with("approaching its limits").len(), 1, "{}", log.text());
}
