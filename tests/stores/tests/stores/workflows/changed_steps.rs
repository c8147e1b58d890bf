//! Under the new defaults, a replay has to reach its records (H37), and a failed job runs again (H3).

use futures_util::{StreamExt, stream};
use throng::jobs::{JobState::*, *};
use throng_test_support::Log;
use tokio::time::sleep;

use super::{
    DAY, SECOND,
    app::{App, DECLARING, Flow, GO, ITEM, Script, outcome},
    provider::{Behavior::*, Provider},
};

async fn steps(job: &JobCtx, provider: &Provider, before_wait: &[&str]) -> JobResult<String> {
    for name in before_wait {
        provider.step(job, name).await?;
    }
    job.wait_for(&GO, DAY).await;
    provider.step(job, "ship").await
}

async fn original(job: &JobCtx, provider: &Provider) -> JobResult<String> {
    steps(job, provider, &["log 1", "charge", "mail ada"]).await
}

async fn renamed(job: &JobCtx, provider: &Provider) -> JobResult<String> {
    steps(job, provider, &["log 1", "pay", "mail ada"]).await
}

async fn removed(job: &JobCtx, provider: &Provider) -> JobResult<String> {
    steps(job, provider, &["charge", "mail ada"]).await
}

async fn added(job: &JobCtx, provider: &Provider) -> JobResult<String> {
    steps(job, provider, &["check", "log 1", "charge", "mail ada"]).await
}

async fn added_wait(job: &JobCtx, provider: &Provider) -> JobResult<String> {
    job.wait_for(&GO, DAY).await;
    original(job, provider).await
}

async fn ends_at_once(_: &JobCtx, _: &Provider) -> JobResult<String> {
    Ok("skipped".into())
}

async fn added_check(job: &JobCtx, provider: &Provider) -> JobResult<String> {
    provider.step(job, "log 1").await?;
    Err(JobError::permanent("no longer allowed"))
}

async fn declared(job: &JobCtx, provider: &Provider) -> JobResult<String> {
    steps(job, provider, &["pay", "notify ada"]).await
}

async fn waiting(app: &mut App) -> JobHandle<Flow> {
    let job = app.run(script!(original)).await;
    app.until(&job, Suspended, "signal:go").await;
    job
}

#[tokio::test(start_paused = true)]
async fn h37_a_changed_workflow_is_blocked_without_an_effect_until_its_code_fits() {
    let changes: [(Script, &str); 6] = [
        (script!(ends_at_once), "log 1"),
        (script!(added_check), "charge"),
        (script!(renamed), "charge"),
        (script!(removed), "log 1"),
        (script!(added), "log 1"),
        (script!(added_wait), "log 1"),
    ];
    for (changed, missed) in changes {
        let mut app = App::with_new_defaults();
        let job = waiting(&mut app).await;
        app.deploy::<1>(changed).await;
        job.signal(&GO, 1).await.unwrap();
        app.until(&job, Blocked, &format!("recorded step {missed:?}")).await;
        app.deploy::<DECLARING>(script!(declared)).await;
        assert_eq!(outcome(&job).await, "ship");
        assert_eq!(app.provider.calls(), ["log 1", "charge", "mail ada", "ship"]);
    }
}

#[tokio::test(start_paused = true)]
async fn h37_a_renamed_step_keeps_its_key_also_without_a_record() {
    let mut app = App::with_new_defaults();
    app.provider.set("charge", Hangs);
    let job = app.run(script!(original)).await;
    app.provider.until_called("charge").await;
    app.deploy::<DECLARING>(script!(declared)).await;
    app.until(&job, Suspended, "signal:go").await;
    assert_eq!(app.provider.keys("pay"), app.provider.keys("charge")[..1]);
}

#[tokio::test(start_paused = true)]
async fn h37_a_run_that_would_continue_before_its_records_is_blocked() {
    async fn continues_early(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        provider.step(job, "log 1").await?;
        job.continue_as_new(Flow::<1>("flow".into())).await
    }
    let mut app = App::with_new_defaults();
    let job = waiting(&mut app).await;
    app.deploy::<1>(script!(continues_early)).await;
    job.signal(&GO, 1).await.unwrap();
    app.until(&job, Blocked, "recorded step \"charge\"").await;
}

#[tokio::test(start_paused = true)]
async fn h37_the_loser_of_a_race_may_await_something_else_before_its_step() {
    async fn race(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        let loser = async {
            sleep(SECOND).await;
            job.sleep("give up", DAY).await;
        };
        tokio::select! {
            () = loser => {}
            _ = provider.step(job, "slow") => {}
        }
        steps(job, provider, &["charge"]).await
    }
    let mut app = App::with_new_defaults();
    app.provider.set("slow", Takes(5 * SECOND));
    let job = app.run(script!(race)).await;
    app.until(&job, Suspended, "signal:go").await;
    job.signal(&GO, 1).await.unwrap();
    assert_eq!(outcome(&job).await, "ship");
}

#[tokio::test(start_paused = true)]
async fn h37_an_added_wait_does_not_take_the_value_of_a_later_wait() {
    async fn one_wait(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        provider.step(job, "charge").await?;
        job.wait_for(&ITEM, DAY).await;
        steps(job, provider, &[]).await
    }
    async fn two_waits(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        provider.note(format!("{:?}", job.wait_for(&ITEM, DAY).await));
        one_wait(job, provider).await
    }
    let mut app = App::with_new_defaults();
    let job = app.run(script!(one_wait)).await;
    job.signal(&ITEM, 7).await.unwrap();
    app.until(&job, Suspended, "signal:go").await;
    app.deploy::<1>(script!(two_waits)).await;
    job.signal(&GO, 1).await.unwrap();
    app.until(&job, Blocked, "recorded step \"charge\"").await;
    assert_eq!(app.provider.notes(), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn h37_branches_that_read_between_their_steps_are_not_blocked() {
    async fn fan_out(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        provider.note("replay");
        let replays = provider.notes().len() as u32;
        let branch = |item: u32| async move {
            // Each replay reaches the steps in another order.
            sleep(SECOND * ((item * replays) % 5)).await;
            provider.step(job, item).await
        };
        stream::iter(0..12).map(branch).buffer_unordered(4).count().await;
        Ok("done".into())
    }
    let (log, _guard) = Log::capture();
    for mut app in [App::with_new_defaults(), App::paused()] {
        let job = app.run_with(script!(fan_out), Worker::suspend_after_each_step).await;
        assert_eq!(outcome(&job).await, "done");
        assert_eq!(app.provider.calls().len(), 12);
        assert_eq!(log.lines_with("recorded step"), [""; 0]);
    }
}

#[tokio::test(start_paused = true)]
async fn h37_earlier_defaults_run_a_renamed_step_and_name_it() {
    let (log, _guard) = Log::capture();
    let mut app = App::paused();
    let job = waiting(&mut app).await;
    app.deploy::<1>(script!(renamed)).await;
    job.signal(&GO, 1).await.unwrap();
    assert_eq!(outcome(&job).await, "ship");
    assert_eq!(app.provider.count("pay"), 1);
    assert!(log.lines_with("new defaults")[0].contains("charge"));
}

async fn reported(job: &JobCtx, provider: &Provider) -> JobResult<String> {
    provider.step(job, "reserve").await?;
    if let Err(error) = provider.step(job, "charge").await {
        provider.step(job, "report").await?;
        return Err(error);
    }
    provider.step(job, "ship").await
}

#[tokio::test(start_paused = true)]
async fn h3_an_enqueue_retries_a_failed_job_with_its_keys_and_never_one_that_has_succeeded() {
    let mut app = App::with_new_defaults();
    app.provider.set("charge", Refuses);
    assert!(outcome(&app.run(script!(reported)).await).await.ends_with("refused"));
    app.provider.set("charge", Succeeds);
    let again = app.enqueue("flow").await;
    assert!(again.is_new());
    assert_eq!(outcome(&again).await, "ship");
    assert!(!app.enqueue("flow").await.is_new());
    assert_eq!(app.provider.calls(), ["reserve", "charge", "report", "charge", "ship"]);
    let keys = app.provider.keys("charge");
    assert_eq!(keys[0], keys[1]);
}

#[tokio::test(start_paused = true)]
async fn h3_an_enqueue_replaces_a_cancelled_job_and_earlier_defaults_say_that_they_do_not() {
    for (mut app, runs) in [(App::with_new_defaults(), 2), (App::paused(), 1)] {
        let (log, _guard) = Log::capture();
        let job = waiting(&mut app).await;
        job.cancel().await.unwrap();
        assert_eq!(job.result().await, Err(JobsError::Cancelled));
        assert_eq!(app.enqueue("flow").await.is_new(), runs == 2);
        sleep(SECOND).await;
        assert_eq!(app.provider.count("charge"), runs);
        assert_eq!(log.lines_with("new defaults").len(), 2 - runs);
    }
}

#[tokio::test(start_paused = true)]
async fn h22_a_suspension_that_drops_a_timeout_of_tokio_is_a_warning() {
    async fn times_out(job: &JobCtx, _: &Provider) -> JobResult<String> {
        tokio::time::timeout(SECOND, job.wait_for(&GO, DAY)).await?;
        Ok(String::new())
    }
    async fn uses_only_steps(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        let mut finished = stream::iter(["a", "b"]).map(|name| provider.step(job, name)).buffered(2).boxed();
        while finished.next().await.is_some() {}
        sleep(SECOND).await;
        let mut nested = stream::FuturesUnordered::from_iter([job.sleep("c", DAY)]);
        tokio::select! {
            _ = job.wait_for(&GO, DAY) => {}
            _ = nested.next() => {}
        }
        job.wait_for(&ITEM, DAY).await;
        Ok(String::new())
    }
    let cases: [(Script, usize); 2] = [(script!(uses_only_steps), 0), (script!(times_out), 1)];
    for (script, warnings) in cases {
        let (log, _guard) = Log::capture();
        let mut app = App::paused();
        let job = app.run(script).await;
        app.until(&job, Suspended, "signal:go").await;
        assert_eq!(log.lines_with("drops a future that is no step").len(), warnings);
        if warnings == 0 {
            job.signal(&GO, 1).await.unwrap();
            app.until(&job, Suspended, "signal:item").await;
            assert_eq!(log.lines_with("WARN"), [""; 0]);
        }
    }
}
