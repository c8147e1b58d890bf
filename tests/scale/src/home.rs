//! What the home of a store carries for each node, job and watch. Further shards take none of it.
//!
//! The nodes run a `Durable` and a worker on three voters. The load is what the leader sends, and its syncs.

use std::time::Duration;

use futures_util::future::join_all;
use throng_jobs::Jobs;
use tokio::time::sleep;

use crate::{Deployment, Part, servers::Nap};

const JOBS: usize = 30;
const JOB_INTERVAL: Duration = Duration::from_millis(200);
const WATCH_PERIODS: usize = 6;
const WATCHES: usize = 1_000;

/// The work of the home's leader.
#[derive(Clone, Copy, Debug)]
pub struct Load {
    /// The frames that it sends: answers, replication and hints.
    pub frames: f64,
    /// The syncs of its disk.
    pub syncs: f64,
}

/// The loads in one cluster.
#[derive(Debug)]
pub struct HomeCosts {
    /// Per idle node and second.
    pub node: Load,
    /// A job that shares no batch with another, from its enqueue to its result.
    pub job: Load,
    /// Per idle watch and second.
    pub watch: Load,
}

/// Measures nodes with workers.
pub async fn measure(nodes: usize) -> HomeCosts {
    let mut deployment =
        Deployment::start(nodes, &[Part::Raft, Part::Home, Part::Durables(1), Part::Worker]).await;
    let host = deployment.hosts[&(nodes - 1)].clone();
    let jobs = Jobs::new(&host.store);
    let run_job = async |number: usize| {
        sleep(JOB_INTERVAL * number as u32).await;
        jobs.enqueue(Nap).await.expect("the job is stored").result().await.expect("the job runs");
    };
    run_job(0).await;
    let idle = load_during(&mut deployment, async {}).await;
    let with_jobs = load_during(&mut deployment, join_all((0..JOBS).map(run_job))).await;

    let mut watches = Vec::from_iter((0..WATCHES).map(|key| host.counters[0].watch(&key)));
    join_all(watches.iter_mut().map(|watch| watch.next())).await;
    // Watches check their keys once a minute.
    let mut with_watches = Vec::new();
    for _ in 0..WATCH_PERIODS {
        with_watches.push(load_during(&mut deployment, async {}).await);
    }
    let seconds = deployment.period_seconds();
    HomeCosts {
        node: average(&[idle], Load { frames: 0.0, syncs: 0.0 }, nodes * seconds),
        job: average(&[with_jobs], idle, JOBS),
        watch: average(&with_watches, idle, WATCHES * seconds),
    }
}

async fn load_during(deployment: &mut Deployment, work: impl Future) -> Load {
    let leader = deployment.hosts[&0].store.replication().and_then(|status| status.leader);
    let leader = leader.expect("there is a leader");
    let disk = deployment.cluster.disk(&leader);
    let syncs = disk.syncs();
    let traffic = deployment.measure(async |_| drop(work.await)).await;
    Load {
        frames: traffic.without_membership().sent_by(&leader).frames(),
        syncs: (disk.syncs() - syncs) as f64,
    }
}

fn average(periods: &[Load], idle: Load, units: usize) -> Load {
    let of = |figure: fn(&Load) -> f64| {
        periods.iter().map(|load| figure(load) - figure(&idle)).sum::<f64>() / (periods.len() * units) as f64
    };
    Load { frames: of(|load| load.frames), syncs: of(|load| load.syncs) }
}
