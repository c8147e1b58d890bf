//! Chooses the operations of one minute from a seed (pure).
//!
//! The operations of a round overlap. The next round begins when they are over, without waiting for the
//! cluster to settle. Each round has an anchor, a node that is neither stopped nor paused, so that states
//! have a place to go.

use std::{fmt, time::Duration};

use throng_test_support::Rng;

/// Numbers the names of nodes.
pub(crate) type NodeId = usize;

/// The least time of a round. Eight rounds and their audits take about a minute.
pub(crate) const ROUND_TIME: Duration = Duration::from_secs(6);
/// The operations of a round begin within this number of milliseconds.
const SPREAD_MS: u64 = 2_500;

pub(crate) fn name(node: NodeId) -> String {
    format!("node-{node}")
}

#[derive(Debug, PartialEq)]
pub(crate) struct Schedule {
    /// The rounds without kills, then those with kills. An audit follows each phase.
    pub(crate) phases: [Vec<Round>; 2],
}

#[derive(Debug, PartialEq)]
pub(crate) struct Round {
    pub(crate) anchor: NodeId,
    /// Each with its time since the beginning of the round.
    pub(crate) operations: Vec<(Duration, Operation)>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Operation {
    Join(NodeId, Seeds),
    Stop(NodeId),
    /// Stops the second node this long after the first.
    StopTwo(NodeId, NodeId, Duration),
    /// Stops a node, and starts it again under its name and address.
    Restart(NodeId, Seeds),
    Kill(NodeId),
    KillAndRestart(NodeId, Seeds),
    Pause(NodeId, Duration),
    /// Delays the data of the links of these nodes, in each direction.
    SlowLinks {
        nodes: Vec<NodeId>,
        delay: Duration,
        time: Duration,
    },
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Seeds {
    pub(crate) nodes: Vec<NodeId>,
    pub(crate) answer: Answer,
}

/// How its seeds answer a node that starts.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Answer {
    Prompt,
    /// They refuse its connections for this time.
    Late(Duration),
    /// They are silent for this time.
    Slow(Duration),
}

#[derive(Clone, Copy)]
enum Departure {
    Stop,
    StopTwo,
    Restart,
    Kill,
    KillAndRestart,
}

impl Schedule {
    /// Node 0 runs before the first round.
    pub(crate) fn new(seed: u64) -> Schedule {
        let mut rng = Rng::from(seed);
        let joins = rng.below(3);
        let mut planner = Planner { rng, members: vec![0], names: 1, joins };
        let mut departures = vec![Departure::Stop, Departure::StopTwo, Departure::Restart];
        departures.extend([(); 2].map(|()| planner.rng.one_of([Departure::Stop, Departure::StopTwo])));
        let mut orderly = vec![planner.first_round()];
        while !departures.is_empty() {
            let departure = departures.swap_remove(planner.rng.below(departures.len()));
            orderly.push(planner.round(departure));
        }
        let kills = [Departure::Kill, Departure::KillAndRestart].map(|departure| planner.round(departure));
        Schedule { phases: [orderly, kills.into()] }
    }
}

struct Planner {
    rng: Rng,
    /// The nodes that run between two rounds: three or four.
    members: Vec<NodeId>,
    names: usize,
    /// Selects the answer of the next seeds, so that each kind occurs.
    joins: usize,
}

impl Planner {
    fn first_round(&mut self) -> Round {
        let joins = self.joins(&[0]);
        self.spread(0, joins)
    }

    fn round(&mut self, departure: Departure) -> Round {
        let before = self.members.clone();
        let [anchor, first, second] = [(); 3].map(|()| self.take_member());
        let mut staying = [vec![anchor], self.members.clone()].concat();
        let mut operations = Vec::new();
        match departure {
            Departure::StopTwo => operations.push(Operation::StopTwo(first, second, self.millis(0, 600))),
            Departure::Kill if self.rng.one_in(2) => operations.push(Operation::Stop(second)),
            _ => staying.push(second),
        }
        self.members.clone_from(&staying);
        match departure {
            Departure::StopTwo => {}
            Departure::Stop => operations.push(Operation::Stop(first)),
            Departure::Kill => operations.push(Operation::Kill(first)),
            Departure::Restart => operations.push(Operation::Restart(first, self.seeds(&staying))),
            Departure::KillAndRestart => {
                operations.push(Operation::KillAndRestart(first, self.seeds(&staying)))
            }
        }
        if matches!(departure, Departure::Restart | Departure::KillAndRestart) {
            self.members.push(first);
        }
        operations.extend(self.joins(&staying));
        // A node that leaves may have ended before its pause. The round with the restart pauses one that
        // stays.
        if matches!(departure, Departure::Restart) {
            operations.push(Operation::Pause(second, self.millis(4_000, 10_000)));
        } else {
            let longest = self.rng.one_of([1_000, 3_000, 6_000]);
            operations.push(Operation::Pause(self.rng.one_of([first, second]), self.millis(300, longest)));
        }
        let slows_all = matches!(departure, Departure::Stop);
        if slows_all || self.rng.one_in(2) {
            let nodes = if slows_all { before } else { vec![self.rng.one_of([anchor, first, second])] };
            let (delay, time) = (self.millis(20, 250), self.millis(1_000, 4_000));
            operations.push(Operation::SlowLinks { nodes, delay, time });
        }
        self.spread(anchor, operations)
    }

    /// Adds nodes until there are three or four.
    fn joins(&mut self, staying: &[NodeId]) -> Vec<Operation> {
        let mut joins = Vec::new();
        for _ in self.members.len()..self.rng.between(3, 4) {
            joins.push(Operation::Join(self.names, self.seeds(staying)));
            self.members.push(self.names);
            self.names += 1;
        }
        joins
    }

    /// The first of the nodes that stay is the anchor.
    fn seeds(&mut self, staying: &[NodeId]) -> Seeds {
        self.joins += 1;
        let longest = self.rng.one_of([500, 3_500]);
        let time = self.millis(100, longest);
        let answer = [Answer::Prompt, Answer::Late(time), Answer::Slow(time)][self.joins % 3];
        Seeds { nodes: staying[..self.rng.between(1, staying.len())].to_vec(), answer }
    }

    fn spread(&mut self, anchor: NodeId, operations: Vec<Operation>) -> Round {
        let mut operations: Vec<_> =
            operations.into_iter().map(|operation| (self.millis(0, SPREAD_MS), operation)).collect();
        operations.sort_by_key(|(at, _)| *at);
        Round { anchor, operations }
    }

    fn take_member(&mut self) -> NodeId {
        self.members.swap_remove(self.rng.below(self.members.len()))
    }

    fn millis(&mut self, least: u64, most: u64) -> Duration {
        Duration::from_millis(self.rng.between(least, most))
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for phase in &self.phases {
            for round in phase {
                writeln!(f, "a round in which {} stays", name(round.anchor))?;
                for (at, operation) in &round.operations {
                    writeln!(f, "  {at:>7.2?} {operation:?}")?;
                }
            }
            writeln!(f, "an audit")?;
        }
        Ok(())
    }
}

#[test]
fn a_seed_determines_the_schedule() {
    assert_eq!(Schedule::new(7), Schedule::new(7));
    assert_ne!(Schedule::new(7), Schedule::new(8));
}

#[test]
fn the_anchor_of_a_round_is_left_alone_and_only_the_last_phase_has_kills() {
    for seed in 0..1_000 {
        for (phase, rounds) in Schedule::new(seed).phases.iter().enumerate() {
            for Round { anchor, operations } in rounds {
                for (_, operation) in operations {
                    let is_allowed = match operation {
                        Operation::Join(_, seeds) => seeds.nodes.contains(anchor),
                        Operation::Stop(node) | Operation::Restart(node, _) | Operation::Pause(node, _) => {
                            node != anchor
                        }
                        Operation::StopTwo(first, second, _) => first != anchor && second != anchor,
                        Operation::Kill(node) | Operation::KillAndRestart(node, _) => {
                            node != anchor && phase == 1
                        }
                        Operation::SlowLinks { .. } => true,
                    };
                    assert!(is_allowed, "seed {seed}: {operation:?}");
                }
            }
        }
    }
}
