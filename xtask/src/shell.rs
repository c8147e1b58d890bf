//! Runs the commands of a step, prints their output and counts the tests that they report.

use std::process::{Command, Stdio};

use crate::{process, summary::Outcome, tally::Tally};

/// Runs a command. The error has its command line.
pub(crate) fn run(command: &mut Command) -> (Tally, Result<(), String>) {
    let line = command_line(command);
    let mut tally = Tally::default();
    println!("$ {line}");
    let ended = process::run(command, |line| {
        tally.read_line(line);
        println!("{line}");
    });
    (tally, ended.map_err(|failure| format!("`{line}`: {failure}")))
}

/// Runs commands one after the other, also after a failure. The outcome names the first failure.
pub(crate) fn run_all(commands: impl IntoIterator<Item = Command>) -> Outcome {
    let (mut tally, mut failure) = (Tally::default(), None);
    for mut command in commands {
        let (counted, ended) = run(&mut command);
        tally = tally.plus(counted);
        failure = failure.or(ended.err());
    }
    Outcome::of(tally, failure)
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
