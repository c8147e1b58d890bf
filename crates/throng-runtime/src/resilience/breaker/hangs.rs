//! Warns when the calls of a breaker without a timeout hang, because such calls never open it (O6).

use std::{future::poll_fn, mem, pin::pin, sync::atomic::Ordering::Relaxed, task::Poll, time::Duration};

use super::SharedBreaker;
use crate::{observe::report::warn_limited, timer};

const HANG_TIME: Duration = Duration::from_secs(60);
/// When callers give up this many calls in a row, they have a timeout of their own.
const ABANDONED_MAX: u32 = 10;

/// Counts its call as abandoned when it is dropped.
struct Unfinished<'a>(&'a SharedBreaker);

impl SharedBreaker {
    pub(super) async fn watch_for_hangs<T>(&self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        // A call that is ready at once needs no timer.
        let result = match poll_fn(|cx| Poll::Ready(work.as_mut().poll(cx))).await {
            Poll::Ready(result) => result,
            Poll::Pending => {
                let unfinished = Unfinished(self);
                let result = match timer::timeout(HANG_TIME, work.as_mut()).await {
                    Some(result) => result,
                    None => {
                        self.warn_of_hang();
                        work.await
                    }
                };
                mem::forget(unfinished);
                result
            }
        };
        if self.abandoned.load(Relaxed) > 0 {
            self.abandoned.store(0, Relaxed);
        }
        result
    }

    fn warn_of_hang(&self) {
        let advice = "such calls never open the breaker; set `BreakerBuilder::timeout`";
        warn_limited(&self.name, "calls of a breaker without a timeout do not finish", &advice);
    }
}

impl Drop for Unfinished<'_> {
    fn drop(&mut self) {
        if self.0.abandoned.fetch_add(1, Relaxed) == ABANDONED_MAX - 1 {
            self.0.warn_of_hang();
        }
    }
}
