//! The progress of a job (H36).

use futures_util::StreamExt;
use throng::jobs::{JobState::*, *};
use tokio::time::sleep;

use super::{
    DAY, MILLISECOND,
    app::{App, Flow},
    provider::Provider,
};

#[tokio::test(start_paused = true)]
async fn h36_a_watcher_sees_coalesced_progress_and_the_last_value_of_a_failed_job() {
    async fn flow(job: &JobCtx, _: &Provider) -> JobResult<String> {
        for row in 1..=5_000 {
            sleep(MILLISECOND).await;
            job.progress(row, 20_000);
        }
        Err(JobError::permanent("a bad row"))
    }
    let mut app = App::paused();
    let job = app.run(script!(flow)).await;
    let updates: Vec<_> = job.watch().map(Result::unwrap).collect().await;
    assert!(updates.len() > 5 && updates.is_sorted_by_key(|(_, progress)| progress.done));
    let (state, progress) = *updates.last().unwrap();
    assert_eq!((state, &*progress.to_string()), (Failed, "5000 of 20000 (25 %)"));
    assert_eq!(app.show(&job).await.summary.progress, Some(progress));
    assert!(app.disk.state.lock().commits < 30);

    sleep(15 * DAY).await;
    assert_eq!(app.stored_entries().await, 0);
    let updates: Vec<_> = app.jobs.get::<Flow>("flow").watch().collect().await;
    assert!(matches!(updates[..], [Err(JobsError::NotFound { .. })]));
}
