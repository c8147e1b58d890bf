//! Workflows through stops, changes of their code, and restored backups (H14, H26, H29).

use throng::jobs::{JobState::*, *};
use throng_test_support::{HANG, until};
use tokio::time::Instant;

use super::{
    DAY, MINUTE,
    app::{App, Flow, GO, child, outcome},
    provider::{Behavior::*, Provider},
};

on_each_back_end!(
    h26_a_workflow_goes_on_with_the_deployed_code_and_never_on_a_lower_version,
    h14_a_stopping_worker_suspends_a_workflow_after_its_running_step,
    h29_a_restored_workflow_repeats_its_later_effects_with_the_same_keys,
);

async fn old_code(job: &JobCtx, provider: &Provider) -> JobResult<String> {
    provider.step(job, "removed").await?;
    provider.step(job, "kept").await?;
    job.wait_for(&GO, DAY).await;
    provider.step(job, "ship").await?;
    child(job, "mail").await
}

async fn new_code(job: &JobCtx, provider: &Provider) -> JobResult<String> {
    provider.step(job, "added").await?;
    let kept = job.step("kept", |_| async { Ok("changed".to_owned()) }).await?;
    if job.version() == 1 {
        job.wait_for(&GO, DAY).await;
        job.wait_for(&Signal::<()>::new("end"), DAY).await;
    }
    Ok(format!("{kept} {}", job.version()))
}

async fn h26_a_workflow_goes_on_with_the_deployed_code_and_never_on_a_lower_version(mut app: App) {
    let old = app.run(script!(old_code)).await;
    app.until(&old, Suspended, "signal:go").await;
    let new = app.jobs.enqueue(Flow::<2>("new".into())).await.unwrap();
    app.until(&new, Blocked, "version 2").await;
    app.deploy::<2>(script!(new_code)).await;
    assert_eq!(outcome(&new).await, "changed 2");
    old.signal(&GO, 1).await.unwrap();
    app.until(&old, Suspended, "signal:end").await;
    app.deploy::<1>(script!(old_code)).await;
    old.signal(&Signal::new("end"), ()).await.unwrap();
    app.until(&old, Blocked, "version 2").await;
    app.deploy::<2>(script!(new_code)).await;
    assert_eq!(outcome(&old).await, "kept 1");
    assert_eq!(app.provider.calls(), ["removed", "kept", "added", "added"]);
}

async fn two_steps(job: &JobCtx, provider: &Provider) -> JobResult<String> {
    provider.step(job, "first").await?;
    provider.step(job, "second").await
}

async fn h14_a_stopping_worker_suspends_a_workflow_after_its_running_step(mut app: App) {
    app.provider.set("first", Hangs);
    let job = app.run_with(script!(two_steps), |worker| worker.shutdown_timeout(HANG)).await;
    app.provider.until_called("first").await;
    let store = app.store.clone();
    let provider = app.provider.clone();
    let end_step = async {
        until("the workers stop", async || inspect::queues(&store).await.unwrap()[0].workers.is_empty())
            .await;
        provider.set("first", Succeeds);
    };
    tokio::join!(app.stop(), end_step);
    assert_eq!(app.provider.calls(), ["first"]);
    app.deploy::<1>(script!(two_steps)).await;
    assert_eq!(outcome(&job).await, "second");
    assert_eq!(app.provider.calls(), ["first", "second"]);
    assert_eq!(app.show(&job).await.errors, []);
}

#[tokio::test(start_paused = true)]
async fn h14_a_step_that_outlasts_the_shutdown_timeout_runs_again_uncounted() {
    let mut app = App::paused();
    app.provider.set("second", Takes(MINUTE));
    let job = app.run(script!(two_steps)).await;
    app.provider.until_called("second").await;
    let began = Instant::now();
    app.deploy::<1>(script!(two_steps)).await;
    assert_eq!(began.elapsed().as_secs(), 15);
    assert_eq!(outcome(&job).await, "second");
    assert_eq!(app.provider.calls(), ["first", "second", "second"]);
    let details = app.show(&job).await;
    assert!(details.errors.is_empty() && details.steps[1].failures == 0, "{details:?}");
}

async fn h29_a_restored_workflow_repeats_its_later_effects_with_the_same_keys(mut app: App) {
    let job = app.run(script!(old_code)).await;
    app.until(&job, Suspended, "signal:go").await;
    // A backup with live workers would make the test wait for the end of their leases.
    app.stop().await;
    let (kind, site) = app.site.as_ref().unwrap();
    let backup = site.folder.join("backup");
    app.store.backup(&backup).await.unwrap();
    let mut restored = App::on(*kind).await;
    restored.store.restore(&backup).await.unwrap();
    for app in [&mut app, &mut restored] {
        app.deploy::<1>(script!(old_code)).await;
        let job = app.jobs.get::<Flow>("flow");
        job.signal(&GO, 1).await.unwrap();
        assert_eq!(outcome(&job).await, "mail");
    }
    assert_eq!(restored.provider.calls(), ["ship", "mail"]);
    for name in ["ship", "mail"] {
        assert_eq!(restored.provider.keys(name), app.provider.keys(name));
    }
}
