//! Distributed processes on separate programs: a killed node, and partitions.

use std::{
    collections::BTreeSet,
    env,
    thread::sleep,
    time::{Duration, Instant},
};

use throng_test_support::network::in_own_network;

use crate::network::{
    machine::{Erlang, Machine, Network},
    median,
};

/// It only ends a test that hangs.
const DEADLINE: Duration = Duration::from_secs(180);
const POLL_PERIOD: Duration = Duration::from_millis(100);
const POLL_PERIOD_MAX: Duration = Duration::from_secs(3);

/// Repeats `check` until it finds no fault.
fn eventually(mut check: impl FnMut() -> Result<(), String>) {
    let began = Instant::now();
    let mut checked_at = began;
    while let Err(fault) = check() {
        assert!(began.elapsed() < DEADLINE, "{fault}");
        // A check of many keys must leave the processors to the nodes.
        sleep(POLL_PERIOD.max(3 * checked_at.elapsed()).min(POLL_PERIOD_MAX));
        checked_at = Instant::now();
    }
}

fn start(network: &Network, machine: u8) -> Machine {
    let mut node = network.start(machine);
    node.ask("distribute");
    node
}

fn check_members(nodes: &mut [Machine]) -> Result<(), String> {
    let members: Vec<_> = nodes.iter_mut().map(|node| node.ask("members")).collect();
    if members.iter().all(|known| known.len() == nodes.len()) {
        Ok(())
    } else {
        Err(format!("the members are {members:?}"))
    }
}

fn check_each_runs_once(nodes: &mut [Machine], keys: u32) -> Result<(), String> {
    let mut running: Vec<u32> =
        nodes.iter_mut().flat_map(|node| node.ask("running")).map(|key| key.parse().unwrap()).collect();
    running.sort_unstable();
    if running.iter().copied().eq(0..keys) {
        Ok(())
    } else {
        Err(format!("{} processes run for {keys} keys", running.len()))
    }
}

/// Returns the time from the end of the last program until its processes run on the others.
fn kill_last(nodes: &mut Vec<Machine>) -> Duration {
    let mut killed = nodes.pop().unwrap();
    let mut missing: BTreeSet<_> = killed.ask("running").iter().map(|key| format!("init {key}")).collect();
    for node in nodes.iter_mut() {
        drop(node.seen());
    }
    killed.kill();
    let (gone, mut last) = (Instant::now(), Instant::now());
    eventually(|| {
        let lines = nodes.iter_mut().flat_map(Machine::new_lines);
        last = lines.filter(|line| missing.remove(&line.text)).map(|line| line.at).fold(last, Instant::max);
        if missing.is_empty() { Ok(()) } else { Err(format!("these are missing: {missing:?}")) }
    });
    last - gone
}

#[test]
#[ignore = "needs network namespaces, iproute2 and Erlang"]
fn k20_a_thousand_processes_run_again_soon_after_one_of_three_programs_is_killed() {
    if !in_own_network() {
        return;
    }
    const ROUNDS: usize = 10;
    const KEYS: u32 = 1_000;
    let network = Network::new(3);
    let mut nodes = vec![start(&network, 1), start(&network, 2)];
    nodes[0].ask(&format!("permanent {KEYS}"));
    let mut erlang_observer = Erlang::start(&network, 1);
    let (mut throng, mut erlang) = (Vec::new(), Vec::new());
    for _ in 0..ROUNDS {
        nodes.push(start(&network, 3));
        eventually(|| {
            if nodes[2].ask("running").len() >= 332 {
                check_each_runs_once(&mut nodes, KEYS)
            } else {
                Err("no rebalancing".to_owned())
            }
        });
        throng.push(kill_last(&mut nodes));
        sleep(Duration::from_secs(1));
        check_each_runs_once(&mut nodes, KEYS).unwrap();

        erlang.push(erlang_observer.time_to_notice_a_kill(&network));
    }
    let (throng, erlang) = (median(throng), median(erlang));
    println!(
        "{KEYS} processes run again after {throng:?}; Erlang notices a kill after {erlang:?} (medians of {ROUNDS})"
    );
    assert!(throng <= Duration::from_millis(200).max(20 * erlang));
}

/// Prints the times of each size, which should grow no faster than it.
#[test]
#[ignore = "needs network namespaces and iproute2"]
fn k19_k20_ten_times_as_many_processes_are_started_merged_and_relocated() {
    if !in_own_network() {
        return;
    }
    let network = Network::new(3);
    for keys in [10_000, 100_000] {
        let mut nodes: Vec<_> = (1..=3).map(|machine| start(&network, machine)).collect();
        eventually(|| check_members(&mut nodes));
        let began = Instant::now();
        nodes[0].ask(&format!("permanent {keys}"));
        println!(
            "{keys} processes: started in {:?}, {} MiB on a node",
            began.elapsed(),
            nodes[1].memory() >> 20
        );

        network.switch.cut(3);
        eventually(|| {
            check_each_runs_once(&mut nodes[..2], keys).and(check_each_runs_once(&mut nodes[2..], keys))
        });
        network.switch.restore(3);
        let began = Instant::now();
        eventually(|| check_each_runs_once(&mut nodes, keys));
        println!("{keys} duplicates: merged {:?} after the partition", began.elapsed());

        let began = Instant::now();
        nodes.remove(2).kill();
        eventually(|| check_each_runs_once(&mut nodes, keys));
        println!("{keys} processes: run again {:?} after a kill", began.elapsed());
    }
}

/// The directions that are cut in a partition of this shape, among five machines in this order.
fn cuts(shape: &str, machines: [u8; 5]) -> Vec<(u8, u8)> {
    let across =
        |from: usize| machines[..2].iter().flat_map(move |a| (from..5).map(move |b| (*a, machines[b])));
    let both_ways = |(a, b)| [(a, b), (b, a)];
    match shape {
        "ring" => {
            (0..5).map(|first| (machines[first], machines[(first + 2) % 5])).flat_map(both_ways).collect()
        }
        "bridge" => across(3).flat_map(both_ways).collect(),
        "one-way" => across(2).collect(),
        _ => across(2).flat_map(both_ways).collect(),
    }
}

/// `THRONG_PARTITIONS` is the number of cycles.
#[test]
#[ignore = "needs network namespaces and iproute2"]
fn k18_k19_k20_after_partitions_of_five_shapes_each_key_has_one_process_with_all_writes() {
    if !in_own_network() {
        return;
    }
    /// The first half is permanent.
    const KEYS: u32 = 20;
    let cycles = env::var("THRONG_PARTITIONS").map_or(10, |cycles| cycles.parse().unwrap());
    let network = Network::new(5);
    let mut nodes: Vec<_> = (1..=5).map(|machine| start(&network, machine)).collect();
    eventually(|| check_members(&mut nodes));
    nodes[0].ask(&format!("permanent {}", KEYS / 2));
    let (mut machines, mut acknowledged, mut starts) = ([1, 2, 3, 4, 5], BTreeSet::new(), 0);
    for cycle in 0..cycles {
        let shape = ["halves", "ring", "bridge", "one-way", "flapping"][cycle % 5];
        for node in nodes.iter_mut() {
            drop(node.ask(&format!("write {KEYS} {cycle}")));
        }
        // A node is declared down after 1.6 to 3.5 s, and a link is given up after 5 s.
        let durations: &[u64] = match shape {
            "flapping" => &[2_500, 700, 1_800],
            "ring" | "bridge" => &[6_000],
            _ => &[4_000],
        };
        for milliseconds in durations {
            machines[..2 + cycle % 4].rotate_left(1);
            let cuts = cuts(shape, machines);
            network.switch.set_blackholes(&cuts, true);
            sleep(Duration::from_millis(*milliseconds));
            network.switch.set_blackholes(&cuts, false);
            sleep(Duration::from_millis(300));
        }
        eventually(|| check_members(&mut nodes));
        acknowledged.extend(nodes.iter_mut().flat_map(|node| node.ask("acknowledged")));
        eventually(|| {
            let notes = BTreeSet::from_iter(nodes[cycle % 5].ask(&format!("read {KEYS}")));
            let missing: Vec<_> = acknowledged.difference(&notes).collect();
            check_each_runs_once(&mut nodes, KEYS)?;
            if missing.is_empty() {
                Ok(())
            } else {
                Err(format!("after {shape} these writes are missing: {missing:?}"))
            }
        });
        starts = nodes.iter_mut().flat_map(Machine::seen).filter(|line| line.starts_with("init")).count();
        println!(
            "cycle {} of {cycles}, {shape}: {} writes and {starts} starts so far",
            cycle + 1,
            acknowledged.len()
        );
    }
    assert!(starts > KEYS as usize && !acknowledged.is_empty(), "there were no duplicates");
}
