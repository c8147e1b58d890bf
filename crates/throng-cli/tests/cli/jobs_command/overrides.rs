//! `enqueue`, `limit`, the changes of schedules, and `--key`.

use serde::{Deserialize, Serialize};
use throng_jobs::*;
use throng_test_support::until;

use super::shop::{HOUR, Shop};

#[derive(Serialize, Deserialize)]
struct Import {
    customer: u32,
}

impl Job for Import {
    const NAME: &str = "import";
    type Env = ();
    type Output = ();

    fn options(&self) -> JobOptions {
        JobOptions::new().id(self.customer).key(self.customer)
    }

    async fn run(self, _: &(), job: &JobCtx) -> JobResult<()> {
        job.progress(30, 120);
        job.sleep("pause", HOUR).await;
        Ok(())
    }
}

#[tokio::test]
async fn h30_an_operator_enqueues_limits_runs_a_schedule_and_cancels_by_key() {
    let shop = Shop::start("overrides").await;
    let leap_day = Schedule::cron("0 0 29 2 *", "UTC").unwrap();
    shop.node
        .start(Worker::new(&shop.store).job::<Import>(()).schedule("leap", leap_day, Import { customer: 1 }))
        .await
        .unwrap();
    until("the schedule is stored", async || !inspect::schedules(&shop.store).await.unwrap().is_empty())
        .await;

    shop.expect(r#"enqueue import {"customer":7}"#, &["enqueued import 7"]).await;
    shop.expect("schedules pause leap", &["paused its ticks are skipped"]).await;
    shop.expect("schedules run leap", &["enqueued import leap@"]).await;
    shop.expect("schedules resume leap", &["next tick"]).await;
    shop.wait_for(2, JobState::Suspended).await;
    shop.expect("list --key 7", &["import 7 default 1 suspended, 30 of 120 (25 %) done"]).await;
    shop.expect("cancel --key 7", &["cancelled 1 job"]).await;
    let limits = ["5 starts in 600s, 3 running", "set by an operator concurrency, rate"];
    shop.expect("limit mail --rate 5/10m --concurrency 3", &limits).await;
    shop.expect("limit mail --reset", &["the limits that its workers declare"]).await;

    for (words, cause) in [
        (r#"enqueue import {"customer":7}"#, "exists already"),
        ("cancel --key 8", r#"has the key "8""#),
        ("limit mail --rate 0/s", "must not be zero"),
        ("schedules pause laep", r#"the nearest is "leap""#),
    ] {
        shop.place.expect_refusal(words, cause).await;
    }
}
