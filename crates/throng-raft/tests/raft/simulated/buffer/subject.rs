//! A store with tiny buffers on a simulated disk, in a folder or on one voter.

use std::{error::Error, time::Duration};

use throng_durable::Store;
use throng_raft::{PlantedFault, RaftOptions};
use throng_runtime::Node;
use throng_store::StoreOptions;
use throng_test::SimulatedDisk;
use tokio::time::sleep;

use crate::simulated::nodes::Nodes;

#[derive(Clone, Copy, Debug)]
pub(super) enum Kind {
    Folder,
    Voter(Option<PlantedFault>),
}

pub(super) struct Subject {
    pub(super) disk: SimulatedDisk,
    voter: Option<Nodes>,
    is_running: bool,
}

impl Subject {
    pub(super) fn new(kind: Kind, seed: u64) -> Subject {
        let Kind::Voter(fault) = kind else {
            return Subject { disk: SimulatedDisk::new(seed), voter: None, is_running: false };
        };
        let mut nodes = Nodes::only_voter(seed, RaftOptions::default().plant(fault));
        nodes.options.cache_bytes_max = 0;
        nodes.options.log_bytes_max = 0;
        Subject { disk: nodes.cluster.disk("a"), voter: Some(nodes), is_running: false }
    }

    pub(super) async fn create(&mut self) -> Store {
        let store = self.start().await.unwrap();
        store.wait_until_available().await;
        store
    }

    pub(super) async fn start(&mut self) -> Result<Store, Box<dyn Error>> {
        if let Some(nodes) = &mut self.voter {
            let store = nodes.try_start("a").await?;
            self.is_running = true;
            return Ok(store);
        }
        let node = Node::new("a");
        self.disk.attach(&node);
        let options = StoreOptions::default().with(|options| options.cache_bytes_max = 0);
        let store = throng_store::open_with(&node, "/data", options).await?;
        // Otherwise a store this small would have no log.
        store.upgrade().await?;
        Ok(store)
    }

    pub(super) async fn crash(&mut self) {
        self.disk.lose_power();
        if let Some(nodes) = self.voter.as_mut().filter(|_| self.is_running) {
            nodes.crash("a").await;
        }
        self.is_running = false;
    }

    pub(super) async fn until_power_loss(&self) {
        while self.disk.has_power() {
            sleep(Duration::from_millis(50)).await;
        }
    }
}
