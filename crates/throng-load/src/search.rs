//! Finds the highest number of clients at which a scenario passes (pure, J42).

use std::time::Duration;

use crate::scenario::CLIENTS_MAX;

/// The search ends when a failed run has at most this many times the clients of a passed run.
const PRECISION: f64 = 1.05;

/// Multiplies or divides the clients by a step until one run has passed and one has not, and then bisects.
#[derive(Debug)]
pub(crate) struct Search {
    first: usize,
    step: f64,
    passed: Option<usize>,
    failed: Option<usize>,
}

/// The result of a search.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Capacity {
    /// It is 0 if no run has passed.
    pub(crate) clients: usize,
    /// Whether the server has set the limit, and not the generator or an interruption.
    pub(crate) is_exact: bool,
}

impl Search {
    /// A larger step would leave an overloaded server with a long backlog.
    pub(crate) const WIDE_STEP: f64 = 1.5;
    /// The time between two runs, in which the server removes the clients of the first.
    pub(crate) const PAUSE: Duration = Duration::from_secs(1);

    pub(crate) fn new(first: usize, step: f64) -> Search {
        Search { first, step, passed: None, failed: None }
    }

    pub(crate) fn record(&mut self, clients: usize, has_passed: bool) {
        let has_same_result = if has_passed { self.passed.is_some() } else { self.failed.is_some() };
        if has_same_result {
            self.step = (self.step * self.step).min(Search::WIDE_STEP);
        }
        if has_passed {
            self.passed = Some(clients);
        } else {
            self.failed = Some(clients);
        }
    }

    /// The clients of the next run, or `None` at the end.
    pub(crate) fn next_clients(&self) -> Option<usize> {
        let next = match (self.passed, self.failed) {
            (None, None) => return Some(self.first),
            (Some(passed), None) => rounded(passed as f64 * self.step).max(passed + 1).min(CLIENTS_MAX),
            (None, Some(failed)) => rounded(failed as f64 / self.step).min(failed - 1),
            (Some(passed), Some(failed)) if failed as f64 <= passed as f64 * PRECISION => return None,
            (Some(passed), Some(failed)) => rounded((passed as f64 * failed as f64).sqrt()),
        };
        (next > self.highest_passed() && self.failed.is_none_or(|failed| next < failed)).then_some(next)
    }

    pub(crate) fn highest_passed(&self) -> usize {
        self.passed.unwrap_or(0)
    }
}

/// Large numbers are rounded to tens.
fn rounded(clients: f64) -> usize {
    let unit = if clients < 500.0 { 1.0 } else { 10.0 };
    ((clients / unit).round() * unit) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn j42_a_search_ends_within_five_percent_of_any_limit() {
        for limit in [0, 1, 2, 7, 499, 1_000, 4_321, CLIENTS_MAX] {
            for (first, step) in [(1, Search::WIDE_STEP), (1_000, Search::WIDE_STEP), (1_000, 1.05)] {
                let mut search = Search::new(first, step);
                let mut runs = 0;
                while let Some(clients) = search.next_clients() {
                    search.record(clients, clients <= limit);
                    runs += 1;
                    assert!(runs < 40, "{search:?}");
                }
                let found = search.highest_passed();
                assert!(found <= limit && found as f64 * PRECISION >= limit as f64, "{limit}: {search:?}");
            }
        }
    }
}
