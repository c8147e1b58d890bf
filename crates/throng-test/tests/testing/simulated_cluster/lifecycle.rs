//! Starts with seeds and orderly stops of simulated nodes.

use std::time::Duration;

use throng::prelude::*;
use throng_test::SimulatedCluster;
use tokio::{sync::mpsc, time::sleep};

/// Takes a second to shut down, and then tells how many other nodes are up.
#[derive(Clone)]
struct Shop(throng_cluster::Cluster, mpsc::UnboundedSender<usize>);

impl GenServer for Shop {
    type Args = Shop;

    async fn init(shop: Shop, _: &mut Ctx<Self>) -> Init<Self> {
        Ok(shop)
    }

    async fn terminate(&mut self, _: &Exit, _: &mut Ctx<Self>) {
        sleep(Duration::from_secs(1)).await;
        self.1.send(self.0.nodes().len()).unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_that_stops_shuts_its_processes_down_before_it_leaves_and_can_start_again() {
    let mut cluster = SimulatedCluster::new();
    let (north, south) = (cluster.start("north").await, cluster.start("south").await);
    let (sender, mut nodes_at_the_end) = mpsc::unbounded_channel();
    let shop = south.start(Shop::child(Shop(south.cluster().clone(), sender))).await.unwrap();

    cluster.stop("south", &[shop.into()]).await;
    assert_eq!(nodes_at_the_end.recv().await, Some(1));
    assert_eq!((south.processes().count(), cluster.nodes().count()), (0, 1));
    throng_test_support::eventually("south is down", || north.cluster().nodes().is_empty()).await;

    cluster.start("south").await;
    assert_eq!(north.cluster().nodes().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_node_is_alone_until_its_seed_starts() {
    let mut cluster = SimulatedCluster::new();
    cluster.start("north").await;
    let south = cluster.start_with_seeds("south", &["west"]).await;
    sleep(Duration::from_secs(3)).await;
    assert!(south.cluster().nodes().is_empty());

    cluster.start_with_seeds("west", &["north"]).await;
    throng_test_support::soon("south meets north", south.cluster().wait_for("north")).await;
}
