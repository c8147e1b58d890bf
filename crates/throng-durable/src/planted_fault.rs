//! Faults that tests plant, to show that they would notice them.

/// A deliberate violation of a rule. It has an effect only with the feature `simulation`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum PlantedFault {
    /// Replies leave when their commit begins.
    NoGate,
    /// The record keeps no replies.
    NoStoredReplies,
    /// A retry that changes nothing does not write.
    RetryOnlyChecks,
    /// Repeats are looked up in the store alone, and not in the commits that are pending.
    PendingCommitsIgnored,
    /// A batch writes nothing for an item that it sets and then removes.
    RemovalCancelsPut,
    /// A process with items does not store a default state.
    ItemsWithoutRecord,
    /// A page of items copies the pending writes after its scan.
    PendingItemsCopiedLate,
    /// A repair leaves the entries and items of a deleted state.
    RepairIgnoresDeletions,
    /// A process ends when a repair has changed its list.
    RepairEndsProcess,
    /// A handler that adds a unique value joins the batch of earlier handlers.
    UniqueSharesBatch,
    /// Reads do not check the shard's record.
    NoReadCheck,
    /// The mover ignores the notes of commits.
    NoNotes,
    /// The relay ignores the target's receipt.
    NoReceipt,
    /// A backup does not pause the shards.
    NoPause,
}

impl PlantedFault {
    pub(crate) fn is_in(self, planted: Option<PlantedFault>) -> bool {
        planted == Some(self)
    }
}
