//! The line that shows the progress on standard error.

use std::{
    io::{self, IsTerminal},
    time::{Duration, Instant},
};

/// A terminal redraws the line. Other outputs get new lines, less often.
pub(crate) const TERMINAL_INTERVAL: Duration = Duration::from_millis(100);
const LOG_INTERVAL: Duration = Duration::from_secs(5);
const CLEAR_LINE: &str = "\r\x1b[K";

/// Dropping it clears the line.
pub(crate) struct ProgressLine {
    is_terminal: bool,
    shown_at: Instant,
}

impl ProgressLine {
    pub(crate) fn new() -> Self {
        Self { is_terminal: io::stderr().is_terminal(), shown_at: Instant::now() }
    }

    pub(crate) fn show(&mut self, text: &str) {
        match self.is_terminal {
            true if self.shown_at.elapsed() >= TERMINAL_INTERVAL => eprint!("{CLEAR_LINE}{text}"),
            false if self.shown_at.elapsed() >= LOG_INTERVAL => eprintln!("{text}"),
            _ => return,
        }
        self.shown_at = Instant::now();
    }
}

impl Drop for ProgressLine {
    fn drop(&mut self) {
        if self.is_terminal {
            eprint!("{CLEAR_LINE}");
        }
    }
}
