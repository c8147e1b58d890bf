//! The rows of the table: rates, ratios and their targets (pure).

use super::case::Case;
use crate::statistics::{Spread, human, target};

pub(super) const HEADER: &str = "\
| durable processes | calls per second | compared with | per second | ratio | must | goal |
|---|---|---|---|---|---|---|";

/// Compares the rates of two cases.
#[derive(Debug)]
pub(super) struct Row<C> {
    pub(super) case: C,
    label: &'static str,
    pub(super) other: C,
    other_label: &'static str,
    /// The lowest acceptable ratio.
    must: Option<f64>,
    goal: Option<f64>,
}

const KEYS: &str = "64 callers with a key each";

pub(super) const ROWS: [Row<Case>; 7] = [
    Row { must: Some(1.0), ..Row::new(Case::Keys, KEYS, Case::Mnesia, "Mnesia with `sync_log`") },
    Row::new(Case::Keys, KEYS, Case::MnesiaSharedSyncs, "Mnesia with shared syncs").targets(3.0, 6.0),
    Row::new(Case::Keys, KEYS, Case::Table, "`Table` on disk").targets(0.5, 0.8),
    Row::new(Case::OneKey, "64 callers of one key", Case::OneCaller, "one caller").targets(10.0, 30.0),
    Row::new(Case::OneCaller, "one caller", Case::Syncs, "the disk's syncs").targets(0.45, 0.8),
    Row::new(Case::Timers, "calls that also replace a timer", Case::Keys, KEYS),
    Row::new(Case::Reads, "reads", Case::Keys, KEYS),
];

impl<C: Copy> Row<C> {
    pub(super) const fn new(case: C, label: &'static str, other: C, other_label: &'static str) -> Self {
        Row { case, label, other, other_label, must: None, goal: None }
    }

    pub(super) const fn targets(self, must: f64, goal: f64) -> Self {
        Row { must: Some(must), goal: Some(goal), ..self }
    }

    /// The line of the table for the rates of both cases, round by round.
    pub(super) fn line(&self, rates: &[f64], other_rates: &[f64]) -> String {
        let ratios = Vec::from_iter(rates.iter().zip(other_rates).map(|(rate, other)| rate / other));
        let median = Spread::of(&ratios).map_or(0.0, |spread| spread.median);
        let [must, goal] = [self.must, self.goal]
            .map(|ratio| ratio.map_or_else(|| "–".to_owned(), |ratio| target(ratio, median >= ratio)));
        let [rate, other_rate, ratio] = [rates, other_rates, &ratios].map(cell);
        let Row { label, other_label, .. } = self;
        format!("| {label} | {rate} | {other_label} | {other_rate} | {ratio} | {must} | {goal} |")
    }
}

/// The median and the range.
pub(crate) fn cell(values: &[f64]) -> String {
    let text = |Spread { median, min, max }| format!("{} ({} to {})", human(median), human(min), human(max));
    Spread::of(values).map_or_else(String::new, text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_median_ratio_of_the_rounds_is_compared_with_each_target() {
        let line = ROWS[2].line(&[100.0, 500.0, 900.0], &[1000.0, 1000.0, 1000.0]);
        assert!(line.ends_with("| 0.50 (0.10 to 0.90) | 0.5 | 0.8 (**not reached**) |"), "{line}");
        let line = ROWS[0].line(&[99.0], &[100.0]);
        assert!(line.ends_with("| 1 (**not reached**) | – |"), "{line}");
    }
}
