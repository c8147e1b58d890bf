//! Kills, pauses and partitions at each step of a growth and of a decommission.

use std::time::Duration;

use throng_durable::__private::LayoutGoal;
use throng_test_support::{Rng, first_seed, variable};
use tokio::time::sleep;

use super::nodes::{GROW, Nodes, decommission, names};

#[tokio::test(start_paused = true)]
async fn z13_z14_faults_at_each_step_lose_nothing_and_fork_no_shard() {
    let first = first_seed();
    for seed in first..first + variable("THRONG_SEEDS").unwrap_or(1) {
        println!("THRONG_SEED={seed}");
        let mut rng = Rng::from(seed);
        let mut nodes = Nodes::new(seed);
        nodes.start("abc").await;
        change_through_faults(&mut nodes, &GROW, &mut rng).await;
        nodes.start("def").await;
        nodes.until_voters("abc").await;
        change_through_faults(&mut nodes, &GROW, &mut rng).await;
        nodes.until_voters("abc def").await;
        let (leaving, staying) = rng.one_of([("def", "abc"), ("abc", "def"), ("ace", "bdf")]);
        change_through_faults(&mut nodes, &decommission(leaving), &mut rng).await;
        nodes.until_empty(leaving).await;
        nodes.crash(leaving).await;
        nodes.until_voters(staying).await;
        nodes.audit().await;
        nodes.crash(staying).await;
    }
}

async fn change_through_faults(nodes: &mut Nodes, goal: &LayoutGoal, rng: &mut Rng) {
    let id = nodes.begin(goal).await;
    let mut step = 0;
    while nodes.until_step(id, step).await {
        // The second step of a growth pauses before its first move.
        let sharding = nodes.store().sharding().unwrap();
        if *goal == GROW && step == 1 && rng.chance(75) {
            nodes.until("the new shard joins", async || sharding.names().len() > 1).await;
        }
        sleep(Duration::from_millis(rng.below(1_000))).await;
        print!("{goal:?}, step {step}: ");
        strike(nodes, rng).await;
        step += usize::from(!rng.one_in(3));
    }
}

/// The home's leader carries out the steps, so it is a victim more often.
async fn strike(nodes: &mut Nodes, rng: &mut Rng) {
    let mut victims = names(&nodes.letters());
    let first = nodes.store().replication().unwrap().leader.filter(|_| rng.chance(60));
    let first = first.or_else(|| rng.pick(&Vec::from_iter(victims.clone())).cloned());
    victims.retain(|name| Some(name) == first.as_ref() || rng.one_in(4));
    let victims = Vec::from_iter(victims.iter().map(String::as_str));
    let time = Duration::from_millis(rng.between(100, 7_000));
    let kind = rng.one_of(["kill", "kill", "partition", "partition", "pause"]);
    println!("{kind} of {victims:?} for {time:?}");
    match kind {
        "kill" => {
            nodes.crash(&victims.concat()).await;
            sleep(time).await;
            nodes.start(&victims.concat()).await;
        }
        "partition" => {
            nodes.cluster.partition(&victims);
            sleep(time).await;
        }
        _ => {
            nodes.cluster.pause(victims[0]);
            sleep(time).await;
            nodes.cluster.resume(victims[0]);
        }
    }
    nodes.cluster.repair().await;
}
