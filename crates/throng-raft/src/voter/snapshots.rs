//! Streams a snapshot to a voter that lacks purged entries, one part at a time (U32).

use std::{collections::BTreeMap, io, sync::Arc, time::Duration};

use parking_lot::Mutex;
use throng_runtime::__private::warn_limited;
use tokio::time::{Instant, sleep};

use super::{
    Voter,
    network::Peer,
    serve::{Served, text},
};
use crate::{
    client::lanes,
    format::{Consensus, Reply, Rows},
    member::Member,
    storage::{IncomingSnapshot, OutgoingSnapshot, Snapshot, SnapshotData},
    types::{Vote, VoterId},
};

/// The pause after a transfer that has failed halfway, for example on a full disk.
const FAILURE_PAUSE: Duration = Duration::from_secs(5);
/// The file of a transfer that makes no progress is removed after this time.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// The number of entries in the last snapshot that began for each voter. The leader keeps the log after them.
#[derive(Clone, Default)]
pub(super) struct Transfers(Arc<Mutex<BTreeMap<VoterId, u64>>>);

/// The transfer that this voter receives. The lock also keeps a new transfer from the file during an
/// installation.
#[derive(Default)]
pub(super) struct Incoming(tokio::sync::Mutex<Option<Transfer>>);

struct Transfer {
    id: u64,
    snapshot: IncomingSnapshot,
    used_at: Instant,
}

impl Transfers {
    pub(super) fn entries_for(&self, voter: VoterId) -> Option<u64> {
        self.0.lock().get(&voter).copied()
    }

    pub(super) fn retain(&self, is_member: impl Fn(VoterId) -> bool) {
        self.0.lock().retain(|voter, _| is_member(*voter));
    }
}

impl Peer {
    /// Returns the peer's vote.
    pub(super) async fn send_snapshot(
        &self,
        vote: Vote,
        Snapshot { meta, snapshot }: Snapshot,
    ) -> io::Result<Vote> {
        let SnapshotData::Outgoing(snapshot) = snapshot else {
            return Err(io::ErrorKind::InvalidInput.into());
        };
        self.network.transfers.0.lock().insert(self.id, meta.last_log_id.map_or(0, |last| last.index + 1));
        let mut parts = 0;
        let sent = self.send_parts(vote, snapshot, &mut parts).await;
        if sent.is_err() && parts > 0 {
            sleep(FAILURE_PAUSE).await;
        }
        sent
    }

    async fn send_parts(
        &self,
        vote: Vote,
        mut snapshot: OutgoingSnapshot,
        parts: &mut u64,
    ) -> io::Result<Vote> {
        let vote = vote.into();
        let transfer = self.network.member.port.random();
        while let Some(rows) = snapshot.next_rows().await? {
            self.ask(lanes::PAGES, Consensus::SnapshotPart { vote, transfer, part: *parts, rows }).await?;
            *parts += 1;
        }
        drop(snapshot);
        match self.ask(lanes::PAGES, Consensus::InstallSnapshot { vote, transfer, parts: *parts }).await? {
            Reply::Installed { vote } => Ok(vote.into()),
            _ => Err(io::ErrorKind::InvalidData.into()),
        }
    }
}

impl Voter {
    pub(super) async fn receive_part(&self, vote: Vote, id: u64, part: u64, rows: Rows) -> Served {
        if self.with_metrics(|metrics| metrics.vote.is_committed() && metrics.vote.leader_id > vote.leader_id)
        {
            return Err("the voter follows a newer leader".to_owned());
        }
        let mut incoming = self.incoming.0.lock().await;
        let mut snapshot = match part {
            0 => {
                *incoming = None;
                IncomingSnapshot::begin(&self.replica).await.map_err(|error| self.snapshot_failed(error))?
            }
            _ => take(&mut incoming, id, part)?,
        };
        if let Err(error) = snapshot.write(rows).await {
            drop(snapshot);
            IncomingSnapshot::remove_file(&self.replica).await;
            return Err(self.snapshot_failed(error));
        }
        *incoming = Some(Transfer { id, snapshot, used_at: Instant::now() });
        Ok(Reply::Done)
    }

    pub(super) async fn install(&self, vote: Vote, id: u64, parts: u64) -> Served {
        let mut incoming = self.incoming.0.lock().await;
        let installed = match take(&mut incoming, id, parts)?.finish().await {
            Ok(snapshot) => self.raft.install_full_snapshot(vote, snapshot).await.map_err(text),
            Err(error) => Err(self.snapshot_failed(error)),
        };
        // It is still there if openraft did not need it.
        IncomingSnapshot::remove_file(&self.replica).await;
        let vote = installed?.vote.into();
        self.report(|member| {
            member.report(member.name(), "installed", "has installed a snapshot of the store from the leader")
        });
        Ok(Reply::Installed { vote })
    }

    pub(super) async fn end_idle_transfer(&self) {
        let Ok(mut incoming) = self.incoming.0.try_lock() else { return };
        if incoming.take_if(|transfer| transfer.used_at.elapsed() > IDLE_TIMEOUT).is_some() {
            IncomingSnapshot::remove_file(&self.replica).await;
        }
    }

    fn snapshot_failed(&self, error: io::Error) -> String {
        let reason = error.to_string();
        self.report(move |member| {
            warn_limited(
                &member.location,
                "this voter failed to copy a snapshot of the store from the leader",
                &error,
            )
        });
        reason
    }

    /// Logs outside of the scope, which may be silent.
    fn report(&self, report: impl FnOnce(&Member) + Send + 'static) {
        let member = self.member.clone();
        self.member.node().spawn(async move |_| report(&member));
    }
}

fn take(incoming: &mut Option<Transfer>, id: u64, parts: u64) -> Result<IncomingSnapshot, String> {
    let transfer = incoming.take_if(|transfer| transfer.id == id && transfer.snapshot.parts() == parts);
    transfer
        .map(|transfer| transfer.snapshot)
        .ok_or_else(|| "the snapshot transfer was interrupted".to_owned())
}
