//! The progress and the results as text for a terminal.

use std::time::Duration;

use super::{QUANTILES, latency_cells, totals};
use crate::{outcome::Outcome, run::Progress, text::count};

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
