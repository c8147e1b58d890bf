//! Several workflows call one child (H24).

use futures_util::future::join_all;
use throng::jobs::{JobState::*, *};
use tokio::time::sleep;

use super::{
    DAY, MINUTE, SECOND,
    app::{App, Flow, Task, child, outcome},
    provider::{Behavior::*, Provider},
};

on_each_back_end!(h24_each_caller_of_a_child_with_an_id_gets_its_result,);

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
