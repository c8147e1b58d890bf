//! Many jobs in one enqueue (H1, H3).

use super::*;

on_each_back_end!(h1_enqueue_all_keeps_the_order_and_the_ids_of_its_jobs);

async fn h1_enqueue_all_keeps_the_order_and_the_ids_of_its_jobs(kind: Kind) {
    let app = App::new(kind).await;
    let unique = |name| task(name, [Succeed]).id(name);
    app.enqueue(unique("a")).await;
    let jobs = app.jobs(0).enqueue_all(["a", "c", "c", "b"].map(unique)).await.unwrap();
    assert_eq!(Vec::from_iter(jobs.iter().map(JobHandle::is_new)), [false, true, false, true]);
    app.start(1, queue().concurrency(1)).await;
    assert_eq!(results(&jobs).await, ["a", "c", "c", "b"]);
    assert_eq!(app.ledger.names(), ["a", "c", "b"]);
}

#[tokio::test(start_paused = true)]
async fn h1_enqueue_all_checks_each_job_first_and_says_how_far_it_has_got() {
    let app = App::simulated(None).await;
    let jobs = app.jobs(0);
    let many = || (0..1_200).map(|name| task(name, [Succeed]));
    assert!(jobs.enqueue_all(many().take(0)).await.unwrap().is_empty());
    assert_contains(
        jobs.enqueue_all(many().chain([task("bad", []).priority(10)])).await.unwrap_err(),
        "priority",
    );
    assert_eq!(app.leftovers().await, [""; 0]);

    app.proxy(0).fates = [vec![AnswerLost, RequestLost, Confirmed], vec![RequestLost; 100]].concat();
    assert_contains(jobs.enqueue_all(many()).await.unwrap_err(), "only the first 1000 jobs");
    assert_eq!(app.status().await.requests, 1_000);

    let large = app.jobs(1).enqueue_all(many().take(6).map(|job| job.payload(1_000_000))).await.unwrap();
    assert!(large.iter().all(JobHandle::is_new));
}
