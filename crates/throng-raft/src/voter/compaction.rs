//! Gives the free space in a voter's files back to the file system (U58).

use std::{io, time::Duration};

use tokio::time::sleep;

use super::{
    Voter,
    serve::{Served, text},
    upkeep,
};
use crate::format::Reply;

/// The log takes at most this share of a disk.
const DISK_SHARE: u64 = 16;
/// A full log's file stays below this many times its limit, plus the size of a nearly empty file.
const OVERHEAD_FACTOR: u64 = 4;
const EMPTY_FILE_BYTES: u64 = 8 << 20;
/// One round of the upkeep syncs the replica, and the next purges the log.
const PURGE_TIME: Duration = upkeep::INTERVAL.saturating_mul(3);

impl Voter {
    /// The voter applies nothing meanwhile, so a leader hands over first.
    pub(super) async fn compact(&self) -> Served {
        let _compacting = self.compaction.lock().await;
        self.transfer_leadership().await;
        sleep(PURGE_TIME).await;
        self.files.compact_log().await.map_err(text)?;
        self.replica.compact().await.map_err(text)?;
        self.files.measure_disk().await;
        Ok(Reply::Done)
    }

    /// Shrinks a log file that an earlier start with a higher limit has left.
    pub(super) async fn fit_log_to_limit(&self) -> io::Result<()> {
        sleep(PURGE_TIME).await;
        let limit = self.log_limit();
        let is_oversized =
            self.files.log_bytes() > limit.saturating_mul(OVERHEAD_FACTOR).saturating_add(EMPTY_FILE_BYTES);
        if is_oversized && self.files.log.excess(limit.saturating_mul(2)).is_none() {
            self.files.compact_log().await?;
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
