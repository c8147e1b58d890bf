//! The longest call while one of three nodes fails, beside etcd.

use std::{collections::BTreeMap, thread, time::Duration};

use rustix::process::Signal;

use super::{
    NODES,
    group::Peer,
    load::{Call, Tally},
};
use crate::{
    durable::{Failure, cli::Options, row},
    folder::Folder,
    statistics,
};

const HEADER: &str = "\
| while | longest call, s | failed calls | etcd's longest call, s | etcd's failed calls | must | goal |
|---|---|---|---|---|---|---|";

/// The callers go on for this many times the time of a measurement. Longer than a call's timeout, unless it
/// is `--quick`.
const TIMES_AFTER_FAULT: u32 = 3;

#[derive(Debug)]
struct Fault {
    label: &'static str,
    hits_leader: bool,
    signal: Signal,
    /// The longest acceptable call, in seconds. The goal is half of it.
    must: f64,
}

const FAULTS: [Fault; 3] = [
    Fault { label: "a follower is killed", hits_leader: false, signal: Signal::KILL, must: 1.0 },
    Fault { label: "the leader is killed", hits_leader: true, signal: Signal::KILL, must: 2.5 },
    Fault { label: "the leader freezes", hits_leader: true, signal: Signal::STOP, must: 4.5 },
];

/// Measures all faults, and prints their table.
pub(in crate::durable) fn run(options: &Options) -> Result<(), Failure> {
    let mut tallies: BTreeMap<(&str, Peer), Vec<Tally>> = BTreeMap::new();
    for round in 1..=options.rounds {
        eprintln!("failures, round {round} of {}", options.rounds);
        for fault in &FAULTS {
            for peer in Peer::in_turn(round) {
                let case = format!("{peer:?}, {}", fault.label);
                let tally = fault.measure(peer, options.time).map_err(|error| format!("{case}: {error}"))?;
                eprintln!("  {case}: {:.2?}{}", tally.longest_call, tally.remark());
                tallies.entry((fault.label, peer)).or_default().push(tally);
            }
        }
    }
    println!("{HEADER}");
    for fault in &FAULTS {
        println!(
            "{}",
            fault.line(&tallies[&(fault.label, Peer::Throng)], &tallies[&(fault.label, Peer::Etcd)])
        );
    }
    Ok(())
}

impl Fault {
    fn measure(&self, peer: Peer, time: Duration) -> Result<Tally, Failure> {
        let folder = Folder::create()?;
        let mut group = peer.start(&folder)?;
        group.start_callers(Call::Add)?;
        thread::sleep(time / 2);
        let leader = group.leader()?;
        group.fail(if self.hits_leader { leader } else { (leader + 1) % NODES }, self.signal)?;
        thread::sleep(time * TIMES_AFTER_FAULT);
        group.stop_callers()
    }

    /// The line of the table. A target is a limit, so every round has to keep it, and without a failed call.
    fn line(&self, throng: &[Tally], etcd: &[Tally]) -> String {
        let seconds = |tally: &Tally| tally.longest_call.as_secs_f64();
        let [must, goal] = [self.must, self.must / 2.0].map(|limit| {
            statistics::target(
                limit,
                throng.iter().all(|tally| seconds(tally) <= limit && tally.failed_calls == 0),
            )
        });
        let [throng, etcd] = [throng, etcd].map(|tallies| {
            let failed: u64 = tallies.iter().map(|tally| tally.failed_calls).sum();
            format!("{} | {failed}", row::cell(&Vec::from_iter(tallies.iter().map(seconds))))
        });
        format!("| {} | {throng} | {etcd} | {must} | {goal} |", self.label)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn round(milliseconds: u64, failed_calls: u64) -> Tally {
        Tally { longest_call: Duration::from_millis(milliseconds), failed_calls, ..Tally::default() }
    }

    #[test]
    fn the_slowest_round_is_compared_with_each_target() {
        let line = FAULTS[0].line(&[round(100, 0), round(200, 0), round(600, 0)], &[round(50, 2)]);
        let cells = "0.20 (0.10 to 0.60) | 0 | 0.05 (0.05 to 0.05) | 2 | 1 | 0.5 (**not reached**)";
        assert_eq!(line, format!("| a follower is killed | {cells} |"));
    }

    #[test]
    fn a_failed_call_misses_both_targets() {
        let line = FAULTS[1].line(&[round(100, 1)], &[round(100, 0)]);
        assert!(line.ends_with("| 2.5 (**not reached**) | 1.25 (**not reached**) |"), "{line}");
    }
}
