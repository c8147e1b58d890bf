//! Erases an organisation with its tickets, comments and files. Its members keep their accounts.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use throng::jobs::{Job, JobCtx, JobOptions, JobResult};

use crate::{Services, import::DurableImportClient, ticket::BY_ORGANISATION};

#[derive(Serialize, Deserialize)]
pub(crate) struct Erase {
    pub(crate) organisation: String,
}

impl Job for Erase {
    const NAME: &str = "erase";
    type Env = Services;
    type Output = ();

    fn options(&self) -> JobOptions {
        JobOptions::new().timeout(Duration::from_hours(6))
    }

    async fn run(self, services: &Services, job: &JobCtx) -> JobResult<()> {
        let id = &self.organisation;
        job.step("stop the import", async |_| Ok(services.imports.via(id.clone()).stop().await?)).await?;
        job.sleep("let the last requests end", Duration::from_secs(30)).await;
        services.imports.erase(id).await?;
        let tickets = services.tickets.query(&BY_ORGANISATION).eq(id.clone());
        services.tickets.erase_all(&tickets, |count| job.progress(count, 0)).await?;
        Ok(services.organisations.erase(id).await?)
    }
}
