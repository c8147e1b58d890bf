//! The members that one node has in the groups of a scope (pure).

use std::{collections::BTreeMap, iter};

use throng_etf::{ErlangPid, Term, tuple};

/// How often each process has joined each group.
#[derive(Default)]
pub(super) struct Groups(BTreeMap<Term, BTreeMap<ErlangPid, usize>>);

impl Groups {
    /// Parses `[{group, pids}]`.
    pub(super) fn from_terms(groups: &[Term]) -> Groups {
        let mut parsed = Groups::default();
        for entry in groups {
            if let Some([group, members]) = entry.as_tuple() {
                pids(members).for_each(|member| parsed.join(group, member));
            }
        }
        parsed
    }

    pub(super) fn join(&mut self, group: &Term, member: &ErlangPid) {
        *self.0.entry(group.clone()).or_default().entry(member.clone()).or_default() += 1;
    }

    pub(super) fn leave(&mut self, group: &Term, member: &ErlangPid) {
        let Some(members) = self.0.get_mut(group) else { return };
        match members.get_mut(member) {
            Some(times @ 2..) => *times -= 1,
            _ => _ = members.remove(member),
        }
        if members.is_empty() {
            self.0.remove(group);
        }
    }

    pub(super) fn members(&self, group: &Term) -> impl Iterator<Item = ErlangPid> {
        self.0
            .get(group)
            .into_iter()
            .flatten()
            .flat_map(|(member, times)| iter::repeat_n(member.clone(), *times))
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &Term> {
        self.0.keys()
    }

    pub(super) fn to_terms(&self) -> Vec<Term> {
        self.names()
            .map(|group| tuple![group.clone(), Vec::from_iter(self.members(group).map(Term::from))])
            .collect()
    }
}

/// Reads a pid, or a list of pids.
pub(super) fn pids(term: &Term) -> impl Iterator<Item = &ErlangPid> {
    let items = term.as_list().unwrap_or(std::slice::from_ref(term));
    items.iter().filter_map(|item| if let Term::Pid(pid) = item { Some(pid) } else { None })
}
