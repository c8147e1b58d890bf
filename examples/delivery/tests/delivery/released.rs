//! Upgrades from the released service, and rollbacks to it.
//!
//! Its store has two shards, indexes, accounts, jobs, and a suspended workflow for each open order.

use throng_test_support::{program::run, released_program, released_version, until};

use crate::nodes::{CURRENT, Nodes};
use crate::operations::{deploy, rebalance};
use crate::traffic::Traffic;

#[tokio::test]
#[ignore = "needs two idle processors, and the released programs"]
async fn three_nodes_are_upgraded_in_turn_and_rolled_back_under_calls_and_jobs() {
    let nodes = Nodes::new();
    let traffic = start_release(&nodes).await;
    for program in [CURRENT, &released()] {
        let order = suspend_order(&nodes, &traffic).await;
        traffic.during(deploy(&nodes, &traffic, program)).await;
        finish_and_audit(&traffic, &order).await;
    }
}

/// The nodes are killed, so the next program also has to recover their files.
#[tokio::test]
#[ignore = "needs two idle processors, and the released programs"]
async fn shards_open_whole_after_an_upgrade_and_a_rollback() {
    let nodes = Nodes::new();
    let traffic = start_release(&nodes).await;
    for program in [CURRENT, &released()] {
        let order = suspend_order(&nodes, &traffic).await;
        for node in 0..3 {
            nodes.kill(node);
        }
        nodes.start_all(program).await;
        finish_and_audit(&traffic, &order).await;
    }
}

#[tokio::test]
#[ignore = "needs two idle processors, and the released programs"]
async fn a_backup_of_shards_is_restored_whole() {
    let nodes = Nodes::new();
    let traffic = start_release(&nodes).await;
    let order = suspend_order(&nodes, &traffic).await;
    let throng = released_program(&released_version(), "throng").display().to_string();
    for (program, words) in
        [(&*throng, "--node a store backup old.backup"), (CURRENT, "check-data old.backup")]
    {
        let output = run(nodes.command(program).args(words.split(' '))).await;
        assert!(output.status.success(), "{words}: {output:?}");
    }
    for node in 0..3 {
        nodes.kill(node);
        nodes.wipe(node);
    }
    nodes.throng("store restore old.backup --folder delivery.data/a").await;
    nodes.start_all(CURRENT).await;
    finish_and_audit(&traffic, &order).await;
}

/// Starts three released nodes, which finish some orders and spread them over two shards.
async fn start_release(nodes: &Nodes) -> Traffic<'_> {
    nodes.has_second_shard.set(true);
    nodes.start_all(&released()).await;
    let traffic = Traffic::sign_up(nodes).await;
    traffic.during(traffic.wait_for_orders(8)).await;
    rebalance(nodes).await;
    traffic.audit().await;
    traffic
}

/// Places an order, and returns its id when its workflow waits for the staff.
async fn suspend_order(nodes: &Nodes, traffic: &Traffic<'_>) -> String {
    let order = traffic.place().await;
    let list = "--node a jobs list --state suspended --json";
    until("the workflow is suspended", async || nodes.throng(list).await.contains(&order)).await;
    order
}

async fn finish_and_audit(traffic: &Traffic<'_>, order: &str) {
    traffic.finish(order).await;
    traffic.audit().await;
}

fn released() -> String {
    released_program(&released_version(), "delivery").display().to_string()
}
