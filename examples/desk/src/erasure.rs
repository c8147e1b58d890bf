//! Erases an organisation with its tickets, comments and files. Its members keep their accounts.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use throng::jobs::{Job, JobCtx, JobOptions, JobResult};
use throng::records::Id;

use crate::{Services, import::DurableImportClient, organisation::Organisation};

#[derive(Serialize, Deserialize)]
pub(crate) struct Erase {
    pub(crate) organisation: Id<Organisation>,
}

impl Job for Erase {
    const NAME: &str = "erase";
    type Env = Services;
    type Output = ();

    fn options(&self) -> JobOptions {
        JobOptions::new().timeout(Duration::from_hours(6))
    }

    async fn run(self, services: &Services, job: &JobCtx) -> JobResult<()> {
        let id = self.organisation;
        job.step("stop the import", async |_| Ok(services.imports.via(id).stop().await?)).await?;
        job.sleep("let the last requests end", Duration::from_secs(30)).await;
        services.imports.erase(&id).await?;
        Ok(services.organisations.erase(id).await?)
    }
}
