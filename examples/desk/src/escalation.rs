//! The workflow of a new ticket: without an answer, it reminds the assignee, and then the owners.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use throng::jobs::{Job, JobCtx, JobResult};

use crate::ticket::{DurableTicketClient, TicketKey};
use crate::{Services, organisation::DurableOrganisationClient};

/// A job outlives an erasure by a day, so its arguments and steps have no personal data.
#[derive(Serialize, Deserialize)]
pub(crate) struct Escalate {
    pub(crate) ticket: TicketKey,
}

enum Recipient {
    Assignee,
    Owners,
}

impl Job for Escalate {
    const NAME: &str = "escalate";
    type Env = Services;
    type Output = ();

    async fn run(self, services: &Services, job: &JobCtx) -> JobResult<()> {
        job.sleep("four hours", Duration::from_hours(4)).await;
        if job.step("remind the assignee", |key| self.remind(Recipient::Assignee, services, key)).await? {
            job.sleep("a day", Duration::from_hours(24)).await;
            job.step("remind the owners", |key| self.remind(Recipient::Owners, services, key)).await?;
        }
        Ok(())
    }
}

impl Escalate {
    /// Returns whether the ticket still waits.
    async fn remind(&self, recipient: Recipient, services: &Services, key: String) -> JobResult<bool> {
        let Some(ticket) = services.tickets.via(self.ticket).escalate().optional().await?.flatten() else {
            return Ok(false);
        };
        let member = match recipient {
            Recipient::Assignee => ticket.assignee,
            Recipient::Owners => None,
        };
        let organisation = services.organisations.via(ticket.organisation);
        organisation.remind(member, self.ticket.1).idempotency_key(key).optional().await?;
        Ok(true)
    }
}
