//! Stops child processes, one by one or all at once.

use std::{
    collections::BTreeMap,
    future::poll_fn,
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    task::Poll,
    time::Duration,
};

use atomic_waker::AtomicWaker;

use super::Shutdown;
use crate::{
    exit::Exit,
    pid::ProcessId,
    process::{
        self,
        attachments::{self, Watcher},
    },
    scheduler, timer,
};

/// Stops a process and waits until it has ended. Returns its exit reason; `NoProcess` if it had ended before.
///
/// Waits by a monitor and not by the link, so a child that has unlinked itself is waited for as well.
///
/// # Cancel safety
///
/// When dropped, the process has been asked to stop but may not be killed after its timeout.
pub(crate) async fn stop(me: impl Into<Option<ProcessId>>, child: ProcessId, how: Shutdown) -> Exit {
    let (me, mut gone) = (me.into(), pin!(process::wait(child)));
    request_stop(me, child, how);
    if let Shutdown::After(grace) = how {
        if let Some(reason) = timer::timeout(grace, gone.as_mut()).await {
            return reason;
        }
        kill(me, child);
    }
    gone.await
}

/// Stops several processes at the same time and waits until all have ended.
///
/// # Cancel safety
///
/// As for [`stop`].
pub(crate) async fn stop_all(me: ProcessId, children: Vec<(ProcessId, Shutdown)>) {
    let ended = Arc::new(Countdown { left: AtomicUsize::new(children.len()), waker: AtomicWaker::new() });
    let mut by_grace = BTreeMap::<Duration, Vec<ProcessId>>::new();
    for (child, how) in children {
        let ended = ended.clone();
        attachments::monitor(
            child,
            Watcher::Hook { owner: None, hook: Box::new(move |_| ended.count_down()) },
        );
        request_stop(Some(me), child, how);
        if let Shutdown::After(grace) = how {
            by_grace.entry(grace).or_default().push(child);
        }
    }
    let began = scheduler::now();
    for (grace, late) in by_grace {
        let left = grace.saturating_sub(scheduler::now().saturating_duration_since(began));
        if timer::timeout(left, ended.reached_zero()).await.is_some() {
            return;
        }
        // Killing a process that has ended does nothing.
        for child in late {
            kill(Some(me), child);
        }
    }
    ended.reached_zero().await;
}

fn request_stop(me: Option<ProcessId>, child: ProcessId, how: Shutdown) {
    match how {
        Shutdown::Kill => kill(me, child),
        Shutdown::After(_) | Shutdown::Infinity => process::request_shutdown(child, Exit::Shutdown),
    }
}

fn kill(me: Option<ProcessId>, child: ProcessId) {
    process::request_exit(me, child, Exit::Kill);
}

/// Number of processes that have not ended yet.
struct Countdown {
    left: AtomicUsize,
    waker: AtomicWaker,
}

impl Countdown {
    fn count_down(&self) {
        if self.left.fetch_sub(1, Ordering::AcqRel) == 1 {
            self.waker.wake();
        }
    }

    async fn reached_zero(&self) {
        poll_fn(|cx| {
            self.waker.register(cx.waker());
            if self.left.load(Ordering::Acquire) == 0 { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
    }
}
