//! The standing of a voter: what it tells all nodes about itself.
//!
//! This one mechanism serves the creation of a store, the replacement of voters, routing, readiness and
//! status. All nodes learn of a new leader at once.

use std::{collections::BTreeMap, ops::Not};

use serde::{Deserialize, Serialize};
use throng_durable::StoreId;

use super::{LogIdRecord, MembershipRecord};
use crate::{options::Names, types::VoterId};

pub(crate) type Members = MembershipRecord;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Standing {
    pub(crate) id: VoterId,
    /// The voters in its settings.
    pub(crate) voters: Names,
    /// Whether its folder has a one-node store, from which a new store is filled.
    pub(crate) has_seed: bool,
    /// The id of that store, if it is a shard. The new store keeps it, because the home has recorded it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) seed_shard: Option<StoreId>,
    /// The store that it has synced, which it never changes.
    pub(crate) founding: Option<Founding>,
    pub(crate) stage: Stage,
    /// The size of its files.
    pub(crate) bytes: u64,
    pub(crate) is_stopping: bool,
    #[serde(skip_serializing_if = "Not::not")]
    pub(crate) is_disk_nearly_full: bool,
    /// The bytes that its disk can take before it is nearly full, if those are few.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) room: Option<u64>,
    /// Describes a restored store near its empty folder. No empty store is created then.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) misplaced_restore: Option<String>,
    /// Whether it has failed because the leader lacks entries that it has applied.
    #[serde(skip_serializing_if = "Not::not")]
    pub(crate) has_lost_entries: bool,
    /// A folder with files that it has set aside, and that may have commits which the store lacks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) set_aside: Option<String>,
    /// Whether its log may have a tail. The other voters of its store then allow one too (U123).
    #[serde(skip_serializing_if = "Not::not")]
    pub(crate) is_upgraded: bool,
}

/// The proposal from which a store was created (U29).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Founding {
    pub(crate) store: StoreId,
    /// The first voters.
    pub(crate) members: BTreeMap<String, VoterId>,
    /// The voter that fills the store.
    pub(crate) seed: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Stage {
    /// It takes no part in the consensus yet, for this reason.
    Waiting(String),
    Running(Running),
    /// It cannot use its folder, for this reason.
    Failed(String),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Running {
    /// The term and the id of the leader that it follows. Of two leaders, that with the greater pair is the
    /// later.
    pub(crate) vote: (u64, VoterId),
    /// Whether it leads, and has recently heard from a majority.
    pub(crate) leads: bool,
    /// The number of log entries that it has applied.
    pub(crate) applied: u64,
    /// Whether the store takes commits.
    pub(crate) is_open: bool,
    /// Whether programs that know no shards are locked out.
    #[serde(skip_serializing_if = "Not::not")]
    pub(crate) requires_shards: bool,
    pub(crate) members: Members,
    /// Releases before 0.1.5 send none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) lineage: Option<Lineage>,
    pub(crate) is_disk_stalled: bool,
    /// Whether its last syncs each took longer than the election timeout.
    #[serde(skip_serializing_if = "Not::not")]
    pub(crate) is_disk_slow: bool,
    /// Whether it has yet to apply what the leader had when it started.
    #[serde(skip_serializing_if = "Not::not")]
    pub(crate) is_behind: bool,
    /// The voters whose standings keep arriving late.
    #[serde(skip_serializing_if = "Names::is_empty")]
    pub(crate) slow_links: Names,
    /// The id of the last entry in its log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) last_entry: Option<LogIdRecord>,
    /// The checksums of its data, each after a number of applied entries.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) checksums: Vec<(u64, u64)>,
}

/// Places the members of a voter in the history of its store (U101).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Lineage {
    /// The index of the log entry with the members.
    pub(crate) index: u64,
    /// Whether that entry is applied, and so is committed.
    pub(crate) is_applied: bool,
    pub(crate) former: FormerVoters,
}

/// The voters that a store has removed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FormerVoters {
    /// The list has each removed voter of the memberships from this log index on.
    pub(crate) since: u64,
    /// Each id with the index of the entry that removed it, the oldest first.
    pub(crate) removals: Vec<(VoterId, u64)>,
}

/// The applied entries of a voter, and the size of its files. Field names would double its encoding.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Progress(pub(super) u64, pub(super) u64);

impl Standing {
    /// The standing without what commits change.
    pub(crate) fn outline(&self) -> Standing {
        self.clone().with_progress(Progress::default())
    }

    /// The last entry and the checksums belong to the previous progress, so they are dropped.
    pub(crate) fn with_progress(mut self, Progress(applied, bytes): Progress) -> Standing {
        self.bytes = bytes;
        if let Stage::Running(running) = &mut self.stage {
            running.applied = applied;
            running.last_entry = None;
            running.checksums.clear();
        }
        self
    }

    pub(crate) fn progress(&self) -> Progress {
        Progress(self.running().map_or(0, |running| running.applied), self.bytes)
    }

    /// FNV-1a of its encoded outline.
    pub(crate) fn digest(&self) -> u64 {
        let step = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3);
        super::encode(&self.outline()).into_iter().fold(0xcbf2_9ce4_8422_2325, step)
    }

    pub(crate) fn store(&self) -> Option<StoreId> {
        self.founding.as_ref().map(|founding| founding.store)
    }

    pub(crate) fn running(&self) -> Option<&Running> {
        match &self.stage {
            Stage::Running(running) => Some(running),
            _ => None,
        }
    }

    /// Its state, if it takes part in the consensus of this store.
    pub(crate) fn running_in(&self, store: StoreId) -> Option<&Running> {
        self.running().filter(|_| self.store() == Some(store))
    }
}

impl FormerVoters {
    /// It is sent in each standing.
    const REMOVALS_MAX: usize = 32;

    /// A list that begins with the membership at this index.
    pub(crate) fn since(index: u64) -> FormerVoters {
        FormerVoters { since: index, removals: Vec::new() }
    }

    /// Notes that the entry at `index` replaces one membership by another.
    pub(crate) fn note_change(&mut self, before: &Members, after: &Members, index: u64) {
        let removed = before.voters().filter(|(id, _)| !after.is_voter(*id));
        self.removals.extend(removed.map(|(id, _)| (id, index)));
        while self.removals.len() > Self::REMOVALS_MAX {
            (_, self.since) = self.removals.remove(0);
        }
    }
}

impl Stage {
    pub(crate) fn starting(name: &str) -> Stage {
        Stage::Waiting(format!("{name} is starting"))
    }
}

impl Default for Stage {
    fn default() -> Stage {
        Stage::starting("a voter")
    }
}
