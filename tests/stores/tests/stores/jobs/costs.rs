//! Counts the reads of the store, which must not grow with the backlog or with the waiters.

use super::*;

/// Stores a backlog through node 0, so that a dispatcher on node 1 has nothing cached.
async fn with_backlog(size: u64, job: impl Fn(u64) -> Task, fault: Option<PlantedFault>) -> App {
    let app = App::simulated(fault).await;
    let worker = app.start(0, queue()).await;
    inspect::pause(app.store(), "default").await.unwrap();
    app.enqueue_all((0..size).map(job)).await;
    sleep(SECOND).await;
    assert_eq!(app.status().await.count(Ready), size);
    app.stop(worker).await;
    inspect::resume(app.store(), "default").await.unwrap();
    app
}

#[track_caller]
fn assert_flat(what: &str, small: usize, large: usize) {
    println!("{what}: {small} reads, and {large} at ten times the size");
    assert!(small > 0 && large <= small + small / 10);
}

#[tokio::test(start_paused = true)]
async fn h11_the_reads_to_start_jobs_do_not_grow_with_the_backlog() {
    let reads = async |size: u64, keys: u64| {
        let job = |name| task(name, [Sleep(10 * MILLISECOND)]).key(name % keys);
        let app = with_backlog(size, job, None).await;
        app.start(1, queue().concurrency(1)).await;
        eventually("the jobs start", || app.ledger.all().len() >= 20).await;
        app.proxy(1).reads
    };
    assert_flat("one key", reads(200, 1).await, reads(2_000, 1).await);
    assert_flat("a key for each job", reads(200, 200).await, reads(2_000, 2_000).await);
}

#[tokio::test(start_paused = true)]
async fn h11_the_dispatcher_skips_the_backlog_of_a_key_at_its_limit() {
    let reads = async |size: u64, fault: Option<PlantedFault>| {
        let app = with_backlog(size, |name| task(name, [Hold]).key("busy"), fault).await;
        app.start(1, queue().concurrency_per_key(1)).await;
        app.ledger.until_running(1).await;
        result(&app.enqueue(task("other", [Succeed]).key("other")).await).await.unwrap();
        app.proxy(1).reads
    };
    let small = reads(200, None).await;
    assert_flat("a limited key", small, reads(2_000, None).await);
    assert!(reads(2_000, Some(PlantedFault::ScansLimitedKey)).await > 3 * small);
}

/// The jobs finish one at a time. If each end woke all waiters, the reads would be quadratic.
#[tokio::test(start_paused = true)]
async fn h4_the_reads_of_a_result_do_not_grow_with_the_waiters_and_each_waiter_wakes_at_once() {
    let reads_per_waiter = async |waiters: usize| {
        let app = App::simulated(None).await;
        app.start(0, queue().concurrency(1)).await;
        let jobs = app.enqueue_all((0..waiters).map(|name| task(name, [Sleep(2 * MILLISECOND)]))).await;
        let wait = async |job: &JobHandle<Task>| {
            let name = result(&app.jobs(1).get::<Task>(job.id())).await.unwrap();
            assert_at(app.now(), app.ledger.of(&name)[0].ended.unwrap());
        };
        join_all(jobs.iter().map(wait)).await;
        app.proxy(1).reads.div_ceil(waiters)
    };
    assert_flat("a result", reads_per_waiter(30).await, reads_per_waiter(300).await);
}
