//! Collects an output stream of a program, and reads it by lines.

use std::{
    io::{BufRead, BufReader, Read},
    iter,
    sync::{Arc, Condvar, Mutex, MutexGuard},
    thread,
    time::Duration,
};

use tokio::sync::Notify;

use crate::HANG;

/// It is reached only if a child of the killed program keeps the pipe open.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// A position in an output stream. It skips a last line without a line break, which a kill can leave.
#[derive(Debug)]
pub struct Lines {
    capture: Capture,
    offset: usize,
}

impl Lines {
    /// The next line, or `None` at the end. It has no timeout, for a task that follows a program.
    ///
    /// It is cancel safe.
    pub async fn next(&mut self) -> Option<String> {
        self.find("").await
    }

    /// Skips to the next line with this text, and returns the rest of that line, or `None` at the end.
    ///
    /// Panics after [`HANG`].
    pub fn find_blocking(&mut self, text: &str) -> Option<String> {
        self.find_within(HANG, text)
    }

    /// The remaining lines. The iterator has no timeout, for a thread that follows a program.
    pub fn into_blocking_iter(mut self) -> impl Iterator<Item = String> {
        iter::from_fn(move || self.find_within(Duration::MAX, ""))
    }

    pub(super) async fn find(&mut self, text: &str) -> Option<String> {
        let capture = self.capture.clone();
        loop {
            let changed = capture.0.tasks.notified();
            let has_ended = capture.has_ended();
            let rest = self.try_find(text);
            if rest.is_some() || has_ended {
                return rest;
            }
            changed.await;
        }
    }

    pub(super) fn try_find(&mut self, text: &str) -> Option<String> {
        self.capture.buffer().find(&mut self.offset, text)
    }

    fn find_within(&mut self, timeout: Duration, text: &str) -> Option<String> {
        let mut rest = None;
        let is_in_time = self.capture.block_until(timeout, |buffer| {
            rest = buffer.find(&mut self.offset, text);
            rest.is_some() || buffer.has_ended
        });
        assert!(is_in_time, "timed out: the program prints a line with {text:?}");
        rest
    }
}

/// Whether the lines also go to the output of the test.
pub(super) enum Echo {
    Off,
    WithId(u32),
}

/// All that a thread has read from a pipe.
#[derive(Clone, Debug, Default)]
pub(super) struct Capture(Arc<Shared>);

impl Capture {
    /// Without a pipe, the capture is empty and has ended.
    pub(super) fn start(pipe: Option<impl Read + Send + 'static>, echo: Echo) -> Capture {
        let capture = Capture::default();
        if let Some(pipe) = pipe {
            let capture = capture.clone();
            thread::spawn(move || capture.collect(&mut BufReader::new(pipe), &echo));
        } else {
            capture.buffer().has_ended = true;
        }
        capture
    }

    pub(super) fn lines(&self) -> Lines {
        Lines { capture: self.clone(), offset: 0 }
    }

    pub(super) fn bytes(&self) -> Vec<u8> {
        self.buffer().bytes.clone()
    }

    pub(super) fn has_ended(&self) -> bool {
        self.buffer().has_ended
    }

    /// Waits for the last output of a killed program.
    pub(super) fn flush(&self) {
        self.block_until(FLUSH_TIMEOUT, |buffer| buffer.has_ended);
    }

    fn collect(&self, pipe: &mut dyn BufRead, echo: &Echo) {
        let mut line = Vec::new();
        while pipe.read_until(b'\n', &mut line).is_ok_and(|length| length > 0) {
            if let Echo::WithId(id) = echo {
                eprintln!("[{id}] {}", String::from_utf8_lossy(&line).trim_end());
            }
            self.buffer().bytes.append(&mut line);
            self.wake_readers();
        }
        self.buffer().has_ended = true;
        self.wake_readers();
    }

    fn wake_readers(&self) {
        self.0.threads.notify_all();
        self.0.tasks.notify_waiters();
    }

    /// Returns whether the condition held in time.
    fn block_until(&self, timeout: Duration, mut condition: impl FnMut(&Buffer) -> bool) -> bool {
        let wait = self.0.threads.wait_timeout_while(self.buffer(), timeout, |buffer| !condition(buffer));
        !wait.unwrap().1.timed_out()
    }

    fn buffer(&self) -> MutexGuard<'_, Buffer> {
        self.0.buffer.lock().unwrap()
    }
}

#[derive(Debug, Default)]
struct Shared {
    buffer: Mutex<Buffer>,
    threads: Condvar,
    tasks: Notify,
}

#[derive(Debug, Default)]
struct Buffer {
    bytes: Vec<u8>,
    has_ended: bool,
}

impl Buffer {
    /// Moves the offset past the next line with this text, and returns the rest of that line.
    fn find(&self, offset: &mut usize, text: &str) -> Option<String> {
        loop {
            let unread = &self.bytes[*offset..];
            let length = unread.iter().position(|byte| *byte == b'\n')?;
            *offset += length + 1;
            if let Some((_, rest)) = String::from_utf8_lossy(&unread[..length]).split_once(text) {
                return Some(rest.to_owned());
            }
        }
    }
}
