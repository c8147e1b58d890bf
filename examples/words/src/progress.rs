//! The line that shows how much of the file was read, and how fast.

use std::{
    io::{self, IsTerminal},
    path::Path,
    pin::pin,
    sync::atomic::{AtomicUsize, Ordering},
    time::{Duration, Instant},
};

use tokio::time::timeout;

/// A terminal redraws the line. Other outputs get new lines, less often.
const TERMINAL_INTERVAL: Duration = Duration::from_millis(100);
const LOG_INTERVAL: Duration = Duration::from_secs(5);
const CLEAR_LINE: &str = "\r\x1b[K";

pub(crate) struct Progress {
    /// Zero for a pipe.
    total_bytes: u64,
    read_bytes: AtomicUsize,
    began: Instant,
}

impl Progress {
    pub(crate) fn new(path: &Path) -> Self {
        let total_bytes = path.metadata().map_or(0, |metadata| metadata.len());
        Self { total_bytes, read_bytes: AtomicUsize::new(0), began: Instant::now() }
    }

    pub(crate) fn add(&self, bytes: usize) {
        self.read_bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Shows the line on standard error until `work` is done.
    pub(crate) async fn show_during<T>(&self, work: impl Future<Output = T>) -> T {
        let (mut work, is_terminal) = (pin!(work), io::stderr().is_terminal());
        let (interval, start, end) =
            if is_terminal { (TERMINAL_INTERVAL, CLEAR_LINE, "") } else { (LOG_INTERVAL, "", "\n") };
        loop {
            if let Ok(result) = timeout(interval, &mut work).await {
                eprint!("{start}");
                return result;
            }
            let percent =
                (100 * self.read_bytes.load(Ordering::Relaxed) as u64).checked_div(self.total_bytes);
            let percent = percent.map(|percent| format!("{:>3} %  ", percent.min(100))).unwrap_or_default();
            eprint!("{start}{percent}{}{end}", self.summary());
        }
    }

    /// `300.0 MB, 2.1 s, 143 MB/s`
    pub(crate) fn summary(&self) -> String {
        let (megabytes, seconds) =
            (self.read_bytes.load(Ordering::Relaxed) as f64 / 1e6, self.began.elapsed().as_secs_f64());
        format!("{megabytes:.1} MB, {seconds:.1} s, {:.0} MB/s", megabytes / seconds)
    }
}
