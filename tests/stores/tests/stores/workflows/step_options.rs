//! The options of one step, and the codes of errors (H21).

use throng::jobs::{JobState::*, *};
use tokio::time::sleep;

use super::{
    HOUR, MINUTE, SECOND,
    app::{App, Flow, outcome},
    provider::{Behavior::*, Provider},
};

#[tokio::test(start_paused = true)]
async fn h21_the_options_of_a_step_replace_those_of_its_job_and_codes_survive_replays() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        let declined = || Err(JobError::permanent("no funds").with_code("declined"));
        if job.id() == "child" {
            return job.step("charge", async |_| declined()).await;
        }
        let mut results = Vec::new();
        for (name, options) in [
            ("slow", StepOptions::new().timeout(2 * HOUR)),
            ("flaky", StepOptions::new().attempts(6)),
            ("hanging", StepOptions::new().timeout(SECOND).attempts(2)),
        ] {
            results.push(job.step_with(name, options, |key| provider.call(name, key)).await);
        }
        results.push(job.step_with("charge", StepOptions::new().attempts(5), async |_| declined()).await);
        results.push(job.call("child", Flow::<1>("child".into())).await);
        Ok(Vec::from_iter(
            results.iter().map(|result| result.as_deref().unwrap_or_else(|error| error.code().unwrap())),
        )
        .join(" "))
    }
    let mut app = App::paused();
    for (name, behavior) in [("slow", Takes(HOUR)), ("flaky", FailsFirst(5)), ("hanging", Hangs)] {
        app.provider.set(name, behavior);
    }
    let job = app.run_with(script!(flow), Worker::suspend_after_each_step).await;
    assert_eq!(outcome(&job).await, "slow flaky timeout declined declined");
    assert_eq!(Vec::from_iter(app.show(&job).await.steps.iter().map(|step| step.failures)), [0, 5, 2, 1, 0]);
}

#[tokio::test(start_paused = true)]
async fn h21_a_step_with_one_attempt_runs_again_only_after_a_retry() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        job.step_with("pay", StepOptions::new().attempts(1), |key| provider.call("pay", key)).await
    }
    let mut app = App::paused();
    app.provider.set("pay", Takes(MINUTE));
    let job = app.run(script!(flow)).await;
    sleep(SECOND).await;
    app.deploy::<1>(script!(flow)).await;
    assert!(outcome(&job).await.ends_with("was interrupted"));
    assert_eq!(app.provider.count("pay"), 1);
    job.retry().await.unwrap();
    assert_eq!(outcome(&job).await, "pay");
}

#[tokio::test(start_paused = true)]
async fn h27_a_step_without_attempts_blocks_its_job() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        job.step_with("pay", StepOptions::new().attempts(0), |key| provider.call("pay", key)).await
    }
    let mut app = App::paused();
    let job = app.run(script!(flow)).await;
    app.until(&job, Blocked, "must not be zero").await;
}
