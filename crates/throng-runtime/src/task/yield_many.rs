//! Waiting for several tasks at the same time.

use std::{
    fmt,
    future::poll_fn,
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};

use super::Task;
use crate::{exit::Exit, supervisor::Shutdown, timer};

impl<T: Send + 'static> Task<T> {
    /// Waits up to `time` for several tasks. Returns for each, in order, its result, or `None` if it is not
    /// done.
    ///
    /// Unfinished tasks run on and can be awaited again, unless [`on_timeout`](YieldMany::on_timeout) says
    /// otherwise.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use throng_runtime::{Node, OnTimeout, Task};
    /// # #[tokio::main(flavor = "current_thread", start_paused = true)] async fn main() {
    /// let node = Node::new("example");
    /// let mut tasks = [node.task(async { 1 }), node.task(std::future::pending())];
    /// let results = Task::yield_many(&mut tasks, Duration::from_secs(1)).on_timeout(OnTimeout::KillTask).await;
    /// assert!(matches!(results[..], [Some(Ok(1)), None]));
    /// # }
    /// ```
    pub fn yield_many(tasks: &mut [Self], time: Duration) -> YieldMany<'_, T> {
        YieldMany { tasks, time, limit: usize::MAX, on_timeout: OnTimeout::Nothing }
    }

    /// Waits up to `time` for all tasks and returns their results in order.
    ///
    /// The tasks run on after a failure or a timeout; as in OTP, linked ones end with an owner that fails.
    ///
    /// # Errors
    ///
    /// The exit reason of the first task that failed, without waiting for the others; [`Exit::Timeout`] if a
    /// task was not done in time.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future lets the tasks run on, without their handles.
    pub async fn await_many(tasks: impl IntoIterator<Item = Self>, time: Duration) -> Result<Vec<T>, Exit> {
        let mut tasks: Vec<_> = tasks.into_iter().collect();
        let mut results: Vec<_> = tasks.iter().map(|_| None).collect();
        let all = poll_fn(|cx| {
            let done = poll_all(&mut tasks, &mut results, cx);
            let failed = results.iter().any(|result| matches!(result, Some(Err(_))));
            if failed || done == results.len() { Poll::Ready(()) } else { Poll::Pending }
        });
        timer::timeout(time, all).await;
        if let Some(at) = results.iter().position(|result| matches!(result, Some(Err(_)))) {
            results.swap(0, at);
        }
        results.into_iter().map(|result| result.unwrap_or(Err(Exit::Timeout))).collect()
    }
}

/// What happens to tasks that are not done in time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum OnTimeout {
    /// They run on and can be awaited again.
    #[default]
    Nothing,
    /// They run on, unlinked, as after [`Task::ignore`]. Their handles cannot be awaited again.
    Ignore,
    /// They are killed, and their end is awaited. Their handles cannot be awaited again.
    KillTask,
}

/// Future of [`Task::yield_many`].
///
/// # Cancel safety
///
/// Dropping the future may lose results that it had already taken. A task that it killed may not have ended
/// yet.
#[must_use = "`yield_many` does nothing until it is awaited"]
pub struct YieldMany<'a, T> {
    tasks: &'a mut [Task<T>],
    time: Duration,
    limit: usize,
    on_timeout: OnTimeout,
}

impl<T> YieldMany<'_, T> {
    /// Returns as soon as `done` tasks are done. The others run on, regardless of `on_timeout`.
    pub fn limit(self, done: usize) -> Self {
        Self { limit: done, ..self }
    }

    /// Sets what happens to tasks that are not done in time.
    pub fn on_timeout(self, on_timeout: OnTimeout) -> Self {
        Self { on_timeout, ..self }
    }
}

impl<'a, T: Send + 'static> YieldMany<'a, T> {
    async fn outcomes(self) -> Vec<Option<Result<T, Exit>>> {
        let Self { tasks, time, limit, on_timeout } = self;
        let limit = limit.min(tasks.len());
        let mut results: Vec<_> = tasks.iter().map(|_| None).collect();
        let enough =
            poll_fn(
                |cx| {
                    if poll_all(tasks, &mut results, cx) >= limit { Poll::Ready(()) } else { Poll::Pending }
                },
            );
        if timer::timeout(time, enough).await.is_none() {
            apply_timeout(tasks, &mut results, on_timeout).await;
        }
        results
    }
}

/// Applies `on_timeout` to unfinished tasks. A result that arrives at the last moment still counts.
async fn apply_timeout<T: Send + 'static>(
    tasks: &mut [Task<T>],
    results: &mut [Option<Result<T, Exit>>],
    on_timeout: OnTimeout,
) {
    let late: Vec<_> = (0..results.len()).filter(|at| results[*at].is_none()).collect();
    match on_timeout {
        OnTimeout::Nothing => {}
        OnTimeout::Ignore => {
            for at in late {
                results[at] = tasks[at].forget();
            }
        }
        OnTimeout::KillTask => {
            // Kill all first, then wait for each.
            for at in late.iter() {
                tasks[*at].kill();
            }
            for at in late {
                results[at] = tasks[at].stop(Shutdown::Kill).await;
            }
        }
    }
}

impl<'a, T: Send + 'static> IntoFuture for YieldMany<'a, T> {
    type Output = Vec<Option<Result<T, Exit>>>;
    type IntoFuture = Pin<Box<dyn Future<Output = Self::Output> + Send + 'a>>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(self.outcomes())
    }
}

impl<T> fmt::Debug for YieldMany<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("YieldMany")
            .field("tasks", &self.tasks)
            .field("time", &self.time)
            .field("on_timeout", &self.on_timeout)
            .finish_non_exhaustive()
    }
}

/// Takes available results. Returns the number of all results so far.
fn poll_all<T: Send + 'static>(
    tasks: &mut [Task<T>],
    results: &mut [Option<Result<T, Exit>>],
    cx: &mut Context<'_>,
) -> usize {
    for (task, result) in tasks.iter_mut().zip(results.iter_mut()).filter(|(_, result)| result.is_none()) {
        if let Poll::Ready(outcome) = Pin::new(task).poll(cx) {
            *result = Some(outcome);
        }
    }
    results.iter().filter(|result| result.is_some()).count()
}
