//! Run permits: limit how many threads run processes at a time.
//!
//! A blocked thread's permit passes to another.
//!
//! ```text
//!   has a permit ──[revoke]──► blocked ──process returns──► on standby ──next revoke──► has a permit
//! ```

use std::{
    io,
    sync::{Arc, PoisonError},
};

use super::worker_handle::WorkerHandle;
use crate::sync::modelled::{Mutex, MutexGuard};

pub(super) struct RunPermits {
    count: usize,
    standby: Mutex<Vec<Arc<WorkerHandle>>>,
}

impl RunPermits {
    /// Allows `count` threads at a time.
    pub(super) fn new(count: usize) -> RunPermits {
        RunPermits { count, standby: Mutex::new(Vec::new()) }
    }

    pub(super) fn count(&self) -> usize {
        self.count
    }

    /// Passes the permit of a thread to a standby thread, which the caller wakes, or to a new one that
    /// `start` creates. `None` if the thread has no permit, or a new one was started.
    ///
    /// # Errors
    ///
    /// Those of `start`: then the thread keeps its permit.
    pub(super) fn revoke(
        &self,
        worker: &WorkerHandle,
        start: impl FnOnce() -> io::Result<()>,
    ) -> io::Result<Option<Arc<WorkerHandle>>> {
        let mut standby = self.lock();
        if worker.is_revoked() {
            return Ok(None);
        }
        let substitute = standby.pop();
        match &substitute {
            // Under the lock: it is no longer on standby from now on.
            Some(substitute) => substitute.grant(),
            None => start()?,
        }
        worker.revoke();
        Ok(substitute)
    }

    /// Whether a thread is on standby.
    pub(super) fn has_standby(&self) -> bool {
        !self.lock().is_empty()
    }

    /// Puts a thread without a permit on standby. False if it has a permit again.
    pub(super) fn stand_by(&self, worker: &Arc<WorkerHandle>) -> bool {
        let mut standby = self.lock();
        let waits = worker.is_revoked();
        if waits && !standby.iter().any(|other| Arc::ptr_eq(other, worker)) {
            standby.push(worker.clone());
        }
        waits
    }

    /// Removes a thread from standby. False if it has a permit.
    pub(super) fn leave(&self, worker: &Arc<WorkerHandle>) -> bool {
        let mut standby = self.lock();
        let place = standby.iter().position(|other| Arc::ptr_eq(other, worker));
        place.map(|place| standby.swap_remove(place)).is_some()
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Arc<WorkerHandle>>> {
        // A panic while the lock was held leaves the list intact.
        self.standby.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    #[cfg(not(throng_loom))]
    use std::thread;

    #[cfg(throng_loom)]
    use loom::thread;

    use super::*;
    use crate::{scheduler::threads::run_queue::RunQueue, sync::check};

    /// Two threads lose their permits and return, one gives up waiting: in any order there are two permits in
    /// the end.
    #[test]
    fn no_permit_is_lost_or_duplicated() {
        check(2_000, || {
            let permits = Arc::new(RunPermits::new(2));
            let workers =
                [0, 1].map(|number| Arc::new(WorkerHandle::new(number, RunQueue::new().stealers())));
            let returning = workers.clone().map(|worker| {
                let permits = permits.clone();
                thread::spawn(move || {
                    permits.stand_by(&worker) && worker.number == 0 && permits.leave(&worker)
                })
            });
            let mut new_threads = 0;
            let mut start = || {
                new_threads += 1;
                Ok(())
            };
            for worker in [&workers[0], &workers[1], &workers[0]] {
                permits.revoke(worker, &mut start).unwrap();
            }
            for thread in returning {
                thread.join().unwrap();
            }
            let at_work = workers.iter().filter(|worker| !worker.is_revoked()).count();
            assert_eq!(at_work + new_threads, 2);
        });
    }
}
