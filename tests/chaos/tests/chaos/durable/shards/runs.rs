//! Chooses the shards and the faults of a seed, and runs it on real programs or in the simulation.

use std::{env, time::Duration};

use throng_chaos::durable::shards::ShardSettings;
use throng_durable::PlantedFault;
use throng_test_support::{HANG, Postgres, Rng, variable};

use super::{
    rebalances::{FAULTS_BY_PHASE, SHARDS},
    workload,
};
use crate::{
    durable::{
        clients::CALL_TIMEOUT,
        controls::{Planted, SEEDS_MAX},
        counts::Counts,
        plan::{
            Fault,
            FaultKind::{self, *},
            Plan,
        },
        programs::{RealNodes, conclude, folder_of},
        scenario::Load,
        seeds::{SeedRun, assert_repeats, run_seeds},
        simulation::SimulatedNodes,
    },
    schedule::name,
    seed_range::seeds,
    simulation::print_logs,
};

const ONE_SEED: &str = "durable::shards::runs::one_seed";
const FAULTS: usize = 8;
/// The kinds of faults besides kills, pauses and partitions.
const SIMULATED: &[FaultKind] = &[Stop, KillOfAll, Isolation, OneWayCuts, SlowLinks, Suspend, WrongClock];
const OF_PROGRAMS: &[FaultKind] = &[Stop, KillOfAll, OneWayCuts, DatabaseCrash, DatabaseCrash, DatabaseCut];
/// As `THRONG_CONTROL`, it takes all faults out of a seed. Then no call may fail.
const CALM: &str = "Calm";
/// Each planted fault with the kind of fault that reveals it, if it needs one, and with its symptoms.
const CONTROLS: [(PlantedFault, Option<FaultKind>, &[&str]); 4] = [
    (PlantedFault::NoReadCheck, Some(Pause), &["is not linearizable", "scans have missed"]),
    (PlantedFault::NoNotes, None, &["acknowledged writes are"]),
    (PlantedFault::NoReceipt, Some(Kill), &["are doubled"]),
    (PlantedFault::NoPause, None, &["in a backup"]),
];

/// Two seeds give it both kinds of home.
#[tokio::test]
#[ignore = "needs minutes, PostgreSQL, /proc and the address 127.0.0.2"]
async fn z5_on_voters_and_postgres_moves_under_faults_lose_and_double_nothing() {
    let mut counts = Counts::default();
    for seed in seeds(2) {
        counts.merge(run_on_programs(seed).await);
    }
    println!("shards on voters and PostgreSQL:\n{counts}");
    assert!(counts.of(FAULTS_BY_PHASE, "Moving") > 0, "no fault has struck a move");
}

#[test]
#[ignore = "needs minutes"]
fn z5_in_the_simulation_moves_under_faults_lose_and_double_nothing() {
    run_seeds(ONE_SEED, "shards", 1);
}

#[test]
#[ignore = "needs half a minute"]
fn z7_without_faults_no_call_scan_or_backup_fails_during_moves() {
    let run = SeedRun::new(ONE_SEED, 0, Some(CALM));
    assert!(run.violations.is_empty(), "{}", run.violations.join("\n"));
}

#[test]
#[ignore = "needs half a minute"]
fn the_simulation_repeats_a_seed_with_the_same_frames() {
    assert_repeats(ONE_SEED, 0);
}

#[test]
#[ignore = "needs minutes"]
fn the_simulation_notices_each_planted_fault() {
    for (fault, _, symptoms) in CONTROLS {
        let is_noticed = |seed: &u64| {
            let violations = SeedRun::new(ONE_SEED, *seed, Some(&format!("{fault:?}"))).violations.concat();
            symptoms.iter().any(|symptom| violations.contains(symptom))
        };
        let seed =
            (0..SEEDS_MAX).find(is_noticed).unwrap_or_else(|| panic!("all seeds have missed {fault:?}"));
        println!("seed {seed} has noticed {fault:?}");
    }
}

/// Runs `THRONG_SEED`, with the planted fault that `THRONG_CONTROL` names.
#[tokio::test(start_paused = true)]
#[ignore = "needs THRONG_SEED, and a program of its own"]
async fn one_seed() {
    let seed = variable("THRONG_SEED").unwrap_or(0);
    let mut plan = with_families(plan(seed, 3 + usize::from(seed % 3 == 2), SHARDS.len(), SIMULATED));
    let mut planted = Planted::Nothing;
    match env::var("THRONG_CONTROL").as_deref() {
        Ok(CALM) => plan.overlapping.clear(),
        Ok(control) => {
            let (fault, kind, _) =
                CONTROLS.into_iter().find(|(fault, ..)| format!("{fault:?}") == control).unwrap();
            planted = Planted::InShards(fault);
            plan.overlapping.retain(|_| kind.is_some());
            for (_, strike) in &mut plan.overlapping {
                strike.kind = kind.unwrap();
                // A map is outdated only if the other nodes go on moving while one node is paused.
                if fault == PlantedFault::NoReadCheck {
                    *strike = Fault { strikes_leader: false, time: Duration::from_secs(8), seed, ..*strike };
                }
            }
        }
        Err(_) => {}
    }
    print_logs();
    let mut nodes = SimulatedNodes::new(&plan, planted);
    let serve = async |actions, reports| nodes.serve(actions, reports).await;
    let outcome = workload::run(&plan, Load { period: 25, timeout: CALL_TIMEOUT }, None, serve).await;
    SeedRun::report(ONE_SEED, seed, outcome, &nodes);
}

/// Two shards are in PostgreSQL. For odd seeds, the home is one of them.
async fn run_on_programs(seed: u64) -> Counts {
    let is_home_replicated = seed.is_multiple_of(2);
    let mut plan = with_families(plan(seed, 3, if is_home_replicated { 1 } else { 2 }, OF_PROGRAMS));
    if !is_home_replicated {
        plan.settings.voters.clear();
    }
    let server = Postgres::start().await;
    server.execute("CREATE DATABASE three").await;
    server.execute("CREATE DATABASE four").await;
    let folder = folder_of(&plan, "shards");
    let nodes =
        async |actions, reports| RealNodes::new(&plan, "shards", Some(server), reports).serve(actions).await;
    let outcome = workload::run(&plan, Load { period: 12, timeout: HANG / 6 }, Some(&folder), nodes).await;
    conclude(seed, &folder, &outcome.violations);
    outcome.counts
}

fn with_families(mut plan: Plan) -> Plan {
    plan.settings.shards.as_mut().unwrap().has_families = true;
    plan
}

/// Every second fault is a kill, a pause or a partition. Its time counts from the turn of its pair.
pub(in crate::durable) fn plan(
    seed: u64,
    nodes: usize,
    replicated_shards: usize,
    other_kinds: &[FaultKind],
) -> Plan {
    let rng = &mut Rng::from(seed.rotate_left(48) ^ 5);
    let mut plan = Plan { nodes, overlapping: Vec::new(), ..Plan::short(seed, other_kinds) };
    let (replicated, in_postgres) = SHARDS.split_at(replicated_shards);
    let voters_from = |first: usize| Vec::from_iter((first..first + 3).map(|node| name(node % nodes)));
    plan.settings.log_bytes_max = rng.one_of([256 << 10, 256 << 20]);
    plan.settings.shards = Some(ShardSettings {
        voters: replicated.iter().map(|shard| shard.to_string()).zip((1..).map(voters_from)).collect(),
        urls: in_postgres.iter().map(|shard| (shard.to_string(), String::new())).collect(),
        folder_prefix: "/data-".to_owned(),
        salt: rng.below(1_000_000),
        has_families: false,
    });
    for kind in [Kill, Pause, Partition].into_iter().cycle().skip(rng.below(3)).take(FAULTS / 2) {
        for kind in [kind, *rng.pick(other_kinds).unwrap()] {
            plan.overlapping.push((Duration::from_millis(rng.below(600)), Fault::new(kind, rng)));
        }
    }
    plan
}
