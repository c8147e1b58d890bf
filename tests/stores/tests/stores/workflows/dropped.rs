//! Requests that were acknowledged and have no effect are reported (H3, H23).

use throng::jobs::{JobState::*, *};
use throng_test_support::Log;
use tokio::time::sleep;

use super::{
    DAY, HOUR,
    app::{App, Flow, GO, outcome},
    provider::Provider,
};

pub(super) async fn review(job: &JobCtx, provider: &Provider, verdict: Signal<u32>) -> JobResult<String> {
    let mut rejections = 0;
    while job.wait_for(&verdict, DAY).await == Some(0) {
        rejections += 1;
        provider.step(job, rejections).await?;
    }
    Ok(format!("approved after {rejections} mails"))
}

#[tokio::test(start_paused = true)]
async fn h23_a_loop_on_a_signal_that_is_set_once_is_blocked_in_its_tenth_round() {
    let mut app = App::paused();
    let job = app.run(|job, provider| Box::pin(review(job, provider, GO))).await;
    job.signal(&GO, 0).await.unwrap();
    sleep(HOUR).await;
    assert_eq!(app.provider.calls().len(), 9);
    app.until(&job, Blocked, "Signal::repeating").await;
}

#[tokio::test(start_paused = true)]
async fn h23_each_value_that_no_wait_returns_is_reported() {
    async fn flow(job: &JobCtx, _: &Provider) -> JobResult<String> {
        job.sleep("pause", HOUR).await;
        Ok(format!("{:?}", job.wait_for(&GO, HOUR).await))
    }
    let (log, _guard) = Log::capture();
    let mut app = App::paused();
    let job = app.run(script!(flow)).await;
    for (name, value) in [("go", 1), ("go", 1), ("go", 2), ("og", 3)] {
        job.signal(&Signal::new(name), value).await.unwrap();
    }
    assert_eq!(outcome(&job).await, "Some(1)");
    sleep(HOUR).await;
    job.signal(&GO, 4).await.unwrap();
    app.jobs.get::<Flow>("flwo").signal(&GO, 5).await.unwrap();
    sleep(2 * DAY).await;
    for cause in ["keeps its first value", "no wait has returned", "after the job's end", "has waited a day"]
    {
        assert_eq!(log.lines_with(cause).len(), 1, "{cause}: {}", log.text());
    }
}
