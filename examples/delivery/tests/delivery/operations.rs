//! What a service goes through in a year, on three real programs, while orders arrive.

use std::time::Instant;

use serde_json::Value;
use throng_test_support::program::run;

use crate::nodes::{CURRENT, Nodes, PREVIOUS};
use crate::traffic::Traffic;

#[tokio::test]
#[ignore = "needs two idle processors"]
async fn the_books_agree_with_every_order_after_kills_deploys_a_second_shard_and_a_restore() {
    let began = Instant::now();
    let announce = |what| println!("{:5.1} s: {what}", began.elapsed().as_secs_f64());
    let nodes = Nodes::new();
    nodes.start_all(PREVIOUS).await;
    let mut traffic = Traffic::sign_up(&nodes).await;

    let operations = async {
        let oldest = place_with_version(&nodes, &traffic, 1).await;
        announce("each node is killed, and one loses its disk");
        for node in 0..3 {
            kill(&nodes, &traffic, node).await;
            if node == 1 {
                nodes.wipe(node);
            }
            nodes.start(node, PREVIOUS).await;
        }

        announce("a deploy changes the saved type");
        deploy(&nodes, &traffic, CURRENT).await;
        let newer = place_with_version(&nodes, &traffic, 2).await;

        announce("it is rolled back");
        deploy(&nodes, &traffic, PREVIOUS).await;
        traffic.finish(&newer).await;
        assert_version(&nodes, &newer, 1).await;

        announce("it is deployed again, with a second shard");
        nodes.has_second_shard.set(true);
        deploy(&nodes, &traffic, CURRENT).await;
        rebalance(&nodes).await;
        kill(&nodes, &traffic, 0).await;
        nodes.start(0, CURRENT).await;
        traffic.finish(&oldest).await;
        assert_version(&nodes, &oldest, 2).await;
    };
    traffic.during(operations).await;
    traffic.audit().await;

    announce("a backup is restored onto empty disks");
    back_up_and_restore(&nodes).await;
    // A restore ends all sessions (AC20).
    traffic.log_in_again().await;
    // A late repeat of the first request is still recognised.
    traffic.send_order(0).await;
    traffic.during(traffic.wait_for_orders(4)).await;
    let orders = traffic.audit().await;
    announce("the books agree");
    let failed = nodes.failed_requests.get();
    println!("{orders} orders, {} requests; {failed} failed, all at killed nodes", nodes.requests.get());
    assert!(failed > 0, "no request has met a killed node");
}

/// Kills a node, and waits until the others have finished orders without it.
async fn kill(nodes: &Nodes, traffic: &Traffic<'_>, node: usize) {
    nodes.wait_until_dispensable(node).await;
    nodes.kill(node);
    traffic.wait_for_orders(5).await;
}

pub(crate) async fn deploy(nodes: &Nodes, traffic: &Traffic<'_>, program: &str) {
    for node in 0..3 {
        nodes.wait_until_dispensable(node).await;
        nodes.stop(node).await;
        nodes.start(node, program).await;
        traffic.wait_for_orders(2).await;
    }
}

async fn place_with_version(nodes: &Nodes, traffic: &Traffic<'_>, version: u32) -> String {
    let id = traffic.place().await;
    assert_version(nodes, &id, version).await;
    id
}

async fn assert_version(nodes: &Nodes, id: &str, version: u32) {
    let shown = nodes.throng(&format!("--node a store show orders \"{id}\"")).await;
    assert!(shown.contains(&format!("version {version}")), "{shown}");
    assert_eq!(shown.contains("history"), version == 2, "{shown}");
}

pub(crate) async fn rebalance(nodes: &Nodes) {
    nodes.wait_until_dispensable(0).await;
    nodes.throng("--node a store rebalance").await;
    let reply: Value = serde_json::from_str(&nodes.throng("--node a store shards --json").await).unwrap();
    assert_eq!(reply["shards"]["shards"][1]["slots"]["orders"], 512, "{reply}");
}

async fn back_up_and_restore(nodes: &Nodes) {
    nodes.throng("--node b store backup night.backup").await;
    for program in [CURRENT, PREVIOUS] {
        let check = run(nodes.command(program).args(["check-data", "night.backup"])).await;
        assert!(check.status.success(), "{check:?}");
    }
    tokio::join!(nodes.stop(0), nodes.stop(1), nodes.stop(2));
    for node in 0..3 {
        nodes.wipe(node);
    }
    nodes.throng("store restore night.backup --folder delivery.data/a").await;
    nodes.start_all(CURRENT).await;
}
