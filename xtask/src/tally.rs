//! Counting tests by the lines that test runners print (pure).

/// How many tests passed and failed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Tally {
    pub(crate) passed: u64,
    pub(crate) failed: u64,
}

impl Tally {
    /// Adds what one line of output says, if it is the summary of Rust's test harness, nextest or Node.
    pub(crate) fn read_line(&mut self, line: &str) {
        // Nextest indents the output of a failed test, which has such a line too.
        if let Some(result) = line.strip_prefix("test result: ") {
            self.passed += count_before(result, " passed");
            self.failed += count_before(result, " failed");
        } else if let Some(result) = line.trim().strip_prefix("Summary [") {
            self.passed += count_before(result, " passed");
            self.failed += count_before(result, " failed") + count_before(result, " timed out");
        } else if let Some(count) = node_count(line, "pass ") {
            self.passed += count;
        } else if let Some(count) = node_count(line, "fail ") {
            self.failed += count;
        }
    }

    /// The sum of both.
    pub(crate) fn plus(self, other: Tally) -> Tally {
        Tally { passed: self.passed + other.passed, failed: self.failed + other.failed }
    }
}

/// The name of the test, if this line of Rust's test harness or of Node's reports that one has failed.
pub(crate) fn failed_test(line: &str) -> Option<&str> {
    match line.trim().strip_prefix("not ok ") {
        Some(numbered) => Some(numbered.split_once(" - ")?.1),
        None => line.trim().strip_prefix("test ")?.strip_suffix(" ... FAILED"),
    }
}

/// Whether the line reports a test that has passed, or the start of a crate's build.
pub(crate) fn is_routine(line: &str) -> bool {
    let starts = ["Compiling ", "Checking ", "Documenting ", "Downloaded ", "PASS [", "ok ", "✔ "];
    let line = line.trim();
    line == "ok" || line.ends_with(" ... ok") || starts.iter().any(|start| line.starts_with(start))
}

/// Whether the line shows that a build or a run of tests has advanced.
pub(crate) fn is_progress(line: &str) -> bool {
    is_routine(line) || failed_test(line).is_some()
}

/// Whether the line ends the compiler's warnings about a crate. Cargo's own, as about the network, do not
/// count.
pub(crate) fn is_warning(line: &str) -> bool {
    line.starts_with("warning: `") && line.contains(") generated ")
}

/// The number that stands right before `label`, as in `ok. 12 passed; 0 failed`.
fn count_before(text: &str, label: &str) -> u64 {
    let Some(end) = text.find(label) else { return 0 };
    let digits = text[..end].rsplit(|c: char| !c.is_ascii_digit()).next();
    digits.and_then(|digits| digits.parse().ok()).unwrap_or(0)
}

/// The number of Node's `# pass 12` (its TAP reporter) or `ℹ pass 12` (its spec reporter).
fn node_count(line: &str, label: &str) -> Option<u64> {
    let rest = line.strip_prefix("# ").or_else(|| line.strip_prefix("ℹ "))?;
    rest.strip_prefix(label)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tally_of(lines: &[&str]) -> Tally {
        let mut tally = Tally::default();
        for line in lines.iter() {
            tally.read_line(line);
        }
        tally
    }

    #[test]
    fn only_warnings_about_code_count() {
        assert!(is_warning("warning: `throng-web` (lib test) generated 2 warnings (1 duplicate)"));
        assert!(!is_warning("warning: spurious network error (3 tries remaining)"));
    }

    #[test]
    fn the_results_of_all_test_binaries_are_added() {
        let tally = tally_of(&[
            "test result: ok. 12 passed; 0 failed; 1 ignored; 0 measured; 0 filtered out; finished in 0.01s",
            "test mailbox::keeps_order ... ok",
            "test result: FAILED. 3 passed; 2 failed; 0 ignored; 0 measured; 0 filtered out",
        ]);
        assert_eq!(tally, Tally { passed: 15, failed: 2 });
    }

    #[test]
    fn a_failed_test_is_found_by_its_line() {
        assert_eq!(failed_test("test mailbox::keeps_order ... FAILED"), Some("mailbox::keeps_order"));
        assert_eq!(failed_test("    not ok 6 - a join - again"), Some("a join - again"));
        assert_eq!(failed_test("test mailbox::keeps_order ... ok"), None);
        assert_eq!(failed_test("test result: FAILED. 3 passed; 2 failed"), None);
    }

    #[test]
    fn both_reporters_of_node_are_understood() {
        assert_eq!(tally_of(&["# tests 5", "# pass 4", "# fail 1"]), Tally { passed: 4, failed: 1 });
        assert_eq!(tally_of(&["ℹ pass 7", "ℹ fail 0"]), Tally { passed: 7, failed: 0 });
    }

    #[test]
    fn a_failure_under_nextest_counts_once() {
        let tally = tally_of(&[
            "    test result: FAILED. 0 passed; 1 failed; 0 ignored",
            "     Summary [  61.2s] 9 tests run: 7 passed (1 slow), 1 failed, 1 timed out, 3 skipped",
        ]);
        assert_eq!(tally, Tally { passed: 7, failed: 2 });
    }

    #[test]
    fn the_end_of_a_test_is_progress_and_its_logs_are_not() {
        for line in ["test a ... ok", "ok", "test a ... FAILED", "  ok 3 - joins", "  PASS [ 0.1s] web a"] {
            assert!(is_progress(line), "{line}");
        }
        for line in ["test a has been running for over 60 seconds", "WARN retrying", ""] {
            assert!(!is_progress(line), "{line}");
        }
    }

    #[test]
    fn other_lines_count_for_nothing() {
        assert_eq!(tally_of(&["", "running 3 tests", "# pass the salt", "12 passed"]), Tally::default());
    }
}
