//! The cost of watching leases, and the time until dead leases are revoked.

use throng_durable::{Backend, KeyRange, NamedClaim, Space};
use throng_jobs::{Job, JobCtx, JobResult, Jobs, Worker};
use throng_test_support::backend::TestBackend;

use super::*;

const LEASES: &str = "throng.leases";

/// Programs that share a store, and have no links.
struct Programs {
    cluster: SimulatedCluster,
    data: MemoryBackend,
    meters: Vec<MeteredStore>,
    stores: Vec<Store>,
}

#[derive(serde::Serialize, serde::Deserialize)]
struct Nap;

impl Job for Nap {
    const NAME: &str = "nap";
    type Env = ();
    type Output = ();

    async fn run(self, _: &(), _: &JobCtx) -> JobResult<()> {
        Ok(())
    }
}

impl Programs {
    async fn start(count: usize) -> Programs {
        let mut cluster = SimulatedCluster::new();
        let data = MemoryBackend::new();
        let meters = Vec::from_iter((0..count).map(|_| MeteredStore::new(&data)));
        let mut stores = Vec::new();
        for (number, meter) in meters.iter().enumerate() {
            let node = cluster.start_with_seeds(&node_name(number), &[""; 0]).await;
            stores.push(Store::new(&node, TestBackend::new(meter.clone())));
        }
        Programs { cluster, data, meters, stores }
    }

    async fn take_claims(&self) -> Vec<NamedClaim> {
        let take = async |store: &Store| NamedClaim::take(store, store.node().name()).await.unwrap().unwrap();
        join_all(self.stores.iter().map(take)).await
    }

    async fn start_workers(&self) {
        for store in &self.stores {
            store.node().start(Worker::new(store).job::<Nap>(())).await.unwrap();
        }
    }

    async fn count_leases(&self) -> usize {
        self.data.count(&Space::new(LEASES), KeyRange::prefix([]), 100).await.unwrap()
    }
}

#[tokio::test(start_paused = true)]
async fn k38_a_job_worker_reads_as_many_leases_among_24_programs_as_among_12() {
    let mut reads = Vec::new();
    for count in [12, 24] {
        let programs = Programs::start(count).await;
        programs.start_workers().await;
        sleep(3 * SECOND).await;
        programs.meters[0].reset();
        sleep(24 * SECOND).await;
        reads.push(programs.meters[0].scanned(LEASES).unwrap());
    }
    println!("leases read in 24 s: {reads:?}");
    assert!(10 * reads[1] <= 11 * reads[0]);
}

#[tokio::test(start_paused = true)]
async fn k38_dead_leases_are_revoked_within_seconds_also_if_their_neighbours_are_dead() {
    for (dead, limit_millis) in [(0..1, 3_600), (15..16, 3_600), (4..7, 3_600), (1..16, 4_800)] {
        let mut programs = Programs::start(16).await;
        let _claims = programs.take_claims().await;
        sleep(3 * SECOND).await;
        for number in dead.clone() {
            programs.cluster.pause(&node_name(number));
        }
        sleep(Duration::from_millis(2_700)).await;
        assert_eq!(programs.count_leases().await, 16);
        sleep(Duration::from_millis(limit_millis - 2_700)).await;
        assert_eq!(programs.count_leases().await, 16 - dead.len(), "{dead:?}");
    }
}

/// The store of these tests passes on no hints.
#[tokio::test(start_paused = true)]
async fn k38_the_workers_of_many_programs_replace_a_dead_dispatcher_without_hints() {
    let mut programs = Programs::start(24).await;
    programs.start_workers().await;
    for survivors in [12, 1] {
        sleep(3 * SECOND).await;
        for number in survivors..24 {
            programs.cluster.pause(&node_name(number));
        }
        sleep(6 * SECOND).await;
        let job = Jobs::new(&programs.stores[0]).enqueue(Nap).await.unwrap();
        tokio::time::timeout(5 * SECOND, job.result()).await.unwrap().unwrap();
    }
}
