//! A job that ends its nodes is found and blocked (H13).

use super::*;

/// Restarts node 0 whenever a culprit has run on it for this time. Returns the number of crashes.
async fn crashes(app: &mut App, delay: Duration) -> usize {
    let mut crashes = 0;
    loop {
        app.start_worker(0, app.worker(0).job::<Mail>(app.env(0))).await;
        let is_fatal = |run: &Run| run.name.starts_with("culprit") && app.now() >= run.began + delay;
        let fatal = async {
            while !app.ledger.running().iter().any(is_fatal) {
                sleep(100 * MILLISECOND).await;
            }
        };
        if timeout(12 * delay + 60 * SECOND, fatal).await.is_err() {
            return crashes;
        }
        crashes += 1;
        app.crash(0).await;
        app.boot(0);
    }
}

#[tokio::test(start_paused = true)]
async fn h13_only_the_job_that_ends_its_nodes_is_blocked() {
    for (delay, neighbours) in [(SECOND, 10), (70 * SECOND, 2)] {
        let mut app = App::simulated(None).await;
        let healthy = |name| task(name, [Sleep(2 * delay)]).attempts(5);
        let culprit = app.enqueue(task("culprit", [Hold])).await;
        let jobs = app.enqueue_all((0..neighbours).map(healthy)).await;
        let of_other_queue = app.enqueue(Mail(healthy(99))).await;
        assert_eq!(crashes(&mut app, delay).await, 4);
        results(&jobs).await;
        result(&of_other_queue).await.unwrap();
        assert_eq!(culprit.state().await, Ok(Some(Blocked)));
        assert_contains(app.show(&culprit).await.explanation.unwrap(), "died during 4 attempts");
        app.ledger.release_all();
        culprit.retry().await.unwrap();
        result(&culprit).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn h13_outages_of_the_store_block_no_job() {
    let app = App::simulated(None).await;
    app.start(0, queue()).await;
    let job = app.enqueue(task("long", [Hold])).await;
    for _ in 0..5 {
        app.ledger.until_running(1).await;
        app.proxy(0).is_cut = true;
        sleep(10 * SECOND).await;
        app.proxy(0).is_cut = false;
    }
    app.ledger.release_all();
    result(&job).await.unwrap();
    assert_eq!(app.ledger.attempts("long"), [1, 2, 3, 4, 5, 6]);
}
