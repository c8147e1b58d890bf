//! Restart strategies: which children are restarted after one has ended. Pure.

use std::ops::Range;

use super::{Restart, child::Child, children::Children};
use crate::exit::Exit;

/// Which siblings are restarted together with a child.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Strategy {
    /// None.
    OneForOne,
    /// All.
    OneForAll,
    /// Those that were started after it.
    RestForOne,
}

impl Strategy {
    /// Range of the children that restart with the one at index `failed`, of `count` in start order.
    pub(crate) fn group(self, failed: usize, count: usize) -> Range<usize> {
        match self {
            Self::OneForOne => failed..failed + 1,
            Self::OneForAll => 0..count,
            Self::RestForOne => failed..count,
        }
    }
}

/// What the supervisor does with a child that ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ChildExit {
    /// Restart it.
    Restart,
    /// Keep it as stopped; it can be restarted by a request.
    Keep,
    /// Delete it.
    Delete,
}

impl ChildExit {
    pub(crate) fn of(restart: Restart, reason: &Exit) -> Self {
        match restart {
            Restart::Permanent => Self::Restart,
            Restart::Transient if reason.is_clean() => Self::Keep,
            Restart::Transient => Self::Restart,
            Restart::Temporary => Self::Delete,
        }
    }
}

/// When a supervisor shuts down because its significant children have ended.
///
/// Only children count that ended on their own and are not restarted; not those stopped by
/// [`terminate_child`](crate::Supervisor::terminate_child) or by the restart of a group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum AutoShutdown {
    /// Never.
    #[default]
    Never,
    /// When the first significant child has ended.
    AnySignificant,
    /// When the last significant child has ended: none runs or is being restarted.
    AllSignificant,
}

impl AutoShutdown {
    /// Whether the end of this child, which is not restarted, shuts the supervisor down. `others` is the
    /// state after its end.
    pub(crate) fn applies(self, ended: &Child, others: &Children) -> bool {
        match self {
            _ if !ended.is_significant => false,
            Self::Never => false,
            Self::AnySignificant => true,
            Self::AllSignificant => !others.has_significant_up(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        error::StartError,
        pid::ProcessId,
        supervisor::{ChildKind, ChildStatus, Shutdown},
    };

    #[test]
    fn s9_a_permanent_child_is_always_restarted_a_transient_one_unless_it_ended_cleanly() {
        let clean = [Exit::Normal, Exit::Shutdown, Exit::shutdown_with("done")];
        let unclean = [Exit::Kill, Exit::Killed, Exit::Timeout, Exit::NoProcess, Exit::other("boom")];
        for reason in &clean {
            assert_eq!(ChildExit::of(Restart::Permanent, reason), ChildExit::Restart);
            assert_eq!(ChildExit::of(Restart::Transient, reason), ChildExit::Keep);
            assert_eq!(ChildExit::of(Restart::Temporary, reason), ChildExit::Delete);
        }
        for reason in &unclean {
            assert_eq!(ChildExit::of(Restart::Permanent, reason), ChildExit::Restart);
            assert_eq!(ChildExit::of(Restart::Transient, reason), ChildExit::Restart);
            assert_eq!(ChildExit::of(Restart::Temporary, reason), ChildExit::Delete);
        }
    }

    #[test]
    fn s10_to_s12_the_strategy_selects_the_siblings_that_restart() {
        assert_eq!(Strategy::OneForOne.group(1, 4), 1..2);
        assert_eq!(Strategy::OneForAll.group(1, 4), 0..4);
        assert_eq!(Strategy::RestForOne.group(1, 4), 1..4);
    }

    fn child(id: &'static str, is_significant: bool) -> Child {
        Child {
            id: id.into(),
            fallback_id: None,
            restart: Restart::Transient,
            shutdown: Shutdown::Kill,
            kind: ChildKind::Worker,
            is_significant,
            backoff: None,
            type_name: || "test",
            starts: 0,
            factory: std::sync::Arc::new(|_, _, _| Err(StartError::Ignored)),
        }
    }

    #[test]
    fn s33_a_supervisor_shuts_down_with_the_first_or_the_last_significant_child() {
        let (running, restarting) = (ChildStatus::Running(ProcessId::new(1, 1)), ChildStatus::Restarting);
        let cases = [
            // Status of another significant child; whether `AnySignificant` and `AllSignificant` apply.
            (running, true, false),
            (restarting, true, false),
            (ChildStatus::Stopped, true, true),
        ];
        for (other, any, all) in cases {
            let mut others = Children::default();
            others.push(child("plain", false), running);
            others.push(child("other", true), other);
            let applies = |policy: AutoShutdown, ended| policy.applies(&child("x", ended), &others);
            assert_eq!(applies(AutoShutdown::AnySignificant, true), any, "{other:?}");
            assert_eq!(applies(AutoShutdown::AllSignificant, true), all, "{other:?}");
            assert!(!applies(AutoShutdown::Never, true));
            assert!(!applies(AutoShutdown::AnySignificant, false));
            assert!(!applies(AutoShutdown::AllSignificant, false));
        }
    }
}
