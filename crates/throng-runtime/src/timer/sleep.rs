//! Sleeps and timeouts for code within and outside of processes.

use std::{
    pin::{Pin, pin},
    task::{Context, Poll},
    time::{Duration, Instant},
};

use super::{
    TimerAction, TimerKey, Timers, later,
    wakeup::{MAX_DISTANCE, ensure_wakeup},
};
use crate::{
    node::Node,
    scheduler::{self, current},
};

/// A future-like sleep until a deadline. Uses the process' shared [wake-up](super::wakeup) where possible,
/// the node's timing wheels for code with its own waker, and the backend's clock outside of processes.
///
/// Refers to the wheels by number, as a reference count on the node would be contended by all workers. So a
/// timer that was set in a process can only be cancelled on the same node; dropped elsewhere, it fires
/// without effect.
pub(crate) struct Sleep {
    deadline: Instant,
    set: Option<SleepState>,
}

enum SleepState {
    /// The deadline has passed.
    Elapsed,
    /// Too far away for the process' wake-up.
    Far,
    /// The process' wake-up covers the deadline.
    ByProcess,
    OnWheel {
        timers: u32,
        timer: TimerKey,
    },
    Outside(Pin<Box<dyn Future<Output = ()> + Send>>),
}

impl Sleep {
    #[inline]
    pub(crate) fn after(time: Duration) -> Self {
        let set = match time {
            Duration::ZERO => Some(SleepState::Elapsed),
            time => (time > MAX_DISTANCE).then_some(SleepState::Far),
        };
        Self { deadline: later(scheduler::now(), time), set }
    }

    /// Ready once the deadline has passed.
    #[inline]
    pub(crate) fn poll_elapsed(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        match &mut self.set {
            None => self.set(cx),
            Some(SleepState::Elapsed) => Poll::Ready(()),
            Some(SleepState::Far) => self.set_on_wheel(cx),
            Some(SleepState::ByProcess | SleepState::OnWheel { .. }) if scheduler::now() >= self.deadline => {
                Poll::Ready(())
            }
            Some(SleepState::ByProcess) => self.set(cx),
            // If it fired meanwhile, it woke the waker of an earlier poll, which may belong to another task.
            Some(SleepState::OnWheel { timers, timer }) => {
                let (timers, timer) = (*timers, *timer);
                match on_wheels(timers, |timers| timers.rewake(timer, cx.waker())) {
                    Some(true) => Poll::Pending,
                    Some(false) => Poll::Ready(()),
                    None => self.set_outside(cx),
                }
            }
            Some(SleepState::Outside(sleep)) => sleep.as_mut().poll(cx),
        }
    }

    fn set(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let process = current::id().filter(|_| current::is_polled_by(cx.waker()));
        if process.is_some_and(|id| ensure_wakeup(id, self.deadline)) {
            self.set = Some(SleepState::ByProcess);
            return Poll::Pending;
        }
        self.set_on_wheel(cx)
    }

    #[inline(never)]
    fn set_on_wheel(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let wake = TimerAction::Wake(cx.waker().clone());
        let set = Node::with_current(|node| SleepState::OnWheel {
            timers: node.timers().number,
            timer: node.timers().set(node, self.deadline, wake),
        });
        match set {
            None => self.set_outside(cx),
            on_wheel => {
                self.set = on_wheel;
                Poll::Pending
            }
        }
    }

    fn set_outside(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let mut sleep = Box::pin(scheduler::sleep_until(self.deadline));
        let elapsed = sleep.as_mut().poll(cx);
        self.set = Some(SleepState::Outside(sleep));
        elapsed
    }
}

impl Drop for Sleep {
    fn drop(&mut self) {
        if let Some(SleepState::OnWheel { timers, timer }) = self.set {
            drop(on_wheels(timers, |timers| timers.take(timer)));
        }
    }
}

/// Calls `f` with the timers of this number, if they belong to the node of the running process.
fn on_wheels<R>(number: u32, f: impl FnOnce(&Timers) -> R) -> Option<R> {
    Node::with_current(|node| (node.timers().number == number).then(|| f(node.timers()))).flatten()
}

/// Awaits `work` for at most `time`; `None` after the timeout.
pub(crate) async fn timeout<F: Future>(time: Duration, work: F) -> Option<F::Output> {
    let mut work = pin!(work);
    let mut sleep = Sleep::after(time);
    std::future::poll_fn(|cx| match work.as_mut().poll(cx) {
        Poll::Ready(output) => Poll::Ready(Some(output)),
        Poll::Pending => sleep.poll_elapsed(cx).map(|()| None),
    })
    .await
}
