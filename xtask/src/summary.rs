//! The table of a run, and its last lines (pure).

use std::{fmt, time::Duration};

use crate::tally::{Tally, is_routine};

/// The first line of the table.
pub(crate) const HEADING: &str = "step            result    seconds  processor";

/// The most lines of a failed step's log that are printed.
const EXCERPT_LINES_MAX: usize = 300;

/// How one step ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Passed(Tally),
    /// Something failed; the text says what, in one line.
    Failed(Tally, String),
    /// The step did not run; the text says why.
    Skipped(String),
}

/// One step's line of the table.
#[derive(Clone, Debug)]
pub(crate) struct Row {
    pub(crate) step: &'static str,
    pub(crate) outcome: Outcome,
    pub(crate) took: Duration,
    /// Zero if the system does not report it.
    pub(crate) processor_time: Duration,
}

/// What a run came to; its `Display` is the text that ends the run.
#[derive(Debug)]
pub(crate) struct Summary {
    rows: Vec<Row>,
    /// Less than the sum of the rows, if steps ran side by side.
    took: Duration,
}

impl Summary {
    pub(crate) fn new(rows: impl IntoIterator<Item = Row>, took: Duration) -> Summary {
        Summary { rows: rows.into_iter().collect(), took }
    }

    /// Every test, and one for each step without tests of its own.
    pub(crate) fn total(&self) -> Tally {
        self.rows.iter().map(|row| row.outcome.tally()).fold(Tally::default(), Tally::plus)
    }

    pub(crate) fn is_success(&self) -> bool {
        self.total().failed == 0
    }
}

impl Outcome {
    /// What was counted until the end, or until the first failure.
    pub(crate) fn of(tally: Tally, failure: Option<String>) -> Outcome {
        match failure {
            None => Outcome::Passed(tally),
            Some(why) => Outcome::Failed(tally, why),
        }
    }

    /// It never came to its tests.
    pub(crate) fn failed(why: impl Into<String>) -> Outcome {
        Outcome::Failed(Tally::default(), why.into())
    }

    fn tally(&self) -> Tally {
        match self {
            Outcome::Passed(tally) => Tally { passed: tally.passed.max(1), failed: tally.failed },
            // A step can fail without a failed test, for example if it does not compile.
            Outcome::Failed(tally, _) => Tally { passed: tally.passed, failed: tally.failed.max(1) },
            Outcome::Skipped(_) => Tally::default(),
        }
    }

    fn word(&self) -> &'static str {
        match self {
            Outcome::Passed(_) => "passed",
            Outcome::Failed(..) => "FAILED",
            Outcome::Skipped(_) => "skipped",
        }
    }

    fn note(&self) -> String {
        match self {
            Outcome::Passed(tally) if tally.passed > 1 => format!("{} tests", tally.passed),
            Outcome::Passed(_) | Outcome::Failed(..) => String::new(),
            Outcome::Skipped(why) => why.clone(),
        }
    }
}

impl fmt::Display for Row {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let times = time_columns(self.took, self.processor_time);
        let note = self.outcome.note();
        let line = format!("{:<16}{:<9}{times}  {note}", self.step, self.outcome.word());
        out.write_str(line.trim_end())
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let processor_time = self.rows.iter().map(|row| row.processor_time).sum();
        writeln!(out, "{:<25}{}\n", "the whole run", time_columns(self.took, processor_time))?;
        let mut skipped = Vec::new();
        for row in &self.rows {
            match &row.outcome {
                Outcome::Passed(_) => {}
                Outcome::Failed(_, why) => writeln!(out, "failed step {}: {why}", row.step)?,
                Outcome::Skipped(_) => skipped.push(row.step),
            }
        }
        if !skipped.is_empty() {
            writeln!(out, "skipped {} of {} steps: {}", skipped.len(), self.rows.len(), skipped.join(", "))?;
        }
        let total = self.total();
        write!(out, "{} passed, {} failed, {} skipped", total.passed, total.failed, skipped.len())
    }
}

/// The end of a failed step's log, without the tests that passed.
pub(crate) fn excerpt(log: &str) -> String {
    let lines = Vec::from_iter(log.lines().filter(|line| !is_routine(line)));
    let first = lines.len().saturating_sub(EXCERPT_LINES_MAX);
    lines[first..].join("\n")
}

fn time_columns(took: Duration, processor_time: Duration) -> String {
    let processor = if processor_time.is_zero() {
        "-".to_owned()
    } else {
        format!("{:.1}", processor_time.as_secs_f64())
    };
    format!("{:>8.1}{processor:>11}", took.as_secs_f64())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn summary(outcomes: impl IntoIterator<Item = Outcome>) -> Summary {
        let rows = outcomes.into_iter().map(|outcome| Row {
            step: "step",
            outcome,
            took: Duration::from_millis(1500),
            processor_time: Duration::from_millis(400),
        });
        Summary::new(rows, Duration::from_secs(2))
    }

    fn counted(passed: u64, failed: u64) -> Tally {
        Tally { passed, failed }
    }

    #[test]
    fn a_step_without_tests_of_its_own_counts_once() {
        let summary = summary([Outcome::Passed(counted(0, 0)), Outcome::Passed(counted(41, 0))]);
        assert_eq!(summary.total(), counted(42, 0));
        assert!(summary.is_success());
    }

    #[test]
    fn a_step_that_fails_before_its_first_test_is_a_failure() {
        let summary = summary([Outcome::Failed(counted(0, 0), "exit code 101".into())]);
        assert_eq!(summary.total(), counted(0, 1));
        assert!(!summary.is_success());
    }

    #[test]
    fn a_skipped_step_is_named_and_says_why() {
        let summary = summary([Outcome::Skipped("chromium is not installed".into())]);
        assert_eq!(summary.total(), counted(0, 0));
        assert!(summary.to_string().contains("skipped 1 of 1 steps: step\n"));
        assert!(summary.rows[0].to_string().contains("chromium is not installed"));
    }

    #[test]
    fn the_whole_run_has_its_own_time_and_the_processor_time_of_all_steps() {
        let table = summary([Outcome::Passed(counted(1, 0)), Outcome::Passed(counted(1, 0))]).to_string();
        assert!(table.contains("the whole run                 2.0        0.8\n"), "{table}");
    }

    #[test]
    fn the_last_line_is_for_machines() {
        let summary = summary([
            Outcome::Passed(counted(12, 0)),
            Outcome::Failed(counted(3, 2), "exit code 101".into()),
            Outcome::Skipped("no browser".into()),
        ]);
        assert_eq!(summary.to_string().lines().last(), Some("15 passed, 2 failed, 1 skipped"));
    }

    #[test]
    fn a_failure_is_not_hidden_by_the_tests_that_pass_after_it() {
        let log = format!("test a ... FAILED\n{}", "test b ... ok\n".repeat(2 * EXCERPT_LINES_MAX));
        assert_eq!(excerpt(&log), "test a ... FAILED");
    }
}
