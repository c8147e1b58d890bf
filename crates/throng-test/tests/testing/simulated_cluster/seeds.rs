//! Runs the simulation of [`faults`](crate::simulated_cluster::faults) from many seeds, and replays them.
//!
//! Each run is a separate program: process ids depend on what has run before.

use std::{
    env,
    process::Command,
    sync::atomic::{AtomicU64, Ordering},
    thread,
};

use crate::simulated_cluster::faults::variable;

const CARGO_TEST: &str = "cargo test-workspace --test testing --";

/// The command that runs one seed.
fn replay_command(seed: u64, minutes: u64) -> String {
    format!(
        "THRONG_SEED={seed} THRONG_MINUTES={minutes} {CARGO_TEST} --ignored --exact simulated_cluster::faults::one_seed --nocapture"
    )
}

/// Runs a command, with this program in the place of cargo. Returns its output; after a failure the command
/// is the last line.
fn run(command: &str) -> Result<String, String> {
    let mut shell = Command::new("sh");
    shell.args(["-c", &command.replace(CARGO_TEST, "\"$0\"")]).arg(env::current_exe().unwrap());
    let output = shell.env("RUST_BACKTRACE", "0").output().unwrap();
    let [text, errors] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    if output.status.success() { Ok(text) } else { Err(format!("{text}{errors}\n{command}")) }
}

fn lines_with<'a>(output: &'a str, text: &str) -> Vec<&'a str> {
    output.lines().filter(|line| line.contains(text)).collect()
}

/// Runs a seed twice, and compares time, nodes, kind and length of all frames, in their order.
fn check_seed(seed: u64, minutes: u64) {
    let command = format!("THRONG_FRAMES=1 {}", replay_command(seed, minutes));
    let outputs = [(); 2].map(|()| run(&command).unwrap_or_else(|failure| panic!("{failure}")));
    let [first, second] = outputs.each_ref().map(|output| lines_with(output, "SimulatedFrame"));
    for (number, (first, second)) in first.iter().zip(&second).enumerate() {
        assert_eq!(first, second, "frame {number} differs between two runs of\n{command}");
    }
    assert!(
        first.len() == second.len() && first.len() > 1_000,
        "{} and {} frames\n{command}",
        first.len(),
        second.len()
    );
}

/// `THRONG_SEEDS` is the number of seeds, each of which runs for `THRONG_MINUTES` of virtual time.
/// `THRONG_FIRST_SEED` lets a long run be done in parts.
#[test]
fn k3_k8_k18_five_nodes_keep_their_guarantees_under_random_faults_and_each_seed_repeats() {
    let (seeds, minutes) = (variable("THRONG_SEEDS").unwrap_or(4), variable("THRONG_MINUTES").unwrap_or(1));
    let first = variable("THRONG_FIRST_SEED").unwrap_or(0);
    let next = AtomicU64::new(first);
    let run_seeds = || loop {
        let seed = next.fetch_add(1, Ordering::Relaxed);
        if seed >= first + seeds {
            return;
        }
        check_seed(seed, minutes);
    };
    thread::scope(|scope| {
        let threads = thread::available_parallelism().map_or(1, usize::from);
        (0..threads).for_each(|_| drop(scope.spawn(run_seeds)));
    });
}

#[test]
fn a_planted_fault_is_found_and_its_replay_command_reproduces_it() {
    let planted = |seed| run(&format!("THRONG_PLANTED_FAULT=1 {}", replay_command(seed, 1)));
    let failure = (0..20).find_map(|seed| planted(seed).err()).expect("no seed found the fault");
    let violations = lines_with(&failure, " after Some(");
    assert!(!violations.is_empty(), "{failure}");
    let replayed = run(failure.lines().last().unwrap()).unwrap_err();
    assert_eq!(lines_with(&replayed, " after Some("), violations);
}
