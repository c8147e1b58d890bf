//! A node as a program of its own, which answers each line with a line.

use std::{
    io::{BufRead, BufReader, Write},
    process::{Child, ChildStdin, Command, Stdio},
    sync::mpsc::{Receiver, RecvTimeoutError, channel},
    thread,
    time::Duration,
};

use crate::usage::total_processor_time;

/// What a program prints when it can be used.
pub(crate) const READY: &str = "ready";
/// The longest time until an answer: a measurement takes a few seconds.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(120);

/// A running program. Dropping it ends the program.
#[derive(Debug)]
pub(crate) struct Program {
    child: Child,
    input: ChildStdin,
    output: Receiver<String>,
}

impl Program {
    /// Starts a program, and waits until it is ready.
    ///
    /// # Errors
    ///
    /// One line that says what went wrong.
    pub(crate) fn start(mut command: Command) -> Result<Program, String> {
        // It ends when its standard input does, so it does not outlive this process.
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .map_err(|error| format!("cannot start {}: {error}", command.get_program().display()))?;
        let (Some(input), Some(stdout)) = (child.stdin.take(), child.stdout.take()) else {
            return Err("the program has no standard input and output".to_owned());
        };
        let (sender, output) = channel();
        thread::spawn(move || {
            let mut lines = BufReader::new(stdout).lines().map_while(Result::ok);
            lines.try_for_each(|line| sender.send(line))
        });
        let program = Program { child, input, output };
        match program.answer()?.as_str() {
            READY => Ok(program),
            other => Err(format!("it printed `{other}` instead of `{READY}`")),
        }
    }

    /// Sends a line, and waits for the answer.
    ///
    /// # Errors
    ///
    /// If the program has ended or does not answer.
    pub(crate) fn ask(&mut self, line: &str) -> Result<String, String> {
        self.send(line)?;
        self.answer()
    }

    /// Sends a line without waiting, so that several programs can work at the same time.
    ///
    /// # Errors
    ///
    /// If the program has ended.
    pub(crate) fn send(&mut self, line: &str) -> Result<(), String> {
        writeln!(self.input, "{line}").map_err(|error| format!("it takes no request: {error}"))
    }

    /// Kills it, and waits for its end.
    pub(crate) fn kill(&mut self) {
        // It may have ended by itself; either way it is reaped.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }

    /// The id of its process.
    pub(crate) fn id(&self) -> u32 {
        self.child.id()
    }

    /// The processor time that it has used so far.
    ///
    /// # Errors
    ///
    /// One line, where there is no `/proc`.
    pub(crate) fn processor_time(&self) -> Result<Duration, String> {
        total_processor_time(self.child.id())
    }

    /// Waits for its next line.
    ///
    /// # Errors
    ///
    /// If the program has ended or does not answer.
    pub(crate) fn answer(&self) -> Result<String, String> {
        self.answer_within(ANSWER_TIMEOUT)
    }

    /// As [`answer`](Self::answer), for a request that takes long.
    pub(crate) fn answer_within(&self, timeout: Duration) -> Result<String, String> {
        self.output.recv_timeout(timeout).map_err(|error| match error {
            RecvTimeoutError::Timeout => format!("no answer after {timeout:?}"),
            RecvTimeoutError::Disconnected => "it ended without an answer".to_owned(),
        })
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        self.kill();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell(script: &str) -> Command {
        let mut command = Command::new("sh");
        command.args(["-c", script]);
        command
    }

    #[test]
    fn a_program_answers_line_by_line() {
        let mut echo =
            Program::start(shell("echo ready; while read line; do echo \"got $line\"; done")).unwrap();
        assert_eq!(echo.ask("a"), Ok("got a".to_owned()));
        assert_eq!(echo.ask("b"), Ok("got b".to_owned()));
    }

    #[test]
    fn a_program_that_ends_early_is_an_error() {
        assert_eq!(Program::start(shell("exit 1")).unwrap_err(), "it ended without an answer");
        assert!(Program::start(Command::new("no-such-program")).unwrap_err().contains("no-such-program"));
    }
}
