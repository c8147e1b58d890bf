//! Answers reads. Checks and reads of single keys share one confirmation of the leader, and one snapshot.

use std::sync::Arc;

use parking_lot::Mutex;
use throng_store::__private::ReadTables;
use tokio::{sync::OwnedSemaphorePermit, task::yield_now};

use super::{Voter, serve::text};
use crate::{format::Reply, requester::Requester, storage::Read};

/// The reads of a batch wait for the disk one after the other, so further reads go to another thread.
const BATCH_READS_MAX: usize = 16;

#[derive(Default)]
pub(super) struct WaitingReads(Mutex<Vec<(Read, (Requester, OwnedSemaphorePermit))>>);

impl Voter {
    /// Reads a few rows for this node, if no other voter has to confirm them (U3).
    pub(crate) fn read_now<T>(&self, read: impl FnOnce(&ReadTables) -> Result<T, redb::Error>) -> Option<T> {
        if !self.files.log.is_led_alone_by(self.id) || self.check_may_serve().is_err() {
            return None;
        }
        self.replica.read_now(self.member.role.knows_shards(), read)
    }

    pub(super) fn read_in_batch(
        self: Arc<Self>,
        read: Read,
        requester: Requester,
        permit: OwnedSemaphorePermit,
    ) {
        let mut waiting = self.reads.0.lock();
        let begins_batch = waiting.len().is_multiple_of(BATCH_READS_MAX);
        waiting.push((read, (requester, permit)));
        drop(waiting);
        if begins_batch {
            self.scope.clone().spawn(async move { self.answer_batch().await });
        }
    }

    /// The confirmation begins after all of these reads have arrived (U3).
    pub(super) async fn read(&self, reads: Vec<Read>) -> Result<Vec<Reply>, String> {
        self.confirm_leadership().await?;
        self.replica.answer(reads).await.map_err(text)
    }

    async fn answer_batch(&self) {
        yield_now().await;
        let (reads, callers): (Vec<_>, Vec<_>) = {
            let mut waiting = self.reads.0.lock();
            let count = waiting.len().min(BATCH_READS_MAX);
            waiting.drain(..count).unzip()
        };
        let refusals = |reason: String| callers.iter().map(|_| Reply::Unavailable(reason.clone())).collect();
        let replies = self.read(reads).await.unwrap_or_else(refusals);
        for ((requester, _permit), reply) in callers.into_iter().zip(replies) {
            requester.respond(reply);
        }
    }
}
