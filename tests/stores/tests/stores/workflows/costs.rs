//! The reads of a workflow grow no faster than its steps (H22).

use futures_util::{StreamExt, TryStreamExt, stream};
use serde::{Deserialize, Serialize};
use throng::jobs::*;
use tokio::time::sleep;

use super::{
    DAY, MINUTE, SECOND,
    app::{App, Script, child, outcome},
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
