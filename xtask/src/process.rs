//! Child processes that cannot outlive this command.
//!
//! Each child leads a process group of its own, so that ending it ends what it started too. A group is ended
//! when its [`Group`] is dropped, and every living one when this command is interrupted. What a child starts
//! in yet another group (a daemon) is out of reach.

use std::{
    collections::BTreeSet,
    fmt::{self, Display, Formatter},
    fs,
    io::{self, BufRead, BufReader, Read},
    os::unix::process::CommandExt,
    process::{Child, Command, ExitStatus, Stdio},
    sync::{
        Mutex, MutexGuard, PoisonError,
        mpsc::{self, Receiver, RecvTimeoutError},
    },
    thread,
    time::{Duration, Instant},
};

use signal_hook::{
    consts::{SIGHUP, SIGINT, SIGTERM},
    iterator::Signals,
};

/// How often a child without output is asked whether it has ended.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// How long further output is awaited after a child has ended.
const LAST_OUTPUT: Duration = Duration::from_secs(10);

/// The time in which nextest passes a signal on to its tests, which lead groups of their own.
const INTERRUPT_GRACE: Duration = Duration::from_millis(500);

/// The groups that are alive, by the id of their leader.
static LIVING: Mutex<BTreeSet<u32>> = Mutex::new(BTreeSet::new());

/// How a command did not succeed.
#[derive(Debug)]
pub(crate) enum Failure {
    Status(ExitStatus),
    /// It made no progress for this time, and was killed.
    Hung(Duration),
    /// It could not be started or waited for.
    Io(io::Error),
}

impl Display for Failure {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Status(status) => write!(f, "{status}"),
            Failure::Hung(limit) => write!(f, "killed after {limit:?} without progress"),
            Failure::Io(error) => write!(f, "{error}"),
        }
    }
}

/// How a command ended.
pub(crate) struct Ended {
    pub(crate) result: Result<(), Failure>,
    /// That of the command, and of the programs that it has waited for. Zero on a system without `/proc`.
    pub(crate) processor_time: Duration,
}

/// Tells a command that hangs from a slow command.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HangLimit {
    /// The longest time between two lines that show progress.
    pub(crate) time: Duration,
    pub(crate) is_progress: fn(&str) -> bool,
}

impl HangLimit {
    pub(crate) const NONE: HangLimit = HangLimit { time: Duration::MAX, is_progress: |_| true };
}

/// A line that a child has printed.
pub(crate) enum Line {
    Stdout(String),
    Stderr(String),
}

/// A child process and everything it starts; dropping it ends them all.
#[derive(Debug)]
pub(crate) struct Group {
    child: Child,
    processor_time: Duration,
}

/// Runs a command to its end, and hands over each line of its standard output as it comes.
/// Its standard error goes where ours goes.
///
/// # Errors
///
/// If the command does not succeed.
pub(crate) fn run(command: &mut Command, mut on_line: impl FnMut(&str)) -> Result<(), Failure> {
    run_with_stderr(command, HangLimit::NONE, |line| match line {
        Line::Stdout(line) => on_line(&line),
        Line::Stderr(line) => eprintln!("{line}"),
    })
    .result
}

/// Like [`run`], but also hands over the lines of the standard error, if the caller has piped it.
pub(crate) fn run_with_stderr(command: &mut Command, limit: HangLimit, on_line: impl FnMut(Line)) -> Ended {
    match Group::start(command.stdout(Stdio::piped())) {
        Ok(mut group) => {
            let result = read_to_end(&mut group, limit, on_line);
            Ended { result, processor_time: group.processor_time }
        }
        Err(error) => Ended { result: Err(Failure::Io(error)), processor_time: Duration::ZERO },
    }
}

fn read_to_end(group: &mut Group, limit: HangLimit, mut on_line: impl FnMut(Line)) -> Result<(), Failure> {
    let lines = group.lines();
    let mut last_progress = Instant::now();
    loop {
        if last_progress.elapsed() > limit.time {
            kill_and_drain(group, &lines, on_line);
            return Err(Failure::Hung(limit.time));
        }
        match lines.recv_timeout(POLL_INTERVAL) {
            Ok(line) => {
                let (Line::Stdout(text) | Line::Stderr(text)) = &line;
                if (limit.is_progress)(text) {
                    last_progress = Instant::now();
                }
                on_line(line);
            }
            // Programs that a failed test has left behind keep the pipe open.
            Err(RecvTimeoutError::Timeout) if !matches!(group.try_wait(), Ok(None)) => {
                kill_and_drain(group, &lines, on_line);
                break;
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => break,
        }
    }
    group.measure();
    let status = group.child.wait().map_err(Failure::Io)?;
    if status.success() { Ok(()) } else { Err(Failure::Status(status)) }
}

fn kill_and_drain(group: &Group, lines: &Receiver<Line>, mut on_line: impl FnMut(Line)) {
    send_signal("KILL", group.child.id());
    // A daemon in another group may keep the pipe open for ever.
    let deadline = Instant::now() + LAST_OUTPUT;
    while let Ok(line) = lines.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
        on_line(line);
    }
}

/// Ends every living child when this command gets SIGINT, SIGTERM or SIGHUP, and then this command.
///
/// # Errors
///
/// When the signals cannot be listened for.
pub(crate) fn end_children_on_interrupt() -> io::Result<()> {
    let mut signals = Signals::new([SIGINT, SIGTERM, SIGHUP])?;
    thread::spawn(move || {
        if let Some(signal) = signals.forever().next() {
            // The lock is kept to the end, so that no further child starts.
            let living = living();
            for leader in living.iter() {
                send_signal("TERM", *leader);
            }
            thread::sleep(INTERRUPT_GRACE);
            for leader in living.iter() {
                send_signal("KILL", *leader);
            }
            std::process::exit(128 + signal);
        }
    });
    Ok(())
}

impl Group {
    /// Starts a command at the head of a new group, without standard input.
    pub(crate) fn start(command: &mut Command) -> io::Result<Group> {
        let mut living = living();
        let child = command.stdin(Stdio::null()).process_group(0).spawn()?;
        living.insert(child.id());
        Ok(Group { child, processor_time: Duration::ZERO })
    }

    /// The process id of its head.
    pub(crate) fn id(&self) -> u32 {
        self.child.id()
    }

    /// The lines of the outputs that are piped; the channel closes with them.
    pub(crate) fn lines(&mut self) -> Receiver<Line> {
        let (sender, receiver) = mpsc::sync_channel(1024);
        if let Some(stderr) = self.child.stderr.take() {
            let sender = sender.clone();
            thread::spawn(move || read_lines(stderr, |line| sender.send(Line::Stderr(line)).is_ok()));
        }
        if let Some(stdout) = self.child.stdout.take() {
            thread::spawn(move || read_lines(stdout, |line| sender.send(Line::Stdout(line)).is_ok()));
        }
        receiver
    }

    /// Asks the whole group to end.
    pub(crate) fn terminate(&self) {
        send_signal("TERM", self.child.id());
    }

    /// Whether the leader has ended, and how.
    pub(crate) fn try_wait(&mut self) -> io::Result<Option<ExitStatus>> {
        self.measure();
        self.child.try_wait()
    }

    /// Notes the leader's processor time, which cannot be read after it was waited for.
    fn measure(&mut self) {
        let status = fs::read_to_string(format!("/proc/{}/stat", self.child.id())).unwrap_or_default();
        self.processor_time = self.processor_time.max(processor_time(&status));
    }

    /// Waits for the leader's end; `None` when `deadline` comes first.
    pub(crate) fn wait_until(&mut self, deadline: Instant) -> io::Result<Option<ExitStatus>> {
        loop {
            let status = self.try_wait()?;
            if status.is_some() || Instant::now() >= deadline {
                return Ok(status);
            }
            thread::sleep(POLL_INTERVAL);
        }
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        send_signal("KILL", self.child.id());
        // Reaping a killed child does not block, and its status is not needed.
        let _ = self.child.wait();
        living().remove(&self.child.id());
    }
}

/// Adds the user and system times of a process and of its children, which are fields 14 to 17 of its `stat`.
fn processor_time(stat: &str) -> Duration {
    const TICK: Duration = Duration::from_millis(10);
    // The second field is a name in parentheses, which may contain anything.
    let (_, from_third_field) = stat.rsplit_once(") ").unwrap_or_default();
    let times = from_third_field.split(' ').skip(11).take(4);
    TICK * times.filter_map(|ticks| ticks.parse::<u32>().ok()).sum()
}

fn living() -> MutexGuard<'static, BTreeSet<u32>> {
    LIVING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Signals a group through the shell's built-in `kill`, the one way that needs neither `unsafe` nor a
/// package.
fn send_signal(signal: &str, leader: u32) {
    let script = format!("kill -s {signal} -- -{leader} 2>/dev/null");
    // A group that has ended already is no failure.
    let _ = Command::new("sh").arg("-c").arg(script).status();
}

/// Reads until the end, or until `take` returns false.
fn read_lines(output: impl Read, mut take: impl FnMut(String) -> bool) {
    let mut reader = BufReader::new(output);
    let mut bytes = Vec::new();
    while matches!(reader.read_until(b'\n', &mut bytes), Ok(length) if length > 0) {
        let line = String::from_utf8_lossy(&bytes).trim_end_matches(['\r', '\n']).to_owned();
        if !take(line) {
            return;
        }
        bytes.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell(script: &str) -> Command {
        let mut command = Command::new("sh");
        command.arg("-c").arg(script);
        command
    }

    #[test]
    fn lines_and_exit_code_come_through() {
        let mut lines = Vec::new();
        let ended = run(&mut shell("echo one; echo two; exit 3"), |line| {
            lines.push(line.to_owned());
        });
        assert_eq!(lines, ["one", "two"]);
        assert!(matches!(ended, Err(Failure::Status(status)) if status.code() == Some(3)));
    }

    #[test]
    fn what_a_child_has_started_ends_with_it() {
        let mut grandchild = String::new();
        run(&mut shell("sleep 600 & echo $!"), |line| grandchild = line.to_owned()).unwrap();
        let deadline = Instant::now() + Duration::from_secs(60);
        while is_running(&grandchild) {
            assert!(Instant::now() < deadline, "{grandchild} is still there");
            thread::sleep(POLL_INTERVAL);
        }
    }

    /// A signal ends a process a little after it was sent. It may stay a zombie until its adopter reaps it;
    /// run it must not.
    fn is_running(pid: &str) -> bool {
        let state = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
        !state.is_empty() && !state.contains(") Z ")
    }

    #[test]
    fn processor_time_includes_that_of_children() {
        let stat = "7 (a) b) S 1 7 7 0 -1 4194304 90 91 0 0 1 20 300 4000 20 0 1";
        assert_eq!(processor_time(stat), Duration::from_millis(43_210));
        assert_eq!(processor_time(""), Duration::ZERO);
    }

    #[test]
    fn a_command_without_progress_is_killed_even_if_it_prints() {
        let limit = HangLimit { time: Duration::from_millis(50), is_progress: |line| line == "done" };
        for script in ["sleep 600", "for i in $(seq 6000); do echo retrying; sleep 0.005; done"] {
            let ended = run_with_stderr(&mut shell(script), limit, |_| {});
            assert!(matches!(ended.result, Err(Failure::Hung(_))), "{script}");
        }
    }

    #[test]
    fn a_missing_program_is_an_error() {
        let mut command = Command::new("no-such-program-anywhere");
        assert!(matches!(run(&mut command, |_| {}), Err(Failure::Io(_))));
    }
}
