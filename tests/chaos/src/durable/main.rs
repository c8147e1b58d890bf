//! A node with journals: `durable-chaos-node NAME FOLDER OPTIONS SETTINGS`.
//!
//! Its `ClusterOptions` and its `JournalSettings` are JSON. It reads requests from its input, writes events to its
//! output, and logs to its error output.
#![forbid(unsafe_code)]

use std::{env, error::Error};

use throng::prelude::*;
use throng_chaos::{
    durable::{JournalSettings, Journals, report_voter_changes},
    log_to_error_output, print_event, run_with_requests,
};
use throng_cluster::Cluster;

#[tokio::main(worker_threads = 2)]
async fn main() -> Result<(), Box<dyn Error>> {
    let [name, folder, options, settings] = &env::args().skip(1).collect::<Vec<_>>()[..] else {
        return Err("usage: durable-chaos-node NAME FOLDER OPTIONS SETTINGS".into());
    };
    log_to_error_output();
    report_voter_changes(print_event);
    let (node, settings) = (Node::new(name), serde_json::from_str::<JournalSettings>(settings)?);
    let cluster = Cluster::new(&node, serde_json::from_str(options)?)?;
    let store = throng::raft::open_with(&cluster, folder, &settings.voters, settings.raft_options()).await?;
    let journals = Journals::new(&node, &cluster, &store, settings.durable(&cluster, &store), print_event);
    let tree = journals.add_to(Supervisor::rest_for_one("chaos").child(&cluster));
    run_with_requests(&node, tree, move |request| journals.handle(request)).await
}
