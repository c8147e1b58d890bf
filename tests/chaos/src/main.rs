//! A node of the chaos test: `chaos-node NAME RUN OPTIONS`, with its `ClusterOptions` as JSON.
//!
//! It reads requests from its input, writes events to its output, and logs to its error output.
#![forbid(unsafe_code)]

use std::{env, error::Error};

use throng::prelude::*;
use throng_chaos::{Application, log_to_error_output, print_event, run_with_requests};
use throng_cluster::Cluster;

#[tokio::main(worker_threads = 2)]
async fn main() -> Result<(), Box<dyn Error>> {
    let [name, run, options] = &env::args().skip(1).collect::<Vec<_>>()[..] else {
        return Err("usage: chaos-node NAME RUN OPTIONS".into());
    };
    log_to_error_output();
    let node = Node::new(name);
    let cluster = Cluster::new(&node, serde_json::from_str(options)?)?;
    let application = Application::new(&node, &cluster, run.parse()?, print_event);
    let tree = Supervisor::rest_for_one("chaos").child(&cluster).child(application.tree());
    run_with_requests(&node, tree, move |request| application.handle(request)).await
}
