//! The pitfalls of dispatchers and runners. Each scenario also runs with a planted fault, which it notices.

use PlantedFault::{CancelFreesSlot, CountsStartAtZero, RestartsStaleAssignment};

use super::{proxy::ProxyState, *};

#[derive(Clone, Copy, Debug)]
enum Failure {
    Crash,
    Freeze,
}

#[tokio::test(start_paused = true)]
async fn h9_a_new_dispatcher_counts_the_attempts_that_run() {
    for failure in [Failure::Crash, Failure::Freeze] {
        assert_eq!(running_after_failover(failure, None).await, 3, "{failure:?}");
        assert!(running_after_failover(failure, Some(CountsStartAtZero)).await > 3, "{failure:?}");
    }
}

async fn running_after_failover(failure: Failure, fault: Option<PlantedFault>) -> usize {
    let app = App::simulated(fault).await;
    app.start_all(queue().concurrency(3)).await;
    let dispatcher = app.dispatcher().await;
    app.enqueue_all((0..12).map(|name| task(name, [Hold]))).await;
    app.ledger.until_running(3).await;
    match failure {
        Failure::Crash => app.crash(dispatcher).await,
        Failure::Freeze => app.node(dispatcher).set_paused(true),
    }
    sleep(5 * SECOND).await;
    assert_ne!(app.dispatcher().await, dispatcher);
    app.node(dispatcher).set_paused(false);
    sleep(5 * SECOND).await;
    app.ledger.running().len()
}

#[tokio::test(start_paused = true)]
async fn h9_the_late_commit_of_a_frozen_dispatcher_changes_nothing() {
    assert_eq!(states_after_late_grant(|_| ()).await, [Succeeded, Running]);
    assert_eq!(states_after_late_grant(|proxy| proxy.drops_conditions = true).await, [Running, Running]);
}

/// The dispatcher freezes before it commits the grant of the first job. When it wakes, that job has
/// succeeded, and the second job has the only slot.
async fn states_after_late_grant(plant: fn(&mut ProxyState)) -> [JobState; 2] {
    let app = App::simulated(None).await;
    app.start_all(queue().concurrency(1)).await;
    let dispatcher = app.dispatcher().await;
    plant(&mut app.proxy(dispatcher));
    app.proxy(dispatcher).commit_delay = Some((ASSIGNMENTS, SECOND));
    let first = app.enqueue(task("first", [Succeed])).await;
    eventually("the grant is on its way", || app.proxy(dispatcher).commit_delay.is_none()).await;
    app.node(dispatcher).set_paused(true);
    result(&first).await.unwrap();
    let second = app.enqueue(task("second", [Hold])).await;
    app.ledger.until_running(1).await;
    // The node does not dispatch again before the states are read.
    app.proxy(dispatcher).read_delay = Some((QUEUES, HOUR));
    app.node(dispatcher).set_paused(false);
    sleep(SECOND).await;
    [first.state().await.unwrap().unwrap(), second.state().await.unwrap().unwrap()]
}

#[tokio::test(start_paused = true)]
async fn h4_no_unconfirmed_commit_loses_or_repeats_anything() {
    for fate in [AnswerLost, RequestLost] {
        let commits = lose_each_commit(fate).await.unwrap();
        assert!(commits >= 15, "only {commits} commits");
    }
    lose_each_commit(FalselyConfirmed).await.unwrap_err();
}

/// Repeats a workload, and loses a later commit each time. Returns the number of its commits.
async fn lose_each_commit(fate: Fate) -> Result<usize, String> {
    let mut confirmed = 0;
    loop {
        let app = App::simulated(None).await;
        app.proxy(0).fates = [vec![Confirmed; confirmed], vec![fate]].concat();
        let has_ended = timeout(60 * SECOND, run_workload(&app)).await.is_ok();
        let names = sorted(app.ledger.names());
        let leftovers = app.leftovers().await;
        let counted: u64 = app.status().await.counts.values().sum();
        let has_run_once = names == ["cancelled", "delayed", "retried", "retried", "returned", "returned"];
        if !(has_ended
            && has_run_once
            && leftovers.is_empty()
            && counted == 0
            && app.ledger.peak().total == 1)
        {
            return Err(format!(
                "{fate:?} after {confirmed} commits: {names:?}, {leftovers:?}, {counted} counted"
            ));
        }
        if !app.proxy(0).fates.is_empty() {
            return Ok(confirmed);
        }
        confirmed += 1;
    }
}

/// It has each kind of commit: declarations, takeovers, requests, grants, reports, a departure and removals.
async fn run_workload(app: &App) {
    let jobs = app.jobs(0);
    let worker = app.worker(0).queue(forgetful_queue().concurrency(1)).shutdown_timeout(SECOND);
    let first = app.start_worker(0, worker.clone()).await;
    jobs.enqueue(task("returned", [Hold, Succeed]).attempts(1)).await.unwrap();
    app.ledger.until_running(1).await;
    app.stop(first).await;
    app.start_worker(0, worker).await;
    let cancelled = jobs.enqueue(task("cancelled", [Hold]).id("17")).await.unwrap();
    jobs.enqueue(task("retried", [Fail, Succeed]).backoff(SECOND, SECOND).payload(2_000)).await.unwrap();
    jobs.enqueue_at(app.now() + 2 * SECOND, task("delayed", [Succeed])).await.unwrap();
    app.ledger.until_running(1).await;
    cancelled.cancel().await.unwrap();
    sleep(16 * SECOND).await;
}

#[tokio::test(start_paused = true)]
async fn h9_a_cancelled_job_keeps_its_slot_until_its_attempt_has_ended() {
    assert_eq!(peak_after_cancel(None).await, 1);
    assert_eq!(peak_after_cancel(Some(CancelFreesSlot)).await, 2);
}

/// The worker of the cancelled job hears of it late, while other workers are free.
async fn peak_after_cancel(fault: Option<PlantedFault>) -> usize {
    let app = App::simulated(fault).await;
    app.start_all(queue().concurrency(1)).await;
    let jobs = app.enqueue_all([task("cancelled", [Hold]), task("next", [Succeed])]).await;
    app.ledger.until_running(1).await;
    app.proxy(app.ledger.all()[0].node).read_delay = Some((ASSIGNMENTS, 500 * MILLISECOND));
    jobs[0].cancel().await.unwrap();
    result(&jobs[1]).await.unwrap();
    app.ledger.peak().total
}

#[tokio::test(start_paused = true)]
async fn h13_a_scan_of_assignments_that_returns_after_the_outcome_starts_nothing() {
    assert_eq!(runs_with_slow_scans(None).await, 1);
    assert!(runs_with_slow_scans(Some(RestartsStaleAssignment)).await > 1);
}

async fn runs_with_slow_scans(fault: Option<PlantedFault>) -> usize {
    let app = App::simulated(fault).await;
    app.start(0, queue()).await;
    let job = app.enqueue(task("job", [Hold])).await;
    app.ledger.until_running(1).await;
    app.proxy(0).read_delay = Some((ASSIGNMENTS, 5 * SECOND));
    // The worker polls each second.
    sleep(2 * SECOND).await;
    app.ledger.release_all();
    result(&job).await.unwrap();
    sleep(10 * SECOND).await;
    app.ledger.all().len()
}
