//! The replica, for openraft.
//!
//! The replica is its own snapshot. Building a snapshot is a checkpoint, which allows openraft to purge the
//! log. So the disk has no second copy of the data, and the data is copied only when a voter needs it.

use std::{io, mem};

use futures_util::{Stream, TryStreamExt};
use openraft::{
    RaftSnapshotBuilder,
    storage::{EntryResponder, RaftStateMachine},
};

use super::{
    IncomingSnapshot, Log, Replica, Snapshot, SnapshotData,
    backlog::Refiller,
    log,
    snapshot::{INCOMING_FILE_NAME, OutgoingSnapshot},
};
use crate::types::{LogId, SnapshotMeta, StoredMembership, Types};

pub(crate) type Raft = openraft::Raft<Types, StateMachine>;

/// Entries are applied together until they have this size.
const TRANSACTION_BYTES: usize = 1 << 20;

#[derive(Clone)]
pub(crate) struct StateMachine {
    pub(crate) replica: Replica,
    pub(crate) log: Log,
}

impl StateMachine {
    async fn apply_together(&self, entries: Vec<EntryResponder<Types>>) -> io::Result<()> {
        let (entries, responders): (Vec<_>, Vec<_>) = entries.into_iter().unzip();
        for (result, responder) in self.replica.apply(entries).await?.into_iter().zip(responders) {
            if let Some(responder) = responder {
                responder.send(result);
            }
        }
        self.replica.make_room().await
    }

    async fn receive(&self, mut snapshot: OutgoingSnapshot) -> io::Result<Snapshot> {
        let mut incoming = IncomingSnapshot::begin(&self.replica).await?;
        while let Some(rows) = snapshot.next_rows().await? {
            incoming.write(rows).await?;
        }
        incoming.finish().await
    }
}

impl RaftStateMachine<Types> for StateMachine {
    type SnapshotData = SnapshotData;
    type SnapshotBuilder = StateMachine;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        let SnapshotMeta { last_log_id, last_membership } = self.replica.progress().meta();
        Ok((last_log_id, last_membership))
    }

    async fn apply<S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin + Send>(
        &mut self,
        mut entries: S,
    ) -> io::Result<()> {
        let mut together = Vec::new();
        let mut bytes = 0;
        let mut refiller = Refiller::default();
        while let Some((entry, responder)) = entries.try_next().await? {
            let entry = refiller.refill(entry, |range| self.log.read_part(range)).await?;
            bytes += log::size(&entry);
            together.push((entry, responder));
            if bytes >= TRANSACTION_BYTES {
                bytes = 0;
                self.apply_together(mem::take(&mut together)).await?;
            }
        }
        if together.is_empty() { Ok(()) } else { self.apply_together(together).await }
    }

    async fn get_snapshot_builder(&mut self) -> StateMachine {
        self.clone()
    }

    async fn install_snapshot(&mut self, _: &SnapshotMeta, mut data: SnapshotData) -> io::Result<()> {
        loop {
            match data {
                SnapshotData::Received(progress) => {
                    return self.replica.replace_by(INCOMING_FILE_NAME, progress).await;
                }
                // The snapshot of a replica in this program.
                SnapshotData::Outgoing(outgoing) => data = self.receive(outgoing).await?.snapshot,
            }
        }
    }

    /// It may be ahead of the last sync. That is harmless, because openraft purges only up to a snapshot that
    /// it has built.
    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        self.replica.snapshot().await
    }
}

impl RaftSnapshotBuilder<Types> for StateMachine {
    type SnapshotData = SnapshotData;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        let progress = self.replica.checkpoint().await?;
        // openraft uses only the description of a snapshot that it has built.
        Ok(Snapshot { meta: progress.meta(), snapshot: SnapshotData::Received(progress) })
    }
}
