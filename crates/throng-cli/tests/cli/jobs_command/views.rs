//! The commands that change nothing.

use std::time::{Duration, UNIX_EPOCH};

use serde::{Deserialize, Serialize};
use throng_durable::Store;
use throng_jobs::{Job, JobCtx, JobResult, JobState, Jobs, Schedule, Worker, inspect};
use throng_observer::is_hidden;
use throng_runtime::Node;
use throng_test_support::until;

use super::shop::{Mail, Order, Shop};

#[tokio::test]
async fn h30_queues_and_schedules_are_listed() {
    let shop = Shop::start("overview").await;
    shop.jobs.enqueue(Mail::new("ann", 1)).await.unwrap();
    shop.wait_for(1, JobState::Failed).await;
    shop.expect("queues", &["default jobs none", "mail jobs 1 failed workers shop", "20 running"]).await;
    assert_eq!(shop.place.json("queues").await["job_queues"][1]["counts"]["failed"], 1);

    shop.expect("schedules", &["no schedules"]).await;
    let schedule = Schedule::cron("30 2 29 2 *", "Europe/Berlin").unwrap();
    shop.node.start(Worker::new(&shop.store).schedule("leap", schedule, Mail::new("bob", 1))).await.unwrap();
    until("it is stored", async || !inspect::schedules(&shop.store).await.unwrap().is_empty()).await;
    shop.expect("schedules", &["leap cron 30 2 29 2 * in Europe/Berlin", "-02-29 01:30:00 UTC"]).await;
}

#[tokio::test]
async fn h30_a_list_is_filtered_and_comes_in_pages() {
    let shop = Shop::start("list").await;
    let due = 8_000_000_000_000;
    shop.jobs.enqueue_at(UNIX_EPOCH + Duration::from_millis(due), Mail::new("bob", 1)).await.unwrap();
    shop.jobs.enqueue(Mail::new("ann", 1)).await.unwrap();
    shop.jobs.enqueue(Order("tea".into())).await.unwrap();
    shop.wait_for(1, JobState::Failed).await;
    shop.wait_for(1, JobState::Suspended).await;

    let first_page = shop.place.answer("list --limit 2").await;
    let (_, after) = first_page.trim_end().split_once("add: ").unwrap();
    for (options, expected) in [
        ("--limit 2", &["tea", "bob"][..]),
        (after, &["ann"]),
        ("--queue mail", &["bob", "ann"]),
        ("--type order", &["tea"]),
        ("--state failed", &["ann"]),
        ("--version 1", &["tea"]),
        ("--version 1 --state failed", &[]),
    ] {
        let page = shop.place.json(&format!("list {options}")).await;
        let jobs = page["job_page"]["jobs"].as_array().unwrap().iter();
        assert_eq!(Vec::from_iter(jobs.map(|job| job["job"]["id"].as_str().unwrap())), expected, "{options}");
    }
    shop.expect("list", &["mail ann mail 2 failed", "1 no mailbox ann"]).await;
    assert_eq!(shop.place.json("list --state scheduled").await["job_page"]["jobs"][0]["time"], due);
    shop.place.expect_refusal("list --queue mial", r#"the queues are ["default", "mail"]"#).await;
    shop.place.expect_refusal("list --after nonsense", "invalid cursor").await;
}

/// During a campaign, a list followed the growing inbox for more than a minute.
#[tokio::test]
async fn h30_a_list_ends_although_jobs_are_enqueued_as_fast_as_it_reads() {
    let store = Store::in_memory(&Node::new("busy"));
    let enqueue = async |reader: u32| Jobs::new(&store).enqueue(Mail::new(reader, 1)).await.unwrap();
    enqueue(1).await;
    enqueue(2).await;
    let all = inspect::Filter::default();
    let first = inspect::list(&store, &all, None, 1).await.unwrap();
    enqueue(3).await;
    let second = inspect::list(&store, &all, first.next.as_deref(), 1).await.unwrap();
    assert_eq!((second.jobs[0].job.id.as_str(), second.next), ("2", None));
}

#[tokio::test]
async fn h30_show_prints_steps_errors_and_waits_but_no_secrets() {
    let shop = Shop::start("show").await;
    shop.jobs.enqueue(Mail::new("ann", 1)).await.unwrap();
    shop.jobs.enqueue(Order("tea".into())).await.unwrap();
    shop.wait_for(1, JobState::Failed).await;
    shop.wait_for(1, JobState::Suspended).await;

    let steps = ["on failure: mail", "0 4711", "1 failed: no paper", "waits for the signal tea until"];
    shop.expect("show order tea", &steps).await;
    shop.expect("show mail ann", &["mail ann: failed", r#""to":"ann""#, "no mailbox ann"]).await;
    for words in ["show order tea", "show mail ann", "show mail ann --json"] {
        let answer = shop.place.answer(words).await;
        assert!(answer.contains("[FILTERED]") && !answer.contains("sesame"), "{answer}");
        shop.expect(&format!("{words} --secrets"), &["sesame"]).await;
    }
    shop.place.expect_refusal("show order ann", "was not found").await;
}

#[derive(Serialize, Deserialize)]
struct PasswordReset(String);

impl Job for PasswordReset {
    const NAME: &str = "password_reset";
    type Env = ();
    type Output = ();

    async fn run(self, _: &(), _: &JobCtx) -> JobResult<()> {
        Ok(())
    }
}

#[tokio::test]
async fn h30_show_hides_all_values_of_a_job_that_is_named_like_a_secret() {
    let shop = Shop::start("reset").await;
    let job = shop.jobs.enqueue(PasswordReset("sesame".into())).await.unwrap();
    let answer = shop.place.answer(&format!("show password_reset {}", job.id())).await;
    assert!(answer.contains("[FILTERED]") && !answer.contains("sesame"), "{answer}");
}

#[tokio::test]
async fn h30_no_text_of_a_job_reaches_the_terminal_as_a_control_code() {
    let shop = Shop::start("text").await;
    let text = "\u{1b}[2J\u{9b}\u{202e}\nforged";
    shop.jobs.enqueue(Mail::new(text, 1)).await.unwrap();
    shop.jobs.enqueue(Order(text.into())).await.unwrap();
    shop.wait_for(1, JobState::Failed).await;
    for words in ["list", "list --json", "show mail ID", "show order ID", "retry mail ID", "cancel order ID"]
    {
        let answer = shop.place.answer(&words.replace("ID", text)).await;
        let is_text = |line: &str| !line.contains(is_hidden) && !line.starts_with("forged");
        assert!(answer.contains("forged") && answer.lines().all(is_text), "{words}: {answer:?}");
    }
}
