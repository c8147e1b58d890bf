//! What a voter does each second: it begins checkpoints, purges its log, checks its files, and gives up the
//! lead if its disk stalls.

use std::{convert::Infallible, io, time::Duration};

use openraft::errors::Fatal;
use throng_runtime::__private::warn_limited;
use throng_store::__private::DiskSpace;
use tokio::time::{Instant, sleep};

use super::{Voter, confirmed};
use crate::{decide::STANDING_INTERVAL, types::Types};

pub(super) const INTERVAL: Duration = Duration::from_secs(1);
const SYNC_PROBE_INTERVAL: Duration = Duration::from_secs(5);
/// For a voter that catches up, the log may grow to this many times its limit, or to the size of the data.
const CATCH_UP_FACTOR: u64 = 4;
/// No voter can fall behind the only voter, and each start reads the whole log.
const LONE_LOG_BYTES_MAX: u64 = 16 << 20;

impl Voter {
    /// Returns when a file is damaged, or was deleted or replaced. Otherwise a voter that writes nothing
    /// would not notice that.
    pub(super) async fn watch_files(&self) -> io::Error {
        let ended = tokio::try_join!(
            biased;
            self.keep_scrubbing(),
            self.keep_watching_room(),
            self.keep_writing_checkpoints(),
            self.keep_timing_syncs(),
            self.fit_log_to_limit(),
            self.follow_upgrade(),
        );
        match ended {
            Ok((never, ..)) => match never {},
            Err(error) => error,
        }
    }

    /// Allows a tail for this voter's log when the rest of the store does (U123).
    async fn follow_upgrade(&self) -> io::Result<()> {
        while !self.files.log.is_upgraded() && !self.member.is_upgraded() {
            sleep(INTERVAL).await;
        }
        self.files.log.upgrade().await
    }

    async fn keep_scrubbing(&self) -> io::Result<Infallible> {
        loop {
            sleep(STANDING_INTERVAL).await;
            self.measure_disk().await;
            self.files.scrub(STANDING_INTERVAL, self.member.options.scrub_interval).await?;
        }
    }

    /// A disk with little room can fill up between two scrubs, so each commit has it measured (U58).
    async fn keep_watching_room(&self) -> io::Result<Infallible> {
        loop {
            self.replica.until_little_room().await;
            self.measure_disk().await;
        }
    }

    async fn measure_disk(&self) {
        let room = || self.files.disk_space().and_then(DiskSpace::low_room);
        let before = room();
        self.files.measure_disk().await;
        if room() != before {
            self.member.standing_changed.notify_one();
        }
    }

    /// openraft writes them as its snapshots, so that it knows how far it may purge the log.
    async fn keep_writing_checkpoints(&self) -> io::Result<Infallible> {
        loop {
            sleep(INTERVAL).await;
            let synced = self.with_metrics(|metrics| metrics.snapshot.map_or(0, |last| last.index + 1));
            let is_compacting = self.compaction.try_lock().is_err();
            if self.replica.progress().count() > synced
                && (is_compacting || self.replica.tick(synced).await?)
            {
                // A failure of openraft ends the voter.
                let _ = self.scope.enter(self.raft.trigger().snapshot()).await;
            }
        }
    }

    /// Syncs an idle log now and then, so that a slow disk is known before the store depends on it (U61).
    async fn keep_timing_syncs(&self) -> io::Result<Infallible> {
        let is_fresh_and_quick = |(ended, took): (Instant, Duration)| {
            ended.elapsed() < SYNC_PROBE_INTERVAL && took <= self.member.options.election_timeout
        };
        loop {
            sleep(INTERVAL).await;
            if !self.files.log.last_sync().is_some_and(is_fresh_and_quick) {
                self.files.log.flush().await?;
            }
        }
    }

    pub(super) async fn keep_up(&self) -> Infallible {
        let mut reported_vote = None;
        loop {
            sleep(INTERVAL).await;
            self.exports.end_idle();
            self.end_idle_transfer().await;
            // A failure of openraft ends the voter.
            let _ = self.scope.enter(self.purge()).await;
            let vote = Some(self.with_metrics(|metrics| metrics.vote)).filter(|_| self.leads());
            if vote.is_some() && vote != reported_vote {
                self.member.report(self.member.name(), "elected", "is now the leader of the store");
                reported_vote = vote;
            }
            if self.is_disk_stalled() && self.compaction.try_lock().is_ok() {
                let detail =
                    format!("a disk operation has been running for at least {:.0?}", self.files.busy_for());
                warn_limited(
                    &self.member.location,
                    "the disk of this voter of the replicated store is not responding",
                    &detail,
                );
                self.transfer_leadership().await;
            }
        }
    }

    async fn purge(&self) -> Result<(), Fatal<Types>> {
        let synced = self.with_metrics(|metrics| metrics.snapshot.map(|synced| synced.index));
        if let Some(index) = self.purge_index().min(synced) {
            self.network.send_only_after(index);
            self.raft.trigger().purge_log(index).await?;
        }
        Ok(())
    }

    /// The last entry to purge. A voter that gets a snapshot needs the entries after it, or it would need the
    /// next at once.
    fn purge_index(&self) -> Option<u64> {
        let log = &self.files.log;
        let is_alone = self.with_metrics(|metrics| metrics.membership_config.nodes().count() == 1);
        let limit = self.log_limit().min(if is_alone { LONE_LOG_BYTES_MAX } else { u64::MAX });
        let answering = self.answering();
        let needed_from = self.with_metrics(|metrics| {
            let replicated = metrics.replication.as_ref();
            self.network
                .transfers
                .retain(|id| replicated.is_some_and(|replicated| replicated.contains_key(&id)));
            let reached = |id: &_| confirmed(metrics, *id).max(self.network.transfers.entries_for(*id));
            answering.values().filter_map(reached).min()
        });
        let unneeded = match needed_from {
            Some(first) => log.excess(limit).min(first.checked_sub(1)),
            None => log.excess(limit),
        };
        let last = unneeded.max(log.excess(limit.saturating_mul(CATCH_UP_FACTOR).max(self.replica.bytes())));
        let Some(needed_after) = self.exports.needed_after() else { return last };
        last.min(Some(needed_after).max(log.excess(self.log_limit())))
    }
}
