//! The scheduler: wakes and polls processes, on worker threads or as tokio tasks.
//!
//! ```text
//!   process layer ──spawn(body)──► backend ──poll──► body
//!        │                            ▲
//!        └──push(pid, envelope)──► slot.mailbox ──wake──┘
//! ```
//!
//! The process layer hands over the body of a process: a future that is `Ready` when the process has ended.
//! The backend polls it; a push into the mailbox of a sleeping process, or a signal, wakes it. A backend also
//! tells the time and can wait for an instant. The process layer sees nothing else of it. There are [two
//! backends](Backend).
//!
//! Its only `unsafe` code is in [`cell`].

pub(crate) mod activity;
mod backend;
#[allow(unsafe_code, reason = "who may poll a process: see its proof")]
pub(crate) mod cell;
mod cpu_time;
pub(crate) mod current;
mod run;
pub(crate) mod threads;
pub(crate) mod tokio_tasks;
pub(crate) mod watchdog;

use std::{
    fmt,
    pin::Pin,
    task::{Context, Poll, ready},
    time::Instant,
};

use tokio::time;

pub(crate) use self::backend::Backend;
#[cfg(throng_shuttle)]
pub(crate) use self::backend::RUNNING;
pub use self::{
    backend::{blocking, is_replaceable_thread},
    threads::set_stack_size,
};
#[cfg(feature = "stacks")]
use crate::observe::stacks::probe;
use crate::{pid::ProcessId, process_table};

/// The future that runs a process.
pub(crate) type ProcessBody = Pin<Box<dyn Future<Output = Next> + Send>>;

/// The outcome of a process body.
pub(crate) enum Next {
    /// The process has ended.
    Exited,
    /// The process continues with another future: its start needs more memory than the rest of its life.
    Continue(ProcessBody),
}

/// Polls a process until it waits or has ended, and once more if a tool has asked where it waits.
fn poll(body: &mut ProcessBody, cx: &mut Context<'_>) -> Poll<()> {
    let polled = poll_body(body, cx);
    #[cfg(feature = "stacks")]
    if polled.is_pending() && probe::is_requested() {
        return probe::answer(cx.waker(), &mut |cx| poll_body(body, cx));
    }
    polled
}

#[inline]
fn poll_body(body: &mut ProcessBody, cx: &mut Context<'_>) -> Poll<()> {
    loop {
        match ready!(body.as_mut().poll(cx)) {
            Next::Exited => return Poll::Ready(()),
            Next::Continue(next) => *body = next,
        }
    }
}

/// The current time of the backend that runs this code: monotonic, and paused in tests that pause tokio's
/// clock.
pub(crate) fn now() -> Instant {
    time::Instant::now().into_std()
}

/// A hint for timeout errors under a paused clock, which jumps ahead before a socket can answer.
pub(crate) struct IfPaused;

impl fmt::Display for IfPaused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (clock, real) = (now(), Instant::now());
        while Instant::now() == real {}
        if now() != clock {
            return Ok(());
        }
        f.write_str(
            " (tokio's paused clock jumps ahead when all tasks are idle, even if they wait for a real \
             socket or thread; call tokio::time::resume() to use real time)",
        )
    }
}

/// Waits until `deadline`, outside of processes.
pub(crate) fn sleep_until(deadline: Instant) -> impl Future<Output = ()> + Send {
    time::sleep_until(time::Instant::from_std(deadline))
}

/// Wakes a process whose timer has expired.
pub(crate) fn wake_for_timer(id: ProcessId) {
    let slot = process_table::slot(id);
    if slot.is(id) {
        slot.set_alarm(None);
        slot.wake();
    }
}
