//! The wall clocks of the other hosts, by which this node judges its own clock (U55, U56). Pure.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use tokio::time::Instant;

use crate::time::Timestamp;

/// Clocks that differ by less agree. It is far above the delay of an announcement.
pub(super) const TOLERANCE: Duration = Duration::from_secs(10);
/// Beyond this number, the node that was heard longest ago is forgotten.
const NODES_MAX: usize = 1_024;

/// What a wall clock showed at an instant of this node.
#[derive(Clone, Copy, Debug)]
struct Reading {
    time: Timestamp,
    at: Instant,
}

#[derive(Default)]
pub(super) struct Clocks {
    /// It also has the nodes that are down, as all are for a node that wakes from a suspend.
    readings: BTreeMap<Arc<str>, Reading>,
    /// The sum of their jumps forward. If both clocks of this node have stood still, nothing else shows it.
    jumped: Duration,
    /// The time of a majority of all hosts, which does not need this node's clock.
    majority: Option<Reading>,
    /// The slowest clock among the hosts that take keys.
    slowest: Option<Reading>,
}

impl Clocks {
    /// Takes a reading, unless a later one is known.
    pub(super) fn hear(&mut self, node: &Arc<str>, time: Timestamp, now: Instant) {
        if self.readings.get(node).is_some_and(|last| last.at > now) {
            return;
        }
        if let Some(last) = self.readings.insert(node.clone(), Reading { time, at: now }) {
            let jump = time.since(last.at(now));
            if jump > TOLERANCE {
                self.jumped += jump;
            }
        } else if self.readings.len() > NODES_MAX {
            let oldest = self.readings.values().map(|reading| reading.at).min();
            self.readings.retain(|_, reading| Some(reading.at) != oldest);
        }
    }

    /// Takes the other hosts, each with whether it takes keys.
    pub(super) fn compare<'a>(&mut self, hosts: impl Iterator<Item = (&'a Arc<str>, bool)>, now: Instant) {
        let hosts = BTreeMap::from_iter(hosts);
        let read = |(node, takes_keys): (&&Arc<str>, &bool)| Some((self.time_of(node, now)?, *takes_keys));
        let mut clocks = Vec::from_iter(hosts.iter().filter_map(read));
        clocks.sort();
        let times = Vec::from_iter(clocks.iter().map(|(time, _)| *time));
        // Exactly half of the hosts are a majority together with one that is down.
        let break_tie = || {
            let half = agreed_time(&times, times.len().div_ceil(2)).filter(|_| times.len() % 2 == 1)?;
            let mut down = self.readings.iter().filter(|(node, _)| !hosts.contains_key(node));
            down.any(|(_, reading)| reading.at(now).distance(half) < TOLERANCE).then_some(half)
        };
        let majority = agreed_time(&times, times.len().div_ceil(2) + 1).or_else(break_tie);
        let slowest = clocks.iter().find(|(_, takes_keys)| *takes_keys);
        self.majority = majority.map(|time| Reading { time, at: now });
        self.slowest = slowest.map(|&(time, _)| Reading { time, at: now });
    }

    /// What the wall clock of another node shows at an instant, at least.
    pub(super) fn time_of(&self, node: &str, at: Instant) -> Option<Timestamp> {
        Some(self.readings.get(node)?.at(at))
    }

    /// The time of the majority, if this node's wall clock disagrees with it.
    pub(super) fn correction(&self, own: Timestamp, now: Instant) -> Option<Timestamp> {
        Some(self.majority?.at(now)).filter(|majority| majority.distance(own) > TOLERANCE)
    }

    /// A time that each other host with keys has reached.
    pub(super) fn slowest(&self, now: Instant) -> Option<Timestamp> {
        Some(self.slowest?.at(now))
    }

    pub(super) fn jumped(&self) -> Duration {
        self.jumped
    }
}

/// The time on which this many of the sorted clocks agree.
fn agreed_time(times: &[Timestamp], count: usize) -> Option<Timestamp> {
    let last = count.checked_sub(1)?;
    let group = times.windows(count).find(|group| group[last].since(group[0]) < TOLERANCE)?;
    Some(group[count / 2])
}

impl Reading {
    fn at(self, instant: Instant) -> Timestamp {
        self.time.plus(instant.saturating_duration_since(self.at))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn second(number: u64) -> Timestamp {
        Timestamp(number * 1_000_000)
    }

    #[test]
    fn u56_a_clock_is_wrong_only_if_a_majority_of_all_hosts_agrees_on_another_time() {
        let cases: [(&[u64], u64, Option<u64>); 8] = [
            (&[], 500, None),
            (&[100], 500, None),
            (&[100, 101], 105, None),
            (&[100, 101], 500, Some(101)),
            (&[100, 101], 50, Some(101)),
            (&[100, 900], 500, None),
            (&[100, 101, 500], 500, None),
            (&[100, 101, 102, 500], 500, Some(101)),
        ];
        for (others, own, expected) in cases {
            let mut clocks = Clocks::default();
            let now = Instant::now();
            let names = Vec::from_iter(others.iter().map(|time| Arc::<str>::from(time.to_string())));
            for (name, time) in names.iter().zip(others) {
                clocks.hear(name, second(*time), now);
            }
            clocks.compare(names.iter().map(|name| (name, true)), now);
            assert_eq!(clocks.correction(second(own), now), expected.map(second), "{others:?}, {own}");
        }
    }
}
