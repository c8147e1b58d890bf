//! Moves keep values, revisions and positions, whatever interrupts them.

use std::{sync::atomic::Ordering::Relaxed, time::Duration};

use throng::{
    Node,
    store::{Store, limits::VALUE_BYTES_MAX, shards::RebalanceOptions},
};
use tokio::time::sleep;

use super::{
    contents::{KEYS, Model, read_carts},
    site::Site,
};

#[tokio::test(start_paused = true)]
async fn z7_random_operations_match_a_model_while_slots_leave_and_return() {
    for seed in 0..3 {
        println!("seed {seed}");
        let site = Site::new(&["two", "three"]);
        let programs = [site.program(seed).await, site.program(seed + 100).await];
        let mut model = Model::fill(&programs[0].store, seed).await;
        for retire in [None, Some("two"), None, Some("three"), Some("two")] {
            let options = retire.map(RebalanceOptions::retiring).unwrap_or_default();
            programs[0].sharding.start(&options).await.unwrap();
            while programs[0].sharding.progress().await.unwrap().is_some() {
                for program in &programs {
                    model.random_operation(&program.store).await;
                }
            }
            model.assert_settled(&programs[1]).await;
        }
        assert_eq!(programs[1].sharding.names().len(), 1);
        for program in programs {
            program.store.close().await.unwrap();
        }
    }
}

/// Returns false if the rebalance has ended before that commit.
async fn interrupt_after(commits: i64, is_cancelled: bool) -> bool {
    println!("after {commits} commits");
    let site = Site::new(&["two"]);
    let first = site.program(1).await;
    let mut model = Model::fill(&first.store, 1).await;
    first.sharding.start(&RebalanceOptions::default()).await.unwrap();
    first.commits_left.store(commits, Relaxed);
    while let Ok(progress) = first.sharding.progress().await {
        if progress.is_none() {
            return false;
        }
        sleep(Duration::from_millis(100)).await;
    }
    let second = site.program(2).await;
    if is_cancelled {
        second.sharding.cancel().await.unwrap();
    }
    for number in 0..KEYS {
        model.write(&second.store, number, Some(vec![1, 1])).await;
    }
    second.until_rebalanced().await;
    model.assert_settled(&second).await;
    assert!(is_cancelled || second.sharding.plan(&RebalanceOptions::default()).await.unwrap().is_empty());
    true
}

fn interrupt_after_each_commit(is_cancelled: bool) {
    let runtime = || tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build();
    let runs =
        (1..).take_while(|commits| runtime().unwrap().block_on(interrupt_after(*commits, is_cancelled)));
    assert!(runs.count() > 18, "each of six handovers has three commits");
}

#[test]
fn z7_another_node_finishes_a_move_that_is_interrupted_after_any_commit() {
    interrupt_after_each_commit(false);
}

#[test]
fn z7_another_node_undoes_a_move_that_is_interrupted_after_any_commit() {
    interrupt_after_each_commit(true);
}

#[tokio::test(start_paused = true)]
async fn z7_a_new_shard_that_fails_during_the_copy_can_be_given_up_and_added_again() {
    let site = Site::new(&["two"]);
    let program = site.program(1).await;
    let sharding = &program.sharding;
    let mut model = Model::fill(&program.store, 1).await;
    sharding.start(&RebalanceOptions::default().with(|slow| slow.bytes_per_second_max = 1)).await.unwrap();
    while sharding.progress().await.unwrap().unwrap().entries_copied == 0 {}
    site.0["two"].is_down.store(true, Relaxed);
    assert!(sharding.progress().await.unwrap().unwrap().problem.unwrap().contains(r#"shard "two""#));
    sharding.cancel().await.unwrap();
    program.until_rebalanced().await;
    sharding.rebalance(&RebalanceOptions::retiring("two")).await.unwrap();
    for number in 0..KEYS / 2 {
        model.write(&program.store, number, None).await;
    }
    model.assert_settled(&program).await;

    // Its old copies must not bring the removed keys back.
    site.0["two"].is_down.store(false, Relaxed);
    sharding.rebalance(&RebalanceOptions::default()).await.unwrap();
    model.assert_settled(&program).await;
}

#[tokio::test(start_paused = true)]
async fn z7_values_of_the_greatest_size_move_at_the_given_rate() {
    let program = Site::new(&["two"]).program(1).await;
    let mut model = Model::fill(&program.store, 1).await;
    for number in [1, 2, 3, 4, 6, 7] {
        model.write(&program.store, number, Some(vec![1; VALUE_BYTES_MAX])).await;
    }
    let began = tokio::time::Instant::now();
    let options = RebalanceOptions::default().with(|options| options.bytes_per_second_max = 1 << 20);
    program.sharding.rebalance(&options).await.unwrap();
    assert!(began.elapsed() >= Duration::from_secs(24), "12 MiB are read to copy, and again to remove");
    model.assert_settled(&program).await;
}

#[tokio::test(start_paused = true)]
async fn z9_a_snapshot_fills_any_number_of_shards_whose_slots_can_move_again() {
    let origin = Site::new(&["two"]).program(1).await;
    let mut model = Model::fill(&origin.store, 1).await;
    origin.sharding.rebalance(&RebalanceOptions::default()).await.unwrap();
    let plain = Store::in_memory(&Node::new("plain"));
    plain.import(origin.store.export().await.unwrap()).await.unwrap();
    assert_eq!(read_carts(&plain).await, model.contents);

    let copy = Site::new(&["b", "c", "d"]).program(2).await;
    copy.store.import(origin.store.export().await.unwrap()).await.unwrap();
    let status = copy.sharding.status().await.unwrap();
    assert_eq!(Vec::from_iter(status.iter().map(|shard| shard.slots["carts"].len())), [256; 4]);
    copy.sharding.start(&RebalanceOptions::retiring("c")).await.unwrap();
    while copy.sharding.progress().await.unwrap().is_some() {
        model.random_operation(&copy.store).await;
    }
    model.assert_settled(&copy).await;
    let refusal = copy.store.import(origin.store.export().await.unwrap()).await.unwrap_err();
    assert!(refusal.to_string().contains("not empty"), "{refusal}");
}
