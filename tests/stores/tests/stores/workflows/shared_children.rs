//! Several workflows call one child (H24).

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use throng::jobs::{JobState::*, *};
use tokio::time::sleep;

use super::{
    DAY, MILLISECOND, MINUTE, SECOND,
    app::{App, Flow, Task, child, outcome},
    provider::{Behavior::*, Provider},
};

on_each_back_end!(h24_each_caller_of_a_child_with_an_id_gets_its_result,);

/// All have one id. The result has the given size.
#[derive(Serialize, Deserialize)]
struct Export(usize, String);

impl Job for Export {
    const NAME: &str = "export";
    type Env = ();
    type Output = String;

    fn options(&self) -> JobOptions {
        JobOptions::new().id("export")
    }

    async fn run(self, _: &(), _: &JobCtx) -> JobResult<String> {
        sleep(SECOND).await;
        Ok("x".repeat(self.0))
    }
}

async fn order(job: &JobCtx, _: &Provider) -> JobResult<String> {
    child(job, "rates").await
}

/// The first order is the parent of the child, which hangs.
async fn orders(app: &mut App, count: usize) -> Vec<JobHandle<Flow>> {
    app.provider.set("rates", Hangs);
    let mut orders = vec![app.run(script!(order)).await];
    app.provider.until_called("rates").await;
    orders.extend(join_all((1..count).map(async |id| app.enqueue(&id.to_string()).await)).await);
    app.until(&orders[count - 1], Suspended, "rates").await;
    orders
}

async fn h24_each_caller_of_a_child_with_an_id_gets_its_result(mut app: App) {
    let orders = orders(&mut app, 3).await;
    app.provider.set("rates", Succeeds);
    assert_eq!(join_all(orders.iter().map(outcome)).await, ["rates"; 3]);
    assert_eq!(outcome(&app.enqueue("late").await).await, "rates");
    assert_eq!(app.provider.count("rates"), 1);
}

#[tokio::test(start_paused = true)]
async fn h24_a_shared_child_outlives_its_parent_and_answers_several_pages_of_callers() {
    let mut app = App::paused();
    let orders = orders(&mut app, 300).await;
    sleep(SECOND).await;
    for order in &orders[..2] {
        order.cancel().await.unwrap();
        assert_eq!(order.result().await, Err(JobsError::Cancelled));
    }
    app.provider.set("rates", Succeeds);
    assert_eq!(join_all(orders[2..].iter().map(outcome)).await, ["rates"; 298]);
    assert_eq!(app.provider.count("rates"), 1);
    sleep(15 * DAY).await;
    assert_eq!(app.stored_entries().await, 0);
}

#[tokio::test(start_paused = true)]
async fn h24_a_handle_cancels_a_shared_child_and_a_retried_caller_restarts_it() {
    let mut app = App::paused();
    let orders = orders(&mut app, 2).await;
    sleep(SECOND).await;
    app.jobs.get::<Task>("rates").cancel().await.unwrap();
    for order in &orders {
        assert!(outcome(order).await.ends_with("was cancelled"));
    }
    app.provider.set("rates", Succeeds);
    orders[1].retry().await.unwrap();
    assert_eq!(outcome(&orders[1]).await, "rates");
}

#[tokio::test(start_paused = true)]
async fn h24_a_new_caller_restarts_the_child_of_a_cancelled_parent() {
    let mut app = App::paused();
    orders(&mut app, 1).await[0].cancel().await.unwrap();
    sleep(MINUTE).await;
    app.provider.set("rates", Succeeds);
    assert_eq!(outcome(&app.enqueue("second").await).await, "rates");
}

#[tokio::test(start_paused = true)]
async fn h24_a_call_of_an_ancestor_fails() {
    async fn flow(job: &JobCtx, _: &Provider) -> JobResult<String> {
        let next = match job.id() {
            "flow" => "child",
            "child" => "grandchild",
            _ => "flow",
        };
        job.call("next", Flow::<1>(next.into())).await
    }
    let mut app = App::paused();
    assert!(outcome(&app.run(script!(flow)).await).await.ends_with("would wait for itself"));
}

#[tokio::test(start_paused = true)]
async fn h24_two_jobs_that_call_each_other_fail() {
    async fn flow(job: &JobCtx, _: &Provider) -> JobResult<String> {
        job.call("other", Flow::<1>(if job.id() == "flow" { "other" } else { "flow" }.into())).await
    }
    let mut app = App::paused();
    app.enqueue("other").await;
    assert!(outcome(&app.run(script!(flow)).await).await.ends_with("would wait for itself"));
}

#[tokio::test(start_paused = true)]
async fn h24_a_call_succeeds_at_any_moment_of_the_first_parents_cancellation() {
    async fn flow(job: &JobCtx, _: &Provider) -> JobResult<String> {
        if job.id() == "middle" {
            child(job, "leaf").await
        } else {
            job.call("middle", Flow::<1>("middle".into())).await
        }
    }
    for delay in 0..30 {
        let mut app = App::paused();
        app.provider.set("leaf", Takes(MINUTE));
        let first = app.run(script!(flow)).await;
        sleep(SECOND).await;
        first.cancel().await.unwrap();
        sleep(2 * delay * MILLISECOND).await;
        assert_eq!(outcome(&app.enqueue("second").await).await, "leaf", "{delay}");
    }
}

#[tokio::test(start_paused = true)]
async fn h24_large_results_are_shared_and_one_parent_cannot_reuse_an_id_for_other_arguments() {
    async fn flow(job: &JobCtx, _: &Provider) -> JobResult<String> {
        let export = |name, bytes| job.call(name, Export(bytes, "x".repeat(2_000)));
        let large = join_all(["a", "b", "c"].map(|name| export(name, limits::VALUE_BYTES_MAX - 400))).await;
        assert!(large.iter().all(Result::is_ok));
        export("other", 1).await
    }
    let mut app = App::paused();
    let job = app.run_with(script!(flow), |worker| worker.job::<Export>(())).await;
    assert!(outcome(&job).await.ends_with("give each child its own id"));
}
