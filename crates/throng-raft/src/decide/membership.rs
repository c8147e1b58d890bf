//! Decides the leader's next change of the membership (U30).
//!
//! Each name of a voter should vote with the folder that answers under it. A new folder is a learner until it
//! has caught up. A voter that is silent keeps its place.
//!
//! The leader replaces a voter when another id answers under the voter's name. So a returning voter sends no
//! request, and each leader continues where the previous leader stopped.

use std::collections::{BTreeMap, BTreeSet};

use super::{is_majority, list, silence};
use crate::{format::Members, options::Names, types::VoterId};

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Plan {
    /// The voters are those that are wanted.
    Done,
    Change(Change),
    /// A learner has to catch up.
    Wait,
    /// The wanted voters cannot take over now, for this reason.
    Blocked(String),
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Change {
    AddLearner(VoterId, String),
    RemoveLearner(VoterId),
    SetVoters(BTreeSet<VoterId>),
}

/// `answering` has the ids of the nodes that run in this store, by name. Without `wanted`, the names stay.
pub(crate) fn plan(
    members: &Members,
    wanted: Option<&Names>,
    answering: &BTreeMap<String, VoterId>,
    has_caught_up: impl Fn(VoterId) -> bool,
) -> Plan {
    let voters = match &*members.configs {
        [voters] => voters,
        // An earlier leader has left a change unfinished.
        [.., next] => return Plan::Change(Change::SetVoters(next.clone())),
        [] => return Plan::Wait,
    };
    let current = BTreeMap::from_iter(members.voters().map(|(id, name)| (name, id)));
    let names = wanted.map_or_else(|| Vec::from_iter(current.keys().copied()), Vec::from_iter);
    if let Some(obstacle) = obstacle(&names, &current, answering).filter(|_| wanted.is_some()) {
        return Plan::Blocked(obstacle);
    }
    let id_of = |name: &String| answering.get(name).or(current.get(name)).copied();
    let targets = BTreeMap::from_iter(names.iter().filter_map(|name| Some((id_of(name)?, *name))));
    if let Some(unwanted) = members.nodes.keys().find(|id| !voters.contains(id) && !targets.contains_key(id))
    {
        return Plan::Change(Change::RemoveLearner(*unwanted));
    }
    if let Some((id, name)) = targets.iter().find(|(id, _)| !members.nodes.contains_key(id)) {
        return Plan::Change(Change::AddLearner(*id, (*name).clone()));
    }
    let ready_id = |(id, name): (&VoterId, &&String)| match voters.contains(id) || has_caught_up(*id) {
        true => Some(*id),
        false => current.get(name).copied(),
    };
    // Otherwise each commit would wait for a voter that stays, but is far behind.
    let can_commit = |next: &BTreeSet<VoterId>| {
        wanted.is_none() || is_majority(next.iter().filter(|id| has_caught_up(**id)).count(), next.len())
    };
    match targets.iter().map(ready_id).collect::<Option<BTreeSet<_>>>() {
        Some(next) if next != *voters && has_answering_majority(&next, answering) && can_commit(&next) => {
            Plan::Change(Change::SetVoters(next))
        }
        _ if targets.keys().eq(voters) => Plan::Done,
        _ => Plan::Wait,
    }
}

fn obstacle(
    wanted: &[&String],
    current: &BTreeMap<&String, VoterId>,
    answering: &BTreeMap<String, VoterId>,
) -> Option<String> {
    let silent = Vec::from_iter(wanted.iter().copied().filter(|name| !answering.contains_key(*name)));
    let unknown = Vec::from_iter(silent.iter().copied().filter(|name| !current.contains_key(name)));
    if !unknown.is_empty() {
        let silence = silence(&unknown);
        return Some(format!(
            "{silence} as a voter; start each new node first, and upgrade it if it runs an earlier release"
        ));
    }
    (!is_majority(wanted.len() - silent.len(), wanted.len()))
        .then(|| format!("{} would have no majority, because {}", list(wanted), silence(&silent)))
}

fn has_answering_majority(voters: &BTreeSet<VoterId>, answering: &BTreeMap<String, VoterId>) -> bool {
    is_majority(answering.values().filter(|id| voters.contains(id)).count(), voters.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Ids below 10 belong to `a` to `e` in order. Further tens are later folders of the same names.
    fn name(id: VoterId) -> String {
        char::from(b'a' + (id % 10 - 1) as u8).to_string()
    }

    fn members(configs: &[&[VoterId]], learners: &[VoterId]) -> Members {
        let nodes = configs.concat().into_iter().chain(learners.to_vec()).map(|id| (id, name(id))).collect();
        Members { configs: configs.iter().map(|voters| voters.iter().copied().collect()).collect(), nodes }
    }

    fn next(members: &Members, wanted: &str, answering: &[VoterId], caught_up: &[VoterId]) -> Plan {
        let wanted =
            Some(Names::from_iter(wanted.chars().map(String::from))).filter(|names| !names.is_empty());
        let answering = answering.iter().map(|id| (name(*id), *id)).collect();
        plan(members, wanted.as_ref(), &answering, |id| caught_up.contains(&id))
    }

    fn set(voters: [VoterId; 3]) -> Plan {
        Plan::Change(Change::SetVoters(voters.into()))
    }

    #[test]
    fn u30_a_new_folder_replaces_the_old_id_when_it_has_caught_up() {
        let three = members(&[&[1, 2, 3]], &[]);
        let learning = members(&[&[1, 2, 3]], &[13]);
        assert_eq!(next(&three, "", &[1, 2, 13], &[]), Plan::Change(Change::AddLearner(13, "c".into())));
        assert_eq!(next(&learning, "", &[1, 2, 13], &[]), Plan::Wait);
        assert_eq!(next(&learning, "", &[1, 2, 13], &[13]), set([1, 2, 13]));
        assert_eq!(next(&learning, "", &[1, 2, 23], &[13]), Plan::Change(Change::RemoveLearner(13)));
        assert_eq!(next(&members(&[&[1, 2, 3], &[1, 2, 13]], &[]), "", &[1, 2], &[]), set([1, 2, 13]));
    }

    #[test]
    fn u30_silence_removes_nobody_and_another_name_is_not_added_unasked() {
        assert_eq!(next(&members(&[&[1, 2, 3]], &[]), "", &[1, 2, 4], &[]), Plan::Done);
    }

    #[test]
    fn u30_wanted_voters_take_over_together_and_only_with_a_majority() {
        let one = members(&[&[1]], &[]);
        let learning = members(&[&[1]], &[2, 3]);
        assert!(
            matches!(next(&one, "abc", &[1, 2], &[]), Plan::Blocked(why) if why.starts_with("c is not responding"))
        );
        assert_eq!(next(&learning, "abc", &[1, 2, 3], &[2]), Plan::Wait);
        assert_eq!(next(&learning, "abc", &[1, 2, 3], &[2, 3]), set([1, 2, 3]));
        assert_eq!(next(&learning, "", &[1, 2, 3], &[2, 3]), Plan::Change(Change::RemoveLearner(2)));
        let five = members(&[&[1, 2, 3, 4, 5]], &[]);
        assert!(
            matches!(next(&five, "ade", &[1, 2, 3], &[]), Plan::Blocked(why) if why.contains("no majority"))
        );
        assert_eq!(next(&five, "abd", &[1, 2, 3], &[1, 3]), Plan::Wait);
        assert_eq!(next(&five, "abd", &[1, 2, 3], &[1, 2]), set([1, 2, 4]));
    }
}
