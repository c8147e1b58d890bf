//! Runs seeds of the simulation. Each has a program of its own, because process ids depend on what has run
//! before.

use std::{
    env,
    hash::{DefaultHasher, Hash, Hasher},
    sync::{Arc, Mutex},
    thread,
    time::Instant,
};

use serde::{Deserialize, Serialize};
use serde_json::json;
use throng_chaos::durable::{JournalEvent, report_voter_changes};
use throng_test_support::{rerun, variable};

use super::{
    clients::CALL_TIMEOUT,
    controls::{CONTROLS, Planted},
    counts::Counts,
    plan::{FaultKind, Plan},
    scenario::{self, Load, Outcome},
    simulation::SimulatedNodes,
};
use crate::{seed_range::seeds, simulation::print_logs};

pub(super) const ONE_SEED: &str = "durable::seeds::one_seed";
const RESULT_PREFIX: &str = "result: ";

/// The result of one seed.
#[derive(Serialize, Deserialize)]
pub(super) struct SeedRun {
    pub(super) violations: Vec<String>,
    counts: Counts,
    /// The number of frames, and a hash of their times, nodes, kinds and sizes.
    frames: (usize, u64),
}

impl SeedRun {
    /// `test` runs one seed, and [reports](SeedRun::report) it.
    pub(super) fn new(test: &str, seed: u64, control: Option<&str>) -> SeedRun {
        let mut command = rerun(test);
        command.env("THRONG_SEED", seed.to_string()).envs(control.map(|name| ("THRONG_CONTROL", name)));
        let ran = command.output().unwrap();
        let [output, errors] = [&ran.stdout, &ran.stderr].map(|bytes| String::from_utf8_lossy(bytes));
        let result = output.lines().find_map(|line| line.strip_prefix(RESULT_PREFIX));
        serde_json::from_str(
            result.unwrap_or_else(|| panic!("{}\n{}\n{output}", replay(test, seed), errors.trim())),
        )
        .unwrap()
    }

    pub(super) fn report(test: &str, seed: u64, outcome: Outcome, nodes: &SimulatedNodes<'_>) {
        let Outcome { violations, counts } = outcome;
        let run = SeedRun { violations, counts, frames: summarize_frames(nodes) };
        println!("{}\n{RESULT_PREFIX}{}", run.counts, json!(run));
        run.assert_passed(test, seed);
    }

    fn assert_passed(&self, test: &str, seed: u64) {
        assert!(self.violations.is_empty(), "{}\n{}", replay(test, seed), self.violations.join("\n"));
    }
}

#[test]
#[ignore = "needs minutes"]
fn for_minutes_the_simulation_loses_and_doubles_no_write_and_is_linearizable() {
    run_seeds(ONE_SEED, "durable processes", 3);
}

/// Runs the [`seeds`] of a simulation. It leaves one processor to the real nodes.
pub(super) fn run_seeds(test: &str, title: &str, default_count: u64) {
    let began = Instant::now();
    let seeds = Mutex::new(seeds(default_count));
    let counts = Mutex::new(Counts::default());
    let next_seed = || seeds.lock().unwrap().next();
    let run_seeds = || {
        while let Some(seed) = next_seed() {
            let run = SeedRun::new(test, seed, None);
            run.assert_passed(test, seed);
            let mut counts = counts.lock().unwrap();
            counts.merge(run.counts);
            counts.add("seeds", "in all", 1);
        }
    };
    thread::scope(|scope| {
        let threads = thread::available_parallelism().map_or(1, usize::from).max(2) - 1;
        (0..threads).for_each(|_| drop(scope.spawn(run_seeds)));
    });
    let counts = counts.into_inner().unwrap();
    println!("{title} in the simulation, in {:.0?}:\n{counts}", began.elapsed());
}

#[test]
fn a_seed_repeats_with_the_same_frames() {
    /// Its cluster has only three nodes.
    const SEED: u64 = 2;
    assert_repeats(ONE_SEED, SEED);
}

pub(super) fn assert_repeats(test: &str, seed: u64) {
    let (first, second) = thread::scope(|scope| {
        let first = scope.spawn(|| SeedRun::new(test, seed, None));
        let second = SeedRun::new(test, seed, None);
        (first.join().unwrap(), second)
    });
    first.assert_passed(test, seed);
    assert_eq!(
        first.frames,
        second.frames,
        "the runs differ; THRONG_FRAMES=1 prints their frames. {}",
        replay(test, seed)
    );
}

/// Runs `THRONG_SEED`, with the planted fault that `THRONG_CONTROL` names. `RUST_LOG` prints the logs of the
/// nodes.
#[tokio::test(start_paused = true)]
#[ignore = "needs THRONG_SEED, and a program of its own"]
async fn one_seed() {
    let seed = variable("THRONG_SEED").unwrap_or(0);
    let control = env::var("THRONG_CONTROL")
        .ok()
        .map(|name| CONTROLS.iter().find(|control| control.name == name).unwrap());
    let plan = control.map_or_else(|| Plan::new(seed, FaultKind::ALL), |control| control.plan(seed));
    print_logs();
    let changes = count_voter_changes();
    let mut nodes = SimulatedNodes::new(&plan, control.map_or(Planted::Nothing, |control| control.planted));
    let cluster = async |actions, reports| nodes.serve(actions, reports).await;
    let mut outcome = scenario::run(&plan, Load { period: 15, timeout: CALL_TIMEOUT }, cluster).await;
    outcome.counts.merge(changes.lock().unwrap().clone());
    SeedRun::report(ONE_SEED, seed, outcome, &nodes);
}

fn count_voter_changes() -> Arc<Mutex<Counts>> {
    let counts = Arc::new(Mutex::new(Counts::default()));
    let shared = counts.clone();
    report_voter_changes(move |event| {
        if let JournalEvent::VoterChanged(change) = event {
            shared.lock().unwrap().add("changes of voters", change, 1);
        }
    });
    counts
}

fn summarize_frames(nodes: &SimulatedNodes<'_>) -> (usize, u64) {
    let (frames, mut hasher) = (nodes.cluster.frames(), DefaultHasher::new());
    if env::var_os("THRONG_FRAMES").is_some() {
        for frame in frames.iter() {
            println!("{frame:?}");
        }
    }
    for frame in frames.iter() {
        (frame.at, &frame.from, &frame.to, frame.kind, frame.bytes).hash(&mut hasher);
    }
    (frames.len(), hasher.finish())
}

fn replay(test: &str, seed: u64) -> String {
    format!(
        "Replay with\nTHRONG_SEED={seed} cargo test-workspace --test chaos -- --ignored --nocapture {test}"
    )
}
