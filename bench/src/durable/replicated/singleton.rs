//! The time until a singleton runs again after its node is killed, beside a lease of etcd.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use rustix::process::Signal;

use super::{NODES, group::Peer};
use crate::{
    durable::{Failure, cli::Options, row, servers::wait_until_clear},
    folder::Folder,
    statistics::{human, target},
};

const HEADER: &str = "\
| a singleton's node is killed | longest takeover, s | all takeovers, s | etcd's longest, s | all of etcd, s | must | goal |
|---|---|---|---|---|---|---|";

/// Each row says whether the killed node leads the store.
const ROWS: [(&str, bool); 2] = [("it is a follower", false), ("it is the leader", true)];
const MUST_SECONDS: f64 = 5.0;
const GOAL_SECONDS: f64 = 4.0;

/// A node of Throng renews its lease this often, and so does the holder in etcd.
pub(super) const RENEWAL_INTERVAL: Duration = Duration::from_millis(500);
const TAKEOVER_TIMEOUT: Duration = Duration::from_secs(60);

/// Measures both rows, and prints their table.
pub(in crate::durable) fn run(options: &Options) -> Result<(), Failure> {
    let mut seconds: BTreeMap<(&str, Peer), Vec<f64>> = BTreeMap::new();
    for round in 1..=options.rounds {
        eprintln!("singleton, round {round} of {}", options.rounds);
        // Each round kills at another moment between two renewals.
        let hold_time = RENEWAL_INTERVAL * 2 + RENEWAL_INTERVAL * (round - 1) / options.rounds;
        for (label, hits_leader) in ROWS {
            for peer in Peer::in_turn(round) {
                let case = format!("{peer:?}, {label}");
                let time =
                    measure(peer, hits_leader, hold_time).map_err(|error| format!("{case}: {error}"))?;
                eprintln!("  {case}: {time:.2?}");
                seconds.entry((label, peer)).or_default().push(time.as_secs_f64());
            }
        }
    }
    println!("{HEADER}");
    for (label, _) in ROWS {
        println!("{}", line(label, &seconds[&(label, Peer::Throng)], &seconds[&(label, Peer::Etcd)]));
    }
    Ok(())
}

fn measure(peer: Peer, hits_leader: bool, hold_time: Duration) -> Result<Duration, Failure> {
    let folder = Folder::create()?;
    let mut group = peer.start(&folder)?;
    let leader = group.leader()?;
    let holder = if hits_leader { leader } else { (leader + 1) % NODES };
    group.hold_singleton(holder, hold_time)?;
    if group.leader()? != leader {
        return Err("the leader changed before the kill, because the machine is too busy".into());
    }
    let killed_at = Instant::now();
    group.fail(holder, Signal::KILL)?;
    wait_until_clear(TAKEOVER_TIMEOUT, || {
        Ok((!group.is_taken_over(holder)?).then(|| "no other server has taken over".to_owned()))
    })?;
    Ok(killed_at.elapsed())
}

/// The line of the table. A target is a limit, so every round has to keep it.
fn line(label: &str, throng: &[f64], etcd: &[f64]) -> String {
    let longest = |seconds: &[f64]| seconds.iter().copied().fold(0.0, f64::max);
    let [must, goal] = [MUST_SECONDS, GOAL_SECONDS].map(|limit| target(limit, longest(throng) <= limit));
    let [throng, etcd] =
        [throng, etcd].map(|seconds| format!("{} | {}", human(longest(seconds)), row::cell(seconds)));
    format!("| {label} | {throng} | {etcd} | {must} | {goal} |")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_slowest_round_is_compared_with_each_target() {
        let cells = "4.50 | 3.50 (3.00 to 4.50) | 3.00 | 3.00 (3.00 to 3.00) | 5 | 4 (**not reached**)";
        assert_eq!(line("killed", &[3.0, 4.5, 3.5], &[3.0]), format!("| killed | {cells} |"));
    }
}
