//! Protects the lease of the only voter from revocation, so that the lease need not run out (U21).
//!
//! While the committed membership has one voter, and that voter leads, each entry of the log passes through
//! it. A revocation is a conditional removal. The voter makes each of a protected key conflict before it
//! appends the entry, whichever node or release has sent it. The rest of the batch is applied as usual.
//!
//! Another node can append only after a change of the voters, or with this voter's files. So the voter
//! withdraws its protections before it releases its files. Before a change of the voters it also waits until
//! their holders have returned them, and it grants no more under that membership.

use std::{io, sync::Arc};

use memchr::memmem;
use openraft::ServerState;
use parking_lot::Mutex;
use throng_durable::Space;
use tokio::sync::watch;

use super::Voter;
use crate::{
    format::{self, Action, BatchRecord, Bytes},
    types::LogId,
};

/// They outlive a restart of the voter, because their holders need time to notice a withdrawal.
#[derive(Default)]
pub(crate) struct Protections(Mutex<ProtectedKeys>);

#[derive(Default)]
struct ProtectedKeys {
    keys: Vec<ProtectedKey>,
    /// The entry of the last membership that this voter has begun to leave.
    withdrawn_in: Option<LogId>,
}

struct ProtectedKey {
    space: Space,
    key: Vec<u8>,
    is_promised: watch::Sender<bool>,
}

impl Protections {
    /// Lets a voter that has just started grant protections under its stored membership.
    pub(super) fn allow_new(&self) {
        self.0.lock().withdrawn_in = None;
    }
}

impl Voter {
    /// Returns `None` unless this is the only voter.
    pub(crate) fn protect(&self, space: &Space, key: &[u8]) -> Option<watch::Receiver<bool>> {
        let mut protected = self.member.protections.0.lock();
        let is_alone = self.with_metrics(|metrics| {
            let membership = &metrics.membership_config;
            metrics.state == ServerState::Leader
                && membership.voter_ids().eq([self.id])
                && membership.log_id() == metrics.committed_membership_config.log_id()
                && *membership.log_id() != protected.withdrawn_in
        });
        if !is_alone {
            return None;
        }
        let (is_promised, protection) = watch::channel(true);
        protected.keys.push(ProtectedKey { space: space.clone(), key: key.to_vec(), is_promised });
        Some(protection)
    }

    /// Returns whether all protections have been returned.
    pub(crate) fn withdraw_protections(&self) -> bool {
        let mut protected = self.member.protections.0.lock();
        protected.withdrawn_in = self.with_metrics(|metrics| *metrics.membership_config.log_id());
        for key in &protected.keys {
            key.is_promised.send_replace(false);
        }
        protected.keys.iter().all(|key| key.is_promised.is_closed())
    }

    /// Makes the revocations of protected keys in an action conflict.
    pub(super) fn refuse_revocations(&self, action: &mut Action) -> io::Result<()> {
        let Action::Commit(encoded) = action else { return Ok(()) };
        let mut protected = self.member.protections.0.lock();
        protected.keys.retain(|key| !key.is_promised.is_closed());
        for ProtectedKey { space, key, .. } in &protected.keys {
            // An encoded batch has its keys as they are, so most batches need no decoding.
            if memmem::find(&encoded.0, key).is_none() {
                continue;
            }
            let mut batch: BatchRecord = format::decode(&encoded.0)?;
            if batch.refuse_removals(space, key) {
                *encoded = Arc::new(Bytes(format::encode(&batch)));
            }
        }
        Ok(())
    }
}
