//! The rank of work, which follows from the code that asks for it (U68).

use serde::{Deserialize, Serialize};

use super::CommitLane;

tokio::task_local! {
    static CURRENT: Rank;
}

/// How important a call or a commit is. The first rank is the highest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Rank {
    /// A command of an operator. It waits for no admission.
    Urgent,
    /// It comes from a handler that was admitted. A refusal would waste that handler's work.
    Nested,
    /// A call or a query of the application, such as that of a route.
    #[default]
    Normal,
    /// It comes from a job, a timer or a migration. It yields, and waits for as long as its timeout allows.
    Background,
}

impl Rank {
    /// Gives this rank to the calls and commits that a future makes itself.
    ///
    /// # Cancel safety
    ///
    /// As `work`.
    pub fn scope<F: Future>(self, work: F) -> impl Future<Output = F::Output> {
        CURRENT.scope(self, work)
    }

    /// As [`scope`](Rank::scope), for a function.
    pub(crate) fn run<T>(self, work: impl FnOnce() -> T) -> T {
        CURRENT.sync_scope(self, work)
    }

    pub(crate) fn current() -> Rank {
        CURRENT.try_with(|rank| *rank).unwrap_or_default()
    }

    pub(crate) fn is_normal(&self) -> bool {
        *self == Rank::Normal
    }

    /// The lane of a commit that would otherwise take the `usual` lane.
    pub(crate) fn lane(self, usual: CommitLane) -> CommitLane {
        match self {
            Rank::Urgent => CommitLane::Urgent,
            Rank::Nested | Rank::Normal => usual,
            Rank::Background => CommitLane::Background,
        }
    }
}
