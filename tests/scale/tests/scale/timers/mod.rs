//! What timers, posted messages, leases and idle `Durable`s read from the store (K32, K38, K39).

mod alarm;
mod failures;
mod leases;
mod metered_store;
mod reads;

use std::{collections::BTreeMap, time::Duration};

use futures_util::future::join_all;
use throng_durable::{Durable, MemoryBackend, Store};
use throng_scale::{node_name, wait_until};
use throng_test::SimulatedCluster;
use throng_test_support::backend::TestBackend;
use tokio::time::sleep;

use self::{
    alarm::{Alarm, DurableAlarmClient, Rings, Step},
    metered_store::MeteredStore,
};

const SECOND: Duration = Duration::from_secs(1);
const MESSAGES: &str = "throng.messages";

/// Nodes with one `Durable` on a shared store in memory.
struct Site {
    cluster: SimulatedCluster,
    data: MemoryBackend,
    hosts: BTreeMap<String, Host>,
    rings: Rings,
}

struct Host {
    store: MeteredStore,
    alarms: Durable<Alarm, usize>,
}

impl Site {
    async fn start(nodes: usize) -> Site {
        Site::start_with(nodes, |alarms, cluster| alarms.distributed(cluster)).await
    }

    async fn start_with(
        nodes: usize,
        configure: fn(Durable<Alarm, usize>, &throng_cluster::Cluster) -> Durable<Alarm, usize>,
    ) -> Site {
        let mut site = Site {
            cluster: SimulatedCluster::new(),
            data: MemoryBackend::new(),
            hosts: BTreeMap::new(),
            rings: Rings::default(),
        };
        for name in (0..nodes).map(node_name) {
            let node = site.cluster.start(&name).await;
            let store = MeteredStore::new(&site.data);
            let rings = site.rings.clone();
            let alarms = Durable::with_args(
                "alarms",
                &Store::new(&node, TestBackend::new(store.clone())),
                move |key| (key, rings.clone()),
            );
            let alarms = configure(alarms, node.cluster());
            node.start(&alarms).await.unwrap();
            site.hosts.insert(name, Host { store, alarms });
        }
        sleep(5 * SECOND).await;
        site.reset_meters();
        site
    }

    fn alarms(&self) -> &Durable<Alarm, usize> {
        &self.hosts.values().next().unwrap().alarms
    }

    async fn run(&self, key: usize, steps: Vec<Step>) {
        self.alarms().via(key).run(steps).await.unwrap();
    }

    /// Sets a timer for each key below `keys`.
    async fn set_timers(&self, keys: usize, delay: impl Fn(u32) -> Duration) {
        join_all((0..keys).map(|key| self.run(key, vec![Step::Schedule(delay(key as u32))]))).await;
    }

    /// Waits until the handler has run once for each key below `keys`.
    async fn until_each_has_rung(&self, keys: usize) {
        wait_until("all timers have fired", || self.rings.keys().len() >= keys).await;
        sleep(2 * SECOND).await;
        assert_eq!(self.rings.keys(), Vec::from_iter(0..keys));
    }

    fn reset_meters(&self) {
        for host in self.hosts.values() {
            host.store.reset();
        }
    }

    /// The nodes that have scanned a space since the last reset.
    fn readers_of(&self, space: &str) -> Vec<String> {
        let readers = self.hosts.iter().filter(|(_, host)| host.store.scanned(space).is_some());
        readers.map(|(name, _)| name.clone()).collect()
    }

    /// The one node that scans.
    async fn scanner(&self) -> String {
        self.reset_meters();
        sleep(2 * SECOND).await;
        let [scanner] = self.readers_of(MESSAGES).try_into().expect("one node scans");
        scanner
    }
}
