//! The replica, for openraft.
//!
//! The replica is its own snapshot. Building a snapshot only syncs it, which allows openraft to purge the
//! log. So the disk has no second copy of the data, and the data is copied only when a voter needs it.

use std::{io, mem};

use futures_util::{Stream, TryStreamExt};
use openraft::{
    RaftSnapshotBuilder,
    storage::{EntryResponder, RaftStateMachine},
};

use super::{
    IncomingSnapshot, Replica, Snapshot, SnapshotData, log,
    snapshot::{INCOMING_FILE_NAME, OutgoingSnapshot},
};
use crate::types::{LogId, SnapshotMeta, StoredMembership, Types};

pub(crate) type Raft = openraft::Raft<Types, StateMachine>;

/// One transaction applies entries until they have this size.
const TRANSACTION_BYTES: usize = 1 << 20;

#[derive(Clone)]
pub(crate) struct StateMachine(pub(crate) Replica);

impl StateMachine {
    async fn apply_together(&self, entries: Vec<EntryResponder<Types>>) -> io::Result<()> {
        let (entries, responders): (Vec<_>, Vec<_>) = entries.into_iter().unzip();
        for (result, responder) in self.0.apply(entries).await?.into_iter().zip(responders) {
            if let Some(responder) = responder {
                responder.send(result);
            }
        }
        if self.0.needs_sync() {
            self.0.sync().await?;
        }
        Ok(())
    }

    async fn receive(&self, mut snapshot: OutgoingSnapshot) -> io::Result<Snapshot> {
        let mut incoming = IncomingSnapshot::begin(&self.0).await?;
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
        let SnapshotMeta { last_log_id, last_membership } = self.0.progress().meta();
        Ok((last_log_id, last_membership))
    }

    async fn apply<S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin + Send>(
        &mut self,
        mut entries: S,
    ) -> io::Result<()> {
        let mut together = Vec::new();
        let mut bytes = 0;
        while let Some(entry) = entries.try_next().await? {
            bytes += log::size(&entry.0);
            together.push(entry);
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
                    return self.0.replace_by(INCOMING_FILE_NAME, progress).await;
                }
                // The snapshot of a replica in this program.
                SnapshotData::Outgoing(outgoing) => data = self.receive(outgoing).await?.snapshot,
            }
        }
    }

    /// It may be ahead of the last sync. That is harmless, because openraft purges only up to a snapshot that
    /// it has built.
    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        self.0.snapshot().await
    }
}

impl RaftSnapshotBuilder<Types> for StateMachine {
    type SnapshotData = SnapshotData;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        let progress = self.0.sync().await?;
        // openraft uses only the description of a snapshot that it has built.
        Ok(Snapshot { meta: progress.meta(), snapshot: SnapshotData::Received(progress) })
    }
}
