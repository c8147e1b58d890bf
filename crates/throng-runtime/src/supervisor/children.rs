//! List of a supervisor's children in start order, with their status. Pure.
//!
//! Children are found by id and by process in constant time. A deleted child leaves a vacant entry, so
//! indices stay valid; lookups compact the list when most entries are vacant, and a restart compacts its
//! group. So an index is valid until the next lookup or restart.

use std::{
    borrow::Cow,
    collections::HashMap,
    ops::{Index, IndexMut, Range},
};

use super::{
    ChildKind, Restart,
    child::Child,
    retry::{AttemptId, PendingRetry},
};
use crate::{pid::ProcessId, registry::node_names::is_alive};

#[derive(Debug, Default)]
pub(crate) struct Children {
    entries: Vec<Option<ChildEntry>>,
    by_id: HashMap<Cow<'static, str>, usize>,
    by_process: HashMap<ProcessId, usize>,
    /// Number of significant children that run or are being restarted.
    significant_up: usize,
}

/// Vacant entries are kept up to this number.
const VACANT_MAX: usize = 16;

/// A child with its status and restart state.
#[derive(Debug)]
pub(crate) struct ChildEntry {
    pub(crate) child: Child,
    status: ChildStatus,
    /// Consecutive failed starts.
    pub(crate) failures: u32,
    /// The scheduled restart attempt, while its status is `Restarting`.
    pub(crate) pending: Option<PendingRetry>,
}

/// Status of a child as its supervisor knows it. A running process may have ended before the caller reads
/// this.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChildStatus {
    /// It runs as this process.
    Running(ProcessId),
    /// Its restart failed and will be retried.
    Restarting,
    /// It does not run: it ended and was not restarted, was stopped, or its `init` returned `Ignore`.
    Stopped,
}

/// Id, status and kind of a supervised child.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ChildInfo {
    /// Id from its specification. Unique among the children of a supervisor, but not of a dynamic supervisor.
    pub id: String,
    /// Whether it runs, and as which process.
    pub status: ChildStatus,
    /// Worker or supervisor.
    pub kind: ChildKind,
}

impl ChildInfo {
    pub(super) fn of(child: &Child, status: ChildStatus) -> Self {
        Self { id: child.id.clone().into_owned(), status, kind: child.kind }
    }
}

/// Number of children of a supervisor, by kind and status.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ChildCount {
    /// Total number of children, running or not.
    pub specs: usize,
    /// Children that run.
    pub active: usize,
    /// Supervisors among them, running or not.
    pub supervisors: usize,
    /// Workers among them, running or not.
    pub workers: usize,
}

impl<'a> FromIterator<(&'a Child, ChildStatus)> for ChildCount {
    fn from_iter<I: IntoIterator<Item = (&'a Child, ChildStatus)>>(children: I) -> Self {
        let mut count = Self::default();
        for (child, status) in children {
            count.specs += 1;
            count.active += usize::from(matches!(status, ChildStatus::Running(pid) if is_alive(pid)));
            match child.kind {
                ChildKind::Supervisor => count.supervisors += 1,
                ChildKind::Worker => count.workers += 1,
            }
        }
        count
    }
}

impl ChildEntry {
    pub(crate) fn status(&self) -> ChildStatus {
        self.status
    }

    /// Whether it is significant and not stopped: then `AutoShutdown::AllSignificant` waits for it.
    fn is_significant_and_up(&self) -> bool {
        self.child.is_significant && self.status != ChildStatus::Stopped
    }
}

impl Children {
    /// A list of children that have not been started.
    pub(crate) fn new(children: Vec<Child>) -> Self {
        let mut all = Self::default();
        for child in children {
            all.push(child, ChildStatus::Stopped);
        }
        all
    }

    /// Appends a child.
    pub(crate) fn push(&mut self, child: Child, status: ChildStatus) {
        let at = self.entries.len();
        self.by_id.insert(child.id.clone(), at);
        self.entries.push(Some(ChildEntry {
            child,
            status: ChildStatus::Stopped,
            failures: 0,
            pending: None,
        }));
        self.set_status(at, status);
    }

    pub(crate) fn set_status(&mut self, at: usize, status: ChildStatus) {
        let entry = &mut self[at];
        let was_up = entry.is_significant_and_up();
        let before = std::mem::replace(&mut entry.status, status);
        let is_up = entry.is_significant_and_up();
        self.significant_up = self.significant_up + usize::from(is_up) - usize::from(was_up);
        if let ChildStatus::Running(process) = before {
            self.by_process.remove(&process);
        }
        if let ChildStatus::Running(process) = status {
            self.by_process.insert(process, at);
        }
    }

    /// Deletes the child at an index.
    pub(crate) fn remove(&mut self, at: usize) -> Option<ChildEntry> {
        self.set_status(at, ChildStatus::Stopped);
        let entry = self.entries[at].take()?;
        self.by_id.remove(&entry.child.id);
        Some(entry)
    }

    /// Deletes the temporary children of a group that restarts.
    pub(crate) fn delete_temporary(&mut self, group: Range<usize>) {
        for at in group {
            if self.get(at).is_some_and(|entry| entry.child.restart == Restart::Temporary) {
                self.remove(at);
            }
        }
    }

    /// Index of the child with this id.
    pub(crate) fn find(&mut self, id: &str) -> Option<usize> {
        self.compact();
        self.by_id.get(id).copied()
    }

    /// Index of the child that runs as this process.
    pub(crate) fn running(&mut self, process: ProcessId) -> Option<usize> {
        self.compact();
        self.by_process.get(&process).copied()
    }

    /// Index of the child that waits for this restart attempt; `None` if it was stopped, deleted or started
    /// meanwhile.
    pub(super) fn awaiting(&mut self, id: &str, attempt: AttemptId) -> Option<usize> {
        self.find(id).filter(|at| self[*at].pending.as_ref().is_some_and(|pending| pending.is_for(attempt)))
    }

    /// Removes vacant entries once they outnumber the children: constant cost per deleted child on average.
    fn compact(&mut self) {
        let empty = self.entries.len() - self.by_id.len();
        if empty > VACANT_MAX.max(self.by_id.len()) {
            self.compact_from(0);
            self.entries.shrink_to(self.entries.len() * 2);
        }
    }

    /// Removes the vacant entries of a group that reaches the end of the list, so that only its first restart
    /// pays for them. Returns its new range.
    pub(crate) fn compact_group(&mut self, group: Range<usize>) -> Range<usize> {
        if group.end < self.entries.len() {
            return group;
        }
        if let Some(vacant) = group.clone().find(|at| self.entries[*at].is_none()) {
            self.compact_from(vacant);
        }
        group.start..self.entries.len()
    }

    fn compact_from(&mut self, start: usize) {
        self.entries.extract_if(start.., |entry| entry.is_none()).for_each(drop);
        for (at, entry) in (start..).zip(self.entries[start..].iter().flatten()) {
            if let Some(known) = self.by_id.get_mut(&entry.child.id) {
                *known = at;
            }
            if let ChildStatus::Running(process) = entry.status {
                self.by_process.insert(process, at);
            }
        }
    }

    /// Number of entries, including vacant ones.
    pub(crate) fn entry_count(&self) -> usize {
        self.entries.len()
    }

    /// The entry at an index; `None` if it is vacant.
    pub(crate) fn get(&self, at: usize) -> Option<&ChildEntry> {
        self.entries.get(at)?.as_ref()
    }

    /// Whether a significant child runs or is being restarted.
    pub(crate) fn has_significant_up(&self) -> bool {
        self.significant_up > 0
    }

    /// All children in start order.
    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = &ChildEntry> {
        self.entries.iter().flatten()
    }
}

/// For indices returned by a lookup.
impl Index<usize> for Children {
    type Output = ChildEntry;

    fn index(&self, at: usize) -> &ChildEntry {
        self.get(at).unwrap_or_else(|| panic!("no child has the index {at}"))
    }
}

impl IndexMut<usize> for Children {
    fn index_mut(&mut self, at: usize) -> &mut ChildEntry {
        self.entries[at].as_mut().unwrap_or_else(|| panic!("no child has the index {at}"))
    }
}

#[cfg(test)]
mod tests {
    use std::{sync::Arc, time::Duration};

    use super::*;
    use crate::{error::StartError, supervisor::Shutdown};

    fn child(id: &'static str, restart: Restart) -> Child {
        Child {
            id: id.into(),
            fallback_id: None,
            restart,
            shutdown: Shutdown::After(Duration::from_secs(5)),
            kind: ChildKind::Worker,
            is_significant: false,
            backoff: None,
            type_name: || "test",
            starts: 0,
            factory: Arc::new(|_, _, _| Err(StartError::Ignored)),
        }
    }

    #[test]
    fn s13_a_group_restart_forgets_its_temporary_children_only() {
        use Restart::{Permanent, Temporary};
        let all = [("a", Temporary), ("b", Permanent), ("c", Temporary), ("d", Permanent)];
        for (group, ids) in [(0..4, vec!["b", "d"]), (1..4, vec!["a", "b", "d"])] {
            let mut children = Children::new(all.iter().map(|(id, restart)| child(id, *restart)).collect());
            children.delete_temporary(group);
            assert_eq!(children.iter().map(|entry| &entry.child.id).collect::<Vec<_>>(), ids);
        }
    }

    #[test]
    fn s12_a_compacted_group_has_only_its_children() {
        let mut children = Children::default();
        (0..8).for_each(|number| children.push(child_of(number), ChildStatus::Running(process(number))));
        for at in [0, 3, 4, 7] {
            drop(children.remove(at));
        }
        assert_eq!(children.compact_group(1..2), 1..2);
        assert_eq!(children.compact_group(2..8), 2..5);
        for (number, at) in [(1, 1), (2, 2), (5, 3), (6, 4)] {
            assert_eq!(
                [children.find(&number.to_string()), children.running(process(number))],
                [Some(at); 2]
            );
        }
    }

    fn process(number: usize) -> ProcessId {
        ProcessId::new(number.try_into().unwrap(), 1)
    }

    /// Compares with a plain list while children are added, stopped and deleted.
    #[test]
    fn s5_children_keep_their_order_and_are_found_by_id_and_by_process() {
        let mut children = Children::default();
        let mut expected: Vec<usize> = Vec::new();
        for number in 0..5_000 {
            children.push(child_of(number), ChildStatus::Running(process(number)));
            expected.push(number);
            // Seven of eight are deleted, at varying positions.
            for forget in [number % 8 != 0, number % 512 == 511] {
                if forget {
                    let gone = expected.remove(number * 31 % expected.len());
                    let at = children.running(process(gone)).unwrap();
                    assert_eq!(children.remove(at).unwrap().child.id, gone.to_string());
                    assert_eq!(children.running(process(gone)), None);
                    assert_eq!(children.find(&gone.to_string()), None);
                }
            }
            assert!(children.entry_count() <= 2 * expected.len() + VACANT_MAX + 1);
        }
        let ids =
            |children: &Children| children.iter().map(|entry| entry.child.id.to_string()).collect::<Vec<_>>();
        assert_eq!(ids(&children), expected.iter().map(ToString::to_string).collect::<Vec<_>>());
        for number in expected {
            let at = children.find(&number.to_string()).unwrap();
            assert_eq!(children.running(process(number)), Some(at));
            children.set_status(at, ChildStatus::Restarting);
            assert_eq!(children.running(process(number)), None);
        }
    }

    fn child_of(number: usize) -> Child {
        Child { id: number.to_string().into(), ..child("", Restart::Permanent) }
    }
}
