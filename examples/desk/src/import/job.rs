//! The job of an import: it checks the whole file, and then stores its tickets in batches.

use std::time::Duration;

use futures_util::{StreamExt, future::try_join_all};
use serde::{Deserialize, Serialize};
use throng::jobs::{Job, JobCtx, JobOptions, JobResult};
use throng::{flow::Flow, records::Id};

use super::rows::{self, Verdict};
use super::{DurableImportClient, Stage};
use crate::Services;
use crate::organisation::{DurableOrganisationClient, Organisation};
use crate::ticket::{DurableTicketClient, Ticket};

const BATCH_SIZE: usize = 100;
/// The calls of a job yield to those of users. An erasure waits longer than this for the last batch.
const CALL_TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Serialize, Deserialize)]
pub(crate) struct ImportTickets {
    pub(super) organisation: Id<Organisation>,
    pub(super) run: u64,
}

impl Job for ImportTickets {
    const NAME: &str = "import";
    /// Long imports do not take the places of escalations.
    const QUEUE: &str = "imports";
    type Env = Services;
    type Output = ();

    fn options(&self) -> JobOptions {
        JobOptions::new().timeout(Duration::from_hours(6))
    }

    async fn run(self, services: &Services, _: &JobCtx) -> JobResult<()> {
        let process = services.imports.via(self.organisation);
        let import = process.read().await?;
        let file = match &import.file {
            Some(file) if import.run == self.run => file,
            _ => return Ok(()),
        };
        let copy = tempfile::NamedTempFile::new()?;
        services.files.copy_to(file, copy.path()).await?;
        let organisation = services.organisations.via(self.organisation);
        let zone = organisation.read().await?.zone();
        let tickets = || rows::tickets(copy.path(), import.format, self.organisation, zone.clone());

        let mut stage = import.stage;
        if stage == Stage::Checking {
            stage = match rows::check(tickets(), &services.node).await? {
                Verdict::Invalid { problems } => Stage::Refused { problems },
                Verdict::Valid { rows: total } => Stage::Storing {
                    first_number: organisation.reserve_numbers(total).await?,
                    done: 0,
                    total,
                },
            };
        }
        if let Stage::Storing { first_number, done, total } = stage {
            stage = self.store(services, tickets(), first_number, done, total).await?;
        }
        process.advance(self.run, stage).await?;
        Ok(())
    }
}

impl ImportTickets {
    /// A row's number follows from its place in the file, so a repeated batch changes nothing.
    async fn store(
        &self,
        services: &Services,
        tickets: Flow<Ticket>,
        first_number: u64,
        mut done: u64,
        total: u64,
    ) -> JobResult<Stage> {
        let process = services.imports.via(self.organisation);
        let mut batches = tickets.stream(&services.node).skip(done as usize).chunks(BATCH_SIZE);
        while let Some(batch) = batches.next().await {
            if !process.advance(self.run, Stage::Storing { first_number, done, total }).await? {
                return Ok(Stage::Stopped);
            }
            let mut calls = Vec::new();
            for ticket in batch {
                let ticket = ticket?;
                let process = services.tickets.via((self.organisation, first_number + done));
                calls.push(process.import(ticket).timeout(CALL_TIMEOUT).unless_exists());
                done += 1;
            }
            try_join_all(calls).await?;
            // This keeps the agents' inboxes fresh.
            services.mirror.catch_up().await?;
        }
        if done != total {
            return Err(format!("the file has ended after {done} of {total} rows").into());
        }
        Ok(Stage::Finished { total })
    }
}
