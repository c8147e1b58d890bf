//! Finds the panic messages of tests in their output (pure).

use std::collections::HashMap;

use crate::tally::failed_test;

/// The most characters of a message that are kept. A CI service may show only the end of a run.
const MESSAGE_MAX: usize = 2_000;

/// The last panic of each thread. Rust's test harness names a thread after its test. Node's report of a
/// failed test counts as its panic.
#[derive(Default)]
pub(crate) struct Panics {
    messages: HashMap<String, String>,
    /// The thread whose message continues in the next line.
    current: Option<String>,
}

impl Panics {
    pub(crate) fn read_line(&mut self, line: &str) {
        let ends_message = ["", "stack backtrace:"].contains(&line)
            || ["note: run with", "stack: |-"].iter().any(|start| line.trim().starts_with(start));
        let line = line.trim();
        if let Some((thread, location)) = panic_header(line) {
            self.messages.insert(thread.to_owned(), location.to_owned());
            self.current = Some(thread.to_owned());
        } else if let Some(test) = failed_test(line).filter(|_| line.starts_with("not ok ")) {
            self.messages.insert(test.to_owned(), String::new());
            self.current = Some(test.to_owned());
        } else if ends_message {
            self.current = None;
        } else if let Some(message) = self.current.as_ref().and_then(|thread| self.messages.get_mut(thread)) {
            *message = format!("{message} {line}").chars().take(MESSAGE_MAX).collect();
        }
    }

    /// The location and the message of a test's last panic, in one line. If the test has only passed on the
    /// panic of a thread that it started, it is that panic, which may have the seed.
    pub(crate) fn of(&self, test: &str) -> Option<&str> {
        let own = self.messages.get(test)?;
        let is_passed_on = own.ends_with("a scoped thread panicked") || own.ends_with("Any { .. }");
        Some(self.messages.get("<unnamed>").filter(|_| is_passed_on).unwrap_or(own))
    }
}

/// The thread and the location in `thread 'name' (12) panicked at src/lib.rs:1:2:`.
fn panic_header(line: &str) -> Option<(&str, &str)> {
    let (thread, rest) = line.strip_prefix("thread '")?.split_once('\'')?;
    Some((thread, rest.split_once("panicked at ")?.1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_panic_of_a_test_is_kept_without_its_backtrace_and_up_to_the_limit() {
        let mut panics = Panics::default();
        for line in [
            "thread 'sums' (7) panicked at a.rs:1:2:",
            "an intended panic",
            "thread 'sums' (7) panicked at a.rs:3:4:",
            "assertion failed",
            "  left: 1",
            "stack backtrace:",
            "   0: rust_begin_unwind",
            "thread 'long' panicked at b.rs:5:6:",
            &"é".repeat(2 * MESSAGE_MAX),
        ] {
            panics.read_line(line);
        }
        assert_eq!(panics.of("sums"), Some("a.rs:3:4: assertion failed left: 1"));
        assert_eq!(panics.of("long").unwrap().chars().count(), MESSAGE_MAX);
        assert_eq!(panics.of("other"), None);
    }

    /// A failed run showed "a scoped thread panicked", and not the seed.
    #[test]
    fn a_test_that_passes_on_the_panic_of_its_thread_has_that_message() {
        let mut panics = Panics::default();
        for line in [
            "thread '<unnamed>' (8) panicked at a.rs:1:2:",
            "seed 7",
            "thread 'seeds' (7) panicked at a.rs:3:4:",
            "a scoped thread panicked",
        ] {
            panics.read_line(line);
        }
        assert_eq!(panics.of("seeds"), Some("a.rs:1:2: seed 7"));
    }

    #[test]
    fn the_report_of_a_failed_node_test_is_kept_without_its_stack() {
        let mut panics = Panics::default();
        for line in [
            "  not ok 6 - joins",
            "    error: |-",
            "      1 is wrong",
            "      ",
            "      + 2",
            "    stack: |-",
            "a",
        ] {
            panics.read_line(line);
        }
        assert_eq!(panics.of("joins").map(str::trim), Some("error: |- 1 is wrong  + 2"));
    }
}
