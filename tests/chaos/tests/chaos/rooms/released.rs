//! Nodes of release 0.1.2 beside current nodes with routing.

use super::{deploy::deploy_and_roll_back, fleet::Build};

#[tokio::test]
#[ignore = "needs the released programs"]
async fn k39_a_released_cluster_is_upgraded_to_routing_and_rolled_back() {
    deploy_and_roll_back(Build::Released).await;
}
