//! A help desk for many organisations. Begin with `ticket` and `web::inbox`.
#![allow(missing_docs, missing_debug_implementations, clippy::missing_errors_doc, reason = "an application")]

pub mod accounts;
mod erasure;
mod escalation;
pub mod import;
pub mod membership;
pub mod organisation;
mod queries;
mod report;
mod samples;
pub mod ticket;
mod validation;
mod web;

use throng::app::{App, AppError, Config, Part, Parts};
use throng::jobs::{Jobs, Missed, Schedule};
use throng::{config::include_folder, files::Files, mirror::Mirror, prelude::*, records::Records};

use crate::{accounts::Accounts, import::Import, organisation::Organisation, ticket::Ticket};

/// What pages and jobs use. Each field is opened, supervised and distributed.
#[derive(Clone, Part)]
pub struct Services {
    pub accounts: Accounts,
    pub organisations: Records<Organisation>,
    pub tickets: Records<Ticket>,
    pub imports: Durable<Import>,
    pub files: Files,
    pub mirror: Mirror,
    pub jobs: Jobs,
    pub node: Node,
    pub settings: Config<Settings>,
}

/// The section `[app]` of `config/`.
#[derive(serde::Deserialize)]
pub struct Settings {
    pub demo: bool,
}

/// The public address of the site, for links in mails.
#[derive(Clone)]
pub struct SiteUrl(String);

impl Part for SiteUrl {
    fn open(parts: &mut Parts) -> Result<SiteUrl, AppError> {
        Ok(SiteUrl(parts.url().trim_end_matches('/').to_owned()))
    }
}

pub fn app() -> App<Services> {
    let mondays = Schedule::cron("0 6 * * MON", "UTC").map(|cron| cron.missed(Missed::All));
    App::new("desk")
        .defaults(throng::Defaults::V0_1_5)
        .config(include_folder!("../config"))
        .settings::<Settings>()
        .mirror(queries::mirror)
        .job::<escalation::Escalate>()
        .job::<import::ImportTickets>()
        .job::<erasure::Erase>()
        .job::<membership::MailMember>()
        .command("link-members", "Gives each member with an account its id", membership::link_members)
        .schedule("weekly report", mondays, report::WeeklyReport)
        .with(accounts::add)
        .with(web::add)
}

fn random_id() -> Result<String, getrandom::Error> {
    Ok(format!("{:016x}", getrandom::u64()?))
}

fn now(node: &Node) -> jiff::Timestamp {
    node.clock().system_time().try_into().expect("the clock is before the year 9999")
}
