//! Faults that tests plant, to show that they would notice them.

/// A deliberate violation of a rule. It has an effect only with the feature `simulation`.
#[doc(hidden)]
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
}

impl PlantedFault {
    pub(super) fn is_in(self, planted: Option<PlantedFault>) -> bool {
        cfg!(feature = "simulation") && planted == Some(self)
    }
}
