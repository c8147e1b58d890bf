//! `Table`: the processes and nodes of a namespace, as this node knows them (pure).
//!
//! In a conflict, the process that ran first has to win. So epochs come from a hybrid logical clock, and the
//! lowest epoch wins.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use serde::{Deserialize, Serialize};

use super::{key::Key, placement::NodeLoad};
use crate::remote::GlobalProcessId;

/// Ticks for which a placement or a stop is remembered. Longer than a start may take.
const PLACEMENT_TICKS: u8 = 7;

/// What a node tells the others about one of its processes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ProcessEntry {
    pub(super) process: GlobalProcessId,
    /// The time of its placement, or more: greater than all epochs that its node knew then.
    pub(super) epoch: u64,
    /// The time of its placement in microseconds. Nodes of link version 1 send none: their epochs count
    /// from 1.
    #[serde(default)]
    pub(super) placed_at: Option<u64>,
    pub(super) is_permanent: bool,
    pub(super) phase: Phase,
}

/// What a process does. Messages for its key wait at their senders unless one is `Running`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Phase {
    /// Its `init` runs, or after a move its first `merge`.
    Starting,
    Running,
    /// It is permanent, and has ended.
    Restarting,
    /// It has lost a conflict, and hands its state to the winner.
    Losing,
    Moving,
    Passivating,
}

/// What a node tells the others about itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Capacity {
    pub(super) weight: u32,
    pub(super) processes_max: usize,
    pub(super) merges: bool,
    /// Whether it will announce a weight when it has the entries of the others. Since link version 2.
    #[serde(default)]
    pub(super) is_starting: bool,
}

/// A process that has a key. A node has at most one for each key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Holder {
    pub(super) node: Arc<str>,
    /// Tells the node's entries for the key apart, whose changes may arrive in any order.
    pub(super) version: u64,
    pub(super) entry: ProcessEntry,
}

#[derive(Debug, Default)]
pub(super) struct Table {
    holders: BTreeMap<Key, Vec<Holder>>,
    /// The keys with several processes, or with one that is not running.
    unsettled: BTreeSet<Key>,
    /// The keys of permanent processes whose nodes are down.
    orphans: BTreeSet<Key>,
    /// The nodes that this one has chosen for keys whose processes have not appeared yet, with the ticks that
    /// are left.
    placements: BTreeMap<Key, (Arc<str>, u8)>,
    /// The keys that were stopped, with the ticks that are left. A relocation that is under way must not
    /// start them again.
    stopped: BTreeMap<Key, u8>,
    /// For each node, its processes that are not leaving, and its placements.
    loads: BTreeMap<Arc<str>, usize>,
    /// The nodes that run the namespace, with the version of their entry and their capacity.
    members: BTreeMap<Arc<str>, (u64, Capacity)>,
    /// Grows with each change of `members`.
    members_version: u64,
    epoch: u64,
}

impl ProcessEntry {
    /// Whether its process is about to end.
    pub(super) fn is_leaving(&self) -> bool {
        matches!(self.phase, Phase::Losing | Phase::Moving | Phase::Passivating)
    }
}

impl Holder {
    /// Of two running processes, the one with the lower rank wins.
    fn rank(&self) -> (u64, &str) {
        (self.entry.epoch, &self.node)
    }
}

impl Table {
    /// Adds a process, or replaces the earlier entry of its node.
    pub(super) fn add(&mut self, key: &Key, holder: Holder) {
        self.epoch = self.epoch.max(holder.entry.epoch);
        if let Some(earlier) = self.holder_on(key, &holder.node).map(|earlier| earlier.version) {
            if earlier > holder.version {
                return;
            }
            self.remove(key, &holder.node, earlier);
        }
        self.cancel_placement(key);
        if !holder.entry.is_leaving() {
            *self.loads.entry(holder.node.clone()).or_default() += 1;
            if holder.entry.is_permanent {
                self.orphans.remove(key);
                self.stopped.remove(key);
            }
        }
        self.holders.entry(key.clone()).or_insert_with(|| Vec::with_capacity(1)).push(holder);
        self.update_unsettled(key);
    }

    /// Removes an entry, unless a later one has replaced it.
    pub(super) fn remove(&mut self, key: &Key, node: &str, version: u64) -> Option<Holder> {
        let holders = self.holders.get_mut(key)?;
        let position =
            holders.iter().position(|holder| &*holder.node == node && holder.version == version)?;
        let removed = holders.remove(position);
        if holders.is_empty() {
            self.holders.remove(key);
        }
        if !removed.entry.is_leaving() {
            self.reduce_load(node);
        }
        self.update_unsettled(key);
        Some(removed)
    }

    /// Removes an entry whose node is down. Returns whether its key is an orphan now.
    pub(super) fn remove_down(&mut self, key: &Key, node: &str, version: u64) -> bool {
        let was_permanent = self.remove(key, node, version).is_some_and(|lost| lost.entry.is_permanent);
        // A leaving process may have handed its state to the removed one.
        let is_replaced =
            self.holders(key).iter().any(|holder| holder.entry.is_permanent && !holder.entry.is_leaving());
        was_permanent && !is_replaced && self.orphans.insert(key.clone())
    }

    pub(super) fn remove_orphan(&mut self, key: &Key) {
        self.orphans.remove(key);
    }

    pub(super) fn mark_stopped(&mut self, key: &Key) {
        self.orphans.remove(key);
        self.stopped.insert(key.clone(), PLACEMENT_TICKS);
    }

    pub(super) fn was_stopped(&self, key: &Key) -> bool {
        self.stopped.contains_key(key)
    }

    /// Notes the node that was chosen for a key, unless it has one by now. Returns the node of the key.
    pub(super) fn place(&mut self, key: &Key, node: Arc<str>) -> Arc<str> {
        self.node_of(key).cloned().unwrap_or_else(|| {
            *self.loads.entry(node.clone()).or_default() += 1;
            self.placements.insert(key.clone(), (node.clone(), PLACEMENT_TICKS));
            node
        })
    }

    pub(super) fn cancel_placement(&mut self, key: &Key) {
        if let Some((node, _)) = self.placements.remove(key) {
            self.reduce_load(&node);
        }
    }

    /// Forgets old placements and stops.
    pub(super) fn tick(&mut self) {
        self.stopped.values_mut().for_each(|ticks| *ticks -= 1);
        self.stopped.retain(|_, ticks| *ticks > 0);
        self.placements.values_mut().for_each(|(_, ticks)| *ticks -= 1);
        let expired: Vec<_> = self
            .placements
            .iter()
            .filter(|(_, (_, ticks))| *ticks == 0)
            .map(|(key, _)| key.clone())
            .collect();
        for key in expired.iter() {
            self.cancel_placement(key);
        }
    }

    pub(super) fn add_member(&mut self, node: Arc<str>, version: u64, capacity: Capacity) {
        let known = self.members.entry(node).or_default();
        *known = (*known).max((version, capacity));
        self.members_version += 1;
    }

    pub(super) fn remove_member(&mut self, node: &str, version: u64) {
        if self.members.get(node).is_some_and(|(known, _)| *known == version) {
            self.members.remove(node);
            self.members_version += 1;
        }
    }

    /// The process that gets the messages of a key: of those that are running, the one with the lowest epoch
    /// and node.
    pub(super) fn winner(&self, key: &Key) -> Option<&Holder> {
        self.running(key).min_by_key(|holder| holder.rank())
    }

    /// The winner, if the process of `node` has lost against it and is not leaving yet.
    pub(super) fn winner_against(&self, key: &Key, node: &str) -> Option<&Holder> {
        let has_lost = matches!(self.holder_on(key, node)?.entry.phase, Phase::Running | Phase::Restarting);
        self.winner(key).filter(|winner| has_lost && &*winner.node != node)
    }

    /// The epoch with which the process of `node` wins, if it loses only because younger processes have
    /// counted epochs.
    ///
    /// Nodes of link version 1 compare nothing but epochs, so the older process has to lower its own. A
    /// process is younger for certain if its node was created after the placement of the other.
    pub(super) fn epoch_to_prevail(&self, key: &Key, node: &str) -> Option<u64> {
        let own = self.holder_on(key, node).filter(|own| own.entry.phase == Phase::Running)?;
        let placed_at = own.entry.placed_at?;
        let is_younger =
            |entry: &ProcessEntry| entry.placed_at.is_none() && entry.process.creation > placed_at;
        let mut ahead = self.running(key).filter(|other| other.rank() < own.rank());
        let lowest = self.winner_against(key, node)?.entry.epoch;
        ahead.all(|other| is_younger(&other.entry)).then(|| lowest.checked_sub(1)).flatten()
    }

    /// The node that has the key, or was chosen for it.
    pub(super) fn node_of(&self, key: &Key) -> Option<&Arc<str>> {
        let holder = self.winner(key).or(self.holders(key).first());
        holder.map(|holder| &holder.node).or_else(|| self.placements.get(key).map(|(node, _)| node))
    }

    pub(super) fn holders(&self, key: &Key) -> &[Holder] {
        self.holders.get(key).map_or(&[], Vec::as_slice)
    }

    pub(super) fn holder_on(&self, key: &Key, node: &str) -> Option<&Holder> {
        self.holders(key).iter().find(|holder| &*holder.node == node)
    }

    pub(super) fn keys(&self) -> impl ExactSizeIterator<Item = &Key> {
        self.holders.keys()
    }

    pub(super) fn unsettled(&self) -> &BTreeSet<Key> {
        &self.unsettled
    }

    pub(super) fn orphans(&self) -> &BTreeSet<Key> {
        &self.orphans
    }

    /// All members by name, including those without weight.
    pub(super) fn members(&self) -> impl Iterator<Item = NodeLoad> {
        self.members.iter().map(|(node, (_, capacity))| NodeLoad {
            node: node.clone(),
            processes: self.load(node),
            weight: capacity.weight,
            processes_max: capacity.processes_max,
        })
    }

    /// What a member has announced.
    pub(super) fn capacity(&self, node: &str) -> Option<Capacity> {
        self.members.get(node).map(|(_, capacity)| *capacity)
    }

    pub(super) fn members_version(&self) -> u64 {
        self.members_version
    }

    pub(super) fn load(&self, node: &str) -> usize {
        self.loads.get(node).copied().unwrap_or_default()
    }

    /// A hybrid logical clock: the time orders processes whose nodes have not met, and no clock undoes a
    /// known order.
    pub(super) fn next_epoch(&self, now: u64) -> u64 {
        self.epoch.saturating_add(1).max(now)
    }

    fn running(&self, key: &Key) -> impl Iterator<Item = &Holder> {
        self.holders(key).iter().filter(|holder| holder.entry.phase == Phase::Running)
    }

    fn reduce_load(&mut self, node: &str) {
        match self.loads.get_mut(node) {
            Some(load) if *load > 1 => *load -= 1,
            _ => drop(self.loads.remove(node)),
        }
    }

    fn update_unsettled(&mut self, key: &Key) {
        match self.holders(key) {
            [] | [Holder { entry: ProcessEntry { phase: Phase::Running, .. }, .. }] => {
                self.unsettled.remove(key)
            }
            _ => self.unsettled.insert(key.clone()),
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key() -> Key {
        Key::encode("lobby").unwrap()
    }

    fn holder(node: &str, version: u64, epoch: u64, phase: Phase) -> Holder {
        let process = GlobalProcessId { creation: 1, id: version };
        Holder {
            node: node.into(),
            version,
            entry: ProcessEntry { process, epoch, placed_at: Some(epoch), is_permanent: true, phase },
        }
    }

    fn table(holders: impl IntoIterator<Item = Holder>) -> Table {
        let mut table = Table::default();
        for holder in holders {
            table.add(&key(), holder);
        }
        table
    }

    #[test]
    fn k19_the_lowest_epoch_and_node_wins_in_any_order_of_arrival() {
        let mut holders = [
            holder("a", 1, 3, Phase::Running),
            holder("b", 1, 2, Phase::Running),
            holder("c", 1, 2, Phase::Running),
            holder("d", 1, 1, Phase::Moving),
        ];
        for _ in 0..holders.len() {
            holders.rotate_left(1);
            let table = table(holders.clone());
            assert_eq!(&*table.winner(&key()).unwrap().node, "b");
            assert_eq!(
                ["a", "b", "c", "d"].map(|node| table.winner_against(&key(), node).is_some()),
                [true, false, true, false]
            );
        }
    }

    /// An entry as commit 24a3488c writes it, of a node that was created at 5,000.
    fn released(node: &str, epoch: u64) -> Holder {
        let json = format!(
            r#"{{"process":{{"creation":5000,"id":9}},"epoch":{epoch},"is_permanent":false,"phase":"Running"}}"#
        );
        Holder { node: node.into(), version: 1, entry: serde_json::from_str(&json).unwrap() }
    }

    #[test]
    fn k2_an_epoch_follows_the_clock_unless_a_greater_one_is_known() {
        let table = table([holder("a", 1, 700, Phase::Running)]);
        assert_eq!([table.next_epoch(900), table.next_epoch(100)], [900, 701]);
    }

    #[test]
    fn k19_only_a_process_that_is_older_than_the_node_of_a_counted_epoch_goes_below_it() {
        let own = |placed_at| holder("b", 1, placed_at, Phase::Running);
        for (holders, expected) in [
            (vec![own(4_000), released("a", 1)], Some(0)),
            (vec![own(4_000), released("a", 7), released("c", 3)], Some(2)),
            (vec![own(6_000), released("a", 1)], None),
            (vec![own(4_000), released("a", 4_001)], None),
            (vec![own(4_000), released("a", 1), holder("c", 1, 3_000, Phase::Running)], None),
        ] {
            assert_eq!(table(holders.clone()).epoch_to_prevail(&key(), "b"), expected, "{holders:?}");
        }
    }

    #[test]
    fn k27_entries_only_add_fields_to_those_of_link_version_1() {
        assert_eq!(
            serde_json::to_string(&holder("a", 9, 7, Phase::Running).entry).unwrap(),
            r#"{"process":{"creation":1,"id":9},"epoch":7,"placed_at":7,"is_permanent":true,"phase":"Running"}"#
        );
        let capacity: Capacity =
            serde_json::from_str(r#"{"weight":1,"processes_max":5,"merges":true}"#).unwrap();
        assert_eq!(
            serde_json::to_string(&capacity).unwrap(),
            r#"{"weight":1,"processes_max":5,"merges":true,"is_starting":false}"#
        );
    }

    #[test]
    fn k18_late_changes_do_not_undo_later_ones() {
        let mut table = table([holder("a", 5, 1, Phase::Running), holder("a", 2, 1, Phase::Moving)]);
        assert_eq!(table.remove(&key(), "a", 2), None);
        assert_eq!((table.winner(&key()).unwrap().version, table.load("a")), (5, 1));
    }

    #[test]
    fn k20_a_lost_process_is_an_orphan_unless_a_duplicate_stays() {
        for (phase, expected) in [(Phase::Running, false), (Phase::Losing, true)] {
            let mut table = table([holder("a", 1, 1, Phase::Running), holder("b", 1, 2, phase)]);
            assert_eq!(table.remove_down(&key(), "a", 1), expected);
            table.add(&key(), holder("b", 2, 2, Phase::Running));
            assert!(table.orphans().is_empty());
        }
    }

    #[test]
    fn k21_a_placement_counts_as_load_until_its_process_appears_or_it_expires() {
        let mut table = Table::default();
        assert_eq!(
            [table.place(&key(), "a".into()), table.place(&key(), "b".into())],
            ["a", "a"].map(Arc::<str>::from)
        );
        assert_eq!(table.load("a"), 1);
        table.add(&key(), holder("a", 1, 1, Phase::Running));
        assert_eq!(table.load("a"), 1);
        table.remove(&key(), "a", 1);
        table.place(&key(), "b".into());
        (0..PLACEMENT_TICKS).for_each(|_| table.tick());
        assert!(
            table.loads.is_empty()
                && table.placements.is_empty()
                && table.holders.is_empty()
                && table.unsettled.is_empty()
        );
    }
}
