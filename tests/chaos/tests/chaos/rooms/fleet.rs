//! A cluster of `room-node`s on loopback.

use std::{
    cell::Cell,
    fmt::Debug,
    fs,
    net::SocketAddr,
    ops::Range,
    path::{Path, PathBuf},
    process::{self, Command},
    time::Duration,
};

use futures_util::future::join_all;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use throng_cluster::Authority;
use throng_test_support::{HANG, free_port, released_program};
use tokio::{
    sync::RwLock,
    time::{Instant, sleep},
};

use super::protocol::{RoomRequest, RoomSettings};
use crate::{
    programs::VALIDITY,
    schedule::{NodeId, name},
    upgrades::program::Program,
};

/// Limits the load, and the rate of checks.
pub(super) const PAUSE: Duration = Duration::from_millis(200);
const SEEDS: usize = 3;

type RoomProgram = Program<Result<Value, String>>;

/// What a node runs.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Build {
    /// Release 0.1.2.
    Released,
    Unrouted,
    Routed,
}

pub(super) struct Fleet {
    folder: PathBuf,
    slots: Vec<Slot>,
    voters: usize,
    starts: Cell<usize>,
}

/// A node, through its restarts.
struct Slot {
    link_address: SocketAddr,
    port: u16,
    /// A request holds the lock, so a stop waits for it as a load balancer does.
    program: RwLock<Option<RoomProgram>>,
}

impl Fleet {
    /// Starts the nodes, of which the first are the voters.
    pub(super) async fn start(nodes: usize, voters: usize, build: Build) -> Fleet {
        let slots = Vec::from_iter((0..nodes).map(|_| Slot {
            link_address: ([127, 0, 0, 1], free_port()).into(),
            port: free_port(),
            program: RwLock::default(),
        }));
        let folder = format!("rooms-{}-{}", process::id(), slots[0].port);
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(folder);
        println!("After a failure, the logs are in {}.", folder.display());
        // A failed run may have had the same process id.
        drop(fs::remove_dir_all(&folder));
        let authority = Authority::open(&folder, VALIDITY).unwrap();
        for node in 0..nodes {
            authority.write(&folder, &name(node), VALIDITY).unwrap();
        }
        let fleet = Fleet { folder, slots, voters, starts: Cell::new(0) };
        join_all(fleet.nodes().map(|node| fleet.start_node(node, build))).await;
        fleet
    }

    /// Stops the nodes, and removes their files.
    pub(super) async fn remove(self) {
        let programs = self.slots.into_iter().filter_map(|slot| slot.program.into_inner());
        join_all(programs.map(Program::stop)).await;
        fs::remove_dir_all(self.folder).unwrap();
    }

    pub(super) async fn start_node(&self, node: NodeId, build: Build) {
        self.starts.update(|starts| starts + 1);
        let log = format!("run-{:02}-{}-{build:?}.log", self.starts.get(), name(node));
        let program = Program::spawn(&mut self.command(node, build), &self.folder.join(log));
        self.wait_for_health(&program).await;
        *self.slots[node].program.write().await = Some(program);
    }

    pub(super) async fn stop_node(&self, node: NodeId) {
        for slot in &self.slots {
            self.wait_for_health(slot.program.read().await.as_ref().unwrap()).await;
        }
        let program = self.slots[node].program.write().await.take().unwrap();
        program.stop().await;
    }

    /// Returns `None` if the node is down, and panics if the request fails.
    pub(super) async fn ask<R: DeserializeOwned>(&self, node: NodeId, request: RoomRequest) -> Option<R> {
        let program = self.slots[node].program.read().await;
        match program.as_ref()?.ask(&request).await {
            Ok(reply) => Some(serde_json::from_value(reply).unwrap()),
            Err(error) => panic!("{request:?} has failed on {}: {error}", name(node)),
        }
    }

    pub(super) async fn process_id(&self, node: NodeId) -> u32 {
        self.slots[node].program.read().await.as_ref().unwrap().id()
    }

    pub(super) fn nodes(&self) -> Range<NodeId> {
        0..self.slots.len()
    }

    pub(super) fn url(&self, node: NodeId) -> String {
        format!("ws://127.0.0.1:{}/socket/websocket", self.slots[node].port)
    }

    fn command(&self, node: NodeId, build: Build) -> Command {
        let listen = self.slots[node].link_address;
        let seeds = self.slots.iter().take(SEEDS).map(|slot| slot.link_address);
        let seeds = Vec::from_iter(seeds.filter(|seed| *seed != listen));
        let options =
            json!({ "certificates": self.folder, "listen": listen, "advertise": listen, "seeds": seeds });
        let settings = RoomSettings {
            port: self.slots[node].port,
            is_routed: build == Build::Routed,
            voters: (0..self.voters).map(name).collect(),
            folder: self.folder.join(format!("data-{}", name(node))),
        };
        let mut command = match build {
            Build::Released => Command::new(released_program("0.1.2", "room-node")),
            Build::Unrouted | Build::Routed => Command::new(env!("CARGO_BIN_EXE_room-node")),
        };
        command.args([name(node), options.to_string(), json!(settings).to_string()]);
        command
    }

    async fn wait_for_health(&self, program: &RoomProgram) {
        let request = RoomRequest::CheckHealth { nodes: self.slots.len() };
        until_ok(async || program.ask(&request).await.map(drop)).await;
    }
}

/// Repeats a check until it passes. A timeout shows its last error.
pub(super) async fn until_ok<E: Debug>(mut check: impl AsyncFnMut() -> Result<(), E>) {
    let began = Instant::now();
    while let Err(error) = check().await {
        assert!(began.elapsed() < HANG, "timed out: {error:?}");
        sleep(PAUSE).await;
    }
}
