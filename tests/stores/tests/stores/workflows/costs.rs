//! The reads and the replays of a workflow grow no faster than its steps (H22).

use std::cell::Cell;

use futures_util::{StreamExt, TryStreamExt, stream};
use serde::{Deserialize, Serialize};
use throng::jobs::*;
use tokio::time::{Instant, sleep};

use super::{
    DAY, MILLISECOND, MINUTE, SECOND,
    app::{App, GO, Script, child, outcome},
    provider::Provider,
};

#[derive(Serialize, Deserialize)]
struct Upload(String);

impl Job for Upload {
    const NAME: &str = "upload";
    type Env = ();
    type Output = ();

    async fn run(self, _: &(), _: &JobCtx) -> JobResult<()> {
        Ok(())
    }
}

/// Runs a script on two workers, with its size as the id of its job.
async fn assert_linear(script: Script, size: usize, sends_signals: bool) {
    let mut reads = Vec::new();
    for size in [size, 10 * size] {
        let mut app = App::paused();
        app.worker_stores.push(app.store.clone());
        app.deploy::<1>(script).await;
        let job = app.enqueue(&size.to_string()).await;
        for number in (0..size).filter(|_| sends_signals) {
            sleep(SECOND).await;
            job.signal(&Signal::named(number.to_string()), ()).await.unwrap();
        }
        assert_eq!(outcome(&job).await, "done");
        reads.push(app.disk.state.lock().entries_read);
    }
    println!("{size} and ten times as many: {reads:?} entries read");
    assert!(reads[1] <= 15 * reads[0]);
}

#[tokio::test(start_paused = true)]
async fn h22_two_thousand_children_ten_at_a_time_cost_at_most_15_times_the_reads_of_200() {
    async fn flow(job: &JobCtx, _: &Provider) -> JobResult<String> {
        let children = stream::iter(0..job.id().parse::<u32>()?).map(|number| child(job, number));
        children.buffer_unordered(10).boxed().try_collect::<Vec<_>>().await?;
        Ok("done".into())
    }
    assert_linear(script!(flow), 200, false).await;
}

#[tokio::test(start_paused = true)]
async fn h22_the_reads_of_sleeps_and_signals_in_a_row_grow_linearly() {
    async fn flow(job: &JobCtx, _: &Provider) -> JobResult<String> {
        for number in 0..job.id().parse::<u32>()? {
            job.wait_for(&Signal::<()>::named(number.to_string()), DAY).await.unwrap();
            job.sleep(&number.to_string(), SECOND / 2).await;
        }
        Ok("done".into())
    }
    assert_linear(script!(flow), 15, true).await;
}

thread_local! {
    /// How often a script has reached a step, also in a replay.
    static REACHED: Cell<u32> = const { Cell::new(0) };
}

async fn children_in_tens(job: &JobCtx, _: &Provider) -> JobResult<String> {
    let children = stream::iter(0..job.id().parse::<u32>()?).map(|number| {
        REACHED.set(REACHED.get() + 1);
        child(job, number)
    });
    children.buffer_unordered(10).boxed().try_collect::<Vec<_>>().await?;
    Ok("done".into())
}

#[tokio::test(start_paused = true)]
async fn h22_ten_times_the_children_or_short_sleeps_replay_at_most_ten_times_the_steps() {
    async fn sleeps(job: &JobCtx, _: &Provider) -> JobResult<String> {
        for number in 0..job.id().parse::<u32>()? {
            REACHED.set(REACHED.get() + 1);
            job.sleep(&number.to_string(), 50 * MILLISECOND).await;
        }
        Ok("done".into())
    }
    let scripts: [Script; 2] = [script!(children_in_tens), script!(sleeps)];
    for script in scripts {
        let mut reached = Vec::new();
        for size in ["60", "600"] {
            let mut app = App::paused();
            app.deploy::<1>(script).await;
            assert_eq!(outcome(&app.enqueue(size).await).await, "done");
            reached.push(REACHED.take());
        }
        assert!(reached[1] <= 10 * reached[0], "{reached:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn h22_a_workflow_that_lingers_keeps_no_slot_that_another_job_may_need() {
    async fn long(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        for number in 0..job.id().parse::<u32>()? {
            provider.step(job, &number.to_string()).await?;
        }
        job.wait_for(&GO, DAY).await;
        Ok("done".into())
    }
    let queue = || Queue::new("default");
    for queue in [queue().concurrency(1), queue().concurrency_per_node(1), queue().concurrency_per_key(1)] {
        let mut app = App::paused();
        app.run_with(script!(long), |worker| worker.queue(queue.clone())).await;
        let job = app.enqueue("400").await;
        app.provider.until_called("399").await;
        let began = Instant::now();
        app.until(&job, JobState::Suspended, "signal:go").await;
        assert!(began.elapsed() < SECOND);
    }
}

#[tokio::test(start_paused = true)]
async fn h11_a_backlog_of_large_arguments_is_read_less_than_three_times() {
    let app = App::paused();
    for _ in 0..100 {
        app.jobs.enqueue(Upload("x".repeat(400_000))).await.unwrap();
    }
    app.store.node().start(Worker::new(&app.store).job::<Upload>(())).await.unwrap();
    sleep(MINUTE).await;
    assert_eq!(inspect::queues(&app.store).await.unwrap()[0].count(JobState::Succeeded), 100);
    let bytes = app.disk.state.lock().bytes_read;
    assert!(bytes < 3 * 40_000_000, "{bytes}");
}
