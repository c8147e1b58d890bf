//! A node with journals, jobs, shards or all of them: `durable-chaos-node NAME STORE OPTIONS SETTINGS`.
//!
//! Its store is a voter's folder, or the URL of a database.
//! Its `ClusterOptions` and its `JournalSettings` are JSON. It reads requests from its input, writes events
//! to its output, and logs to its error output.
#![forbid(unsafe_code)]

use std::{env, error::Error, time::Duration};

use throng::{durable::Store, prelude::*, sql::Database};
use throng_chaos::{
    durable::{
        CombinedNode, JournalSettings, Journals, Spikes,
        jobs::JobNode,
        looks::{LOOKS_VARIABLE, look_forever},
        report_voter_changes,
        shards::ShardNode,
    },
    log_to_error_output, print_event, run_with_requests,
};
use throng_cluster::Cluster;

#[global_allocator]
static ALLOCATOR: throng::Allocator = throng::Allocator::new();

#[tokio::main(worker_threads = 2)]
async fn main() -> Result<(), Box<dyn Error>> {
    let [name, store, options, settings] = &env::args().skip(1).collect::<Vec<_>>()[..] else {
        return Err("usage: durable-chaos-node NAME STORE OPTIONS SETTINGS".into());
    };
    log_to_error_output();
    report_voter_changes(print_event);
    let (node, settings) = (Node::new(name), serde_json::from_str::<JournalSettings>(settings)?);
    if env::var_os(LOOKS_VARIABLE).is_some() {
        look_forever(&node);
    }
    let mut tree = Supervisor::rest_for_one("chaos");
    let mut cluster = None;
    if settings.has_cluster() {
        tree = tree.child(&*cluster.insert(Cluster::new(&node, serde_json::from_str(options)?)?));
    }
    let store = match &cluster {
        Some(cluster) if !settings.voters.is_empty() => {
            throng::raft::open_with(cluster, store, &settings.voters, settings.raft_options()).await?
        }
        _ => open_database(&node, store).await,
    };
    if let Some(jobs) = settings.jobs
        && settings.shards.is_none()
    {
        let jobs = JobNode::new(jobs, &store, cluster.as_ref(), print_event);
        let spikes = Spikes::new(&settings, &store, cluster.as_ref(), print_event);
        let tree = spikes.add_to(jobs.add_to(tree, None));
        return run_with_requests(&node, tree, spikes.before(move |request| jobs.handle(request))).await;
    }
    let cluster = cluster.expect("journals have a cluster");
    if let Some(shards) = &settings.shards {
        let store = shards.open(&cluster, store, settings.raft_options()).await?;
        if let Some(jobs) = settings.jobs {
            let all = CombinedNode::new(&settings, jobs, &store, &cluster, print_event);
            let spikes = Spikes::new(&settings, &store, Some(&cluster), print_event);
            let tree = spikes.add_to(all.add_to(tree));
            return run_with_requests(&node, tree, spikes.before(move |request| all.handle(request))).await;
        }
        let shards = ShardNode::new(&settings, &store, &cluster, print_event);
        return run_with_requests(&node, shards.add_to(tree), move |request| shards.handle(request)).await;
    }
    let durable = settings.durable(&cluster, &store);
    let members = settings.members(&cluster, &store);
    let journals = Journals::new(&node, &cluster, &store, durable, members, print_event);
    let spikes = Spikes::new(&settings, &store, Some(&cluster), print_event);
    let tree = spikes.add_to(journals.add_to(tree, settings.bank));
    run_with_requests(&node, tree, spikes.before(move |request| journals.handle(request))).await
}

/// Tries until the database answers, as a service manager would start the program again.
async fn open_database(node: &Node, url: &str) -> Store {
    loop {
        if let Ok(database) = Database::builder(url).connect_timeout(Duration::from_secs(3)).open(node).await
            && let Ok(store) = throng::sql::open_store(node, &database).await
        {
            return store;
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}
