//! The last line of a terminal, which shows the latest progress of a run.

use std::{
    fmt::Display,
    io::{self, IsTerminal, Write},
};

const ERASE_LINE: &str = "\r\x1b[K";

/// A line that wraps could not be erased.
const COLUMNS_MAX: usize = 79;

/// Replaces the status line. Does nothing if the output is not a terminal.
pub(crate) fn show(step: &str, progress: &str) {
    let mut output = io::stdout().lock();
    if output.is_terminal() {
        let line = format!("{step}: {}", progress.trim());
        let visible = String::from_iter(line.chars().filter(|c| !c.is_control()).take(COLUMNS_MAX));
        // A run does not depend on its status line.
        let _ = write!(output, "{ERASE_LINE}{visible}");
        let _ = output.flush();
    }
}

/// Prints text that stays.
pub(crate) fn print_above(text: impl Display) {
    let erase = if io::stdout().is_terminal() { ERASE_LINE } else { "" };
    println!("{erase}{text}");
}
