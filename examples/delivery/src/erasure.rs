//! Erases a customer: the account at once, and each order when it is delivered or refunded.

use std::time::Duration;

use throng::jobs::{Job, JobCtx, JobError, JobResult};

use crate::{app::Shop, order::BY_CUSTOMER};

const PAUSE: Duration = Duration::from_secs(10);

#[derive(serde::Serialize, serde::Deserialize)]
pub(crate) struct Erase(pub(crate) String);

impl Job for Erase {
    const NAME: &str = "erase";
    type Env = Shop;
    type Output = ();

    async fn run(self, shop: &Shop, job: &JobCtx) -> JobResult<()> {
        job.step("account", async |_| Ok(shop.accounts.erase(&self.0).await?)).await?;
        job.sleep("let the last requests end", PAUSE).await;
        let page = shop.orders.query(&BY_CUSTOMER).eq(self.0).page().await?;
        for row in page.rows.iter().filter(|row| !row.summary.stage.is_open()) {
            shop.orders.erase(&row.key).await?;
        }
        let is_finished = page.rows.is_empty() && page.unreadable.is_empty();
        if !is_finished {
            return Err(JobError::snooze(PAUSE));
        }
        Ok(())
    }
}
