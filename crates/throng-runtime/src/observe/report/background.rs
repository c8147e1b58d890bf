//! Writes reports with backtraces on background threads.
//!
//! Resolving the symbols of a backtrace takes up to a second the first time. Callers, supervisors and other
//! processes must not wait for it.

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
        mpsc,
    },
    thread,
    time::{Duration, Instant},
};

use tokio::{
    runtime::Handle,
    sync::{Notify, oneshot},
};
use tracing::dispatcher;

use crate::timer;

/// Maximum time that the end of a program waits for reports to be written.
const WRITING_MAX: Duration = Duration::from_secs(10);

/// Number of reports that are being written, and the notification when one is done.
static WRITING: AtomicUsize = AtomicUsize::new(0);
static WRITTEN: Notify = Notify::const_new();

/// Waits until all reports are written, so that the program may exit.
pub(crate) async fn all_written() {
    let all = async {
        loop {
            let next = WRITTEN.notified();
            if WRITING.load(Ordering::Acquire) == 0 {
                return;
            }
            next.await;
        }
    };
    timer::timeout(WRITING_MAX, all).await;
}

/// Blocking variant of [`all_written`].
pub(crate) fn wait_until_written() {
    let deadline = Instant::now() + WRITING_MAX;
    while WRITING.load(Ordering::Acquire) > 0 && Instant::now() < deadline {
        thread::sleep(Duration::from_millis(1));
    }
}

/// Writes a report by `write` on a background thread.
pub(super) fn write(write: impl Fn() + Send + Sync + 'static) {
    if is_subscriber_of_thread() {
        return write();
    }
    let (end, ends) = mpsc::channel::<()>();
    let (tell, ended) = oneshot::channel::<()>();
    let write = Arc::new(write);
    let write_there = write.clone();
    let counted = WritingCount::new();
    let writer = thread::Builder::new().name("throng-report".into()).spawn(move || {
        // Dropped at the end of the thread, also after a panic, to signal that the report is written.
        let _ends = (end, tell, counted);
        write_there();
    });
    match (writer, Handle::try_current()) {
        (Err(_), _) => write(),
        // If the program ends because of this crash, its runtime ends first and drops this task, which waits
        // for the report.
        (Ok(_), Ok(runtime)) => drop(runtime.spawn(async move {
            let _writing = WaitOnDrop(ends);
            let _ = ended.await;
        })),
        (Ok(_), Err(_)) => {}
    }
}

/// Whether this thread has its own `tracing` subscriber, as in tests. It would not receive what another
/// thread logs.
pub(super) fn is_subscriber_of_thread() -> bool {
    // `tracing` offers no other way to tell a scoped subscriber from the global one.
    dispatcher::has_been_set()
        && dispatcher::get_default(|subscriber| format!("{subscriber:?}").contains("Scoped"))
}

/// Counts a report as being written until dropped.
struct WritingCount;

impl WritingCount {
    fn new() -> Self {
        WRITING.fetch_add(1, Ordering::Relaxed);
        Self
    }
}

impl Drop for WritingCount {
    fn drop(&mut self) {
        WRITING.fetch_sub(1, Ordering::Release);
        WRITTEN.notify_waiters();
    }
}

/// A report that is being written. Waits for it when dropped.
struct WaitOnDrop(mpsc::Receiver<()>);

impl Drop for WaitOnDrop {
    fn drop(&mut self) {
        let _ = self.0.recv_timeout(WRITING_MAX);
    }
}
