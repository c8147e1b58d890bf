//! Writes the log to standard output, and the lines of many requests together.
//!
//! A write for each line would cost a third of a small request. So under load, the line of a request waits
//! for up to 10 ms. Any other line is written at once, after the lines that wait.

use std::{
    io::{self, Write},
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use parking_lot::{Condvar, Mutex};
use tracing::{Level, Metadata};
use tracing_subscriber::fmt::MakeWriter;

use crate::log_format::REQUESTS_TARGET;

const WAIT_MAX: Duration = Duration::from_millis(10);
const WAITING_BYTES_MAX: usize = 32 << 10;

/// Dropping a clone writes the lines that wait.
#[derive(Clone)]
pub(crate) struct LogOutput(Arc<Shared>);

struct Shared {
    state: Mutex<State>,
    has_lines: Condvar,
}

struct State {
    waiting: Vec<u8>,
    last_write: Instant,
    /// Whether a thread writes the lines that wait. Otherwise no line may wait.
    has_thread: bool,
}

/// The writer of one line.
pub(crate) struct Line<'a> {
    output: &'a Shared,
    may_wait: bool,
}

impl LogOutput {
    pub(crate) fn start() -> LogOutput {
        let state = State { waiting: Vec::new(), last_write: Instant::now(), has_thread: false };
        let shared = Arc::new(Shared { state: Mutex::new(state), has_lines: Condvar::new() });
        let writer = shared.clone();
        let thread =
            thread::Builder::new().name("throng-log".to_owned()).spawn(move || writer.keep_writing());
        shared.state.lock().has_thread = thread.is_ok();
        LogOutput(shared)
    }
}

impl Drop for LogOutput {
    fn drop(&mut self) {
        // A log that fails has no place for its error.
        let _ = self.0.state.lock().write_waiting();
    }
}

impl<'a> MakeWriter<'a> for LogOutput {
    type Writer = Line<'a>;

    fn make_writer(&'a self) -> Line<'a> {
        Line { output: &self.0, may_wait: false }
    }

    fn make_writer_for(&'a self, event: &Metadata<'_>) -> Line<'a> {
        Line { output: &self.0, may_wait: event.target() == REQUESTS_TARGET && *event.level() >= Level::INFO }
    }
}

impl Shared {
    fn keep_writing(&self) {
        loop {
            self.has_lines.wait_while(&mut self.state.lock(), |state| state.waiting.is_empty());
            thread::sleep(WAIT_MAX);
            // The next line that is written at once meets the error again, and reports it.
            let _ = self.state.lock().write_waiting();
        }
    }
}

impl State {
    fn write_waiting(&mut self) -> io::Result<()> {
        let written = io::stdout().write_all(&self.waiting);
        self.waiting.clear();
        self.waiting.shrink_to(2 * WAITING_BYTES_MAX);
        self.last_write = Instant::now();
        written
    }
}

impl Write for Line<'_> {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let mut state = self.output.state.lock();
        let is_first = state.waiting.is_empty();
        state.waiting.extend_from_slice(line);
        let is_quiet = is_first && state.last_write.elapsed() >= WAIT_MAX;
        if !self.may_wait || is_quiet || !state.has_thread || state.waiting.len() >= WAITING_BYTES_MAX {
            state.write_waiting()?;
        } else if is_first {
            self.output.has_lines.notify_one();
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.output.state.lock().write_waiting()
    }
}
