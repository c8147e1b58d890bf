//! Reads the rows of a CSV file as tickets.

use std::path::Path;

use jiff::tz::TimeZone;
use serde::Deserialize;
use throng::flow::{DateOrder, Files, Flow, FlowError, ItemFailure, RecordTime, RecordTimeError};
use throng::{live::FormErrors, prelude::*, records::Id};

use super::Format;
use crate::organisation::Organisation;
use crate::ticket::{Request, Status, Ticket};

const PROBLEMS_MAX: usize = 20;

/// A missing column is an error, so that a misspelled header loses no data.
#[derive(Deserialize)]
struct Row {
    #[serde(alias = "title")]
    subject: String,
    #[serde(alias = "requester", alias = "email")]
    customer: String,
    #[serde(alias = "opened", alias = "created", alias = "created_at", alias = "date")]
    opened_at: RecordTime,
    status: String,
    assignee: String,
    description: String,
}

pub(super) enum Verdict {
    Valid { rows: u64 },
    Invalid { problems: Vec<String> },
}

pub(super) fn tickets(
    path: &Path,
    format: Format,
    organisation: Id<Organisation>,
    zone: TimeZone,
) -> Flow<Ticket> {
    let mut file = Files::new(path);
    if format.is_windows_1252 {
        file = file.windows_1252();
    }
    Flow::<Row>::csv(file)
        .ordered()
        .try_map(move |row| row.into_ticket(organisation, &zone, format.date_order))
}

/// Reads the whole file, and stores nothing.
pub(super) async fn check(tickets: Flow<Ticket>, node: &Node) -> Result<Verdict, FlowError> {
    let count = tickets.fold(|| 0, |rows, _| *rows += 1).merge(|rows, more| rows + more);
    let problems = match count.skip_failures(PROBLEMS_MAX - 1).run(node).await {
        Ok(counted) if counted.failures.is_empty() => return Ok(Verdict::Valid { rows: counted.value }),
        Ok(counted) => describe(&counted.failures),
        Err(FlowError::TooManyFailures { failures, .. }) => describe(&failures),
        Err(FlowError::Item(failure)) => describe(&[failure]),
        Err(FlowError::Source { cause, .. }) => vec![shorten(&cause.to_string())],
        Err(other) => return Err(other),
    };
    Ok(Verdict::Invalid { problems })
}

fn describe(failures: &[ItemFailure]) -> Vec<String> {
    let mut lines =
        Vec::from_iter(failures.iter().map(|failure| (failure.line.unwrap_or(1), failure.reason())));
    lines.sort();
    lines.iter().map(|(line, reason)| format!("Line {line}: {}", shorten(reason))).collect()
}

/// A reason may quote a huge cell. It also has to name the form's option, and not the library's.
fn shorten(reason: &str) -> String {
    reason.replace("`Files::windows_1252`", "the option Windows-1252").chars().take(400).collect()
}

impl Row {
    fn into_ticket(
        self,
        organisation: Id<Organisation>,
        zone: &TimeZone,
        order: Option<DateOrder>,
    ) -> Result<Ticket, String> {
        let opened_at = self.opened_at.to_timestamp(zone, order).map_err(|error| match error {
            RecordTimeError::Ambiguous => "the date has two meanings; choose the order of dates".to_owned(),
            other => other.to_string(),
        })?;
        let status = match self.status.to_lowercase().as_str() {
            "open" | "new" => Status::Open,
            "pending" | "waiting" => Status::Pending,
            "closed" | "solved" | "resolved" => Status::Closed,
            _ => return Err(format!("the status {:?} is not Open, Pending or Closed", self.status)),
        };
        let assignee = match self.assignee.parse::<lettre::Address>() {
            Ok(_) => Some(self.assignee.to_lowercase()),
            Err(_) if self.assignee.is_empty() => None,
            Err(_) => return Err(format!("the assignee {:?} is not an email address", self.assignee)),
        };
        let request =
            Request { customer: self.customer, subject: self.subject, description: self.description };
        FormErrors::of(&request).map_err(|errors| errors.to_string())?;
        Ok(Ticket { status, assignee, ..Ticket::new(organisation, request, opened_at) })
    }
}
