//! The order in which jobs start (H11).

use super::*;

on_each_back_end!(h11_jobs_start_by_priority_with_keys_in_turn_and_by_their_due_times);

async fn h11_jobs_start_by_priority_with_keys_in_turn_and_by_their_due_times(kind: Kind) {
    let app = App::new(kind).await;
    let mut jobs = Vec::new();
    for priority in [9, 4, 6, 0] {
        jobs.push(app.enqueue(task(format!("p{priority}"), [Succeed]).priority(priority)).await);
    }
    let earlier = app.now() - HOUR;
    for (key, due) in [("a", 3), ("a", 1), ("a", 2), ("b", 5), ("b", 4), ("c", 6)] {
        let job = task(format!("{key}{due}"), [Succeed]).key(key);
        jobs.push(app.jobs(0).enqueue_at(earlier + due * SECOND, job).await.unwrap());
    }
    app.start(1, queue().concurrency(1)).await;
    results(&jobs).await;
    assert_eq!(app.ledger.names(), ["p0", "p4", "a1", "b4", "c6", "a2", "b5", "a3", "p6", "p9"]);
}

#[tokio::test(start_paused = true)]
async fn h11_an_urgent_job_and_a_new_key_overtake_a_backlog_that_keeps_its_order() {
    let app = App::alone().await;
    for name in 0..300 {
        app.enqueue(task(name, [Succeed]).key("campaign")).await;
    }
    app.enqueue(task("unread", [Succeed]).priority(4)).await;
    app.start(0, queue().rate(1, SECOND)).await;
    sleep(2_500 * MILLISECOND).await;
    app.enqueue(task("newcomer", [Succeed]).key("ann")).await;
    app.enqueue(task("reset", [Succeed]).key("campaign").priority(0)).await;
    sleep(HOUR).await;
    let names = app.ledger.names();
    assert_eq!(names[..5], ["unread", "0", "1", "reset", "newcomer"]);
    assert_eq!(names[5..], Vec::from_iter((2..300).map(|name| name.to_string())));
}

#[tokio::test(start_paused = true)]
async fn h11_a_key_at_its_limit_holds_up_no_other_key_and_no_lower_priority() {
    for limits in [queue().concurrency_per_key(1), queue().rate_per_key(1, HOUR)] {
        let app = App::alone().await;
        app.start(0, limits.concurrency(2)).await;
        app.enqueue_all((0..100).map(|name| task("busy", [Hold]).key("m").priority(name % 10))).await;
        app.ledger.until_running(1).await;
        let began = app.now();
        let others = [("a", 0), ("z", 0), ("mm", 9)];
        let others = others.map(|(key, priority)| task(key, [Succeed]).key(key).priority(priority));
        results(&app.enqueue_all(others).await).await;
        assert_at(app.now(), began);
        assert_eq!(app.ledger.of("busy").len(), 1);
    }
}
