//! Runs the commands of a step, prints their output and counts the tests that they report.

use std::{
    fs::File,
    io::{self, IsTerminal, Write},
    process::{Command, Stdio},
    time::Duration,
};

use crate::{
    panics::Panics,
    process::{self, Line},
    summary::Outcome,
    tally::{Tally, failed_test},
};

/// How many failed tests the error of a command names.
const NAMED_FAILURES: usize = 5;

/// Runs the commands of one step. By default it prints their output as it comes.
#[derive(Debug, Default)]
pub(crate) struct Shell {
    log: Option<File>,
    processor_time: Duration,
}

impl Shell {
    /// Writes the output to a file, for a step that runs beside others.
    pub(crate) fn logging_to(log: File) -> Shell {
        Shell { log: Some(log), processor_time: Duration::ZERO }
    }

    /// Runs a command. The error has its command line and the first tests that failed, with their panics.
    pub(crate) fn run(&mut self, command: &mut Command) -> (Tally, Result<(), String>) {
        let line = command_line(command);
        let mut tally = Tally::default();
        let mut failed_tests = Vec::new();
        self.print(&format!("$ {line}"));
        // On a terminal, cargo keeps its colours and its progress bar.
        if self.log.is_some() || !io::stderr().is_terminal() {
            command.stderr(Stdio::piped());
        }
        // The test harness prints a panic to the standard output, or with `--nocapture` to the standard
        // error.
        let (mut captured, mut uncaptured) = (Panics::default(), Panics::default());
        let ended = process::run_with_stderr(command, |line| match line {
            Line::Stdout(line) => {
                tally.read_line(&line);
                captured.read_line(&line);
                failed_tests.extend(failed_test(&line).map(str::to_owned));
                self.print(&line);
            }
            Line::Stderr(line) => {
                uncaptured.read_line(&line);
                self.print(&line);
            }
        });
        self.processor_time += ended.processor_time;
        let named = String::from_iter(failed_tests.iter().take(NAMED_FAILURES).map(|name| {
            match captured.of(name).or(uncaptured.of(name)) {
                Some(panic) => format!("; {name} failed at {panic}"),
                None => format!("; {name} failed"),
            }
        }));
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
        let is_logged = self.log.as_mut().is_some_and(|log| writeln!(log, "{line}").is_ok());
        if !is_logged {
            println!("{line}");
        }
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

/// The command as a person would type it.
fn command_line(command: &Command) -> String {
    let program = command.get_program().to_string_lossy();
    let words = command.get_args().map(|word| word.to_string_lossy());
    let name = program.rsplit('/').next().unwrap_or(&program);
    words.fold(name.to_owned(), |line, word| line + " " + &word)
}
