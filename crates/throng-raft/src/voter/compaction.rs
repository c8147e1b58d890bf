//! Removes the free space and the deleted data from a voter's files (U58).

use std::{io, time::Duration};

use tokio::time::{sleep, timeout};

use super::{
    Voter,
    serve::{Served, text},
    upkeep,
};
use crate::{format::Reply, storage::Compaction};

/// The log takes at most this share of a disk.
const DISK_SHARE: u64 = 16;
/// A full log's file stays below this many times its limit, plus the size of a nearly empty file.
const OVERHEAD_FACTOR: u64 = 4;
const EMPTY_FILE_BYTES: u64 = 8 << 20;
/// One round of the upkeep syncs the replica, and the next purges the log.
const PURGE_TIME: Duration = upkeep::INTERVAL.saturating_mul(3);
const PURGE_TIMEOUT: Duration = Duration::from_secs(30);

impl Voter {
    /// The voter applies nothing meanwhile, so a leader hands over first.
    pub(super) async fn compact(&self, applied: u64) -> Served {
        let _compacting = self.compaction.lock().await;
        self.transfer_leadership().await;
        sleep(PURGE_TIME).await;
        let compacted = self.compact_files(applied).await;
        self.files.measure_disk().await;
        compacted.map(|()| Reply::Done).map_err(text)
    }

    /// Both files shrink first, which makes room for their copies, and helps even if a later step fails.
    async fn compact_files(&self, applied: u64) -> io::Result<()> {
        let purged = timeout(PURGE_TIMEOUT, self.until_purged(applied)).await;
        self.files.compact_log(Compaction::Shrink).await?;
        self.replica.compact(Compaction::Shrink).await?;
        if purged.is_err() {
            return Err(io::Error::other(
                "deleted data may remain in its Raft log, because a voter is behind; try again later",
            ));
        }
        self.files.compact_log(Compaction::Rewrite).await?;
        self.replica.compact(Compaction::Rewrite).await?;
        self.files.remove_other_copies().await
    }

    /// Waits until the first `count` entries are in the replica, and no longer in the log.
    async fn until_purged(&self, count: u64) {
        let purged = || self.files.log.purged().map_or(0, |last| last.index + 1);
        while purged().min(self.replica.progress().count()) < count {
            sleep(upkeep::INTERVAL).await;
        }
    }

    /// Shrinks a log file that an earlier start with a higher limit has left.
    pub(super) async fn fit_log_to_limit(&self) -> io::Result<()> {
        sleep(PURGE_TIME).await;
        let limit = self.log_limit();
        let is_oversized =
            self.files.log_bytes() > limit.saturating_mul(OVERHEAD_FACTOR).saturating_add(EMPTY_FILE_BYTES);
        if is_oversized && self.files.log.excess(limit.saturating_mul(2)).is_none() {
            self.files.compact_log(Compaction::Shrink).await?;
        }
        Ok(())
    }

    /// How many bytes of entries the log keeps for voters that fall behind.
    pub(super) fn log_limit(&self) -> u64 {
        if self.compaction.try_lock().is_err() {
            return 0;
        }
        let share = self.files.disk_space().map_or(u64::MAX, |disk| disk.capacity / DISK_SHARE);
        self.member.options.log_bytes_max.min(share)
    }
}
