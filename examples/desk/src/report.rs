//! Mails the figures of the last seven days to the owners of each organisation.

use std::time::Duration;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use throng::jobs::{Job, JobCtx, JobResult};
use throng::{mirror::query, records::Id};

use crate::Services;
use crate::organisation::{DurableOrganisationClient, Organisation};

const WEEK: Duration = Duration::from_hours(7 * 24);
const TIMEOUT: Duration = Duration::from_secs(60);
const FIGURES: &str = "
    SELECT organisation,
           count(*) FILTER (WHERE opened_at >= ?1 AND opened_at < ?2) AS opened,
           count(*) FILTER (WHERE answered_at >= ?1 AND answered_at < ?2) AS answered,
           count(*) FILTER (WHERE status = 'Open') AS open
    FROM tickets GROUP BY organisation";

#[derive(Serialize, Deserialize)]
pub(crate) struct WeeklyReport;

#[derive(Deserialize)]
struct Figures {
    organisation: Id<Organisation>,
    opened: u64,
    answered: u64,
    open: u64,
}

impl Job for WeeklyReport {
    const NAME: &str = "weekly report";
    type Env = Services;
    type Output = ();

    async fn run(self, services: &Services, job: &JobCtx) -> JobResult<()> {
        let tick = job.tick().ok_or("a report needs its schedule")?;
        let start = Timestamp::try_from(tick - WEEK)?;
        let end = Timestamp::try_from(tick)?;
        let figures = query!(services.mirror, Figures, FIGURES, start, end).all_tenants();
        for Figures { organisation, opened, answered, open } in figures.timeout(TIMEOUT).all().await? {
            let text = format!("New tickets: {opened}\nAnswered: {answered}\nStill open: {open}");
            services.organisations.via(organisation).report(end, text).optional().await?;
        }
        Ok(())
    }
}
