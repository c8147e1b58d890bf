//! The progress and the results as text for a terminal.

use std::time::Duration;

use super::{QUANTILES, latency_cells, totals};
use crate::{outcome::Outcome, run::Progress, search::Capacity, text::count};

pub(crate) fn progress(Progress { elapsed, clients, total }: &Progress, duration: Duration) -> String {
    if *elapsed > duration {
        return "waiting up to 10 s for the last replies and broadcasts".to_owned();
    }
    format!(
        "{} of {} s: {} clients ({} planned), {} pushes, {} errors",
        elapsed.as_secs(),
        duration.as_secs(),
        count(clients.joined as u64),
        count(clients.planned as u64),
        count(total.pushes),
        count(total.errors),
    )
}

/// One line about a run of a search.
pub(crate) fn summary(outcome: &Outcome) -> String {
    let mut parts = vec![outcome.verdict().word().to_owned()];
    let failed = outcome.checks.iter().filter(|check| !check.has_passed);
    parts.extend(failed.map(|check| format!("{} ({})", check.threshold, check.found)));
    parts.extend(outcome.figures.sorted_reasons().first().map(|(reason, _)| (*reason).to_owned()));
    parts.extend(outcome.invalid.as_ref().map(ToString::to_string));
    format!("{} clients: {}", count(outcome.planned_clients as u64), parts.join("; "))
}

/// The result of a search, after the table of one of its runs.
pub(crate) fn limit(outcome: &Outcome, limit: Capacity) -> String {
    let clients = count(limit.clients as u64);
    let conclusion = match limit {
        Capacity { clients: 0, .. } => "No run has passed.".to_owned(),
        Capacity { is_exact: true, .. } => format!("The limit is {clients} clients."),
        Capacity { is_exact: false, .. } => {
            format!("The limit is at least {clients} clients: the run with more clients was invalid.")
        }
    };
    format!("{}{conclusion}\n", table(outcome))
}

pub(crate) fn table(outcome: &Outcome) -> String {
    let latencies = &outcome.figures.latencies;
    let width =
        latencies.iter().map(|latency| latency.name.chars().count()).fold("generator".len(), usize::max);
    let row = |name: &str, cells: Vec<String>| {
        cells.iter().fold(format!("{name:width$}"), |row, cell| format!("{row} {cell:>9}"))
    };
    let heads = ["samples"].into_iter().chain(QUANTILES.map(|(name, _)| name)).map(String::from).collect();
    let mut lines = vec![row("latency", heads)];
    lines.extend(latencies.iter().map(|latency| row(&latency.name, latency_cells(&latency.total))));
    lines.push(String::new());
    for (name, total) in totals(outcome) {
        lines.push(format!("{name:width$}  {total}"));
        let reasons = outcome.figures.sorted_reasons().into_iter().filter(|_| name == "errors");
        lines.extend(reasons.map(|(reason, times)| format!("{:>width$}  {reason}", count(times))));
    }
    lines.push(String::new());
    for check in &outcome.checks {
        lines.push(format!(
            "{:width$}  {} ({})",
            if check.has_passed { "passed" } else { "FAILED" },
            check.threshold,
            check.found
        ));
    }
    format!("{}\n\n{}\n", lines.join("\n"), outcome.conclusion())
}
