//! A back end in memory with slow commits and faults, for one node on the paused clock.

use std::{future::pending, sync::Arc, time::Duration};

use parking_lot::Mutex;
use throng::durable::{
    Announcements, Backend, BackendFuture, MemoryBackend, Outcome, StoreError, Transaction,
};
use throng_test_support::backend::{AnswerFuture, Hooks, Request};
use tokio::{sync::Notify, time::sleep};

use super::SECOND;

/// The space of steps, signals and replies.
pub(crate) const DATA: &str = "throng-jobs.data";
/// A commit takes this time before it applies, and again before it is confirmed.
const DELAY: Duration = Duration::from_millis(2);

#[derive(Clone, Debug, Default)]
pub(crate) struct Disk {
    pub(crate) memory: MemoryBackend,
    pub(crate) state: Arc<Mutex<DiskState>>,
    /// Says that a commit has reached its [`Fault::Crash`].
    pub(crate) crash: Arc<Notify>,
}

#[derive(Debug, Default)]
pub(crate) struct DiskState {
    /// With the number of its commit, from 1.
    pub(crate) fault: Option<(usize, Side, Fault)>,
    pub(crate) is_down: bool,
    pub(crate) commits: usize,
    pub(crate) scans: usize,
    pub(crate) entries_read: usize,
    pub(crate) bytes_read: usize,
}

/// Whether a fault strikes before or after its commit applies.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Side {
    Before,
    After,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Fault {
    /// The commit never returns.
    Crash,
    /// The error arrives late, so that other nodes can act on the commit first.
    Unconfirmed,
}

impl Disk {
    async fn pass(&self, commit: usize, side: Side) -> Result<(), StoreError> {
        sleep(DELAY).await;
        let fault = self.state.lock().fault.take_if(|fault| (fault.0, fault.1) == (commit, side));
        match fault {
            Some((.., Fault::Crash)) => {
                self.crash.notify_one();
                pending().await
            }
            Some((.., Fault::Unconfirmed)) => {
                sleep(5 * SECOND).await;
                Err(StoreError::unconfirmed("the answer is lost"))
            }
            None => Ok(()),
        }
    }

    fn begin_commit(&self) -> Result<usize, StoreError> {
        let mut state = self.state.lock();
        state.commits += 1;
        if state.is_down { Err(StoreError::unavailable("the disk is down")) } else { Ok(state.commits) }
    }
}

impl Hooks for Disk {
    fn inner(&self) -> &dyn Backend {
        &self.memory
    }

    fn around<'a>(&'a self, request: Request<'a>, answer: AnswerFuture<'a>) -> AnswerFuture<'a> {
        let (Request::Get(..) | Request::Scan(_)) = request else { return answer };
        Box::pin(async move {
            let mut page = answer.await?;
            let mut state = self.state.lock();
            state.scans += usize::from(matches!(request, Request::Scan(_)));
            state.bytes_read += page.entries().iter().map(|entry| entry.bytes()).sum::<usize>();
            state.entries_read += page.entries().len();
            Ok(page)
        })
    }

    fn has_only_scans(&self) -> bool {
        true
    }

    fn commit(&self, batch: Vec<Transaction>) -> BackendFuture<'_, Vec<Outcome>> {
        Box::pin(async move {
            let number = self.begin_commit()?;
            self.pass(number, Side::Before).await?;
            let outcomes = self.memory.commit(batch).await;
            self.pass(number, Side::After).await?;
            outcomes
        })
    }

    fn is_shared(&self) -> bool {
        false
    }

    fn announcements(&self) -> Announcements {
        self.memory.announcements()
    }
}
