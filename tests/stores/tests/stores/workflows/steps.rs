//! Steps: their records, keys, retries and timeouts (H8, H19, H21, H29, H32).

use std::{collections::BTreeSet, future::pending};

use futures_util::{
    StreamExt,
    future::{join_all, try_join_all},
    stream::FuturesUnordered,
};
use throng::{
    durable::{KeyRange, Space},
    jobs::{JobState::*, *},
};
use throng_test_support::{eventually, until};
use tokio::time::{Instant, sleep};

use super::{
    DAY, HOUR, MILLISECOND, MINUTE, SECOND,
    app::{App, GO, child, outcome, task},
    disk::DATA,
    provider::{Behavior::*, Provider},
};
use crate::site::Kind;

on_each_back_end!(
    h19_a_step_is_committed_before_it_returns_and_never_runs_again,
    h21_each_step_has_its_own_attempts_and_the_function_sees_only_the_last_error,
    h32_a_replay_after_each_step_exposes_an_effect_outside_of_steps,
);

async fn h19_a_step_is_committed_before_it_returns_and_never_runs_again(mut app: App) {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        provider.note(provider.step(job, "charge").await?);
        job.wait_for(&GO, DAY).await;
        provider.step(job, "ship").await
    }
    let first = app.run(script!(flow)).await;
    eventually("the step returns", || !app.provider.notes().is_empty()).await;
    assert_eq!(app.show(&first).await.steps[0].result, Some("charge".into()));
    let mut keys = BTreeSet::new();
    for job in [first, app.enqueue("second").await] {
        keys.insert(app.until(&job, Suspended, "signal:go").await.idempotency_key);
        job.signal(&GO, 1).await.unwrap();
        assert_eq!(outcome(&job).await, "ship");
    }
    assert!(app.provider.notes().len() >= 4, "each function has run again from its beginning");
    assert_eq!(app.provider.calls().len(), 4);
    keys.extend(["charge", "ship"].into_iter().flat_map(|name| app.provider.keys(name)));
    assert_eq!(keys.len(), 6);
}

async fn h21_each_step_has_its_own_attempts_and_the_function_sees_only_the_last_error(mut app: App) {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        provider.step(job, "first").await?;
        provider.step(job, "second").await?;
        provider.note(provider.step(job, "hopeless").await.unwrap_err());
        job.wait_for(&GO, DAY).await;
        provider.step(job, "refused").await
    }
    app.provider.set("first", FailsFirst(2));
    app.provider.set("second", FailsFirst(2));
    app.provider.set("hopeless", FailsFirst(3));
    app.provider.set("refused", Refuses);
    let job = app.run(script!(flow)).await;
    assert_eq!(app.until(&job, Suspended, "signal:go").await.summary.failures, 0);
    job.signal(&GO, 1).await.unwrap();
    assert_eq!(outcome(&job).await, r#"the step "refused" failed: refused"#);
    assert_eq!(["first", "second", "hopeless", "refused"].map(|name| app.provider.count(name)), [3, 3, 3, 1]);
    assert_eq!(app.provider.notes()[..2], [r#"the step "hopeless" failed: busy"#; 2]);
    assert_eq!(BTreeSet::from_iter(app.provider.keys("first")).len(), 1);
}

async fn h32_a_replay_after_each_step_exposes_an_effect_outside_of_steps(mut app: App) {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        provider.note("effect");
        provider.step(job, "a").await?;
        provider.step(job, "b").await?;
        provider.step(job, "c").await
    }
    let job = app.run_with(script!(flow), Worker::suspend_after_each_step).await;
    assert_eq!(outcome(&job).await, "c");
    assert_eq!(app.provider.calls(), ["a", "b", "c"]);
    assert!(app.provider.notes().len() >= 4);
}

/// The shortest retention takes 10 s, so the back ends wait together.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn h8_a_finished_workflow_is_removed_with_its_steps() {
    join_all([Kind::Memory, Kind::Folder, Kind::Voters].map(check_removal)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn h8_a_finished_workflow_is_removed_with_its_steps_from_postgres() {
    check_removal(Kind::Postgres).await;
}

async fn check_removal(kind: Kind) {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        job.wait_for(&GO, DAY).await;
        job.on_failure("undo", task("undo")).await;
        child(job, "child").await?;
        Ok(try_join_all((0..600).map(|number| provider.step(job, number))).await?.len().to_string())
    }
    let mut app = App::on(kind).await;
    let queue = Queue::new("default").keep_succeeded(SECOND).keep_failed(SECOND);
    let waiting = app.run_with(script!(flow), |worker| worker.queue(queue.clone())).await;
    app.until(&waiting, Suspended, "").await;
    let finished = app.enqueue("finished").await;
    finished.signal(&GO, 1).await.unwrap();
    assert_eq!(outcome(&finished).await, "600");
    until("the job is removed", async || {
        sleep(100 * MILLISECOND).await;
        finished.state().await == Ok(None)
    })
    .await;
    assert_eq!(app.store.count(&Space::new(DATA), KeyRange::prefix([]), 1_000).await, Ok(1));
    assert_eq!(app.show(&waiting).await.steps.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn h19_h29_a_step_does_not_return_while_the_store_is_down_and_does_not_run_again() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        provider.step(job, "charge").await?;
        provider.step(job, "ship").await
    }
    let mut app = App::paused();
    app.provider.set("charge", Takes(SECOND));
    let job = app.run(script!(flow)).await;
    app.provider.until_called("charge").await;
    app.disk.state.lock().is_down = true;
    sleep(6 * MINUTE).await;
    assert_eq!(app.provider.calls(), ["charge"]);
    app.disk.state.lock().is_down = false;
    assert_eq!(outcome(&job).await, "ship");
    assert_eq!(app.provider.calls(), ["charge", "ship"]);
    assert_eq!(app.show(&job).await.errors, []);
}

#[tokio::test(start_paused = true)]
async fn h21_a_panic_and_a_timeout_of_a_step_count_and_a_snooze_does_not() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        let work = async {
            provider.note(job.attempt());
            match provider.notes().len() {
                1 => panic!("on purpose"),
                2 => pending().await,
                3 | 4 => Err(JobError::snooze(HOUR)),
                _ => Ok("done".to_owned()),
            }
        };
        job.step("work", |_| work).await
    }
    let mut app = App::paused();
    let began = Instant::now();
    let job = app.run(script!(flow)).await;
    assert_eq!(outcome(&job).await, "done");
    assert_eq!(began.elapsed().as_secs(), (5 * MINUTE + 2 * HOUR).as_secs());
    assert_eq!(app.provider.notes(), ["1", "2", "3", "3", "3"]);
    let errors = app.show(&job).await.steps.remove(0).errors;
    assert!(errors[0].text.contains("on purpose") && errors[1].text.contains("timed out"), "{errors:?}");
}

#[tokio::test(start_paused = true)]
async fn h21_the_timeout_begins_anew_for_each_step_and_for_the_code_between_steps() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        for name in ["a", "b"] {
            provider.set(name, Takes(4 * MINUTE));
            provider.step(job, name).await?;
            sleep(4 * MINUTE).await;
        }
        provider.note("hangs");
        pending().await
    }
    let mut app = App::paused();
    assert_eq!(outcome(&app.run(script!(flow)).await).await, "timed out after 300s");
    assert_eq!(app.provider.calls(), ["a", "b"]);
    assert_eq!(app.provider.notes().len(), 3);
}

#[tokio::test(start_paused = true)]
async fn h21_the_retry_of_a_step_does_not_interrupt_a_running_step() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        Ok(try_join_all(["flaky", "slow"].map(|name| provider.step(job, name))).await?.join(" "))
    }
    let mut app = App::paused();
    app.provider.set("flaky", FailsFirst(1));
    app.provider.set("slow", Takes(MINUTE));
    assert_eq!(outcome(&app.run(script!(flow)).await).await, "flaky slow");
    assert_eq!(app.provider.calls(), ["flaky", "slow", "flaky"]);
}

/// The retry waited for the stream's other step, which nobody polled, until the timeout of that step.
#[tokio::test(start_paused = true)]
async fn h21_a_retry_does_not_wait_for_work_that_is_not_polled() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        let mut steps = FuturesUnordered::from_iter(["fast", "slow"].map(|name| provider.step(job, name)));
        while let Some(name) = steps.next().await {
            provider.step(job, format!("after {}", name?)).await?;
        }
        Ok("done".into())
    }
    let mut app = App::paused();
    app.provider.set("slow", Takes(SECOND));
    app.provider.set("after fast", FailsFirst(1));
    let began = Instant::now();
    assert_eq!(outcome(&app.run(script!(flow)).await).await, "done");
    assert_eq!(began.elapsed().as_secs(), 1);
}
