//! Children and independent jobs (H24).

use futures_util::future::try_join_all;
use throng::jobs::{JobState::*, *};
use tokio::time::sleep;

use super::{
    DAY, MINUTE,
    app::{App, Flow, GO, Script, Task, child, outcome, task},
    provider::{Behavior::*, Provider},
};

on_each_back_end!(h24_a_child_runs_under_its_own_options_and_ends_with_its_parent,);

async fn h24_a_child_runs_under_its_own_options_and_ends_with_its_parent(mut app: App) {
    async fn flow(job: &JobCtx, _: &Provider) -> JobResult<String> {
        let mut results = Vec::new();
        for name in ["flaky", "refused"] {
            results.push(child(job, name).await.unwrap_or_else(|error| error.to_string()));
        }
        results.push(job.enqueue("start", task("independent")).await.id().to_owned());
        tokio::select! {
            name = child(job, "unfinished") => name,
            _ = job.wait_for(&GO, DAY) => Ok(results.join("\n")),
        }
    }
    app.provider.set("flaky", FailsFirst(4));
    app.provider.set("refused", Refuses);
    for name in ["independent", "unfinished"] {
        app.provider.set(name, Hangs);
    }
    let job = app.run(script!(flow)).await;
    app.provider.until_called("unfinished").await;
    job.signal(&GO, 1).await.unwrap();
    let expected = ["flaky", r#"the step "refused" failed: refused"#, "independent"];
    assert_eq!(outcome(&job).await, expected.join("\n"));
    assert_eq!(app.jobs.get::<Task>("unfinished").result().await, Err(JobsError::Cancelled));
    app.provider.set("independent", Succeeds);
    assert_eq!(outcome(&app.jobs.get::<Task>("independent")).await, "independent");
    assert_eq!(app.provider.count("independent"), 1);
}

#[tokio::test(start_paused = true)]
async fn h24_a_parent_frees_its_only_slot_for_its_child_and_sees_its_cancellation() {
    async fn flow(job: &JobCtx, _: &Provider) -> JobResult<String> {
        match job.id() {
            "flow" => job.call("inner", Flow::<1>("inner".into())).await,
            _ => child(job, "leaf").await,
        }
    }
    let mut app = App::paused();
    app.provider.set("leaf", Hangs);
    let job = app.run_with(script!(flow), |worker| worker.queue(Queue::new("default").concurrency(1))).await;
    app.provider.until_called("leaf").await;
    app.jobs.get::<Flow>("inner").cancel().await.unwrap();
    assert_eq!(outcome(&job).await, r#"the step "inner" failed: the job flow "inner" was cancelled"#);
    assert_eq!(app.jobs.get::<Task>("leaf").state().await, Ok(Some(Cancelled)));
}

async fn fan_out<const CHILDREN: u32>(job: &JobCtx, provider: &Provider) -> JobResult<String> {
    provider.note("runs");
    let names = try_join_all((0..CHILDREN).map(|number| child(job, number))).await?;
    assert!(names.into_iter().eq((0..CHILDREN).map(|number| number.to_string())));
    Ok("done".into())
}

/// Each reply made the parent read and replay its whole journal.
#[tokio::test(start_paused = true)]
async fn h24_the_cost_of_a_fan_out_grows_about_linearly() {
    let entries_read = async |script: Script, children: usize| {
        let mut app = App::paused();
        let job = app.run_with(script, |worker| worker.queue(Queue::new("tasks").concurrency(2))).await;
        assert_eq!(outcome(&job).await, "done");
        assert_eq!(app.provider.calls().len(), children);
        let entries = app.disk.state.lock().entries_read;
        println!(
            "{children} children: {} runs of the parent, {entries} entries read",
            app.provider.notes().len()
        );
        entries
    };
    let few = entries_read(script!(fan_out::<250>), 250).await;
    let many = entries_read(script!(fan_out::<1_000>), 1_000).await;
    assert!(many < 6 * few);
}

#[tokio::test(start_paused = true)]
async fn h24_a_cancelled_parent_cancels_several_pages_of_children() {
    let mut app = App::paused();
    let job =
        app.run_with(script!(fan_out::<600>), |worker| worker.queue(Queue::new("tasks").rate(1, DAY))).await;
    sleep(MINUTE).await;
    job.cancel().await.unwrap();
    assert_eq!(outcome(&job).await, "the job was cancelled");
    let tasks = inspect::queues(&app.store).await.unwrap().pop().unwrap();
    assert_eq!([tasks.count(Succeeded), tasks.count(Cancelled)], [1, 599]);
}
