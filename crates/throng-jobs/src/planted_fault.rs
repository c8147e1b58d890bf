//! Faults that tests plant, to show that they would notice them.

/// A deliberate bug. It acts only with the feature `simulation`. Not public API.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum PlantedFault {
    /// A new dispatcher does not count the attempts that run.
    CountsStartAtZero,
    /// A dispatcher's commits have no condition. Outside of the model, a back end has this fault.
    #[cfg(test)]
    NoFence,
    /// After an unconfirmed commit, the dispatcher goes on as if the commit was applied. Likewise.
    #[cfg(test)]
    NoReload,
    /// A cancellation frees the slot before the attempt has ended.
    CancelFreesSlot,
    /// A signal does not mark a running job, which may be about to suspend.
    WakesOnlySuspended,
    /// A worker starts each assignment that it reads and does not run.
    RestartsStaleAssignment,
    /// The dispatcher reads on through the jobs of a key that is at its limit.
    ScansLimitedKey,
    /// A recorded step returns at its first poll.
    RecordsReturnAtOnce,
    /// A workflow counts as idle although it has woken itself.
    IgnoresSelfWake,
    /// A workflow counts as idle although tokio's budget is spent.
    IgnoresBudget,
}

impl PlantedFault {
    pub(crate) fn is_in(self, planted: Option<PlantedFault>) -> bool {
        planted == Some(self)
    }
}
