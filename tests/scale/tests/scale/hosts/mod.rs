//! The traffic of distributed `Durable`s and of the replicated store (K32, K33, K39).

mod durables;
mod raft;
mod released;

use std::time::Duration;

use throng_cluster::SimulatedFrame;
use throng_test::SimulatedCluster;
use tokio::time::sleep;

const SECOND: Duration = Duration::from_secs(1);
/// The kind of the frames of ports.
const PORT: u8 = 18;
const HEADER_BYTES: usize = 5;

/// The frames of ports, after a number of frames of all kinds.
fn port_frames(cluster: &SimulatedCluster, after: usize) -> impl Iterator<Item = SimulatedFrame> + use<> {
    cluster.frames().into_iter().skip(after).filter(|frame| frame.kind == PORT)
}

/// The bytes per second that ports send in the next ten seconds, in the frames that count.
async fn bytes_per_second(cluster: &SimulatedCluster, counts: impl Fn(&SimulatedFrame) -> bool) -> usize {
    let before = cluster.frames().len();
    sleep(10 * SECOND).await;
    port_frames(cluster, before).filter(counts).map(|frame| HEADER_BYTES + frame.bytes).sum::<usize>() / 10
}
