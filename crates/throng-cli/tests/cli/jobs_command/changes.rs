//! `retry`, `cancel`, `pause` and `resume`.

use throng_jobs::{JobState, inspect};
use tokio::task::block_in_place;

use super::shop::{Mail, Order, Shop};
use crate::terminal::Terminal;

#[tokio::test]
async fn h30_one_job_is_retried_and_cancelled_and_its_queue_is_paused() {
    let shop = Shop::start("one").await;
    shop.jobs.enqueue(Mail::new("ann", 5)).await.unwrap();
    shop.wait_for(1, JobState::Scheduled).await;

    shop.expect("pause mail", &["paused mail"]).await;
    shop.expect("retry mail ann", &["mail ann is due now"]).await;
    shop.wait_for(1, JobState::Ready).await;
    shop.expect("queues", &["mail (paused) jobs 1 ready"]).await;
    shop.place.expect_refusal("retry mail ann", "it is ready").await;
    shop.expect("resume mail", &["resumed mail"]).await;
    shop.wait_for(1, JobState::Scheduled).await;

    shop.expect("cancel mail ann", &["cancelled mail ann"]).await;
    shop.expect("show mail ann", &["mail ann: cancelled", "2 of 5"]).await;
    shop.place.expect_refusal("cancel mail ann", "has its outcome already").await;
    shop.place.expect_refusal("pause mial", "unknown queue").await;
    shop.place.expect_refusal("list --type mial", "the nearest is").await;
    shop.place.expect_refusal("cancel --type mial", "the nearest is").await;
}

#[tokio::test]
async fn h30_many_jobs_are_retried_once_each_although_they_fail_again() {
    let shop = Shop::start("many").await;
    for reader in 0..400 {
        shop.jobs.enqueue(Mail::new(reader, 5)).await.unwrap();
    }
    shop.jobs.enqueue(Order("tea".into())).await.unwrap();
    shop.wait_for(400, JobState::Scheduled).await;
    shop.place.expect_refusal("cancel", "name one job").await;
    shop.place.expect_refusal("retry --queue mail", "needs `--state`").await;
    for words in ["cancel mail", "cancel mail 1 --queue mail", "cancel --state asleep"] {
        assert_eq!(shop.place.output(words).await.status.code(), Some(2), "{words}");
    }

    assert_eq!(shop.place.answer("retry --state scheduled").await, "retried 400 jobs\n");
    shop.wait_for(400, JobState::Scheduled).await;
    let page = inspect::list(&shop.store, &Default::default(), None, 1_000).await.unwrap();
    assert_eq!(page.jobs.iter().filter(|job| job.failures == 2).count(), 400);
    assert_eq!(shop.place.json("cancel --type mail").await["jobs_cancelled"]["changed"], 400);
    shop.wait_for(400, JobState::Cancelled).await;
    shop.wait_for(1, JobState::Suspended).await;
}

#[tokio::test]
async fn h30_a_compensation_is_cancelled_only_by_its_id() {
    let shop = Shop::start("undo").await;
    shop.jobs.enqueue(Order("tea".into())).await.unwrap();
    shop.wait_for(1, JobState::Suspended).await;
    shop.place.answer("pause mail").await;
    shop.expect("cancel --type order", &["cancelled 1 job"]).await;
    shop.wait_for(1, JobState::Ready).await;
    shop.expect("cancel --queue mail", &["cancelled 0 jobs skipped 1 job"]).await;

    shop.place.answer("resume mail").await;
    shop.wait_for(1, JobState::Failed).await;
    shop.expect("queues", &["warning halted compensations"]).await;
    shop.place.expect_refusal("retry order tea", "a compensation has started").await;
    let order = shop.place.json("show order tea").await;
    shop.place.answer(&format!("cancel mail {}", order["job"]["compensation"]["id"].as_str().unwrap())).await;
    shop.wait_for(2, JobState::Cancelled).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs tmux"]
async fn h30_a_change_of_many_jobs_asks_first_on_a_terminal() {
    let shop = Shop::start("asking").await;
    shop.jobs.enqueue(Mail::new("ann", 5)).await.unwrap();
    shop.wait_for(1, JobState::Scheduled).await;
    for (name, words, answer, result) in [
        ("jobs-refused", "cancel --queue mail", Some("n"), "no job was changed"),
        ("jobs-confirmed", "cancel --queue mail", Some("y"), "cancelled 1 job"),
        ("jobs-unasked", "cancel --queue mail --yes", None, "cancelled 0 jobs"),
    ] {
        block_in_place(|| {
            let terminal = Terminal::running(name, &format!("{:?}; cat", shop.place.command(words)));
            if let Some(answer) = answer {
                terminal.wait_for("Cancel all unfinished jobs in the queue mail?");
                terminal.press(answer);
                terminal.press("Enter");
            }
            terminal.wait_for(result);
        });
    }
}
