//! Captures the log of a thread or of the whole program.

use std::{
    io::{self, Write},
    sync::{Arc, LazyLock, Mutex},
};

use tracing::{
    Dispatch,
    dispatcher::{self, DefaultGuard},
};

/// With a single subscriber, `tracing` asks only that of the first thread whether an event is enabled, and
/// remembers the answer for all threads. The threads of other tests have no subscriber.
static SECOND: LazyLock<Dispatch> =
    LazyLock::new(|| Dispatch::new(tracing_subscriber::fmt().with_writer(io::sink).finish()));

/// A captured log, as an operator's terminal would show it.
#[derive(Clone, Debug, Default)]
pub struct Log(Arc<Mutex<Vec<u8>>>);

impl Log {
    /// Captures what this thread logs at level `info` and above, until the guard is dropped.
    pub fn capture() -> (Self, DefaultGuard) {
        Self::capture_of("info")
    }

    /// Captures what a filter lets through, such as `throng::web=debug`.
    pub fn capture_of(filter: &str) -> (Self, DefaultGuard) {
        LazyLock::force(&SECOND);
        let log = Self::default();
        let guard = dispatcher::set_default(&log.subscriber(filter));
        (log, guard)
    }

    /// What all threads have logged since the first call.
    pub fn global() -> Self {
        static GLOBAL: LazyLock<Log> = LazyLock::new(|| {
            let log = Log::default();
            dispatcher::set_global_default(log.subscriber("info")).unwrap();
            log
        });
        GLOBAL.clone()
    }

    fn subscriber(&self, filter: &str) -> Dispatch {
        let (log, format) = (self.clone(), tracing_subscriber::fmt().with_ansi(false));
        format.with_env_filter(filter).with_writer(move || log.clone()).finish().into()
    }

    /// The whole log.
    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.0.lock().unwrap()).into_owned()
    }

    /// One entry for each event. Indented lines, such as those of a backtrace, belong to the event above.
    pub fn lines(&self) -> Vec<String> {
        let mut lines: Vec<String> = Vec::new();
        for line in self.text().lines() {
            match lines.last_mut().filter(|_| line.starts_with(' ')) {
                Some(event) => event.extend(["\n", line]),
                None => lines.push(line.to_owned()),
            }
        }
        lines
    }

    /// The lines of the text that contain `part`.
    pub fn lines_with(&self, part: &str) -> Vec<String> {
        self.text().lines().filter(|line| line.contains(part)).map(str::to_owned).collect()
    }
}

impl Write for Log {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
