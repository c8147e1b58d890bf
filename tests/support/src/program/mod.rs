//! Starts, awaits, signals and kills the programs of a test.
//!
//! Every wait of a [`Program`] panics after [`HANG`](crate::HANG). A test that fails shows the standard
//! error of all its programs, and the end of the standard output of those that it has not dropped.
//! Methods that end in `_blocking` are for tests without a runtime.

mod capture;

use std::{
    io::{self, Write},
    process::{Child, ChildStdin, Command, ExitStatus, Output, Stdio},
    thread,
};

pub use self::capture::Lines;
use self::capture::{Capture, Echo};
use crate::{
    eventually, eventually_blocking, signal, soon,
    system::{guard_group, kill_group},
};

/// The number of lines of the standard output that a failed test shows.
const SHOWN_LINES_MAX: usize = 200;

/// A running program. Dropping it [kills](Self::kill) it.
///
/// Threads read its output all the time, so it never waits for a full pipe.
#[derive(Debug)]
pub struct Program {
    name: String,
    child: Child,
    /// It exists if the program leads a process group.
    group_guard: Option<Child>,
    /// It is set when the program has been waited for, which frees its process id.
    status: Option<ExitStatus>,
    stdout: Capture,
    stderr: Capture,
    unread: Lines,
}

impl Program {
    /// Starts a program with pipes as its standard input, output and error.
    pub fn start(command: &mut Command) -> Program {
        Program::spawn(command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()))
    }

    /// Starts a program whose standard error goes into its standard output, as with `2>&1`.
    ///
    /// Its standard input is that of the command.
    pub fn start_merged(command: &mut Command) -> Program {
        let (reader, writer) = io::pipe().unwrap();
        let mut program = Program::spawn(command.stdout(writer.try_clone().unwrap()).stderr(writer));
        // The output ends only when the command has closed its copies of the pipe too.
        command.stdout(Stdio::piped()).stderr(Stdio::piped());
        program.stdout = Capture::start(Some(reader), Echo::WithId(program.id()));
        program.unread = program.lines();
        program
    }

    /// Starts a program with the streams that the command has, such as a log file. Pipes are captured.
    pub fn spawn(command: &mut Command) -> Program {
        let name = command.get_program().display().to_string();
        let mut child = command.spawn().unwrap_or_else(|error| panic!("cannot start {name}: {error}"));
        let stdout = Capture::start(child.stdout.take(), Echo::Off);
        let stderr = Capture::start(child.stderr.take(), Echo::WithId(child.id()));
        let group_guard = guard_group(child.id());
        Program { name, child, group_guard, status: None, unread: stdout.lines(), stdout, stderr }
    }

    /// Writes a line to its standard input.
    pub fn send_line(&mut self, line: &str) {
        let stdin = self.child.stdin.as_mut().expect("the standard input is an open pipe");
        stdin.write_all(format!("{line}\n").as_bytes()).expect("the program reads its input");
    }

    /// Takes its standard input, which closes when it is dropped.
    pub fn take_stdin(&mut self) -> ChildStdin {
        self.child.stdin.take().expect("the standard input is an open pipe")
    }

    /// The next line of its standard output, or `None` at the end.
    pub async fn next_line(&mut self) -> Option<String> {
        soon(&format!("{} prints a line", self.name), self.unread.next()).await
    }

    /// See [`next_line`](Self::next_line).
    pub fn next_line_blocking(&mut self) -> Option<String> {
        self.unread.find_blocking("")
    }

    /// The next line of its standard output, if it has arrived.
    pub fn try_next_line(&mut self) -> Option<String> {
        self.unread.try_find("")
    }

    /// Skips to the next line of its standard output that has this text, and returns the rest of that line.
    pub async fn wait_for(&mut self, text: &str) -> String {
        let rest = soon(&format!("{} prints {text:?}", self.name), self.unread.find(text)).await;
        rest.unwrap_or_else(|| panic!("{} has ended without printing {text:?}", self.name))
    }

    /// See [`wait_for`](Self::wait_for).
    pub fn wait_for_blocking(&mut self, text: &str) -> String {
        let rest = self.unread.find_blocking(text);
        rest.unwrap_or_else(|| panic!("{} has ended without printing {text:?}", self.name))
    }

    /// Sends a signal, such as `TERM` or `STOP`, unless the program has ended.
    pub fn signal(&mut self, name: &str) {
        if self.status().is_none() {
            signal(name, self.id());
        }
    }

    /// Its exit status, or `None` while it runs.
    pub fn status(&mut self) -> Option<ExitStatus> {
        self.status = self.child.try_wait().unwrap();
        self.status
    }

    /// Waits until the program and its output have ended. Its standard input stays open.
    pub async fn wait(&mut self) -> Output {
        eventually(&format!("{} ends", self.name), || self.is_finished()).await;
        self.output()
    }

    /// See [`wait`](Self::wait).
    pub fn wait_blocking(&mut self) -> Output {
        eventually_blocking(&format!("{} ends", self.name), || self.is_finished());
        self.output()
    }

    /// Sends SIGTERM, and asserts that the program ends with success.
    pub async fn stop(&mut self) {
        self.signal("TERM");
        let status = self.wait().await.status;
        assert!(status.success(), "{} has ended with {status}", self.name);
    }

    /// See [`stop`](Self::stop).
    pub fn stop_blocking(&mut self) {
        self.signal("TERM");
        let status = self.wait_blocking().status;
        assert!(status.success(), "{} has ended with {status}", self.name);
    }

    /// Sends SIGKILL, and blocks until the program is gone. Its last output may arrive later.
    ///
    /// If its command has `process_group(0)`, the programs that it has started are killed too.
    pub fn kill(&mut self) -> ExitStatus {
        if self.status.is_none() {
            self.child.kill().unwrap();
        }
        if let Some(mut guard) = self.group_guard.take() {
            // No other group can have this id until the guard has been waited for.
            kill_group(self.id());
            guard.wait().unwrap();
        }
        *self.status.insert(self.child.wait().unwrap())
    }

    /// Its process id.
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// All lines of its standard output so far.
    pub fn stdout(&self) -> String {
        String::from_utf8_lossy(&self.stdout.bytes()).into_owned()
    }

    /// All lines of its standard error so far.
    pub fn stderr(&self) -> String {
        String::from_utf8_lossy(&self.stderr.bytes()).into_owned()
    }

    /// A further reader of its standard output, which begins at the first line.
    pub fn lines(&self) -> Lines {
        self.stdout.lines()
    }

    /// A reader of its standard error, which begins at the first line.
    pub fn error_lines(&self) -> Lines {
        self.stderr.lines()
    }

    fn is_finished(&mut self) -> bool {
        self.stdout.has_ended() && self.stderr.has_ended() && self.status().is_some()
    }

    fn output(&mut self) -> Output {
        Output { status: self.status().unwrap(), stdout: self.stdout.bytes(), stderr: self.stderr.bytes() }
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        let status = self.kill();
        if thread::panicking() {
            self.stderr.flush();
            self.stdout.flush();
            let stdout = self.stdout();
            let lines = Vec::from_iter(stdout.lines());
            let shown = lines[lines.len().saturating_sub(SHOWN_LINES_MAX)..].join("\n");
            eprintln!("[{}] {} ({status}) has printed:\n{shown}", self.id(), self.name);
        }
    }
}

/// Runs a program without input to its end: [`Command::output`] with a limit for hangs.
pub async fn run(command: &mut Command) -> Output {
    Program::spawn(command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped())).wait().await
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::CommandExt;

    use super::*;

    /// A test that was killed for hanging left its cluster running, which slowed down all later tests.
    #[test]
    fn a_process_group_ends_when_the_pipes_of_its_test_close() {
        let mut program =
            Program::start(Command::new("sh").args(["-c", "sleep 600 & wait"]).process_group(0));
        drop(program.group_guard.as_mut().unwrap().stdin.take());
        assert!(!program.wait_blocking().status.success());
        assert!(Program::start(Command::new("sleep").arg("600")).group_guard.is_none());
    }
}
