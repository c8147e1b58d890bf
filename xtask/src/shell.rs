//! Runs the commands of a step, logs their output and counts the tests that they report.

use std::{
    fs::File,
    io::Write,
    process::{Command, Stdio},
    time::Duration,
};

use crate::{
    panics::Panics,
    process::{self, HangLimit, Line},
    status_line,
    summary::Outcome,
    tally::{Tally, failed_test, is_progress, is_warning},
};

/// How many failed tests the error of a command names.
const NAMED_FAILURES: usize = 5;

/// Where the output of commands goes, besides the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verbosity {
    /// A terminal shows only the latest progress.
    Quiet,
    /// Each line is printed as it comes.
    Verbose,
}

/// Runs the commands of one step.
#[derive(Debug)]
pub(crate) struct Shell {
    step: &'static str,
    log: File,
    verbosity: Verbosity,
    hang_limit: HangLimit,
    processor_time: Duration,
    has_warnings: bool,
}

impl Shell {
    /// Its commands are killed if no test ends and no crate is built for `hang_limit`.
    pub(crate) fn new(step: &'static str, log: File, verbosity: Verbosity, hang_limit: Duration) -> Shell {
        let hang_limit = HangLimit { time: hang_limit, is_progress };
        Shell { step, log, verbosity, hang_limit, processor_time: Duration::ZERO, has_warnings: false }
    }

    /// Runs a command. The error has its command line and the first tests that failed, with their panics.
    pub(crate) fn run(&mut self, command: &mut Command) -> (Tally, Result<(), String>) {
        let line = command_line(command);
        let mut tally = Tally::default();
        let mut failed_tests = Vec::new();
        self.print(&format!("$ {line}"));
        status_line::show(self.step, &line);
        // Colours would hide the lines that are counted.
        command.stderr(Stdio::piped()).env("CARGO_TERM_COLOR", "never");
        // Each test process with an intended panic would read the symbols of its program.
        command.env("RUST_BACKTRACE", "0");
        if cfg!(target_os = "linux") {
            // The allocator of rustc then uses huge pages, which saves page faults.
            command.env("MALLOC_CONF", "thp:always,metadata_thp:always");
        }
        // The test harness prints a panic to the standard output, or with `--nocapture` to the standard
        // error.
        let (mut captured, mut uncaptured) = (Panics::default(), Panics::default());
        let ended = process::run_with_stderr(command, self.hang_limit, |line| {
            let (line, panics) = match line {
                Line::Stdout(line) => (line, &mut captured),
                Line::Stderr(line) => (line, &mut uncaptured),
            };
            tally.read_line(&line);
            self.has_warnings |= is_warning(&line);
            panics.read_line(&line);
            failed_tests.extend(failed_test(&line).map(str::to_owned));
            self.print(&line);
        });
        self.processor_time += ended.processor_time;
        let named = String::from_iter(failed_tests.iter().take(NAMED_FAILURES).map(|name| {
            match captured.of(name).or(uncaptured.of(name)) {
                Some(panic) => format!("; {name} failed at {panic}"),
                None => format!("; {name} failed"),
            }
        }));
        let line = shortened(&line);
        (tally, ended.result.map_err(|failure| format!("`{line}`: {failure}{named}")))
    }

    /// Runs commands one after the other, also after a failure. The outcome names the first failure.
    pub(crate) fn run_all(&mut self, commands: impl IntoIterator<Item = Command>) -> Outcome {
        let mut tally = Tally::default();
        let mut failure = None;
        for mut command in commands {
            let (counted, ended) = self.run(&mut command);
            tally = tally.plus(counted);
            failure = failure.or(ended.err());
        }
        Outcome::of(tally, failure)
    }

    /// Adds a line to the step's output. If the log cannot take it, it goes to the standard output.
    pub(crate) fn print(&mut self, line: &str) {
        let is_logged = writeln!(self.log, "{line}").is_ok();
        if !is_logged || self.verbosity == Verbosity::Verbose {
            status_line::print_above(line);
        } else if is_progress(line) {
            status_line::show(self.step, line);
        }
    }

    /// Whether cargo has reported warnings about the code of a crate, in one of the commands so far.
    pub(crate) fn has_warnings(&self) -> bool {
        self.has_warnings
    }

    /// The processor time of the commands so far.
    pub(crate) fn processor_time(&self) -> Duration {
        self.processor_time
    }
}

/// Whether a command succeeds; its output is not shown.
pub(crate) fn succeeds(command: &mut Command) -> bool {
    process::run(command.stderr(Stdio::null()), |_| {}).is_ok()
}

/// The start of a command line. The log has all its filters.
fn shortened(line: &str) -> String {
    const CHARACTERS_MAX: usize = 160;
    match line.char_indices().nth(CHARACTERS_MAX) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line.to_owned(),
    }
}

/// The command as a person would type it.
fn command_line(command: &Command) -> String {
    let program = command.get_program().to_string_lossy();
    let words = command.get_args().map(|word| word.to_string_lossy());
    let name = program.rsplit('/').next().unwrap_or(&program);
    words.fold(name.to_owned(), |line, word| line + " " + &word)
}
