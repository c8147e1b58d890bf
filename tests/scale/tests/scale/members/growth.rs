//! Guards the counts of `cargo xtask bench scale`, at 12 and 24 nodes.

use throng_scale::{
    Deployment, Traffic,
    costs::{self, APPLICATION},
    node_name, simulate,
};

const SIZES: [usize; 2] = [12, 24];

/// The limit for the growth of a cost that does not depend on the number of nodes.
const CONSTANT: f64 = 1.2;
/// The limit for a cost in proportion to the nodes. A cost that grows with their square has a growth of 4.
const PROPORTIONAL: f64 = 2.3;

#[track_caller]
fn assert_growth(what: &str, figure: fn(&Traffic) -> f64, [small, large]: [&Traffic; 2], limit: f64) {
    let growth = figure(large) / figure(small);
    println!("{what}: {growth:.2} times\n  12 nodes: {small}\n  24 nodes: {large}");
    assert!(figure(small) > 0.0, "nothing was counted for {what}");
    assert!(growth <= limit, "twice the nodes have {growth:.2} times the {what}; the limit is {limit}");
}

#[test]
fn k32_k33_an_application_has_quiet_links_and_joins_at_a_cost_in_proportion_to_the_nodes() {
    let [small, large] = SIZES.map(|nodes| simulate(costs::members(nodes, APPLICATION)));
    // The share of the membership protocol falls with the number of links, which would hide other growth.
    let small_link = small.idle.without_membership().per(SIZES[0] - 1);
    let large_link = large.idle.without_membership().per(SIZES[1] - 1);
    assert_growth("idle bytes on a link", Traffic::bytes, [&small_link, &large_link], CONSTANT);
    // This is 30 KB a second at 100 nodes.
    assert!(large.idle.bytes() <= 300.0 * SIZES[1] as f64, "an idle node sends {}", large.idle);
    assert_growth("frames for a join", Traffic::frames, [&small.join, &large.join], PROPORTIONAL);
    assert_growth("frames for a leave", Traffic::frames, [&small.leave, &large.leave], PROPORTIONAL);
}

/// Each node told all others about each new link, so a join cost 35 address frames per node at 25 nodes.
#[test]
fn k33_a_node_that_joins_leaves_or_fails_costs_each_node_a_few_frames() {
    for nodes in SIZES {
        for (event, traffic) in simulate(membership_changes(nodes)) {
            let traffic = traffic.per(nodes);
            println!("{event}, for each of {nodes} nodes: {traffic}");
            assert!(traffic.without_membership().frames() <= 5.0, "{event} at {nodes} nodes: {traffic}");
            // Each node gossips each of up to two changes ten times.
            assert!(traffic.frames() <= 25.0, "{event} at {nodes} nodes: {traffic}");
        }
    }
}

async fn membership_changes(nodes: usize) -> [(&'static str, Traffic); 6] {
    let mut deployment = Deployment::start(nodes, &[]).await;
    let idle = deployment.measure_idle().await;
    let changes = [
        ("a join at one seed", deployment.measure(async |all| all.join(nodes, 1).await).await),
        ("a leave", deployment.measure(async |all| all.stop(0).await).await),
        ("a join at all seeds", deployment.measure(async |all| all.join(0, nodes).await).await),
        ("a crash", deployment.measure(async |all| all.crash(5).await).await),
        ("a restart", deployment.measure(async |all| all.join(5, 3).await).await),
        ("a silent node", deployment.measure(async |all| all.cluster.pause(&node_name(7))).await),
    ];
    assert_eq!(deployment.hosts[&0].node.cluster().nodes().len(), nodes - 1, "the silent node is down");
    changes.map(|(event, traffic)| (event, traffic.minus(&idle)))
}

#[test]
fn k34_a_broadcast_to_two_nodes_costs_the_same_in_a_larger_cluster() {
    let [small, large] = SIZES.map(|nodes| simulate(costs::broadcasts(nodes)).to_two_nodes);
    assert_growth("bytes for a broadcast", Traffic::bytes, [&small, &large], CONSTANT);
}

#[test]
fn k38_a_due_timer_costs_the_leader_the_same_in_a_larger_cluster() {
    let [small, large] = SIZES.map(|nodes| simulate(costs::due_timer(nodes)));
    assert_growth("bytes for a due timer", Traffic::bytes, [&small, &large], CONSTANT);
}
