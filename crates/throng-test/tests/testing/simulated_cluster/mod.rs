//! Simulated clusters: connections are cut, and nodes crash and come back.

mod backpressure;
mod distributed;
mod durable;
mod failures;
mod faults;
mod gaps;
mod groups;
mod lifecycle;
mod membership;
mod ports;
mod seeds;
mod tables;

use std::time::Duration;

use throng::prelude::*;
use throng_cluster::NodeEvent;
use throng_test::{Probe, SimulatedCluster, SimulatedNode, assert_receive};
use tokio::time::{Instant, sleep};

/// Counts what is left in stock.
struct Stock(u64);

const STOCK: Name<Stock> = Name::new("stock");

impl GenServer for Stock {
    type Args = u64;

    async fn init(count: u64, _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Stock(count))
    }
}

#[server(remote = "stock")]
impl Stock {
    #[call]
    fn take(&mut self, count: u64) -> u64 {
        self.0 -= count;
        self.0
    }
}

async fn start_stock(node: &SimulatedNode) {
    node.cluster().serve(STOCK);
    node.start(Stock::child(10).name(STOCK)).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn k4_a_call_over_a_cut_connection_fails_and_works_again_after_the_repair() {
    let mut cluster = SimulatedCluster::new();
    let (shop, depot) = (cluster.start("shop").await, cluster.start("depot").await);
    start_stock(&depot).await;
    let stock = shop.cluster().remote("depot", STOCK);
    assert_eq!(stock.take(2).await.unwrap(), 8);

    cluster.cut("shop", "depot");
    let began = Instant::now();
    let error = stock.take(2).await.unwrap_err();
    assert!(matches!(error, CallError::NoConnection { .. }), "{error}");
    assert!(began.elapsed() < Duration::from_millis(2_500), "{:?}", began.elapsed());

    cluster.repair().await;
    let left = stock.take(2).await.unwrap();
    assert!(left == 6 || left == 4, "the message of the failed call may have been handled: {left}");
}

#[tokio::test(start_paused = true)]
async fn a_delay_slows_one_connection_until_the_repair() {
    let mut cluster = SimulatedCluster::new();
    start_stock(&cluster.start("depot").await).await;
    let (north, south) = (cluster.start("north").await, cluster.start("south").await);
    let round_trip = async |node: &SimulatedNode| {
        let began = Instant::now();
        node.cluster().remote("depot", STOCK).take(1).await.unwrap();
        began.elapsed().as_millis()
    };
    cluster.delay("north", "depot", Duration::from_millis(40));
    assert_eq!((round_trip(&north).await, round_trip(&south).await), (80, 2));

    cluster.repair().await;
    sleep(Duration::from_millis(40)).await;
    assert_eq!(round_trip(&north).await, 2);
}

/// `start` used to wait for a handshake that always timed out.
#[tokio::test(start_paused = true)]
async fn a_node_starts_although_a_connection_is_too_slow_for_a_handshake() {
    let mut cluster = SimulatedCluster::new();
    cluster.start("depot").await;
    cluster.delay("shop", "depot", Duration::from_secs(1));
    let shop = cluster.start("shop").await;
    assert_eq!(shop.cluster().nodes(), []);

    cluster.repair().await;
    assert_eq!(shop.cluster().nodes()[0].name, "depot");
}

#[tokio::test(start_paused = true)]
async fn k4_a_reset_drops_the_call_on_its_way_and_the_nodes_connect_again() {
    let mut cluster = SimulatedCluster::new();
    let (shop, depot) = (cluster.start("shop").await, cluster.start("depot").await);
    start_stock(&depot).await;
    let stock = shop.cluster().remote("depot", STOCK);

    cluster.delay("shop", "depot", Duration::from_millis(20));
    let reset = async {
        sleep(Duration::from_millis(10)).await;
        cluster.reset("depot", "shop");
    };
    let (dropped, ()) = tokio::join!(stock.take(2).into_future(), reset);
    assert!(matches!(dropped, Err(CallError::NoConnection { .. })), "{dropped:?}");

    cluster.repair().await;
    assert_eq!(stock.take(1).await.unwrap(), 9);

    cluster.reset("shop", "depot");
    cluster.repair().await;
    assert_eq!(stock.take(1).await.unwrap(), 8);
}

#[tokio::test(start_paused = true)]
async fn k9_a_crash_is_known_at_once_and_the_node_can_start_again() {
    let mut cluster = SimulatedCluster::new();
    let (shop, depot) = (cluster.start("shop").await, cluster.start("depot").await);
    start_stock(&depot).await;
    let mut probe = Probe::start(&shop).await;
    shop.cluster().subscribe(probe.pid());
    assert_receive!(probe, NodeEvent::Up { node, .. } if node == "depot");

    let began = Instant::now();
    cluster.crash("depot").await;
    assert_receive!(probe, NodeEvent::Down { node, .. } if node == "depot");
    assert!(began.elapsed() < Duration::from_millis(100), "{:?}", began.elapsed());

    let depot = cluster.start("depot").await;
    start_stock(&depot).await;
    assert_eq!(shop.cluster().remote("depot", STOCK).take(1).await.unwrap(), 9);
}

#[tokio::test(start_paused = true)]
async fn both_sides_of_a_partition_keep_running_and_reconnect() {
    let mut cluster = SimulatedCluster::new();
    for name in ["a", "b", "c", "d", "e"] {
        cluster.start(name).await;
    }
    let sizes = |cluster: &SimulatedCluster| -> Vec<usize> {
        cluster.nodes().map(|node| node.cluster().nodes().len()).collect()
    };
    assert_eq!(sizes(&cluster), [4; 5]);
    cluster.partition(&["a", "b"]);
    sleep(Duration::from_secs(5)).await;
    assert_eq!(sizes(&cluster), [1, 1, 2, 2, 2]);
    cluster.repair().await;
    assert_eq!(sizes(&cluster), [4; 5]);
}

#[tokio::test(start_paused = true)]
async fn k9_calls_fail_at_once_between_two_nodes_that_only_others_can_reach() {
    let mut cluster = SimulatedCluster::new();
    let (shop, depot, _third) =
        (cluster.start("shop").await, cluster.start("depot").await, cluster.start("third").await);
    start_stock(&depot).await;
    let stock = shop.cluster().remote("depot", STOCK);
    cluster.cut("shop", "depot");
    sleep(Duration::from_secs(10)).await;
    assert_eq!(shop.cluster().nodes().len(), 2);
    let began = Instant::now();
    let error = stock.take(2).await.unwrap_err();
    assert!(matches!(error, CallError::NoConnection { .. }), "{error}");
    assert_eq!(began.elapsed(), Duration::ZERO);
    cluster.repair().await;
    shop.cluster().wait_for("depot").await;
    sleep(Duration::from_secs(5)).await;
    assert_eq!(stock.take(2).await.unwrap(), 8);
}

#[tokio::test(start_paused = true)]
async fn k9_a_paused_node_replies_late_or_is_down_for_the_others() {
    let mut cluster = SimulatedCluster::new();
    let (shop, depot) = (cluster.start("shop").await, cluster.start("depot").await);
    start_stock(&depot).await;
    let stock = shop.cluster().remote("depot", STOCK);

    cluster.pause("depot");
    let call = tokio::spawn(stock.take(2).into_future());
    sleep(Duration::from_millis(500)).await;
    assert!(!call.is_finished());
    cluster.resume("depot");
    assert_eq!(call.await.unwrap().unwrap(), 8);

    cluster.pause("depot");
    sleep(Duration::from_secs(3)).await;
    assert!(shop.cluster().nodes().is_empty());
    assert_eq!(depot.cluster().nodes().len(), 1, "it has noticed nothing");
    cluster.resume("depot");
    cluster.repair().await;
    assert_eq!(stock.take(2).await.unwrap(), 6);

    cluster.pause("depot");
    cluster.crash("depot").await;
    cluster.start("depot").await;
}

#[tokio::test]
#[should_panic(
    expected = "a `SimulatedCluster` needs a paused clock: write `#[tokio::test(start_paused = true)]`"
)]
async fn a_test_without_a_paused_clock_is_told_how_to_pause_it() {
    SimulatedCluster::new().start("shop").await;
}
