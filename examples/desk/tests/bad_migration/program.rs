//! A release with a mistake. Its migration is to close pending tickets, and closes the open tickets instead.

use desk::Services;
use desk::ticket::{Change, DurableTicketClient, Status, TicketKey};
use futures_util::future::try_join_all;
use throng::jobs::{Job, JobCtx, JobResult, Schedule};

#[derive(serde::Serialize, serde::Deserialize)]
struct CloseOldTickets;

impl Job for CloseOldTickets {
    const NAME: &str = "close old tickets";
    type Env = Services;
    type Output = ();

    async fn run(self, services: &Services, _: &JobCtx) -> JobResult<()> {
        let sql =
            "SELECT organisation, number FROM tickets WHERE status = 'Open' AND opened_at < '2021-01-01'";
        let close = async |key| services.tickets.via(key).change(Change::Status(Status::Closed)).await;
        for keys in services.mirror.query::<TicketKey>(sql, ()).all_tenants().all().await?.chunks(50) {
            try_join_all(keys.iter().copied().map(close)).await?;
        }
        Ok(())
    }
}

fn main() -> std::process::ExitCode {
    desk::app().schedule("migration", Schedule::cron("* * * * *", "UTC"), CloseOldTickets).run()
}
