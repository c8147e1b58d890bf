//! Replays that would give a step the record of another step (H27).

use throng::jobs::{JobState::*, *};
use tokio::time::sleep;

use super::{
    DAY, HOUR, MINUTE,
    app::{App, GO, outcome, task},
    provider::Provider,
};

#[tokio::test(start_paused = true)]
async fn h27_a_loop_whose_order_changes_is_blocked_before_it_repeats_a_child() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        let mut items = ["a", "b"];
        items.rotate_left(provider.calls().len());
        for (number, item) in items.into_iter().enumerate() {
            job.call(&number.to_string(), task(item)).await?;
        }
        Ok("done".into())
    }
    let mut app = App::paused();
    let job = app.run(script!(flow)).await;
    app.until(&job, Blocked, "name each step after its item").await;
}

#[tokio::test(start_paused = true)]
async fn h27_removing_an_earlier_wait_blocks_a_job_and_changing_its_limit_does_not() {
    async fn flow<const FIRST_WAIT: u32>(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        if FIRST_WAIT > 0 {
            job.wait_for(&GO, FIRST_WAIT * MINUTE).await;
        }
        if job.wait_for(&GO, HOUR).await.is_none() {
            return provider.step(job, "reject").await;
        }
        job.sleep("delivery", DAY).await;
        provider.step(job, "thank").await
    }
    let mut app = App::paused();
    let job = app.run(script!(flow::<1>)).await;
    sleep(2 * MINUTE).await;
    job.signal(&GO, 1).await.unwrap();
    sleep(HOUR).await;
    app.deploy::<1>(script!(flow::<0>)).await;
    sleep(DAY).await;
    app.until(&job, Blocked, "was removed").await;
    app.deploy::<1>(script!(flow::<60>)).await;
    assert_eq!(outcome(&job).await, "thank");
}
